// How many subscribers each channel and pattern has: at this server, and at the other replicas.
//
// The front door counts its own subscribers here. In a replica, the host tells them to the peers,
// and adds those of the peers: common/replica/loop/subscriber_exchange.h. Each change of an own
// count gets the next *version*. So the counts after a version are all that a peer at that version
// lacks.
//
// Callable from any thread.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "common/core/bytes.h"
#include "common/core/mutex.h"

namespace kv {

enum class Subscription : bool { channel, pattern };

struct SubscriberCount {
  bool is_pattern = false;
  Bytes name{};
  std::uint32_t count = 0;

  bool operator==(const SubscriberCount&) const = default;
  static void fields(auto& self, auto& visit) {
    visit("is_pattern", self.is_pattern);
    visit("name", self.name);
    visit("count", self.count);
  }
};

class SubscriberCounts {
 public:
  /// Of the names that one replica tells its peers. Each counts name_overhead_bytes more.
  static constexpr std::size_t own_bytes_max = 256 * 1024 * 1024;
  static constexpr std::size_t name_overhead_bytes = 64;

  class Wait;
  using Patterns = std::vector<std::pair<Bytes, std::size_t>>;

  /// For a server without peers.
  SubscriberCounts() = default;
  /// For a replica. `wake_host` is called when has_changed() becomes true.
  explicit SubscriberCounts(std::function<void()> wake_host) : wake_host_(std::move(wake_host)) {}
  SubscriberCounts(const SubscriberCounts&) = delete;
  SubscriberCounts& operator=(const SubscriberCounts&) = delete;

  // --- for the front door ---

  /// Whether own_bytes_max allows so many more.
  bool has_budget_for(std::size_t bytes) const;
  void add(Subscription kind, ByteView name);
  /// check() that it was added.
  void remove(Subscription kind, ByteView name);

  // Of all replicas:
  std::size_t subscribers(ByteView channel) const;
  std::vector<Bytes> names(Subscription kind) const;
  /// With their counts. Matching them takes long, so it needs no lock.
  std::shared_ptr<const Patterns> patterns() const;

  // --- for the host ---

  /// Whether an own count has changed since take_version().
  bool has_changed() const { return has_changed_.load(std::memory_order_acquire); }
  std::uint64_t take_version();
  bool has_own() const;
  /// Appends the own counts after `version`, until they have `bytes_enough`. Returns the version
  /// that they lead to.
  std::uint64_t read_own(std::uint64_t version, std::size_t bytes_enough,
                         std::vector<SubscriberCount>& out) const;
  /// The living peers have this version, so the waits for it end.
  void set_known(std::uint64_t version);
  /// No peer needs to hear of the counts that fell to 0 up to this version.
  void forget_zeros(std::uint64_t version);
  /// A peer's count for this name was `before`.
  void count_peer(const SubscriberCount& now, std::uint32_t before);

 private:
  using Totals = std::map<Bytes, std::size_t, std::less<>>;
  struct Own {
    std::uint32_t count = 0;
    std::uint64_t version = 0;
  };
  using OwnCounts = std::map<std::pair<bool, Bytes>, Own>;  // true: a pattern
  using ByVersion = std::map<std::uint64_t, OwnCounts::iterator>;

  /// Adds `more` and subtracts `fewer` subscribers of this replica, and wakes the host.
  void count_own(Subscription kind, ByteView name, std::uint32_t more, std::uint32_t fewer);
  void count_version(bool is_pattern, ByteView name, std::uint32_t more, std::uint32_t fewer)
      QUINTET_REQUIRES(mutex_);
  void count_total(bool is_pattern, ByteView name, std::size_t more, std::size_t fewer)
      QUINTET_REQUIRES(mutex_);

  const std::function<void()> wake_host_;
  std::atomic<bool> has_changed_{false};
  mutable Mutex mutex_;
  Totals channels_ QUINTET_GUARDED_BY(mutex_);
  Totals patterns_ QUINTET_GUARDED_BY(mutex_);
  mutable std::shared_ptr<const Patterns> pattern_copy_ QUINTET_GUARDED_BY(mutex_);  // null: stale

  // Only in a replica.
  OwnCounts own_ QUINTET_GUARDED_BY(mutex_);
  ByVersion by_version_ QUINTET_GUARDED_BY(mutex_);  // all of own_
  ByVersion zeros_ QUINTET_GUARDED_BY(mutex_);
  std::size_t own_bytes_ QUINTET_GUARDED_BY(mutex_) = 0;
  std::uint64_t version_ QUINTET_GUARDED_BY(mutex_) = 0;
  std::uint64_t known_ QUINTET_GUARDED_BY(mutex_) = 0;
  /// By their versions, and then by their numbers.
  std::map<std::pair<std::uint64_t, std::uint64_t>, std::function<void()>> waits_
      QUINTET_GUARDED_BY(mutex_);
  std::uint64_t last_wait_ QUINTET_GUARDED_BY(mutex_) = 0;
};

/// Waits until the living peers know the own counts as they are now. The counts must outlive it.
class SubscriberCounts::Wait {
 public:
  /// `wake` is called on the host's thread when the wait is over, and must not call the counts.
  Wait(SubscriberCounts& counts, std::function<void()> wake);
  Wait(const Wait&) = delete;
  Wait& operator=(const Wait&) = delete;
  ~Wait();

  bool is_over() const;

 private:
  SubscriberCounts& counts_;
  std::pair<std::uint64_t, std::uint64_t> key_;
};

}  // namespace kv
