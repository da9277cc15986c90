#include "gateway/plan.h"

#include <algorithm>
#include <set>
#include <utility>

#include "common/kv/changes/change.h"
#include "common/kv/execute.h"
#include "common/kv/program.h"
#include "gateway/commit.h"

namespace kv::etcd {
namespace {

/// Far from every real revision.
constexpr Revision far_away = std::uint64_t{1} << 40;

/// Made-up revisions: what a result shares with a run with others does not depend on them.
struct Guess {
  Revision of_writes = revision_of_commit;
  Revision absent_shift = 0;
};

Plan run(const Command& command, ReadItems& items, const Guess& guess = {}) {
  items.begin_run(guess.absent_shift);
  Plan plan = execute(command, items, {.now_ms = items.now_ms(), .revision = guess.of_writes});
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

/// A script has counted its times from its own start, so they can't be told from others.
bool is_from_a_script(const Command& command) {
  return command.verb == Verb::update && program_of(command.value).value_or(Program{}).is_guarded;
}

/// Why a gateway can't make these changes; null if it can.
const char* refusal_of_changes(const Command& command, const Changes& changes,
                               const ReadItems& items) {
  if (publishes(changes)) {
    return "a gateway to etcd has no PUBLISH";
  }
  std::set<std::uint64_t> kept_ends;
  items.each_item([&kept_ends](ByteView, const Item& item) { kept_ends.insert(item.ends_ms); });
  for (const Changes::Write& write : changes.writes) {
    const std::uint64_t ends_ms = write.stored ? item_of(*write.stored).ends_ms : 0;
    if (parts_of(write.key).space != KeySpace::item || lease_for(ends_ms) == 0 ||
        kept_ends.contains(ends_ms)) {
      continue;
    }
    if (ends_ms % 1000 != 0 && ends_ms % 1000 != items.now_ms() % 1000 &&
        !is_from_a_script(command)) {
      return "a gateway to etcd has no expiry to the millisecond: give whole seconds";
    }
  }
  return nullptr;
}

Step refusal(const char* why) {
  return {.kind = Step::Kind::refuse, .reply = {.status = Status::bad_request, .why = why}};
}

Step step_for(Step::Kind kind, Plan plan, ReadItems& items, const Layout& layout, bool with_cells) {
  std::vector<Op> ops = ops_of(plan.changes, items, layout);
  if (items.misses()) {
    return {};
  }
  return {.kind = kind,
          .reply = std::move(plan.reply),
          .txn = {.ifs = items.guards(with_cells), .then = std::move(ops)}};
}

/// The command shows the revision of its own change. If that only erases what has expired, it can
/// be done first.
Step step_for_unknown_revision(ReadItems& items, const Layout& layout) {
  Command erasure{.verb = Verb::expire};
  items.each_item([&](ByteView key, const Item& item) {
    if (item.is_over(items.now_ms())) {
      erasure.writes.push_back({.key = Bytes{key}, .value = {}, .erase = true});
    }
  });
  if (erasure.writes.empty()) {
    return refusal("etcd tells the revision of a write only after it: ask in a request of its own");
  }
  return step_for(Step::Kind::restart, run(erasure, items), items, layout, /*with_cells=*/false);
}

}  // namespace

Step next_step(const Command& command, ReadItems& items, const Layout& layout) {
  Plan plan = run(command, items);
  if (items.misses()) {
    return {};
  }
  if (plan.changes.empty() && !changes_something(command.verb)) {
    return {.kind = Step::Kind::commit, .reply = std::move(plan.reply)};
  }
  if (const char* const why = refusal_of_changes(command, plan.changes, items)) {
    return refusal(why);
  }
  // Other keys share the cells, so a needless guard on one would cause needless conflicts.
  const bool with_cells = items.has_missed_an_item() &&
                          !are_alike(plan, run(command, items, {.absent_shift = far_away}));
  if (!are_alike(plan, run(command, items, {.of_writes = revision_of_commit + far_away}))) {
    return step_for_unknown_revision(items, layout);
  }
  return step_for(Step::Kind::commit, std::move(plan), items, layout, with_cells);
}

}  // namespace kv::etcd
