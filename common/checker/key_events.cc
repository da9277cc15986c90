#include "common/checker/key_events.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <tuple>
#include <unordered_map>

namespace kv::checker {
namespace {

class Builder {
 public:
  explicit Builder(const std::vector<Operation>& operations) : operations_(operations) {
    for (const Operation& operation : operations_) {
      if (says_something(operation)) {
        name_values(operation);
        result_.has_appends |= operation.appends;
      }
    }
    result_.writers.resize(result_.values.end());
    if (result_.has_appends) {
      result_.values.name_beginnings();
    }
  }

  KeyEvents build() {
    for (const Operation& operation : operations_) {
      if (says_something(operation)) {
        add(operation);
      }
    }
    // Operations that touch in the same nanosecond overlap, so calls come first.
    std::ranges::sort(result_.events, {}, [](const KeyEvent& event) {
      return std::tuple{event.at, event.what, event.which};
    });
    return std::move(result_);
  }

 private:
  /// Values that results mention; rule 4 in key_search.h.
  void name_values(const Operation& operation) {
    if (operation.verb == Verb::compare_and_set &&
        (is_unknown(operation) || operation.result != Status::not_found)) {
      result_.values.name(operation.expected);
    }
    if (operation.verb == Verb::get && operation.result == Status::ok) {
      result_.values.name(operation.value);
    }
  }

  Held held(std::string_view value) { return result_.values.of(value); }

  /// What the operation does if it happens and ends with `result`.
  Step step_of(const Operation& operation, Status result) {
    if (result == Status::not_found) {
      return {.need = {Need::Kind::exactly, nothing}};
    }
    if (operation.appends) {
      const Held suffix = result_.values.suffix_of(operation.value);
      return {.need = {}, .writes = true, .leaves = suffix, .appends = true};
    }
    switch (operation.verb) {
      case Verb::get:
        return {.need = {Need::Kind::exactly, held(operation.value), operation.or_absent}};
      case Verb::erase:
        return {.need = {Need::Kind::something, nothing}, .writes = true, .leaves = nothing};
      case Verb::compare_and_set: {
        const Held old = held(operation.expected);
        if (result == Status::conflict) {
          return {.need = {Need::Kind::something_but, old, operation.or_absent}};
        }
        const Held leaves = held(operation.value);
        return {.need = {Need::Kind::exactly, old}, .writes = leaves != old, .leaves = leaves};
      }
      default:
        return {.need = {}, .writes = true, .leaves = held(operation.value)};
    }
  }

  void add(const Operation& operation) {
    const bool unknown = is_unknown(operation);
    const Step step = step_of(operation, unknown ? Status::ok : operation.result);
    if (step.writes && !result_.has_appends) {
      ++result_.writers[step.leaves];
    }
    if (unknown) {
      if (step.writes) {
        result_.events.push_back({operation.call, KeyEvent::What::may_happen, kind_of(step)});
      }
      return;
    }
    const auto which = static_cast<std::uint32_t>(result_.steps.size());
    result_.steps.push_back(step);
    result_.events.push_back({operation.call, KeyEvent::What::call, which});
    result_.events.push_back({operation.returned, KeyEvent::What::returned, which});
  }

  Kind kind_of(const Step& step) {
    const std::uint64_t name = (static_cast<std::uint64_t>(step.need.kind) << 62) ^
                               (static_cast<std::uint64_t>(step.appends) << 61) ^
                               (static_cast<std::uint64_t>(step.need.held) << 30) ^ step.leaves;
    const auto [found, added] = kinds_.try_emplace(name, static_cast<Kind>(result_.kinds.size()));
    if (added) {
      result_.kinds.push_back(step);
    }
    return found->second;
  }

  const std::vector<Operation>& operations_;
  std::unordered_map<std::uint64_t, Kind> kinds_;
  KeyEvents result_;
};

}  // namespace

Held HeldValues::Numbers::add(std::string_view text) {
  const auto [found, added] = by_text.try_emplace(text, static_cast<Held>(texts.size()));
  if (added) {
    texts.push_back(text);
  }
  return found->second;
}

void HeldValues::name(std::string_view value) {
  values_.add(value);
}

void HeldValues::name_beginnings() {
  sorted_.assign(values_.texts.begin() + first_named, values_.texts.end());
  std::ranges::sort(sorted_);
}

Held HeldValues::of(std::string_view value) {
  if (const auto found = values_.by_text.find(value); found != values_.by_text.end()) {
    return found->second;
  }
  const auto longer = std::ranges::lower_bound(sorted_, value);
  return longer != sorted_.end() && longer->starts_with(value)
             ? values_.add(longer->substr(0, value.size()))
             : unnamed;
}

Held HeldValues::appended(Held found, Held suffix) {
  if (found == unnamed) {
    return unnamed;
  }
  const auto [known, is_new] = appended_.try_emplace(std::uint64_t{found} << 32 | suffix);
  if (is_new) {
    known->second = of(std::string{values_.texts[found]}.append(suffixes_.texts[suffix]));
  }
  return known->second;
}

bool says_something(const Operation& operation) {
  switch (operation.result) {
    case Status::aborted:
    case Status::unavailable:
    case Status::bad_request:
      return false;
    default:
      return operation.verb != Verb::get || !is_unknown(operation);
  }
}

KeyEvents key_events(const std::vector<Operation>& operations) {
  return Builder{operations}.build();
}

}  // namespace kv::checker
