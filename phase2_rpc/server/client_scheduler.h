// Shares a loop fairly: replicas of the cluster and new connections wait for a small part of the
// busy clients' work, not for all of it.
//
// Otherwise a loop would first serve everything that has arrived. With a hundred busy clients that
// takes longer than a replica's timeout. Only for files that include Asio.
#pragma once

#include <deque>
#include <functional>
#include <utility>

#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>

#include "common/core/time.h"
#include "common/os/clock.h"

namespace kv::rpc {

/// Use it from the loop's thread.
class ClientScheduler {
 public:
  /// After so much work, the loop checks for new events.
  static constexpr Duration portion = std::chrono::milliseconds{1};

  explicit ClientScheduler(boost::asio::io_context& loop) : loop_(loop) {}
  ClientScheduler(const ClientScheduler&) = delete;
  ClientScheduler& operator=(const ClientScheduler&) = delete;

  /// Runs `work(now)` at once. Returns false if others come first; then call wait().
  template <typename Work>
  bool run(Instant now, const Work& work) {
    if (!yielded_) {
      work(now);
      charge(now);
      return true;
    }
    return false;
  }
  /// Queues `work` behind the waiting tasks. Each busy connection has at most one of them.
  void wait(std::function<void(Instant now)> work) { waiting_.push_back(std::move(work)); }

 private:
  void charge(Instant begin) {
    spent_ += host::run_now() - begin;
    if (spent_ >= portion) {
      spent_ = Duration::zero();
      yielded_ = true;
      boost::asio::post(loop_, [this] { resume(); });  // after the events that the loop finds first
    }
  }

  void resume() {
    yielded_ = false;
    while (!waiting_.empty() && !yielded_) {
      const std::function<void(Instant)> work = std::move(waiting_.front());
      waiting_.pop_front();
      const Instant now = host::run_now();
      work(now);
      charge(now);
    }
  }

  boost::asio::io_context& loop_;
  std::deque<std::function<void(Instant)>> waiting_;
  Duration spent_{};
  bool yielded_ = false;
};

}  // namespace kv::rpc
