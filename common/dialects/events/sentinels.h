// The state of Sentinel's discovery at one server: the other replicas, and the recent switches.
//
// A switch is local. It does not go through the log, so subscribers get it without a majority.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "common/core/bytes.h"
#include "common/core/mutex.h"
#include "common/kv/server_health.h"
#include "common/store/changes/subscriber_counts.h"

namespace kv::dialects {

/// Whether it is one of Sentinel's channels, or a pattern that libraries use for those.
bool is_sentinel_subscription(Subscription kind, ByteView name);

/// The service as one client sees it.
struct ClientVantage {
  std::string service_name;
  RespAddress own;           // of this server
  std::string reached_host;  // this server's end of the connection

  /// Absent if this client can't reach it.
  std::optional<RespAddress> address_of(const RespAddress& other) const;
};

/// Callable from any thread.
class Sentinels {
 public:
  class Reader;

  /// A subscriber that falls further behind misses the oldest. Only the newest one matters.
  static constexpr std::size_t switches_max = 16;

  void set_view(SentinelView view);
  SentinelView view() const;
  /// A replica that takes writes, for a server that takes none. If none is known to, each call
  /// returns the next guess. So a client that asks again gets past a wrong one.
  std::optional<RespAddress> pick_master(const ClientVantage& client);

  void publish(MasterSwitch change);

 private:
  mutable Mutex mutex_;
  SentinelView view_ QUINTET_GUARDED_BY(mutex_);
  std::size_t guesses_ QUINTET_GUARDED_BY(mutex_) = 0;
  std::deque<MasterSwitch> switches_ QUINTET_GUARDED_BY(mutex_);
  std::uint64_t published_ QUINTET_GUARDED_BY(mutex_) = 0;
  std::map<const Reader*, std::function<void()>> wakes_ QUINTET_GUARDED_BY(mutex_);
};

/// Reads the switches that are published while it exists. Use it from one thread.
class Sentinels::Reader {
 public:
  struct Message {
    ByteView channel;
    std::string text;
  };

  /// `sentinels` must outlive it. `wake` is called by publish(), and must not call `sentinels`.
  Reader(Sentinels& sentinels, ClientVantage client, std::function<void()> wake);
  Reader(const Reader&) = delete;
  Reader& operator=(const Reader&) = delete;
  ~Reader();

  /// `+sdown` and `+switch-master` for each new switch.
  std::vector<Message> take();

 private:
  Sentinels& sentinels_;
  const ClientVantage client_;
  std::uint64_t taken_ = 0;
};

}  // namespace kv::dialects
