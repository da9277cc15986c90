// The inside of a ReplicaHost: the real driver of a HostCore. replica_host.cc starts and stops it,
// replica_host_driver.cc runs its turns, and replica_host_roles.cc ends and restarts roles.
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <memory>
#include <new>
#include <optional>
#include <span>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "common/core/mutex.h"
#include "common/os/clock.h"
#include "common/os/guest/forks.h"
#include "common/replica/loop/busy_time.h"
#include "common/replica/loop/host_core.h"
#include "common/replica/loop/traffic.h"
#include "common/replica/threads/disk_threads.h"
#include "common/replica/threads/replica_counts.h"
#include "common/replica/threads/replica_host.h"
#include "common/replica/threads/replica_host_inbox.h"
#include "common/replica/threads/role_failures.h"
#include "common/replica/threads/threaded.h"

namespace kv::host {

class ReplicaHost::Driver final : public ReplicaHost, private HostDriver {
 public:
  Driver(std::unique_ptr<Replica> replica, PeerTransport& transport, Log& log, Options options);
  ~Driver() override;
  /// Skips the destructor in a forked child, where the members would wait for missing threads.
  static void operator delete(Driver* driver, std::destroying_delete_t);

  Result<> prepare_failures();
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
  MemberList members() const override;
  void kill_role(const std::string& role, Done done) override {
    add({.role = role, .kills = true, .done = std::move(done)});
  }
  void restart_role(const std::string& role, Done done) override {
    add({.role = role, .kills = false, .done = std::move(done)});
  }
  void fail_role(const std::string& role, Duration down, Done done) override {
    add({.role = role, .kills = true, .down = down, .done = std::move(done)});
  }
  std::vector<RoleState> roles() const override;
  ChangeFeed* feed() override { return &feed_; }
  SubscriberCounts* subscribers() override { return &subscribers_; }
  bool gives_views() const override { return options_.gives_views; }
  Order order() const override { return order_; }
  FeatureLevel store_level() const override { return store_level_; }
  bool healthy() const override;
  const ReplicaCounts& counts() const override { return counts_; }
  std::uint64_t syncs() const override { return journal_->syncs(); }
  const SyncTimes& sync_times() const override { return journal_->sync_times(); }
  DiskState disk_state() const override;
  Ailments ailments() const override;
  double gauge(std::size_t number) const override { return gauges_.at(number).load(); }

 private:
  static constexpr std::size_t role_requests_max = 64;

  struct RoleRequest {
    std::string role;
    bool kills = false;              // false: it restarts the role
    std::optional<Duration> down{};  // of fail_role()
    Done done;
  };

  // HostDriver
  Instant now() const override { return run_now(); }
  Stamp stamp() override;
  void note(Level level, std::string_view fields) override { writer_.write(level, fields); }
  void send(std::vector<Send>& sends) override;
  void answer(RequestId id, const Reply& reply, const Done& done) override;
  void publish(std::vector<ChangeBatch>& changes) override { feed_.add(changes); }
  bool is_watched() override { return feed_.take_interest(); }
  void meet(const MemberList& members) override;
  bool may_be_in_outage() const override { return options_.outage && !serving_; }
  Outage outage() override;
  void fail(const std::string& why) override;
  void see_call() override;
  void see_message(const PeerMessage& message) override;
  void see_request(const WaitingRequest& request) override;
  void see_group(const Command& group, std::span<const Requester> requesters) override;
  void see_effects(const Effects& effects) override;
  void see_snapshot(SnapshotEvent event) override;

  Result<> open_directory(Disk& disk);
  HostCore::Options core_options(Disk& disk);
  void add(const Command& command, Done done, ReplicaInbox::Wake wake);
  void add(WaitingRequest request, ReplicaInbox::Wake wake);
  void add(const RoleRequest& request);

  // The program's code
  static void refuse(const Done& done, const Reply& reply);
  bool refuse_if_forked(const Done& done) const;
  void call(const Done& done, const Reply& reply) const;
  template <typename Hook>
  void call_hook(const Hook& hook);
  bool is_in_callback() const;

  void run();
  void monitor_turns();
  bool sleep_until(Instant time);
  void on_messages(std::vector<PeerMessage>& messages);
  void on_progress();
  void run_borrowed_turns();
  void turn(HostCore::Pace pace);
  void assign_request_ids();
  void flush_sends();
  bool logs(const Traffic::Message& message) const;
  void count_syncs();
  void hold_early_writes();
  Instant early_writes_due() const;
  Instant due() const;
  bool is_done() const;
  void inject_failures();
  Instant failures_due() const;
  void apply_failure(const RoleFailures::Event& event);
  void count_failure(const std::string& role, bool begins);
  void serve_role_requests();
  std::vector<RoleRequest> take_role_requests();
  Result<> serve(const RoleRequest& request);
  Result<> begin_single_failure(const std::string& role, Duration down);
  Result<std::vector<std::string>> mark_roles(const RoleRequest& request);
  void publish_state(Instant now);
  void publish_members(MemberList members);
  void log_totals(Instant now);
  void flush_log(Instant now);
  /// Only the worker calls this. It needs no lock, because only the worker changes the list.
  const MemberList& known_members() const QUINTET_LOCKS_UNCHECKED { return member_list_; }

  const HomeProcess home_{};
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
  WorkMeter meter_;  // measures the current turn
  std::thread busy_thread_;
  Mutex busy_mutex_;
  std::condition_variable busy_thread_wakes_;
  bool busy_thread_ends_ QUINTET_GUARDED_BY(busy_mutex_) = false;
  std::atomic<bool> borrows_threads_{true};  // if false, only thread_ runs turns
  ReplicaCounts counts_;
  std::vector<std::atomic<double>> gauges_;
  std::atomic<bool> serving_{false};
  std::atomic<bool> makes_groups_{false};
  std::atomic<Order> order_{Order::none};
  std::atomic<FeatureLevel> store_level_{first_feature_level};
  std::atomic<bool> has_failed_{false};
  std::atomic<std::size_t> probes_open_{0};
  mutable Mutex member_list_mutex_;
  MemberList member_list_ QUINTET_GUARDED_BY(member_list_mutex_);  // updated now and then
  mutable Mutex ailments_mutex_;
  Ailments ailments_ QUINTET_GUARDED_BY(ailments_mutex_);
  mutable Mutex roles_mutex_;
  std::vector<RoleState> role_states_ QUINTET_GUARDED_BY(roles_mutex_);
  std::vector<RoleRequest> role_requests_ QUINTET_GUARDED_BY(roles_mutex_);
  std::atomic<bool> has_role_requests_{false};

  // Only the worker uses these (see ReplicaInbox).
  std::unique_ptr<HostCore> core_;
  TurnInput input_;
  Ailments known_ailments_;     // equals ailments_
  std::vector<Send> outgoing_;  // the messages of this turn
  std::vector<WaitingRequest> early_writes_;
  std::optional<Instant> holds_writes_until_;  // empty once the writes are released
  LogWriter writer_;
  Instant borrows_from_{};
  Instant log_due_ = never;
  Instant totals_due_ = never;
  Instant gauges_due_{};
  std::uint64_t activity_logged_ = 0;
  std::uint64_t next_msg_ = 0;
  Traffic traffic_;
  bool outgoing_has_clients_read_ = false;
  bool write_awaits_records_ = false;    // a write has arrived since the last records
  std::uint64_t write_records_end_ = 0;  // the records of writes end here
  std::uint64_t durable_seen_ = 0;
  std::uint64_t syncs_seen_ = 0;
  std::optional<RoleFailures> failures_;
  std::optional<RoleFailures::Event> next_failure_;
  std::optional<RoleFailures::Event> single_failure_end_;  // of fail_role()
};

}  // namespace kv::host
