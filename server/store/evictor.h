// Makes a local store a cache: --when-full evict. Before a write that would not fit, it erases
// items that were not used for long.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <utility>

#include "common/core/mutex.h"
#include "common/kv/local_service.h"
#include "server/store/key_ages.h"
#include "server/store/memory_guard.h"

namespace kv {

/// It may be used from as many threads at once as the inner service.
class Evictor final : public LocalService {
 public:
  /// `inner` must outlive this object. `used_bytes` returns its size. With a
  /// `guard`, it also evicts while memory is short.
  Evictor(LocalService& inner, std::uint64_t bytes_max, std::function<std::uint64_t()> used_bytes,
          host::MemoryGuard* guard = nullptr)
      : inner_(inner),
        guard_(guard),
        bytes_max_(bytes_max),
        used_bytes_(std::move(used_bytes)),
        ages_(bytes_max) {}

  ReplyView execute(const Command& command) override;
  std::size_t execute_plain(std::span<const PlainRequest> requests, PlainAnswers& answers) override;
  Alone run_alone(const Work& work, const Reach& reach) override;
  void begin() override;
  ChangeFeed* feed() override { return inner_.feed(); }
  bool healthy() const override { return true; }
  std::uint64_t evicted() const { return evicted_; }

 private:
  class Uses;

  void touch(const Command& command);
  void age_by(std::uint64_t handled_bytes, std::uint64_t grown_bytes);
  std::uint64_t growth_since(std::uint64_t used_before) const;
  void evict_for(std::uint64_t bytes);
  bool has_memory_for(std::uint64_t bytes) const;
  bool evict_some() QUINTET_REQUIRES(evicting_);

  LocalService& inner_;
  host::MemoryGuard* const guard_;
  const std::uint64_t bytes_max_;
  const std::function<std::uint64_t()> used_bytes_;
  KeyAges ages_;
  Mutex evicting_;
  std::uint64_t scan_position_ QUINTET_GUARDED_BY(evicting_) = 0;  // where it evicts next
  std::atomic<std::uint64_t> evicted_{0};
  std::atomic<std::uint64_t> mean_item_bytes_{UINT64_MAX};  // at the last eviction
};

}  // namespace kv
