#include "phase4_paxos/threads/role_threads.h"

#include <mutex>
#include <utility>

#include "common/core/check.h"
#include "common/os/clock.h"
#include "common/os/process/thread_name.h"
#include "common/store/table/value_memory.h"
#include "common/wire/link_signal.h"

namespace kv::paxos {
namespace {

std::size_t bytes_of(const Effects& effects) {
  std::size_t bytes = 0;
  for (const Bytes& record : effects.records) {
    bytes += record.size();
  }
  for (const Send& send : effects.sends) {
    bytes += send.message.size();
  }
  return bytes;
}

}  // namespace

// --- the thread of a role ------------------------------------------------------------------------

class RoleThreads::RoleThread {
 public:
  RoleThread(RoleThreads& replica, Part part, Level log_level)
      : replica_(replica), part_(part), log_level_(log_level) {
    start_thread();
  }
  RoleThread(const RoleThread&) = delete;
  RoleThread& operator=(const RoleThread&) = delete;
  ~RoleThread() { end(); }

  void begin(Role& role);
  void end();
  bool alive() const;
  void deliver(Letter letter, bool own, WakePolicy wake_policy);
  void wake();

  /// Locked during a step. The owner of the lock may look at the role.
  Mutex& steps() { return steps_; }
  host::WorkMeter& meter() { return meter_; }
  std::size_t unread_value_bytes() const { return unread_value_bytes_; }

 private:
  void start_thread();
  bool await_role();
  void live();
  bool wait_for_letters(std::vector<Letter>& letters, Instant until);
  bool step(const std::vector<Letter>& letters, RoleOutput& output, Effects& effects,
            Instant& until);

  RoleThreads& replica_;
  const Part part_;
  const Level log_level_;

  host::WorkMeter meter_;  // of steps
  Mutex steps_;            // locked before mutex_
  Role* role_ QUINTET_POINTEE_GUARDED_BY(steps_) = nullptr;

  mutable Mutex mutex_;
  std::condition_variable wakes_;
  std::vector<Letter> mailbox_ QUINTET_GUARDED_BY(mutex_);
  std::size_t mailbox_bytes_ QUINTET_GUARDED_BY(mutex_) = 0;
  bool must_wake_ QUINTET_GUARDED_BY(mutex_) = false;  // has a message that must be read now
  bool alive_ QUINTET_GUARDED_BY(mutex_) = false;
  bool unused_ QUINTET_GUARDED_BY(mutex_) = true;  // the first thread waits for its role

  std::atomic<std::size_t> unread_value_bytes_{0};  // also counts the letters of the present step
  std::thread thread_;                              // only for the caller of begin() and end()
};

void RoleThreads::RoleThread::start_thread() {
  check(!thread_.joinable());
  thread_ = std::thread{[this] {
    host::name_this_thread(name_of(part_).data());
    if (await_role()) {
      live();
    }
  }};
}

/// False if the thread must end.
bool RoleThreads::RoleThread::await_role() {
  MutexLock lock{mutex_};
  wakes_.wait(lock, [this]() QUINTET_REQUIRES(mutex_) { return !unused_; });
  return alive_;
}

void RoleThreads::RoleThread::begin(Role& role) {
  role_ = &role;
  MutexLock lock{mutex_};
  alive_ = true;
  unread_value_bytes_ = 0;
  if (std::exchange(unused_, false)) {
    return wakes_.notify_all();
  }
  lock.unlock();
  start_thread();
}

/// A thread can't join itself. So if the role's own thread calls this, that thread ends later.
void RoleThreads::RoleThread::end() {
  {
    const MutexLock lock{mutex_};
    alive_ = false;
    unused_ = false;
    mailbox_.clear();
    mailbox_bytes_ = 0;
    wakes_.notify_all();
  }
  if (thread_.joinable() && thread_.get_id() != std::this_thread::get_id()) {
    thread_.join();
  }
}

bool RoleThreads::RoleThread::alive() const {
  const MutexLock lock{mutex_};
  return alive_;
}

void RoleThreads::RoleThread::deliver(Letter letter, bool own, WakePolicy wake_policy) {
  MutexLock lock{mutex_};
  const std::size_t bytes = letter.message->size();
  if (!alive_ || (!own && mailbox_bytes_ > 0 && mailbox_bytes_ + bytes > mailbox_bytes_max)) {
    return;
  }
  mailbox_bytes_ += bytes;
  unread_value_bytes_ += letter.value_bytes();
  mailbox_.push_back(std::move(letter));
  if (wake_policy == WakePolicy::now && !std::exchange(must_wake_, true)) {
    lock.unlock();  // or else the thread may wake up only to wait for it
    wakes_.notify_one();
  }
}

void RoleThreads::RoleThread::wake() {
  const MutexLock lock{mutex_};
  wakes_.notify_one();
}

// --- on that thread ------------------------------------------------------------------------------

void RoleThreads::RoleThread::live() {
  Effects effects;  // of the current step
  RoleOutput output{replica_.self(), log_level_};
  output.begin(effects);
  std::vector<Letter> letters;
  Instant until{};  // the role may have work at once
  while (wait_for_letters(letters, until)) {
    if (!step(letters, output, effects, until)) {
      return;
    }
    replica_.post(effects);
    if (replica_.has_effects_.load()) {
      replica_.on_news_();
    }
  }
}

/// Returns all messages at once; none if `until` came first. False if the thread must end.
bool RoleThreads::RoleThread::wait_for_letters(std::vector<Letter>& letters, Instant until) {
  letters.clear();
  MutexLock lock{mutex_};
  const auto something = [this]() QUINTET_REQUIRES(mutex_) {
    return !alive_ || (must_wake_ && replica_.outbox_bytes_ < outbox_bytes_max);
  };
  if (until == never) {
    wakes_.wait(lock, something);
  } else {
    // Waiting reads are due at once. Their answers must not pile up while the host collects none.
    while (!wakes_.wait_until(lock, host::steady_time_of(until), something) &&
           part_ == Part::learner &&
           replica_.outbox_bytes_ >= (is_memory_tight() ? 1 : turn_answer_bytes_max)) {
      until = host::run_now() + std::chrono::milliseconds{1};
    }
  }
  letters.swap(mailbox_);
  mailbox_bytes_ = 0;
  must_wake_ = false;
  return alive_;
}

/// False if it was stopped between two messages.
bool RoleThreads::RoleThread::step(const std::vector<Letter>& letters, RoleOutput& output,
                                   Effects& effects, Instant& until) {
  const MutexLock lock{steps_};
  const Instant began = host::run_now();
  // The learner sends these once, and they show that it no longer hangs.
  const auto is_report = [this](const Letter& letter) {
    const auto kind = kind_of(*letter.message);
    return letter.from == replica_.self() &&
           (kind == Kind::voters_changed || kind == Kind::booted || kind == Kind::progress);
  };
  if (part_ == Part::proposer && !replica_.proposer_may_act(began, *role_) &&
      std::ranges::none_of(letters, is_report)) {
    until = began + host::busy_after;
    return true;
  }
  const host::WorkMeter::Turn metered{meter_, began};
  // What another role records about this message must not reach the disk before this role's record.
  // Changes come before the answers that show them, and log lines before those of their effects.
  const auto pass_to_other_roles = [&] {
    if (!effects.records.empty() || !effects.changes.empty() || !effects.notes.empty()) {
      replica_.post(effects);
    }
    replica_.deliver_local(output);
  };
  for (const Letter& letter : letters) {
    if (!alive()) {
      return false;
    }
    role_->receive(host::run_now(), letter.from, *letter.message, output);
    pass_to_other_roles();
    unread_value_bytes_ -= letter.value_bytes();
  }
  if (const Instant now = host::run_now(); now >= role_->wake_at()) {
    role_->tick(now, output);
    pass_to_other_roles();
  }
  role_->check_invariants();
  until = role_->wake_at();
  if (part_ == Part::proposer) {
    replica_.leads_.store(replica_.proposer()->leading(), std::memory_order_relaxed);
  } else if (part_ == Part::acceptor) {
    replica_.acceptor_remembers_.store(replica_.acceptor() != nullptr, std::memory_order_relaxed);
  }
  return true;
}

/// Runs on the proposer's thread. While the learner hangs it returns false, and the proposer
/// pauses.
bool RoleThreads::proposer_may_act(Instant now, Role& role) {
  const host::WorkMeter::State learner = learner_state_.load(std::memory_order_relaxed);
  if (learner == host::WorkMeter::State::busy) {
    dynamic_cast<Proposer&>(role).on_learner_busy(now);
  } else if (learner == host::WorkMeter::State::hung) {
    leads_ = false;
  }
  return learner != host::WorkMeter::State::hung;
}

/// Moves `effects` to the outbox.
void RoleThreads::post(Effects& effects) {
  if (!effects.empty()) {
    const MutexLock lock{outbox_mutex_};
    outbox_bytes_ += bytes_of(effects);
    append(outbox_, effects);
    has_effects_.store(true);
  }
}

// --- the replica ---------------------------------------------------------------------------------

RoleThreads::RoleThreads(NodeId self, std::vector<NodeId> members, PaxosOptions options)
    : RolesApart(self, std::move(members), options) {
  for (const Part part : parts) {
    threads_[index_of(part)] = std::make_unique<RoleThread>(*this, part, options.log_level);
  }
}

RoleThreads::~RoleThreads() {
  stop_threads();
}

void RoleThreads::stop_threads() {
  for (const Part part : parts) {
    of(part).end();
  }
}

/// For example, a snapshot waits for the learner's step.
void RoleThreads::on_busy_host(Duration length) {
  const Bytes signal = wire::encode_link_signal(wire::LinkSignal::busy(length));
  deliver(Part::proposer, {self(), std::make_shared<const Bytes>(signal)}, WakePolicy::now);
}

Duration RoleThreads::look_at_threads(Instant now) {
  const host::WorkMeter::Reading learner = of(Part::learner).meter().read(now);
  learner_state_.store(learner.state, std::memory_order_relaxed);
  return learner.state == host::WorkMeter::State::busy ? learner.length : Duration{};
}

void RoleThreads::begin(Part part, Role& role) {
  of(part).begin(role);
}

void RoleThreads::end(Part part) {
  RolesApart::end(part);
  of(part).end();
  if (part == Part::proposer) {
    leads_ = false;
  } else if (part == Part::acceptor) {
    acceptor_remembers_ = false;
  }
  const MutexLock lock{outbox_mutex_};
  drop_before_restart(outbox_);
}

bool RoleThreads::runs(Part part) const {
  return of(part).alive();
}

std::size_t RoleThreads::unread_value_bytes(Part part) const {
  const std::size_t bytes = of(part).unread_value_bytes();
  return bytes > 0 && runs(part) ? bytes : 0;
}

void RoleThreads::deliver(Part part, Letter letter, WakePolicy wake_policy) {
  const bool own = letter.from == self();
  of(part).deliver(std::move(letter), own, wake_policy);
}

void RoleThreads::deliver_to_host_part(Letter letter) {
  const MutexLock lock{host_letters_mutex_};
  outbox_bytes_ += letter.message->size();
  host_letters_.push_back(std::move(letter));
  has_effects_.store(true);
}

std::vector<RolesApart::Letter> RoleThreads::take_host_letters() {
  return std::exchange(collected_letters_, {});
}

/// The letters are taken first, so the effects that a role posted before a letter precede it.
void RoleThreads::collect(Instant, Effects& out) {
  if (!has_effects_.exchange(false)) {
    return;
  }
  {
    const MutexLock lock{host_letters_mutex_};
    collected_letters_.swap(host_letters_);
  }
  const MutexLock lock{outbox_mutex_};
  append(out, outbox_);
  if (outbox_bytes_.exchange(0) >= outbox_bytes_max) {
    for (const Part part : parts) {
      of(part).wake();
    }
  }
}

Instant RoleThreads::collect_at() const {
  return has_effects_.load() ? Instant{} : never;
}

/// The snapshot may cover records that are not collected yet. Reading them again changes nothing.
bool RoleThreads::begin_snapshot() {
  const std::scoped_lock lock{of(Part::acceptor).steps(), of(Part::learner).steps()};
  return PaxosReplica::begin_snapshot();
}

/// The learner's thread may be using the state that the snapshot shows.
Bytes RoleThreads::next_snapshot_piece() {
  const MutexLock lock{of(Part::learner).steps()};
  return PaxosReplica::next_snapshot_piece();
}

}  // namespace kv::paxos
