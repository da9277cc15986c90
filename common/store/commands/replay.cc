#include "common/store/commands/replay.h"

#include <utility>
#include <vector>

#include "common/core/hash.h"
#include "common/core/varint.h"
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

void run_recording(ByteView recording, Workspace& items) {
  Request request;
  std::vector<ByteView> words;
  Bytes answer;
  while (!items.has_failed() && read_request(read_string(recording).value_or(""), request)) {
    items.select(request.database);
    items.reseed(request.seed);
    answer.clear();
    run_request(request, items, words, answer);
  }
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

void replace_writes(Program& program, ByteView recording) {
  program.requests = recording;
  program.writes_hash = hash_of_writes(program.changes);
  std::erase_if(program.changes.writes, is_replayed);
}

void replay_writes(Program& program, Workspace& items) {
  const FeatureLevel level = items.basis().feature_level;
  UnexpiredItems store{items};
  Workspace run{store, {.now_ms = program.run_ms, .feature_level = level}, Workspace::Place::door};
  Budget budget{level};
  run.begin(budget);
  run_recording(program.requests, run);
  items.budget().count_nested(budget);
  if (!run.end()) {
    items.budget().refuse(budget.refusal());
    return;
  }
  Changes changes = run.take_changes();
  if (hash_of_writes(changes) != program.writes_hash) {
    items.budget().refuse(why_too_much_is_written);
    return;
  }
  for (Changes::Write& write : changes.writes) {
    program.changes.writes.push_back(std::move(write));
  }
}

}  // namespace kv::commands
