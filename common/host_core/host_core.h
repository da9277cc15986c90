// Hosts one Replica: recovers it from the disk, gives it its input in turns, and carries out its
// effects as common/kv/replica.h promises. It has no thread and no clock, so the same code runs in
// servers (ReplicaHost) and in the simulator (sim::Node).
//
// A turn passes on everything that has arrived, and the Replica returns one batch of effects.
// Records go to the journal. Sends and answers that don't depend on them leave at once. Everything
// else leaves in order when the journal reports that the records are durable; meanwhile the Replica
// works on the next batch. So a single command is never delayed, and many commands share one sync.
// Messages from a Replica to itself become input of the next turn.
//
// When the disk is full, writes are refused and everything else continues. When the journal's
// reserve is used up too, by messages of peers, everything is refused.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/core/ids.h"
#include "common/core/result.h"
#include "common/core/time.h"
#include "common/host_core/busy_time.h"
#include "common/host_core/host_driver.h"
#include "common/host_core/input_queue.h"
#include "common/host_core/open_requests.h"
#include "common/host_core/snapshot_taker.h"
#include "common/host_core/subscriber_exchange.h"
#include "common/host_core/turn_waits.h"
#include "common/kv/members/members.h"
#include "common/kv/replica.h"
#include "common/kv/roles.h"
#include "common/storage/journal.h"
#include "common/storage/snapshot_writer.h"

namespace kv::host {

/// Call recover(), start(), and then turn() whenever input waits, the disk reports progress, or
/// due() has come. Use it from one thread at a time.
class HostCore {
 public:
  struct Options {
    NodeId self;
    Duration request_timeout{};
    Duration drain_timeout{};     // for the answers after TurnInput::stopping
    Duration outage_ask_again{};  // while requests wait
    SnapshotTaker::Options snapshots;
    /// The most input for one turn, so that answers, timers and snapshot pieces get their turn.
    std::size_t turn_requests_max = 512;
    std::size_t turn_bytes_max = std::size_t{1024} * 1024;
    /// The Replica understands wire::LinkSignal, so it is told of its long turns: see busy_time.h.
    bool link_signals = false;
    /// Of this process's front door; they must outlive the core. Null: it has none. Call turn()
    /// when they have changed.
    SubscriberCounts* subscribers = nullptr;
    std::uint64_t first_stream = 0;  // see SubscriberExchange
  };
  struct Recovery {
    std::uint64_t snapshot_record = 0;  // the first record that the snapshot does not cover
    std::uint64_t records = 0;          // after the snapshot
    std::uint64_t torn_bytes = 0;       // dropped: they were never acknowledged
  };
  /// Whether a turn may restart a role. That reads the whole journal, and waits for its thread.
  enum class Pace : bool { quick, any };

  /// All but the options must outlive it.
  HostCore(Replica& replica, storage::Journal& journal, storage::SnapshotWriter& snapshots,
           HostDriver& driver, const Options& options);

  /// Gives the Replica the newest good snapshot and the records after it. It fails if acknowledged
  /// records may be lost.
  Result<Recovery> recover();
  /// The effects of the start leave with the first turn.
  void start();

  /// Takes the requests and messages out of `input`.
  InputUsed turn(TurnInput& input, Pace pace);
  /// When the next turn is due, unless something arrives before. It may be past.
  Instant due() const;

  // Parts of a turn. A driver may call them before one, to get another order.

  /// Lets the sends and answers leave whose records are durable.
  void release_durable();
  void tick_if_due();

  /// Stops a role of the Replica (kv::Roles). It restarts when each call has had its revive_role(),
  /// and then only knows what was durable.
  void kill_role(const std::string& role);
  void revive_role(const std::string& role);

  bool stopping() const { return stop_by_ != never; }
  /// It is stopping, and everything is answered or drain_timeout is over.
  bool drained() const;
  /// Answers all requests as if their time were over.
  void refuse_rest() { open_.expire(never); }

  /// Whether the input should have groups: see InputQueue.
  bool takes_groups() const {
    return replica_takes_groups_ && members_ != nullptr &&
           members_->feature_level() > first_feature_level;
  }

  /// Null if the Replica's members can't change, or if it has no roles.
  Members* members() const { return members_; }
  Roles* roles() const { return roles_; }
  std::size_t requests_open() const { return open_.size(); }
  std::size_t requests_waiting() const;
  std::size_t batches_withheld() const { return withheld_.size(); }

 private:
  using Room = storage::Journal::Room;
  struct Withheld {  // waits until so many records are durable
    std::uint64_t records;
    std::vector<Send> sends;
    std::vector<Answer> answers;
    std::vector<ChangeBatch> changes;
    Instant since;
  };

  // host_core.cc
  void take_input(TurnInput& input);
  void look_at_room();
  void give_excuses();
  void give_messages();
  Stamp stamp_now();
  bool takes_requests() const {
    return room_ == Room::none || (!held_back() && room_ != Room::wait);
  }
  void give_requests();
  bool may_give_whole(const Command& group, const Stamp& stamp) const;
  void split_first_request();
  void give(WaitingRequest& request, const Stamp& stamp);
  void give_returned();
  void give_tick();
  void look_at_members();
  void announce_watchers();
  void exchange_subscribers();
  void settle();
  void dispatch(std::vector<Send>& sends);
  void release(std::vector<ChangeBatch>& changes, const std::vector<Answer>& answers);
  void note_wait(std::string_view event, Instant since);
  /// Don't pass anything to the Replica now.
  bool held_back() const { return backlogged_ || awaits_role_restart_; }
  bool may_begin_snapshot() const {
    return !stopping() && dead_roles_.empty() && roles_to_restart_.empty();
  }

  // host_core_recovery.cc
  Result<std::uint64_t> restore_snapshot(const storage::JournalFiles::OnRecord& on_piece);
  void go_on_with_roles(Pace pace);
  bool may_restart_role() const;
  void restart_role(const std::string& role);

  Replica& replica_;
  storage::Journal& journal_;
  storage::SnapshotFiles& snapshot_files_;
  HostDriver& driver_;
  const Options options_;
  const bool answers_need_records_;
  const bool replica_takes_groups_;
  Members* members_;
  std::optional<RequestId> resignation_;  // a stop does not wait for its answer
  Roles* roles_;
  OpenRequests open_;
  SnapshotTaker snapshots_;
  BusyExcuses excuses_{options_.self};
  std::optional<SubscriberExchange> subscribers_;
  std::vector<Send> subscriber_sends_;

  Instant now_{};  // of this turn
  Instant stop_by_ = never;
  Instant announces_watchers_at_{};
  std::deque<Bytes> own_messages_;  // from the Replica to itself, ready for it
  std::deque<PeerMessage> messages_;
  std::deque<WaitingRequest> requests_;
  TurnWaits turn_waits_;
  InputUsed used_;
  Effects effects_;
  std::deque<Withheld> withheld_;
  Room room_ = Room::free;
  bool backlogged_ = false;
  std::optional<std::uint64_t> members_met_;   // the version that the driver has
  std::map<std::string, int> dead_roles_;      // how often each was killed and not revived
  std::vector<std::string> roles_to_restart_;  // when journal and snapshots are idle
  bool awaits_role_restart_ = false;
};

}  // namespace kv::host
