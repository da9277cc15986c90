// Serves the clients of one replica. It is the client of the paper, for all of them.
//
// It packs writes into command batches and sends them to the leader. A batch comes back in the log,
// and this replica's learner computes the replies. Until then the frontend sends the batch again
// when the leader changes or no answer comes; it takes effect only once (command_batch.h). For
// reads it asks the leader which slot must be applied, and answers when this replica has applied
// it.
//
// From feature level 3 on, the batches take effect in their order. If the learner skips one that
// came too early, the frontend sends all open batches again. New ones wait for their answers.
//
// The frontend is no role of Paxos. It exists as long as its process, so clients get answers even
// while all roles are down.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <tuple>
#include <unordered_map>
#include <vector>

#include "common/core/time.h"
#include "common/kv/command.h"
#include "common/replica/links/link_monitor.h"
#include "common/wire/log_events.h"
#include "phase4_paxos/messages.h"
#include "phase4_paxos/options.h"
#include "phase4_paxos/requests/command_batch.h"
#include "phase4_paxos/roles/local_messages.h"
#include "phase4_paxos/roles/role_output.h"

namespace kv::paxos {

class ClientFrontend {
 public:
  ClientFrontend(NodeId self, const PaxosOptions& options) : self_(self), options_(options) {}

  /// Starts with this boot number. Nothing leaves before on_booted() reports that the number is
  /// durable, and before on_may_vote(). Otherwise another disk of the same node might have sent
  /// batches under the same numbers, and their replies would be mistaken for replies to this one.
  void start(Instant now, std::uint64_t boot);
  void on_booted(std::uint64_t boot);
  void on_may_vote() { may_vote_ = true; }
  bool booted() const { return booted_; }
  /// Batches with lower numbers have their replies.
  std::uint64_t first_open() const { return first_; }

  void request(Instant now, RequestId id, const Command& command, RoleOutput& output);
  void on_leader(Instant now, const Ballot& ballot);
  void on_link_signal(Instant now, NodeId from, const wire::LinkSignal& signal);
  /// Whether the leader was heard recently.
  bool has_leader(Instant now) const {
    return leader_.node != 0 && now - heard_at_ < options_.election_max;
  }
  /// Whether a command finds a proposer. Without a leader, idle proposers are silent.
  bool has_proposer(Instant now) const {
    return options_.leadership == Leadership::none ? ready() : has_leader(now);
  }
  /// The last known leader, and the round in which it leads.
  NodeId leader() const { return {leader_.node}; }
  std::uint64_t round() const { return leader_.round; }
  void on_read_at(Instant now, const ReadAt& read_at, RoleOutput& output);
  /// The log has batches of this replica that neither this boot nor an earlier one sent. So its
  /// disk is an old copy. (Each boot number is durable before any message carries it.)
  bool is_older_copy() const { return older_copy_; }
  /// This replica no longer serves clients.
  void abandon(const char* why, RoleOutput& output);
  // From the learner beside it:
  void on_progress(Slot applied, RoleOutput& output);
  void on_replied(const Replied& done, RoleOutput& output);
  void on_learner_reset(ByteView windows, RoleOutput& output);
  void on_read_done(const ReadDone& done, RoleOutput& output);

  void tick(Instant now, RoleOutput& output);
  Instant wake_at() const;

 private:
  /// The limit is below the window, so that a late batch never counts as already executed: see
  /// BatchWindows.
  static constexpr std::uint64_t open_batches_max = BatchWindows::window / 2;

  struct Gathered {  // commands that are in no batch yet
    Bytes commands;
    std::vector<RequestId> requests;
    Instant since;
    /// All these commands took effect, in a batch whose replies this replica missed.
    bool took_effect = false;
    std::size_t command_count = 0;  // a request may be a group
    bool is_ordered = false;
  };
  struct Open {  // a batch that was sent
    Bytes message;
    std::vector<RequestId> requests;  // empty: all are answered
    /// When it was first sent. Its timeout begins anew then: a batch that is given up frees its
    /// byte budget, but stays in the leader's queue.
    Instant since;
    Instant sent_at;
    bool took_effect = false;  // as in Gathered
  };
  struct Read {
    RequestId request;
    Command command;
  };
  struct Reads {
    std::vector<Read> reads;
    Instant since;
    Instant sent_at;
    std::uint64_t number = 0;  // of the ReadAsk
    Slot slot;                 // the leader's answer, once it has come
    bool handed = false;       // passed to the learner
    std::size_t done = 0;      // so many of the reads have their answers
  };

  /// Operations with a client's ID, and the first request for each. The key is the client, the
  /// sequence and the command's fingerprint.
  using Numbered = std::map<std::tuple<std::string, std::uint64_t, std::uint32_t>, RequestId>;
  struct Repeated {
    Numbered::iterator operation;
    std::vector<RequestId> again;
  };

  bool waits_already(RequestId id, const Command& command);
  void answer(RequestId id, const Reply& reply, RoleOutput& output);
  static void answer_read(const Read& read, const Reply& reply, RoleOutput& output);
  void gather(Instant now, RequestId id, const Command& command, bool took_effect = false);
  bool can_forward() const {
    return ready() && !gathered_.empty() && open_.size() < open_batches_max &&
           open_bytes_ < options_.handed_in_bytes_max && first_ >= resent_end_;
  }
  /// One gap makes many batches early. They are sent again once, until the first one is answered.
  bool must_fill_gap() const { return has_gap_ && first_ != resent_first_; }
  bool can_ask() const { return ready() && !reads_.reads.empty() && !asked_; }
  bool ready() const { return booted_ && may_vote_ && leader_.node != 0; }
  bool may_read_alone(Instant now, const Command& command) const;
  void forward_batches(Instant now, RoleOutput& output);
  void ask(Instant now, RoleOutput& output);
  void log_reads(wire::Event event, const char* side, RoleOutput& output) const;
  void send_again(Instant now, bool all, RoleOutput& output);
  void give_up(Instant oldest, const char* why_here, const char* why_away, RoleOutput& output);
  void recover_lost_replies(Open& open, RoleOutput& output);
  bool is_of_another_boot(const BatchId& id) const;
  void pass_reads_to_learner(RoleOutput& output);
  void close(Open& open);
  void drop_closed();
  bool waits() const {
    return !gathered_.empty() || !open_.empty() || asked_ || !reads_.reads.empty() ||
           !answered_.empty();
  }

  const NodeId self_;
  const PaxosOptions& options_;
  std::uint64_t boot_ = 0;
  bool booted_ = false;
  bool may_vote_ = false;
  bool older_copy_ = false;
  Instant now_{};
  Ballot leader_;
  Instant heard_at_{};
  bool has_open_slot_ = false;  // at the learner, when it last answered a read
  bool leader_is_new_ = false;
  wire::LinkMonitor links_;

  std::deque<Gathered> gathered_;
  std::deque<Open> open_;  // batch first_ and the following ones
  std::uint64_t first_ = 1;
  bool has_gap_ = false;  // the learner has skipped an open batch
  // The numbers of the batches that were sent again for the last gap.
  std::uint64_t resent_first_ = 0;
  std::uint64_t resent_end_ = 0;
  Numbered numbered_;                                     // in gathered_ and open_
  std::unordered_map<std::uint64_t, Repeated> repeated_;  // by the first request
  std::size_t bytes_ = 0;                                 // in gathered_ and open_
  std::size_t open_bytes_ = 0;                            // in open_
  Reads reads_;                                           // no ReadAsk covers them yet
  std::optional<Reads> asked_;
  std::deque<Reads> answered_;  // wait for the learner
  Slot applied_;                // by the learner, as far as known here
  std::uint64_t last_read_ask_ = 0;
  Instant check_at_ = never;  // when to check what must be repeated or given up
  Bytes scratch_;
};

}  // namespace kv::paxos
