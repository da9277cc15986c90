// The implementation of ReplicaHost, which drives a MainLoop with real threads, disks and sockets.
// replica_host.cc starts and stops it, and replica_host_turn_runner.cc runs its turns.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <new>
#include <span>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "common/os/clock.h"
#include "common/os/guest/forks.h"
#include "common/replica/loop/main_loop.h"
#include "common/replica/threads/busy_monitor.h"
#include "common/replica/threads/disk_threads.h"
#include "common/replica/threads/host_metrics.h"
#include "common/replica/threads/published_state.h"
#include "common/replica/threads/replica_host.h"
#include "common/replica/threads/replica_host_inbox.h"
#include "common/replica/threads/role_control.h"
#include "common/replica/threads/threaded.h"

namespace kv::host {

class ReplicaHost::TurnRunner final : public ReplicaHost, private LoopEnvironment {
 public:
  TurnRunner(std::unique_ptr<Replica> replica, PeerTransport& transport, Log& log, Options options);
  ~TurnRunner() override;
  /// Skips the destructor in a forked child. There, the destructors of this object's fields would
  /// wait for threads that exist only in the parent.
  static void operator delete(TurnRunner* runner, std::destroying_delete_t);

  Result<> prepare_failures() { return roles_.plan_failures(*replica_); }
  Result<> recover(Disk& disk);
  void start();
  void stop() override;

  void submit(const Command& command, Done done) override {
    add(command, std::move(done), ReplicaInbox::Wake::now);
  }
  void gather(const Command& command, Done done) override {
    add(command, std::move(done), ReplicaInbox::Wake::later);
  }
  void begin() override;
  void probe(Done done) override;
  void change_members(const MemberChange& change, Done done) override;
  MemberList members() const override { return published_.members(); }
  void kill_role(const std::string& role, Done done) override {
    add({.role = role, .kills = true, .done = std::move(done)});
  }
  void restart_role(const std::string& role, Done done) override {
    add({.role = role, .kills = false, .done = std::move(done)});
  }
  void fail_role(const std::string& role, Duration down, Done done) override {
    add({.role = role, .kills = true, .down = down, .done = std::move(done)});
  }
  std::vector<RoleState> roles() const override { return roles_.states(); }
  ChangeFeed* feed() override { return &feed_; }
  SubscriberCounts* subscribers() override { return &subscribers_; }
  bool gives_views() const override { return options_.gives_views; }
  Order order() const override { return published_.order; }
  FeatureLevel store_level() const override { return published_.store_level; }
  bool healthy() const override;
  const ReplicaCounts& counts() const override { return metrics_.counts(); }
  std::uint64_t syncs() const override { return journal_->syncs(); }
  const SyncTimes& sync_times() const override { return journal_->sync_times(); }
  DiskState disk_state() const override;
  Ailments ailments() const override { return published_.ailments(); }
  double gauge(std::size_t number) const override { return published_.gauges.at(number).load(); }

 private:
  // The implementation of the LoopEnvironment interface.
  Instant now() const override { return run_now(); }
  Stamp stamp(FeatureLevel level, std::optional<std::uint64_t> store_ms) override;
  void log_event(Level level, std::string_view fields) override {
    metrics_.log_event(level, fields);
  }
  void send(std::vector<Send>& sends) override;
  void answer(RequestId id, const Reply& reply, const Done& done) override;
  void publish(std::vector<ChangeBatch>& changes) override { feed_.add(changes); }
  bool is_watched() override { return feed_.take_interest(); }
  void meet(const MemberList& members) override;
  bool may_be_in_outage() const override { return !published_.serving; }
  Outage outage() override;
  void fail(const std::string& why) override;
  void on_call() override { metrics_.on_call(); }
  void on_message(const PeerMessage& message) override { metrics_.on_message(message); }
  void on_request(const WaitingRequest& request) override { metrics_.on_request(request); }
  void on_group(const Command& group, std::span<const Requester> requesters) override {
    metrics_.on_group(group, requesters);
  }
  void on_effects(const Effects& effects) override { metrics_.on_effects(effects); }
  void on_snapshot(SnapshotEvent event) override {
    metrics_.counts().snapshots.add(event == SnapshotEvent::taken ? 1 : 0);
  }

  Result<> open_directory(Disk& disk);
  MainLoop::Options core_options(Disk& disk);
  void add(const Command& command, Done done, ReplicaInbox::Wake wake);
  void add(WaitingRequest request, ReplicaInbox::Wake wake);
  void add(const RoleControl::Request& request);

  // These functions call the callbacks of the program that uses the host.
  static void refuse(const Done& done, const Reply& reply);
  bool refuse_if_forked(const Done& done) const;
  void call(const Done& done, const Reply& reply) const;
  template <typename Hook>
  void call_hook(const Hook& hook);
  bool is_in_callback() const;

  void run();
  void serve_role_requests();
  void on_messages(std::vector<PeerMessage>& messages);
  void on_progress();
  void run_borrowed_turns();
  void turn(MainLoop::Pace pace) noexcept;
  void run_turn(MainLoop::Pace pace);
  void flush_sends();
  Instant due() const;
  bool is_done() const;
  void publish_state(Instant now);
  void refresh_gauges_and_members(Instant now);

  const CreatorProcess creator_{};
  std::unique_ptr<Replica> replica_;
  PeerTransport& transport_;
  const Options options_;
  ChangeFeed feed_{options_.history_bytes};
  ReplicaInbox inbox_;
  SubscriberCounts subscribers_{[this] { inbox_.request_turn(); }};
  std::unique_ptr<Journal> journal_;
  DiskThreads snapshot_thread_;
  std::unique_ptr<storage::SnapshotFiles> snapshot_files_;
  std::unique_ptr<storage::SnapshotWriter> snapshot_writer_;
  Threaded* threaded_ = nullptr;  // the Replica, if it has threads
  std::thread thread_;
  BusyMonitor busy_monitor_;
  RoleControl roles_{options_, inbox_};
  PublishedState published_;
  /// If true, a thread that brings input may run a turn of the host's loop itself; if false, only
  /// thread_ runs turns.
  std::atomic<bool> borrows_threads_{true};
  std::atomic<bool> has_failed_{false};
  std::atomic<std::size_t> probes_open_{0};

  // Only the thread that currently runs the host's loop (the worker of ReplicaInbox) uses these.
  HostMetrics metrics_;
  std::unique_ptr<MainLoop> loop_;
  TurnInput input_;
  std::vector<Send> outgoing_;  // the messages that flush_sends() has yet to send
  std::uint64_t next_msg_ = 0;
  Instant borrows_from_{};
  Instant refresh_due_{};
  bool is_broken_ = false;  // an exception has left a turn
};

}  // namespace kv::host
