// Brings answers from any thread to the connection that waits for them.
//
// Only for files that include Asio.
#pragma once

#include <atomic>
#include <deque>
#include <functional>
#include <list>
#include <memory>
#include <thread>
#include <utility>
#include <vector>

#include <boost/asio/io_context.hpp>
#include <boost/unordered/unordered_flat_set.hpp>

#include "common/core/mutex.h"
#include "phase2_rpc/server/dispatcher.h"

namespace kv::rpc {

namespace asio = boost::asio;

/// A connection, as late answers see it.
class LateAnswers {
 public:
  /// Called on the loop's thread.
  virtual void answer_late(CallId id, const CallResult& result) = 0;

 protected:
  ~LateAnswers() = default;
};

/// Answers from other threads for a loop's connections. They arrive in batches, with one wake-up
/// for each batch. There are at most as many as calls in flight.
class AnswerGate : public std::enable_shared_from_this<AnswerGate> {
 public:
  /// A late answer to a read may wait while all connections of the loop together hold less than
  /// the first limit, or its own holds less than the second. Otherwise the read is deferred.
  static constexpr std::size_t shared_read_bytes_max = std::size_t{16} * 1024 * 1024;
  static constexpr std::size_t own_read_bytes_max = std::size_t{1024} * 1024;

  explicit AnswerGate(asio::io_context& loop) : loop_(&loop) {}
  AnswerGate(const AnswerGate&) = delete;
  AnswerGate& operator=(const AnswerGate&) = delete;

  /// The way back to one connection. It may outlive the connection; then answers are dropped.
  class Path final : public ReturnPath, public std::enable_shared_from_this<Path> {
   public:
    /// `bytes_max` limits the answers on their way to the connection. Above it, the connection
    /// is full.
    Path(std::shared_ptr<AnswerGate> gate, LateAnswers& connection, std::size_t bytes_max,
         Caller its_caller)
        : caller(std::move(its_caller)),
          gate_(std::move(gate)),
          bytes_max_(bytes_max),
          connection_(&connection) {}

    void answer(CallId id, const CallResult& result) override;
    bool given_up(CallId id) const override;
    bool is_full() const override {
      return !detached_ && (blocked_ || queued_bytes_.load() > bytes_max_);
    }
    bool park(const std::function<void()>& again) override;
    bool has_read_space() const override {
      return gate_->held_bytes_ < shared_read_bytes_max || held_bytes_ < own_read_bytes_max ||
             detached_;
    }
    bool defer(std::size_t bytes, const Repeat& repeat) override;
    void end_reservation(std::size_t bytes) override { release(bytes); }
    bool leads_through(const AnswerGate& gate) const { return gate_.get() == &gate; }

    // For the loop's thread only:

    void deliver(CallId id, const CallResult& result) {
      if (connection_ != nullptr) {
        connection_->answer_late(id, result);
      }
    }
    /// The caller no longer wants the answer …
    void cancel(CallId id);
    /// … and this call has ended, cancelled or not.
    void ended(CallId id) {
      if (some_cancelled_.load(std::memory_order_relaxed)) {
        forget(id);
      }
    }
    /// `blocked` says whether the connection has as many answers as it may hold. Returns true if
    /// some parked calls run again and more are waiting: then call it again in a later task.
    bool block(bool blocked) {
      if (blocked != blocked_) {
        blocked_ = blocked;
      }
      return some_parked_ && !is_full() && resume_parked();
    }
    /// The connection's output now has this size.
    void set_output_bytes(std::size_t bytes);
    /// Repeats as many deferred reads as there is space for.
    void repeat_deferred();
    /// The connection has closed. Parked calls run again, and deferred reads end.
    void cut();

    const Caller caller;

   private:
    friend class AnswerGate;
    void forget(CallId id);
    bool resume_parked();
    void hold(std::size_t bytes);
    void release(std::size_t bytes);

    struct Deferred {
      std::size_t bytes = 0;
      Repeat repeat;
    };

    const std::shared_ptr<AnswerGate> gate_;
    const std::size_t bytes_max_;
    LateAnswers* connection_;  // only for the loop's thread
    std::atomic<bool> detached_{false};
    std::atomic<bool> blocked_{false};
    std::atomic<std::size_t> queued_bytes_{0};  // on their way through the gate
    std::atomic<std::size_t> held_bytes_{0};    // those, the output, and the reserved bytes
    std::size_t output_bytes_ = 0;              // only for the loop's thread
    std::atomic<bool> some_deferred_{false};
    std::list<Deferred> deferred_ QUINTET_GUARDED_BY(gate_->mutex_);
    std::atomic<bool> some_cancelled_{false};
    std::atomic<bool> some_parked_{false};
    std::deque<std::function<void()>> parked_ QUINTET_GUARDED_BY(gate_->mutex_);
    boost::unordered_flat_set<CallId> cancelled_ QUINTET_GUARDED_BY(gate_->mutex_);
  };

  /// The loop's thread calls this first.
  void bind_to_this_thread() {
    thread_.store(std::this_thread::get_id(), std::memory_order_relaxed);
  }
  bool is_loop_thread() const {
    return thread_.load(std::memory_order_relaxed) == std::this_thread::get_id();
  }

  /// Drops all later answers. The loop must have ended.
  void shut();

 private:
  struct QueuedAnswer {
    std::shared_ptr<Path> to;
    CallId id;
    CallResult result;
  };

  void enqueue(QueuedAnswer queued);
  void deliver();

  mutable Mutex mutex_;
  asio::io_context* loop_ QUINTET_GUARDED_BY(mutex_);
  std::vector<QueuedAnswer> queue_ QUINTET_GUARDED_BY(mutex_);
  std::vector<QueuedAnswer> delivering_;  // only for the loop's thread
  std::atomic<std::thread::id> thread_{};
  std::atomic<std::size_t> held_bytes_{0};  // of all its paths
};

}  // namespace kv::rpc
