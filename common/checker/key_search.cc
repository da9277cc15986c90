#include "common/checker/key_search.h"

#include <algorithm>
#include <array>
#include <optional>
#include <utility>

#include <boost/container/small_vector.hpp>
#include <boost/unordered/unordered_flat_map.hpp>

#include "common/checker/key_events.h"
#include "common/core/check.h"

namespace kv::checker {
namespace {

/// A set of pending operations, as bits.
struct SlotSet {
  std::array<std::uint64_t, pending_max / 64> words{};

  bool has(std::size_t slot) const { return (words[slot / 64] >> (slot % 64) & 1) != 0; }
  void add(std::size_t slot) { words[slot / 64] |= std::uint64_t{1} << (slot % 64); }
  void drop(std::size_t slot) { words[slot / 64] &= ~(std::uint64_t{1} << (slot % 64)); }
  bool has_all(const SlotSet& other) const {
    return std::ranges::equal(words, other.words,
                              [](auto own, auto wanted) { return (own & wanted) == wanted; });
  }
  bool operator==(const SlotSet&) const = default;
};

/// How many unknown operations of each kind have taken effect.
class Uses {
 public:
  std::uint32_t count_of(Kind kind) const {
    const auto at = position_of(kind);
    return at != uses_.end() && at->kind == kind ? at->count : 0;
  }

  void add(Kind kind) {
    const auto at = uses_.begin() + (position_of(kind) - uses_.begin());
    if (at != uses_.end() && at->kind == kind) {
      ++at->count;
    } else {
      uses_.insert(at, {kind, 1});
    }
    ++total_;
    some_kinds_ |= std::uint64_t{1} << kind % 64;
  }

  /// Whether no kind is used more often than in `other`.
  bool no_more_than(const Uses& other) const {
    if (total_ > other.total_ || (some_kinds_ & ~other.some_kinds_) != 0) {
      return false;  // the usual result
    }
    auto at = other.uses_.begin();
    for (const Use& use : uses_) {
      while (at != other.uses_.end() && at->kind < use.kind) {
        ++at;
      }
      if (at == other.uses_.end() || at->kind != use.kind || at->count < use.count) {
        return false;
      }
    }
    return true;
  }

 private:
  struct Use {
    Kind kind = 0;
    std::uint32_t count = 0;
  };
  using List = boost::container::small_vector<Use, 4>;

  List::const_iterator position_of(Kind kind) const {
    return std::ranges::lower_bound(uses_, kind, {}, &Use::kind);
  }

  List uses_;  // sorted by kind, without zeros
  std::uint32_t total_ = 0;
  std::uint64_t some_kinds_ = 0;  // a bit for all kinds that are equal modulo 64
};

/// A possible state.
struct Configuration {
  Held held = nothing;
  SlotSet done;  // the pending operations that have taken effect
  Uses used;     // the unknown ones that have
};

/// A configuration without the used operations.
struct Situation {
  Held held = nothing;
  SlotSet done;

  bool operator==(const Situation&) const = default;
  friend std::size_t hash_value(const Situation& situation) {
    std::uint64_t hash = situation.held * 0x9e3779b97f4a7c15;
    for (const std::uint64_t word : situation.done.words) {
      hash = (hash ^ word ^ (hash >> 29)) * 0xbf58476d1ce4e5b9;
    }
    return hash ^ (hash >> 32);
  }
};

/// Keeps only the configurations that are not worse than another one.
class Frontier {
 public:
  /// False if it adds nothing new.
  bool add(const Configuration& configuration) {
    std::vector<Uses>& rivals = by_situation_[{configuration.held, configuration.done}];
    compared_ += rivals.size();
    for (const Uses& rival : rivals) {
      if (rival.no_more_than(configuration.used)) {
        return false;
      }
    }
    size_ -= std::erase_if(
        rivals, [&](const Uses& rival) { return configuration.used.no_more_than(rival); });
    rivals.push_back(configuration.used);
    ++size_;
    return true;
  }

  std::size_t size() const { return size_; }
  /// How many comparisons add() has made: its cost.
  std::uint64_t compared() const { return compared_; }
  void clear() {
    by_situation_.clear();
    size_ = 0;
  }

  std::vector<Configuration> take() {
    std::vector<Configuration> all;
    all.reserve(size_);
    for (auto& [situation, rivals] : by_situation_) {
      for (Uses& used : rivals) {
        all.push_back({situation.held, situation.done, std::move(used)});
      }
    }
    clear();
    return all;
  }

 private:
  boost::unordered_flat_map<Situation, std::vector<Uses>> by_situation_;
  std::size_t size_ = 0;
  std::uint64_t compared_ = 0;
};

class Search {
 public:
  Search(KeyEvents& key, SearchBudget& budget) : key_(key), budget_(budget) {
    called_.resize(key_.kinds.size());
    finders_.resize(key_.writers.size());
    for (const Step& step : key_.steps) {
      if (step.need.is_one_value()) {
        ++finders_[step.need.held];
      }
    }
    slot_of_.resize(key_.steps.size());
    return_of_.resize(key_.steps.size());
    for (std::size_t i = 0; i < key_.events.size(); ++i) {
      if (key_.events[i].what == KeyEvent::What::returned) {
        return_of_[key_.events[i].which] = i;
      }
    }
    configurations_.emplace_back();
  }

  KeyVerdict run() {
    for (const KeyEvent& event : key_.events) {
      switch (event.what) {
        case KeyEvent::What::may_happen:
          ++called_[event.which];
          break;
        case KeyEvent::What::call:
          if (!on_call(event.which)) {
            return too_many_pending;
          }
          break;
        case KeyEvent::What::returned:
          on_return(event.which);
          if (out_of_budget_) {
            return give_up();
          }
          if (configurations_.empty()) {
            return {.verdict = Verdict::not_linearizable, .at = event.at};
          }
          break;
      }
    }
    return {};
  }

 private:
  struct Pending {
    std::uint32_t step;
    std::size_t slot;
    SlotSet earlier_twins;  // they do the same, and return before it: rule 6 in key_search.h
  };

  static constexpr KeyVerdict too_many_pending{
      .verdict = Verdict::cannot_tell,
      .why = "more than 128 operations on one key are pending at once"};

  /// Names the limit that ends the search. More steps don't help if another limit lies ahead.
  KeyVerdict give_up() const {
    std::size_t pending = 0;
    for (const KeyEvent& event : key_.events) {
      pending += event.what == KeyEvent::What::call ? 1 : 0;
      pending -= event.what == KeyEvent::What::returned ? 1 : 0;
      if (pending > pending_max) {
        return too_many_pending;
      }
    }
    if (budget_.steps > 0) {
      return {
          .verdict = Verdict::cannot_tell,
          .why = "too many operations overlap: their possible orders exceed the search's memory"};
    }
    return {.verdict = Verdict::cannot_tell,
            .why = "the search has too many branches",
            .lacks_steps = true};
  }

  const Step& step(const Pending& pending) const { return key_.steps[pending.step]; }

  bool on_call(std::uint32_t which) {
    SlotSet taken;
    for (const Pending& pending : pending_) {
      taken.add(pending.slot);
    }
    std::size_t slot = 0;
    while (slot < pending_max && taken.has(slot)) {
      ++slot;
    }
    if (slot == pending_max) {
      return false;
    }
    slot_of_[which] = slot;
    add_pending({.step = which, .slot = slot});
    if (!key_.steps[which].writes) {
      for (Configuration& configuration : configurations_) {
        if (key_.steps[which].need.met_by(configuration.held)) {
          configuration.done.add(slot);
        }
      }
    }
    return true;
  }

  void add_pending(Pending added) {
    for (Pending& other : pending_) {
      if (step(other) != step(added)) {
        continue;
      }
      if (return_of_[other.step] < return_of_[added.step]) {
        added.earlier_twins.add(other.slot);
      } else {
        other.earlier_twins.add(added.slot);
      }
    }
    pending_.push_back(added);
  }

  void on_return(std::uint32_t which) {
    const std::size_t slot = slot_of_[which];
    if (!std::ranges::all_of(configurations_,
                             [&](const auto& one) { return one.done.has(slot); })) {
      explain(slot);
    }
    for (Configuration& configuration : configurations_) {
      configuration.done.drop(slot);
    }
    std::erase_if(pending_, [&](const Pending& pending) { return pending.step == which; });
    for (Pending& pending : pending_) {
      pending.earlier_twins.drop(slot);
    }
    if (key_.steps[which].need.is_one_value()) {
      --finders_[key_.steps[which].need.held];
    }
  }

  /// All ways to continue until the operation at `slot` takes effect.
  void explain(std::size_t slot) {
    seen_.clear();
    std::vector<Configuration> open = std::move(configurations_);
    while (!open.empty() && !out_of_budget_) {
      const Configuration one = std::move(open.back());
      open.pop_back();
      if (one.done.has(slot)) {
        reached_.add(one);
        continue;
      }
      for (const Pending& pending : pending_) {
        if (!one.done.has(pending.slot) && one.done.has_all(pending.earlier_twins)) {
          explore_from(one, pending, open);
        }
      }
      if (key_.has_appends) {
        use_any_unknown(one, open);
      }
      out_of_budget_ = budget_.steps == 0 || open.size() > budget_.configurations_max ||
                       seen_.size() > budget_.configurations_max;
    }
    configurations_ = reached_.take();
  }

  void explore_from(const Configuration& from, const Pending& pending,
                    std::vector<Configuration>& open) {
    const Step& next = step(pending);
    std::vector<Configuration> ready;
    if (next.need.met_by(from.held)) {
      ready.push_back(from);
    } else if (!key_.has_appends) {
      enable(from, next.need, ready);
    }
    for (Configuration& one : ready) {
      one.done.add(pending.slot);
      if (pay() && leave(one, key_.after(next, one.held))) {
        keep(std::move(one), open);
      }
    }
  }

  /// Without rule 2 in key_search.h.
  void use_any_unknown(const Configuration& from, std::vector<Configuration>& open) {
    for (Kind kind = 0; kind < key_.kinds.size(); ++kind) {
      if (!key_.kinds[kind].need.met_by(from.held)) {
        continue;
      }
      if (std::optional<Configuration> next = with(from, kind)) {
        keep(std::move(*next), open);
      }
    }
  }

  void keep(Configuration one, std::vector<Configuration>& open) {
    settle(one);
    if (seen_.add(one)) {
      open.push_back(std::move(one));
    }
  }

  /// Pays for one tried operation, and for the comparisons since the last one.
  bool pay() {
    const std::uint64_t compared = seen_.compared() + reached_.compared();
    const std::uint64_t price = 1 + (compared - std::exchange(paid_compared_, compared)) / 4;
    budget_.steps -= std::min(budget_.steps, price);
    return budget_.steps > 0;
  }

  /// `one` has the value `held` from now on. False if an operation then can never find its value:
  /// rule 5 in key_search.h.
  bool leave(Configuration& one, Held held) const {
    const Held before = std::exchange(one.held, held);
    if (key_.has_appends || before < first_named || before == held || key_.writers[before] != 1) {
      return true;
    }
    std::size_t left = finders_[before];
    for (const Pending& pending : pending_) {
      const Need need = step(pending).need;
      const bool found = need == Need{Need::Kind::exactly, before} && one.done.has(pending.slot);
      left -= found ? 1 : 0;
    }
    return left == 0;
  }

  /// Completes operations that change nothing and find their value: rule 1 in key_search.h.
  void settle(Configuration& one) const {
    for (const Pending& pending : pending_) {
      if (!step(pending).writes && step(pending).need.met_by(one.held)) {
        one.done.add(pending.slot);
      }
    }
  }

  // --- chains of unknown operations: key_search.h, 2 ---------------------------------------------

  /// `one` after another operation of `kind`, whose condition holds. Nothing if none is left.
  std::optional<Configuration> with(const Configuration& one, Kind kind) {
    check(key_.kinds[kind].need.met_by(one.held));
    if (!pay() || one.used.count_of(kind) >= called_[kind]) {
      return std::nullopt;
    }
    Configuration next = one;
    next.used.add(kind);
    if (!leave(next, key_.after(key_.kinds[kind], next.held))) {
      return std::nullopt;
    }
    return next;
  }

  /// Adds every configuration that unknown operations can reach from `from`, and in which `need`
  /// holds for the first time after the last of them.
  void enable(const Configuration& from, Need need, std::vector<Configuration>& ready) {
    std::vector<Held> passed;
    for (Kind kind = 0; kind < key_.kinds.size(); ++kind) {
      if (called_[kind] > 0 && need.met_by(key_.kinds[kind].leaves)) {
        apply_last(from, kind, need, passed, ready);
      }
    }
  }

  /// Chains that end with `kind`. `passed` has the values that come later in the chain.
  void apply_last(const Configuration& from, Kind kind, Need need, std::vector<Held>& passed,
                  std::vector<Configuration>& ready) {
    const Need before = key_.kinds[kind].need;
    if (before.met_by(from.held)) {
      if (std::optional<Configuration> next = with(from, kind)) {
        ready.push_back(std::move(*next));
      }
      return;
    }
    if (before.kind != Need::Kind::exactly || need.met_by(before.held) ||
        std::ranges::contains(passed, before.held)) {
      return;  // a delete needs no chain, and a chain has no value twice
    }
    passed.push_back(before.held);
    std::vector<Configuration> halfway;
    for (Kind earlier = 0; earlier < key_.kinds.size(); ++earlier) {
      if (called_[earlier] > 0 && key_.kinds[earlier].leaves == before.held) {
        apply_last(from, earlier, need, passed, halfway);
      }
    }
    passed.pop_back();
    for (const Configuration& one : halfway) {
      if (std::optional<Configuration> next = with(one, kind)) {
        ready.push_back(std::move(*next));
      }
    }
  }

  KeyEvents& key_;
  SearchBudget& budget_;
  std::vector<Configuration> configurations_;
  std::vector<Pending> pending_;
  std::vector<std::size_t> slot_of_;    // for each step
  std::vector<std::size_t> return_of_;  // for each step: the index of that event
  std::vector<std::size_t> called_;     // for each kind: how many may have happened by now
  std::vector<std::size_t>
      finders_;  // for each value: known operations that found it and have not returned
  Frontier reached_;
  Frontier seen_;
  std::uint64_t paid_compared_ = 0;
  bool out_of_budget_ = false;
};

}  // namespace

KeyVerdict search_key(const std::vector<Operation>& operations, SearchBudget& budget) {
  KeyEvents key = key_events(operations);
  return Search{key, budget}.run();
}

}  // namespace kv::checker
