// The inside of a ReplicaHost, shared by the files that implement it: replica_host.cc starts and
// stops it, replica_host_turn.cc has a turn of the protocol's thread, replica_host_upkeep.cc takes
// snapshots and watches the disk, replica_host_outage.cc answers while replicas are missing, and
// replica_host_roles.cc stops and restarts roles.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <thread>
#include <unordered_map>
#include <utility>
#include <vector>

#include "common/core/check.h"
#include "common/host/clock.h"
#include "common/host/given_writes.h"
#include "common/host/replica_counts.h"
#include "common/host/replica_host.h"
#include "common/host/replica_host_inbox.h"
#include "common/host/replica_host_snapshot.h"
#include "common/host/role_failures.h"
#include "common/host/snapshot_files.h"
#include "common/host/threaded.h"
#include "common/kv/roles.h"
#include "common/wire/logfmt.h"

namespace kv::host {

class ReplicaHost::Core final : public ReplicaHost {
 public:
  Core(std::unique_ptr<Replica> replica, Disk& disk, PeerTransport& transport, Log& log,
       Options options)
      : replica_(std::move(replica)),
        disk_(disk),
        transport_(transport),
        options_(std::move(options)),
        inbox_({options_.requests_max, options_.request_bytes_max, options_.message_bytes_max}),
        gauges_(std::make_unique<std::atomic<double>[]>(options_.gauges.size())),
        members_(members_of(*replica_)),
        writer_(log) {
    check(options_.self != NodeId{});
  }
  ~Core() override { stop(); }

  bool prepare_failures(std::string& why);
  Result<> recover();
  void start();
  void stop() override;

  void submit(const Command& command, Done done) override {
    add({command, std::move(done), run_now(), nullptr}, ReplicaInbox::Wake::now);
  }
  void gather(const Command& command, Done done) override {
    add({command, std::move(done), run_now(), nullptr}, ReplicaInbox::Wake::later);
  }
  void begin() override;
  void change_members(const MemberChange& change, Done done) override;
  MemberList members() const override;
  bool healthy() const override;
  const ReplicaCounts& counts() const override { return counts_; }
  std::uint64_t syncs() const override { return journal_->syncs(); }
  double gauge(std::size_t number) const override { return gauges_[number].load(); }

 private:
  /// `other`: pings and changes of the members. An outage leaves them to the Replica.
  enum class Kind : std::uint8_t { read, write, other };
  struct Open {  // a request without an answer so far
    Done done;
    Kind kind = Kind::other;
    bool given = false;
    bool began_in_outage = false;
  };
  using OpenRequests = std::unordered_map<RequestId, Open>;
  struct Held {
    RequestId id;
    Command command;
    std::unique_ptr<const MemberChange> change;
    Instant submitted;
  };
  struct Withheld {  // waits until so many records are durable
    std::uint64_t records;
    std::vector<Send> sends;
    std::vector<Answer> answers;
    Instant since;
  };
  enum class Snapshot : std::uint8_t { none, pulling, awaiting_records, finishing };

  /// The Replica as kv::Members; null if its members can't change.
  static Members* members_of(Replica& replica) {
    auto* const members = dynamic_cast<Members*>(&replica);
    return members != nullptr && members->may_change() ? members : nullptr;
  }

  void add(WaitingRequest request, ReplicaInbox::Wake wake);
  using OnPiece = std::function<void(ByteView)>;
  Result<> open_directory();
  Result<std::uint64_t> restore_snapshot(const OnPiece& on_piece);

  void run();
  void bring(std::vector<PeerMessage>& messages);
  void work_a_while();
  void turn();
  void take_input();
  Instant due() const;
  Instant sleep_until() const;
  bool more_to_do_now() const;
  void step();
  void give_messages();
  void give_tick();
  void give_requests();
  void give(Held& request);
  void settle();
  void release_durable();
  void note_wait(std::string_view event, Instant since);
  void dispatch(std::vector<Send>& sends);
  void count_sends(const std::vector<Send>& sends);
  void count_received(const PeerMessage& message);
  void answer_all(std::vector<Answer>& answers);
  void answer(RequestId id, const Reply& reply);
  void finish(OpenRequests::iterator request, const Reply& reply);
  Outage outage_now() const;
  void look_at_outage();
  Reply refusal_in_outage(const Command& command) const;
  std::optional<Reply> explained(const Open& request, const Reply& reply) const;
  void end_patience();
  void refuse_rest();
  void go_on_with_snapshot();
  bool snapshot_due() const;
  std::uint64_t bytes_since_snapshot() const {
    return journal_->bytes_written() - bytes_before_snapshot_;
  }
  void begin_snapshot();
  void pull_piece();
  void look_at_room();
  void go_on_with_roles();
  void carry_out(const RoleFailures::Event& event);
  void kill_role(const std::string& role);
  void restart_role(const std::string& role);
  bool may_restart_role() const;
  /// Don't pass anything to the Replica now.
  bool held_back() const { return backlogged_ || awaiting_role_restart_; }
  bool drained() const;
  void note(Level level, const wire::LogFields& fields) { writer_.write(level, fields.text()); }
  void flush_log();
  void tell_totals();
  void read_gauges();
  void look_at_service();
  void look_at_members();
  void read_members();

  std::unique_ptr<Replica> replica_;
  Disk& disk_;
  PeerTransport& transport_;
  const Options options_;
  ReplicaInbox inbox_;
  std::unique_ptr<Journal> journal_;
  std::unique_ptr<SnapshotFiles> snapshots_;
  std::unique_ptr<SnapshotTaker> taker_;
  std::thread thread_;
  ReplicaCounts counts_;
  std::unique_ptr<std::atomic<double>[]> gauges_;
  std::atomic<bool> serving_{false};
  Members* members_ = nullptr;            // the Replica; null if its members can't change
  mutable std::mutex member_list_mutex_;  // guards member_list_
  MemberList member_list_;                // updated now and then

  // Only for the thread that works (see ReplicaInbox).
  LogWriter writer_;
  bool lent_ = false;  // a thread that was lent works: nothing that takes long
  Instant now_{};
  Instant log_due_ = never;
  Instant totals_due_ = never;
  Instant gauges_due_{};
  std::uint64_t activity_told_ = 0;
  std::uint64_t next_msg_ = 0;
  std::optional<std::uint64_t> members_met_;  // the version that the transport has
  ReplicaInbox::Batch input_;
  std::deque<Bytes> own_messages_;  // from the Replica to itself, ready for it
  std::deque<PeerMessage> messages_;
  std::deque<Held> held_;
  OpenRequests open_;
  GivenWrites given_writes_;
  Outage outage_;  // in this step
  std::deque<std::pair<Instant, RequestId>> patience_ends_;
  std::size_t answered_ = 0;  // in this turn
  std::size_t request_bytes_used_ = 0;
  std::size_t message_bytes_used_ = 0;
  Effects effects_;
  std::deque<Withheld> withheld_;
  Journal::Room room_ = Journal::Room::free;
  bool backlogged_ = false;
  Instant stop_by_ = never;
  Roles* roles_ = nullptr;        // the Replica, if it has roles that can crash
  Threaded* threaded_ = nullptr;  // the Replica, if it has threads
  std::optional<RoleFailures> failures_;
  std::optional<RoleFailures::Event> next_failure_;
  std::map<std::string, int> dead_roles_;      // how often each was stopped and not yet restarted
  std::vector<std::string> roles_to_restart_;  // when journal and snapshots are idle
  bool awaiting_role_restart_ = false;
  Snapshot snapshot_ = Snapshot::none;
  std::uint64_t snapshot_record_ = 0;
  std::uint64_t bytes_before_snapshot_ = 0;  // of the journal
  bool snapshot_wanted_ = false;             // the last one failed
  Instant snapshot_not_before_{};
  std::optional<Instant> snapshot_refused_since_;  // by the Replica; restarts with each warning
};

}  // namespace kv::host
