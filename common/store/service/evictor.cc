#include "common/store/service/evictor.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>

#include "common/core/check.h"
#include "common/kv/change.h"
#include "common/kv/command_bytes.h"
#include "common/kv/program.h"
#include "common/store/commands/execute.h"

namespace kv::sockets {
namespace {

/// One eviction erases about this share of the limit at most.
constexpr std::uint64_t evicted_share = 16;
/// An eviction chooses among at least this many keys. A short page might hold only keys in use.
constexpr std::uint64_t keys_least = 16;

/// Notes which keys are read.
class TouchedItems final : public Items {
 public:
  TouchedItems(Items& items, KeyAges& ages) : items_(items), ages_(ages) {}

  Found find(ByteView key) override {
    if (parts_of(key).space == KeySpace::item) {
      ages_.touch(key);
    }
    return items_.find(key);
  }
  void list(const Scan& scan, commands::Budget& budget, Listing& listing) override {
    items_.list(scan, budget, listing);
  }
  bool has_expired(std::uint64_t now_ms) const override { return items_.has_expired(now_ms); }
  Totals totals() override { return items_.totals(); }

 private:
  Items& items_;
  KeyAges& ages_;
};

}  // namespace

void Evictor::submit(const Command& command, Done done) {
  ReplyView reply;
  try_now(command, reply);
  done({reply.status, Bytes{reply.value}, Bytes{reply.why}, reply.revision});
}

bool Evictor::try_now(const Command& command, ReplyView& reply) {
  touch(command);
  const bool may_grow = changes_something(command.verb) && command.verb != Verb::erase &&
                        command.verb != Verb::expire;
  const std::uint64_t bytes = may_grow ? bytes_of(command) : 0;
  if (bytes > bytes_max_ / 2) {  // one item would empty the cache
    reply = {.status = Status::unavailable, .value = {}, .why = why_store_is_full};
    return true;
  }
  if (may_grow) {
    evict_for(bytes);
  }
  check(inner_.try_now(command, reply));
  return true;
}

/// The size of the changes is not known in advance, so this evicts afterwards.
Service::Alone Evictor::run_alone(const Work& work) {
  std::uint64_t bytes = 0;
  const Alone result = inner_.run_alone([&](Items& items, const Basis& basis, Changes& changes) {
    TouchedItems touched{items, ages_};
    work(touched, basis, changes);
    for (const Changes::Write& write : changes.writes) {
      ages_.touch(owner_of(write.key));
      bytes += write.stored ? write.key.size() + write.stored->size() : 0;
    }
    if (bytes > bytes_max_ / 2) {
      changes = {};
    }
  });
  if (bytes > bytes_max_ / 2) {
    return Alone::store_is_full;
  }
  if (bytes > 0) {
    evict_for(0);
  }
  return result;
}

void Evictor::evict_for(std::uint64_t bytes) {
  if (!has_memory_for(bytes)) {
    const MutexLock lock{evicting_};
    while (!has_memory_for(bytes) && evict_some()) {
    }
  }
}

void Evictor::touch(const Command& command) {
  if (command.verb < Verb::batch) {
    return ages_.touch(command.key);
  }
  if (command.verb != Verb::expire) {
    for (const std::string& key : owners_of(command)) {
      ages_.touch(key);
    }
  }
}

/// An eighth stays free for the gaps that evictions leave in the store's memory.
bool Evictor::has_memory_for(std::uint64_t bytes) const {
  return used_bytes_() + bytes < bytes_max_ - bytes_max_ / 8;
}

/// Erases the oldest third of the next page of the store, or fewer if items are long. False if the
/// store has no items.
bool Evictor::evict_some() {
  ReplyView reply;
  std::set<std::pair<std::uint16_t, Bytes>> keys;  // the oldest first
  std::uint64_t items = keys_least;
  for (int ends = 0; ends < 2 && keys.size() < std::min(items, keys_least);) {
    check(inner_.try_now(
        command_of({.from = place_, .keys_most = scan_keys_max, .database = Scan::every_database}),
        reply));
    const ScanPage page = page_of(reply.value).value_or(ScanPage{});
    for (const ByteView key : page.keys) {
      keys.emplace(UINT16_MAX - ages_.age(key), key);
    }
    items = page.items;
    place_ = page.next;
    ends += place_ == 0 ? 1 : 0;
  }
  const std::size_t most = std::min<std::size_t>((keys.size() + 2) / 3, 1 + items / evicted_share);
  Program program{.attempt = {.ignores_turns = true}, .is_guarded = true};
  for (auto key = keys.begin(); program.changes.writes.size() < most; ++key) {
    program.changes.writes.push_back({.key = key->second, .stored = std::nullopt});
    ChangeView notice = change_of(key->second, std::nullopt, 0);
    notice.kind = ChangeKind::notice;
    notice.notice = Notice::evicted;
    append_change(program.changes.events, notice);
  }
  Command command{.verb = Verb::update};
  append_program(command.value, program);
  check(inner_.try_now(command, reply));
  evicted_ += most;
  return items > 0;
}

}  // namespace kv::sockets
