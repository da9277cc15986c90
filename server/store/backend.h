// A server's own store, with the services that stand in front of it.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <vector>

#include "common/os/metric.h"
#include "server/store/deduplicator.h"
#include "server/store/evictor.h"
#include "server/store/store_service.h"

namespace kv {

enum class WhenFull : std::uint8_t { refuse, evict };

struct Backend {
  /// With one shard, only one thread may use it. Under a limit of memory, a server's store gets a
  /// MemoryGuard, which writes to `log`.
  Backend(std::size_t shards, std::uint64_t seed, std::uint64_t memory_max,
          WhenFull when_full = WhenFull::refuse,
          std::uint64_t history_bytes = history_bytes_default, host::Log* log = nullptr) {
    if (log != nullptr) {
      using enum host::MemoryGuard::Of;
      guard = host::MemoryGuard::for_process(when_full == WhenFull::evict ? cache : store,
                                             memory_max, *log);
    }
    host::MemoryGuard* const refuser = when_full == WhenFull::evict ? nullptr : guard.get();
    // A cache has no limit that could refuse a write, but its store must count its size.
    const std::uint64_t limit = when_full == WhenFull::evict ? INT64_MAX : memory_max;
    if (shards == 1) {
      single = std::make_unique<Store>(seed);
      service = std::make_unique<StoreService>(*single, limit, history_bytes, refuser);
    } else {
      sharded = std::make_unique<ShardedStore>(std::min(shards, ShardedStore::shards_max), seed);
      service = std::make_unique<ShardedStoreService>(*sharded, limit, history_bytes, refuser);
    }
    if (when_full == WhenFull::evict) {
      const auto used = [this] { return single ? single->used_bytes() : sharded->used_bytes(); };
      evictor = std::make_unique<Evictor>(*service, memory_max, used, guard.get());
    }
    once = std::make_unique<Deduplicator>(
        evictor ? *evictor : *service,
        Deduplicator::Options{.seed = ~seed, .is_shared = shards > 1});
  }

  Backend(const Backend&) = delete;
  Backend& operator=(const Backend&) = delete;

  void add_metrics(std::vector<host::Metric>& metrics) const {
    const auto add = [&](const char* name, const char* help, std::size_t value) {
      metrics.push_back({host::Metric::Kind::gauge, name, help, {}, static_cast<double>(value)});
    };
    add("items", "Keys in the store", single ? single->size() : sharded->size());
    add("store_items", "Keys in the store", single ? single->size() : sharded->size());
    add("store_bytes", "Memory of the store",
        single ? single->memory_bytes() : sharded->memory_bytes());
    add("remembered_ids", "Writes whose ID and result are kept", once->entries());
    add("store_full", "Whether --memory-max refuses writes", once->healthy() ? 0 : 1);
  }

  std::unique_ptr<host::MemoryGuard> guard;
  std::unique_ptr<Store> single;
  std::unique_ptr<ShardedStore> sharded;
  std::unique_ptr<LocalService> service;
  std::unique_ptr<Evictor> evictor;    // null: a full store refuses writes
  std::unique_ptr<Deduplicator> once;  // the front door calls this one
};

}  // namespace kv
