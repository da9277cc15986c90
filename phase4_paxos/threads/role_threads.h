// Runs the roles of a replica on separate threads: proposer, acceptor and learner, each with a
// mailbox.
//
// A stopped role ends between two steps, with its thread, its memory and its mailbox. A restarted
// one gets a new thread. A role leaves its effects in the outbox and makes sure that someone
// collects them. If no thread is working for the replica, the role's own thread does it. So the
// acceptor's thread can pass its records to the journal.
//
// Only the learner executes commands, so heartbeats continue during a long one. If the learner's
// thread hangs (host::hang_after), the proposer falls silent, and another replica takes the lead.
#pragma once

#include <array>
#include <atomic>
#include <condition_variable>
#include <functional>
#include <memory>
#include <thread>
#include <vector>

#include "common/core/mutex.h"
#include "common/replica/threads/threaded.h"
#include "phase4_paxos/roles/roles_apart.h"

namespace kv::paxos {

class RoleThreads final : public RolesApart, public host::Threaded {
 public:
  /// Above this size, a mailbox drops messages of other replicas.
  static constexpr std::size_t mailbox_bytes_max = 64 * 1024 * 1024;
  /// The roles pause while so many bytes of their effects are not collected.
  static constexpr std::size_t outbox_bytes_max = 64 * 1024 * 1024;

  /// Starts the first thread of each role, so that a lack of threads shows before the server says
  /// `ready`. Throws std::system_error then.
  RoleThreads(NodeId self, std::vector<NodeId> members, PaxosOptions options);
  ~RoleThreads() override;  // as stop_threads()

  bool begin_snapshot() override;
  Bytes next_snapshot_piece() override;
  /// Each role checks itself on its thread, after every turn.
  void check_invariants() const override {}
  bool acceptor_remembers() const override {
    return acceptor_remembers_.load(std::memory_order_relaxed);
  }

  void set_on_news(std::function<void()> on_news) override { on_news_ = std::move(on_news); }
  void on_busy_host(Duration length) override;
  Duration look_at_threads(Instant now) override;
  void stop_threads() override;

 private:
  /// The mailbox and the thread of one role, through all its restarts.
  class RoleThread;

  void begin(Part part, Role& role) override;
  void end(Part part) override;
  bool runs(Part part) const override;
  void deliver(Part part, Letter letter, WakePolicy wake_policy) override;
  void deliver_to_host_part(Letter letter) override;
  std::vector<Letter> take_host_letters() override;
  void collect(Instant now, Effects& out) override;
  Instant collect_at() const override;
  bool leads() const override { return leads_.load(std::memory_order_relaxed); }
  std::size_t unread_value_bytes(Part part) const override;

  void post(Effects& effects);
  bool proposer_may_act(Instant now, Role& role);
  RoleThread& of(Part part) const { return *threads_[index_of(part)]; }

  std::function<void()> on_news_ = [] {};
  std::atomic<bool> has_effects_{false};  // there may be effects to collect
  std::atomic<bool> leads_{false};
  std::atomic<bool> acceptor_remembers_{false};
  std::atomic<host::WorkMeter::State> learner_state_{};  // at the last look_at_threads()
  Mutex outbox_mutex_;                                   // locked before that of a mailbox
  Effects outbox_ QUINTET_GUARDED_BY(outbox_mutex_);
  std::atomic<std::size_t> outbox_bytes_{0};  // posted since the last collect()
  Mutex host_letters_mutex_;
  std::vector<Letter> host_letters_ QUINTET_GUARDED_BY(host_letters_mutex_);
  std::vector<Letter> collected_letters_;  // only for the host part
  std::array<std::unique_ptr<RoleThread>, parts.size()> threads_;
};

}  // namespace kv::paxos
