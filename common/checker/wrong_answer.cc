#include "common/checker/wrong_answer.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <string_view>
#include <utility>

#include "common/checker/key_events.h"

namespace kv::checker {
namespace {

using Cited = std::vector<const Operation*>;
using KeyState = std::optional<std::string_view>;  // nothing: the key is absent

bool is_acknowledged_write(const Operation& operation) {
  return operation.verb != Verb::get && !is_unknown(operation) && operation.result == Status::ok;
}

bool may_have_written(const Operation& operation) {
  return is_acknowledged_write(operation) ||
         (operation.verb != Verb::get && is_unknown(operation) && says_something(operation));
}

/// What a write leaves if it is done.
KeyState left_by(const Operation& write) {
  return write.verb == Verb::erase ? KeyState{} : KeyState{write.value};
}

/// Whether `operation` gets its answer if it finds `state`.
bool answer_fits(const Operation& operation, KeyState state) {
  if (operation.result == Status::not_found || (operation.or_absent && !state)) {
    return !state;
  }
  switch (operation.verb) {
    case Verb::get:
      return state == operation.value;
    case Verb::compare_and_set:
      return state && (*state == operation.expected) == (operation.result == Status::ok);
    case Verb::erase:
      return state.has_value();
    default:
      return true;
  }
}

/// The state of the key right after `operation`, if its answer tells that.
std::optional<KeyState> state_after(const Operation& operation) {
  if (is_unknown(operation) || operation.or_absent ||
      (operation.result != Status::ok && operation.result != Status::not_found)) {
    return std::nullopt;
  }
  return operation.result == Status::not_found ? KeyState{} : left_by(operation);
}

class Argument {
 public:
  Argument(const Operation& wrong, const Cited& operations)
      : wrong_(wrong), operations_(operations) {
    for (const Operation* const each : operations_) {
      if (each == &wrong_ || each->verb == Verb::get || !answer_fits(wrong_, left_by(*each))) {
        continue;
      }
      const bool in_time = each->call <= wrong_.returned;
      if (may_have_written(*each)) {
        (in_time ? sources_ : late_).push_back(each);
      } else if (in_time) {
        refused_.push_back(each);
      }
    }
  }

  WrongAnswer find(const Cited& preferred) const {
    if (sources_.empty() && !answer_fits(wrong_, KeyState{})) {
      return without_source();
    }
    const Operation* witness = witness_among(preferred);
    witness = witness != nullptr ? witness : witness_among(operations_);
    const Operation* const source =
        sources_.empty() ? nullptr : std::ranges::max(sources_, {}, &Operation::returned);
    if (witness != nullptr) {
      return {.reason = reason_by(*witness), .source = source, .witness = witness};
    }
    if (Cited rivals = too_many_rivals(); !rivals.empty()) {
      return {
          .reason = WrongAnswer::Reason::used_up, .source = source, .rivals = std::move(rivals)};
    }
    return {};
  }

 private:
  WrongAnswer without_source() const {
    if (!refused_.empty()) {
      return {.reason = WrongAnswer::Reason::refused,
              .source = std::ranges::max(refused_, {}, &Operation::call)};
    }
    if (!late_.empty()) {
      return {.reason = WrongAnswer::Reason::too_early,
              .source = std::ranges::min(late_, {}, &Operation::call)};
    }
    return {.reason = WrongAnswer::Reason::never_written};
  }

  /// By then all sources had taken effect. If there is only one, a read of its value shows that
  /// too.
  HistoryTime sources_done() const {
    HistoryTime done = HistoryTime::min();
    for (const Operation* const source : sources_) {
      done = std::max(done, is_unknown(*source) ? never_returned : source->returned);
    }
    if (sources_.size() != 1 || answer_fits(wrong_, KeyState{})) {
      return done;
    }
    for (const Operation* const each : operations_) {
      if (each->verb == Verb::get && each->result == Status::ok && !is_unknown(*each) &&
          !each->or_absent && each->value == sources_.front()->value) {
        done = std::min(done, each->returned);
      }
    }
    return done;
  }

  /// An operation between all sources and the wrong one, after which the key was in another state.
  /// The last write if there is one, else the last read.
  const Operation* witness_among(const Cited& candidates) const {
    const HistoryTime done = sources_done();
    const auto rank = [](const Operation* each) {
      return std::pair{is_acknowledged_write(*each), each->call};
    };
    const Operation* best = nullptr;
    for (const Operation* const each : candidates) {
      const auto state = state_after(*each);
      if (state && !answer_fits(wrong_, *state) && (sources_.empty() || each->call > done) &&
          each->returned < wrong_.call && (best == nullptr || rank(each) > rank(best))) {
        best = each;
      }
    }
    return best;
  }

  WrongAnswer::Reason reason_by(const Operation& witness) const {
    if (!is_acknowledged_write(witness)) {
      return WrongAnswer::Reason::seen_newer;
    }
    const bool shows_again = std::ranges::any_of(operations_, [&](const Operation* each) {
      return each->verb == Verb::get && each->result == Status::ok &&
             each->returned > wrong_.returned && each->value == witness.value;
    });
    return wrong_.result == Status::not_found && !shows_again ? WrongAnswer::Reason::lost
                                                              : WrongAnswer::Reason::replaced;
  }

  /// Whether it succeeded on what the wrong answer needs, and took that away.
  bool uses_up(const Operation& other) const {
    return is_acknowledged_write(other) && other.verb == wrong_.verb &&
           (other.verb == Verb::erase ||
            (other.verb == Verb::compare_and_set && other.expected == wrong_.expected &&
             other.value != other.expected));
  }

  /// Each needs a source of its own. Empty if there are enough.
  Cited too_many_rivals() const {
    Cited rivals;
    std::ranges::copy_if(operations_, std::back_inserter(rivals), [this](const Operation* each) {
      return each != &wrong_ && uses_up(*each) && each->returned <= wrong_.returned;
    });
    return uses_up(wrong_) && rivals.size() >= sources_.size() ? rivals : Cited{};
  }

  const Operation& wrong_;
  const Cited& operations_;
  Cited sources_;  // that began before the answer
  Cited late_;     // that began after it
  Cited refused_;
};

/// An append before the read, after which nothing can have replaced the value. Null: none is
/// missing.
const Operation* missing_append(const Operation& read, const Cited& operations) {
  HistoryTime replaced = HistoryTime::min();  // at the latest
  for (const Operation* const each : operations) {
    if (may_have_written(*each) && !each->appends && each->call <= read.returned) {
      replaced = std::max(replaced, is_unknown(*each) ? never_returned : each->returned);
    }
  }
  const auto found = std::ranges::find_if(operations, [&](const Operation* each) {
    return each->appends && is_acknowledged_write(*each) && each->call > replaced &&
           each->returned < read.call && !read.value.contains(each->value);
  });
  return found == operations.end() ? nullptr : *found;
}

/// The last put before the read, if the value starts neither with it nor with a later write.
const Operation* missing_put(const Operation& read, const Cited& operations) {
  const Operation* last = nullptr;
  for (const Operation* const each : operations) {
    if (overwrites(*each) && is_acknowledged_write(*each) && each->returned < read.call &&
        (last == nullptr || each->call > last->call)) {
      last = each;
    }
  }
  const auto may_begin_it = [&](const Operation* each) {
    return may_have_written(*each) && !each->appends && each->call <= read.returned &&
           (is_unknown(*each) || each->returned >= last->call) &&
           (each->verb == Verb::erase || read.value.starts_with(each->value));
  };
  return last != nullptr && std::ranges::none_of(operations, may_begin_it) ? last : nullptr;
}

/// The other reasons don't hold on a key with appends: there a value has many writers.
WrongAnswer why_wrong_with_appends(const Operation& wrong, const Cited& operations) {
  if (wrong.verb != Verb::get) {
    return {};
  }
  if (const Operation* const put = missing_put(wrong, operations)) {
    return {.reason = WrongAnswer::Reason::lacks_put, .witness = put};
  }
  const Operation* const append = missing_append(wrong, operations);
  return append == nullptr
             ? WrongAnswer{}
             : WrongAnswer{.reason = WrongAnswer::Reason::lacks_append, .witness = append};
}

}  // namespace

WrongAnswer why_wrong(const Operation& wrong, const std::vector<const Operation*>& operations,
                      const std::vector<const Operation*>& preferred) {
  return std::ranges::any_of(operations, &Operation::appends)
             ? why_wrong_with_appends(wrong, operations)
             : Argument{wrong, operations}.find(preferred);
}

}  // namespace kv::checker
