#include "tools/gateway/plan.h"

#include <algorithm>
#include <map>
#include <utility>

#include "common/kv/change.h"
#include "common/kv/program.h"
#include "common/store/commands/execute.h"
#include "tools/gateway/commit.h"

namespace kv::etcd {
namespace {

/// Far from every real revision.
constexpr Revision far_away = std::uint64_t{1} << 40;

/// Three operations for each fit into one transaction.
constexpr std::size_t erased_together_max = txn_ops_max / 3;

/// A result that is the same for two guesses does not depend on them.
struct Guess {
  Revision of_writes = revision_of_commit;
  Revision absent_shift = 0;
  std::uint64_t later_ms = 0;
};

Plan run(const Command& command, ReadItems& items, const Guess& guess = {}) {
  items.begin_run(guess.absent_shift);
  Plan plan = execute(command, items,
                      {.now_ms = items.now_ms() + guess.later_ms, .revision = guess.of_writes});
  plan.reply.revision = std::min(plan.reply.revision, revision_of_commit);
  return plan;
}

bool are_alike(const Plan& one, const Plan& other) {
  const auto same_write = [](const Changes::Write& a, const Changes::Write& b) {
    return a.key == b.key && a.stored == b.stored;
  };
  return one.reply == other.reply && one.changes.flushed == other.changes.flushed &&
         std::ranges::equal(one.changes.writes, other.changes.writes, same_write);
}

bool publishes(const Changes& changes) {
  ChangeView event;
  for (ByteView rest = changes.events; read_change(rest, event);) {
    if (event.kind == ChangeKind::message) {
      return true;
    }
  }
  return false;
}

std::uint64_t ends_ms_of(const Changes::Write& write) {
  const bool is_item = write.stored && parts_of(write.key).space == KeySpace::item;
  return is_item ? item_of(*write.stored).ends_ms : 0;
}

/// Whether it gives an item a lifetime that is no whole seconds. Unlike a point in time, a lifetime
/// moves with the clock.
bool counts_milliseconds(const Command& command, const Plan& plan, ReadItems& items) {
  std::map<ByteView, std::uint64_t> odd_ends;
  for (const Changes::Write& write : plan.changes.writes) {
    if (const std::uint64_t ends_ms = ends_ms_of(write);
        lease_for(ends_ms) != 0 && ends_ms % 1000 != items.now_ms() % 1000) {
      odd_ends.emplace(write.key, ends_ms);
    }
  }
  const auto has_moved = [&odd_ends](const Changes::Write& write) {
    const auto before = odd_ends.find(write.key);
    return before != odd_ends.end() && ends_ms_of(write) == before->second + 1;
  };
  return !odd_ends.empty() &&
         std::ranges::any_of(run(command, items, {.later_ms = 1}).changes.writes, has_moved);
}

Step refusal(const char* why) {
  return {.kind = Step::Kind::refuse, .reply = {.status = Status::bad_request, .why = why}};
}

/// Erases the expired items that the last run has found. Otherwise a command that has begun before
/// their end could still keep them.
Step step_for_erasure(Step::Kind kind, Reply reply, ReadItems& items, const Layout& layout) {
  std::vector<Command> erasures;
  items.each_item([&](ByteView key, const Item& item) {
    if (!item.is_over(items.now_ms())) {
      return;
    }
    if (erasures.empty() || erasures.back().writes.size() == erased_together_max) {
      erasures.push_back({.verb = Verb::expire});
    }
    erasures.back().writes.push_back({.key = Bytes{key}, .erase = true});
  });
  Step step{.kind = kind, .reply = std::move(reply)};
  for (const Command& erasure : erasures) {
    const Plan plan = run(erasure, items);
    std::vector<Op> ops = ops_of(plan.changes, items, layout);
    if (items.misses()) {
      return {};
    }
    step.further.push_back({.ifs = items.guards(/*with_cells=*/false), .then = std::move(ops)});
  }
  step.take_further();
  return step;
}

/// The command shows the revision of its own change. If that only erases what has expired, it can
/// be done first.
Step step_for_unknown_revision(ReadItems& items, const Layout& layout) {
  Step step = step_for_erasure(Step::Kind::restart, {}, items, layout);
  if (step.kind == Step::Kind::restart && step.txn.then.empty()) {
    return refusal(
        "etcd reports a write's revision only after the write: ask for it in a later request");
  }
  return step;
}

/// A list makes etcd read all its items during the commit, and the last cell makes the guards of
/// all absent keys fail. Neither is worth the saved call.
bool is_better_split(const Command& command, const Step& step, const ReadItems& items,
                     const Layout& layout) {
  const auto is_last_cell = [cell = layout.last_cell()](const Op& op) {
    return op.keys.key == cell;
  };
  return command.verb == Verb::update &&
         program_reply_of(step.reply.value).value_or(ProgramReply{}).done > 1 &&
         (items.has_listed() || std::ranges::any_of(step.txn.then, is_last_cell));
}

}  // namespace

bool Step::take_further() {
  if (further.empty()) {
    return false;
  }
  txn = std::move(further.back());
  further.pop_back();
  return true;
}

Step next_step(const Command& command, ReadItems& items, const Layout& layout) {
  Plan plan = run(command, items);
  if (items.misses()) {
    return {};
  }
  const bool only_reads = !changes_something(command.verb);
  if (only_reads && plan.changes.empty()) {
    return {.kind = Step::Kind::commit, .reply = std::move(plan.reply)};
  }
  if (publishes(plan.changes)) {
    return refusal("a gateway to etcd has no PUBLISH");
  }
  // Other keys share the cells, so a needless guard on one would cause needless conflicts.
  const bool with_cells = items.has_missed_an_item() &&
                          !are_alike(plan, run(command, items, {.absent_shift = far_away}));
  if (counts_milliseconds(command, plan, items)) {
    return refusal("a gateway to etcd has no expiry to the millisecond: give whole seconds");
  }
  if (!are_alike(plan, run(command, items, {.of_writes = revision_of_commit + far_away}))) {
    return step_for_unknown_revision(items, layout);
  }
  if (only_reads) {
    return step_for_erasure(Step::Kind::commit, std::move(plan.reply), items, layout);
  }
  Step step{.kind = Step::Kind::commit, .reply = std::move(plan.reply)};
  step.txn.then = ops_of(plan.changes, items, layout);
  if (items.misses()) {
    return {};
  }
  step.txn.ifs = items.guards(with_cells);
  if (is_better_split(command, step, items, layout)) {
    return refusal("too much for one transaction of etcd: send fewer requests at once");
  }
  return step;
}

}  // namespace kv::etcd
