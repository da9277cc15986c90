// One thread's event loop. Besides sockets there are three ways to be called: Again (in the next
// turn), Alarm (after some time) and Inbox (from another thread).
//
// libevent's base has no locks, since only one thread uses it. Other threads use an Inbox, which
// wakes the loop through a descriptor. Alarms share one timer descriptor: while the base has no
// timers of its own, its sleep needs one system call less.
//
// Waking the loop costs more than a small task. So while it sleeps, another thread may visit() it,
// and do the task in its place.
#pragma once

#include <event2/event.h>

#include <atomic>
#include <cerrno>
#include <functional>
#include <memory>
#include <system_error>
#include <thread>
#include <utility>
#include <vector>

#include <boost/intrusive/list.hpp>

#include "common/core/mutex.h"
#include "common/core/result.h"
#include "common/core/time.h"
#include "common/os/clock.h"
#include "common/os/process/descriptor.h"

namespace kv::host {

/// Lets a std::unique_ptr free what libevent has made.
template <auto release>
struct Release {
  void operator()(auto* thing) const { release(thing); }
};
using EventPointer = std::unique_ptr<event, Release<event_free>>;

using AutoUnlink =
    boost::intrusive::list_base_hook<boost::intrusive::link_mode<boost::intrusive::auto_unlink>>;

/// Work that was interrupted so that others get their turn.
class Again : public AutoUnlink {
 public:
  virtual void again() = 0;

 protected:
  ~Again() = default;
};

class EventLoop;

/// Calls once after each arm().
class Alarm : public AutoUnlink {
 public:
  Alarm(EventLoop& loop, std::function<void()> ring) : loop_(loop), ring_(std::move(ring)) {}
  Alarm(const Alarm&) = delete;
  Alarm& operator=(const Alarm&) = delete;

  /// Does nothing if it is already armed.
  void arm(Duration after);
  void disarm() { unlink(); }
  bool armed() const { return is_linked(); }

 private:
  friend class EventLoop;

  EventLoop& loop_;
  std::function<void()> ring_;
  Instant due_{};
};

class InboxBase {
 public:
  InboxBase(const InboxBase&) = delete;
  InboxBase& operator=(const InboxBase&) = delete;
  virtual void deliver() = 0;

 protected:
  explicit InboxBase(EventLoop& loop);
  ~InboxBase();
  void wake();

 private:
  EventLoop& loop_;
};

/// Use it from its own thread, except where another rule is given.
class EventLoop {
 public:
  /// How many descriptors must be free: for the loop, its ports and their first clients.
  static constexpr std::size_t descriptors_max = 16;
  /// Visitors have other work. The loop's own thread does the rest of a larger burst.
  static constexpr int visits_a_sleep_max = 64;

  /// Fails if the system lacks descriptors or refuses one.
  static Result<std::unique_ptr<EventLoop>> open();
  EventLoop(const EventLoop&) = delete;
  EventLoop& operator=(const EventLoop&) = delete;
  ~EventLoop();

  event_base* base() const { return base_.get(); }

  /// Calls `who.method()` whenever the descriptor is readable, until the event is destroyed.
  /// Throws std::system_error if the kernel refuses; the open() functions return that as an Error.
  template <auto method, typename Who>
  EventPointer watch(const Descriptor& descriptor, Who& who, short more = 0) const {
    EventPointer event{event_new(
        base(), descriptor.number(), static_cast<short>(EV_READ | EV_PERSIST | more),
        [](evutil_socket_t, short, void* self) {
          begin_turn();
          (static_cast<Who*>(self)->*method)();
        },
        &who)};
    if (event == nullptr || event_add(event.get(), nullptr) != 0) {
      throw std::system_error{errno, std::generic_category(), "cannot watch a descriptor"};
    }
    return event;
  }

  /// Waits for a visitor to leave. A callback from libevent that watch() has not made calls it
  /// first, unless it uses nothing that visitors use.
  static void begin_turn();

  /// Runs until stop(). From now on, the calling thread is the loop's thread.
  void run();
  void stop() { stopped_ = true; }

  /// Called at the end of each turn, including the last. Set it before run().
  void at_turn_end(std::function<void()> task) { at_turn_end_ = std::move(task); }

  /// The time of the first call in this turn or visit. Later calls don't read the clock.
  Instant turn_time() { return turn_time_ != never ? turn_time_ : turn_time_ = run_now(); }

  /// From any thread.
  bool is_here() const {
    return thread_.load(std::memory_order_relaxed) == std::this_thread::get_id();
  }

  /// Calls `who` once in the next turn, after the sockets that are ready by then. Repeated calls
  /// count as one.
  void again(Again& who) {
    if (!who.is_linked()) {
      again_.push_back(who);
    }
  }

  void forget(Again& who) {
    if (who.is_linked()) {
      who.unlink();
    }
  }

  /// From another thread. If the loop sleeps, calls `task()` on this thread, and returns its
  /// result. Otherwise false. The task may use all that belongs to the loop, except libevent. It
  /// leaves the rest to again().
  template <typename Task>
  bool visit(const Task& task) {
    if (!begin_visit()) {
      return false;
    }
    const bool done = task();
    end_visit();
    return done;
  }

  /// From any thread. After the loop's end, tasks are dropped.
  void post(std::function<void()> task);

 private:
  friend class Alarm;
  friend class InboxBase;
  using AgainList = boost::intrusive::list<Again, boost::intrusive::constant_time_size<false>>;

  EventLoop();
  void wake();
  void end_turn(bool sleeps);
  bool begin_visit();
  void end_visit();
  void run_again();
  void deliver();
  void ring_alarms();
  void set_timer();

  std::unique_ptr<event_base, Release<event_base_free>> base_;
  Descriptor wake_;  // an eventfd
  EventPointer wake_event_;
  Descriptor timer_;  // a timerfd, for the first of the alarms
  EventPointer timer_event_;
  boost::intrusive::list<Alarm, boost::intrusive::constant_time_size<false>> alarms_;  // by time
  std::atomic<std::thread::id> thread_{};
  Mutex turn_;                       // held during a turn or a visit
  Instant turn_time_ = never;        // until the turn or visit asks for it
  bool has_turn_ = false;            // only for the loop's thread
  std::atomic<int> visits_left_{0};  // in this sleep
  std::vector<InboxBase*> inboxes_;
  AgainList again_;
  bool stopped_ = false;
  std::function<void()> at_turn_end_ = [] {};
  struct Tasks;
  std::unique_ptr<Tasks> tasks_;
};

/// Values from other threads for a loop. They arrive in batches, with one wake-up for each batch.
/// There is no limit here: the writers must have one. Create and destroy it on the loop's thread,
/// or while the loop does not run.
template <typename T>
class Inbox final : public InboxBase {
 public:
  Inbox(EventLoop& loop, std::function<void(T&)> take) : InboxBase(loop), take_(std::move(take)) {}

  /// From any thread.
  void put(T letter) {
    bool first = false;
    {
      const MutexLock lock{mutex_};
      first = letters_.empty();
      letters_.push_back(std::move(letter));
    }
    if (first) {
      wake();
    }
  }

  void deliver() override {
    {
      const MutexLock lock{mutex_};
      letters_.swap(reading_);
    }
    for (T& letter : reading_) {
      take_(letter);
    }
    reading_.clear();
  }

 private:
  std::function<void(T&)> take_;
  Mutex mutex_;
  std::vector<T> letters_ QUINTET_GUARDED_BY(mutex_);
  std::vector<T> reading_;  // only for the loop's thread
};

}  // namespace kv::host
