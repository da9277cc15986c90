#include "common/store/commands/replay.h"

#include <optional>
#include <utility>
#include <vector>

#include "common/core/hash.h"
#include "common/core/varint.h"
#include "common/kv/items/page_bytes.h"
#include "common/store/commands/request.h"

namespace kv::commands {
namespace {

/// The store as the script saw it. An item may have come and expired since its run: that breaks no
/// guard, and must not be seen at the run's earlier time.
class UnexpiredItems final : public Items {
 public:
  explicit UnexpiredItems(Workspace& store) : store_(store) {}

  Found find(ByteView key) override {
    const Found found = store_.peek(key);
    return item_of(found.stored.value_or("")).is_over(store_.now_ms()) ? Found{} : found;
  }
  void list(const Scan& /*scan*/, Budget& budget, Listing& /*listing*/) override {
    budget.refuse("a replayed command can't list keys");
  }
  bool has_expired(std::uint64_t /*now_ms*/) const override { return false; }
  Totals totals() override { return store_.totals(); }

 private:
  Workspace& store_;
};

bool is_replayed(const Changes::Write& write) {
  return space_of(write.key) != databases;
}

/// Erasures don't count, because the guards erase the expired items that the script has met.
std::uint64_t hash_of_writes(const Changes& changes) {
  std::uint64_t hash = 0;
  for (const Changes::Write& write : changes.writes) {
    if (write.stored && is_replayed(write)) {
      hash = hash_of(*write.stored, hash_of(write.key, hash));
    }
  }
  return hash;
}

/// Runs the commands of the first job, and takes them from `recording`. Returns whether another job
/// follows.
bool run_job(ByteView& recording, Workspace& items) {
  Request request;
  std::vector<ByteView> words;
  Bytes answer;
  ByteView bytes;
  while (!items.has_failed() && take_string(recording, bytes) && read_request(bytes, request)) {
    items.select(request.database);
    items.reseed(request.seed);
    answer.clear();
    run_request(request, items, words, answer);
  }
  return bytes.empty() && !recording.empty() &&
         has(items.basis().feature_level, Feature::shortest_commits);
}

/// Returns the writes of all jobs, with the revisions that they had at the front door. Nothing if
/// the budget refuses a job.
std::optional<Changes> run_jobs(ByteView recording, Workspace& items, Budget& budget) {
  // A job that only publishes takes a revision at the front door, but none here.
  std::vector<Revision> at_door;  // for each revision here
  bool has_more = true;
  for (std::size_t job = 1; has_more && job <= program_steps_max; ++job) {
    items.begin(budget);
    at_door.resize(static_cast<std::size_t>(items.revision() - oldest_revision));
    at_door.back() = oldest_revision + job;
    has_more = run_job(recording, items);
    if (!items.end()) {
      return std::nullopt;
    }
  }
  Changes changes = items.take_changes();
  for (Changes::Write& write : changes.writes) {
    write.revision = at_door.at(static_cast<std::size_t>(write.revision - oldest_revision - 1));
  }
  return changes;
}

}  // namespace

void record_command(Workspace& items, std::span<const ByteView> words, std::uint64_t seed) {
  Bytes* const recording = items.recording();
  if (recording == nullptr || recording->size() > program_bytes_max) {
    return;
  }
  Bytes request;
  begin_request(request, {.database = items.database(), .seed = seed});
  append_words(request, words);
  write_string(*recording, request);
}

void record_end_of_job(Bytes& recording) {
  write_string(recording, {});
}

std::size_t replaced_bytes_of(const Changes& changes) {
  std::size_t bytes = 0;
  for (const Changes::Write& write : changes.writes) {
    if (is_replayed(write)) {
      bytes += 2 + write.key.size() + (write.stored ? 1 + write.stored->size() : 0);
    }
  }
  return bytes;
}

void replace_writes(Program& program, ByteView recording) {
  program.requests = recording;
  program.writes_hash = hash_of_writes(program.changes);
  std::erase_if(program.changes.writes, is_replayed);
}

void replay_writes(Program& program, Workspace& items) {
  const FeatureLevel level = items.basis().feature_level;
  UnexpiredItems store{items};
  const Basis basis{.now_ms = program.run_ms,
                    .feature_level = level,
                    .ahead_ms = has(level, Feature::kept_time) ? program.run_ahead_ms : 0};
  Workspace run{store, basis, Workspace::Location::door};
  Budget budget{level};
  std::optional<Changes> changes = run_jobs(program.requests, run, budget);
  items.budget().count_nested(budget);
  if (!changes) {
    budget.reason() == FailureReason::other ? items.budget().refuse(budget.refusal())
                                            : items.budget().refuse(budget.reason());
    return;
  }
  if (hash_of_writes(*changes) != program.writes_hash) {
    items.budget().refuse(why_too_much_is_written);
    return;
  }
  for (Changes::Write& write : changes->writes) {
    program.changes.writes.push_back(std::move(write));
  }
}

}  // namespace kv::commands
