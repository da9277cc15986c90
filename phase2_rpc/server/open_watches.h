// The watches of callers that have no event loop: those of kv.watch and of quintet::Node.
//
// One thread serves all of them. It starts with the first watch.
#pragma once

#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <thread>
#include <utility>
#include <vector>

#include "common/core/mutex.h"
#include "common/core/result.h"
#include "common/core/time.h"
#include "common/store/changes/watch.h"

namespace kv::rpc {

/// Any thread may call it.
class OpenWatches {
 public:
  static constexpr std::size_t watches_max = 64 * 1024;
  /// A longer wait ends without a change. So a watch whose caller has left ends too.
  static constexpr std::uint64_t wait_ms_max = 60'000;

  using Done = std::function<void(const WatchReply&)>;

  /// `service` must outlive it.
  explicit OpenWatches(Service& service) : service_(service) {}
  OpenWatches(const OpenWatches&) = delete;
  OpenWatches& operator=(const OpenWatches&) = delete;
  ~OpenWatches() { stop(); }

  /// Calls `done` once: on its thread, or during this call if it refuses. If the caller `is_full`
  /// of answers when there is news, it gets `unavailable` instead.
  void start(const WatchRequest& request, Done done, std::function<bool()> is_full = {});
  /// Ends all watches as `unavailable`, also later ones.
  void stop();

 private:
  struct Open {
    WatchRequest request;
    Done done;
    std::function<bool()> is_full;
    Instant until;
    std::unique_ptr<Watch> watch{};
  };

  Result<> admit() QUINTET_REQUIRES(mutex_);
  void run();
  bool take_work(std::vector<std::uint64_t>& due);
  void poll(std::uint64_t number);
  void wake(std::uint64_t number);

  Service& service_;
  Mutex mutex_;
  std::condition_variable changed_;
  std::map<std::uint64_t, Open> arrived_ QUINTET_GUARDED_BY(mutex_);
  std::vector<std::uint64_t> woken_ QUINTET_GUARDED_BY(mutex_);
  std::uint64_t last_number_ QUINTET_GUARDED_BY(mutex_) = 0;
  std::size_t count_ QUINTET_GUARDED_BY(mutex_) = 0;
  bool is_stopped_ QUINTET_GUARDED_BY(mutex_) = false;
  std::thread thread_ QUINTET_GUARDED_BY(mutex_);

  // Only the watches' thread uses these.
  std::map<std::uint64_t, Open> open_;
  std::set<std::pair<Instant, std::uint64_t>> deadlines_;
};

}  // namespace kv::rpc
