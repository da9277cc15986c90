// Raft for entries of any content: all members get the same log in the same order, although
// messages are lost, members crash, and the network splits.
//
// Like a Replica, it does no I/O: it is told messages and time, answers with Effects, and advances
// commit(). It knows nothing about the store; its owner applies what is committed. Each group of
// the paper's rules has a file: raft_election (5.2, 5.4.1), raft_append (5.3, the follower's half),
// raft_replication (5.3 and 5.4.2, the leader's half), raft_snapshot (7), raft_membership (6).
//
// What collects between two calls of tick() leaves with the second: one message for each peer, and
// one record. The leader's messages do not wait for its own disk. It counts itself when a message
// to itself, which does wait, comes back. If its disk does not respond for an election timeout, the
// leader steps down. A replica whose disk hangs neither votes nor asks for votes.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <utility>
#include <vector>

#include "common/core/gathering.h"
#include "common/core/ids.h"
#include "common/core/level.h"
#include "common/core/random.h"
#include "common/core/time.h"
#include "common/kv/replica.h"
#include "common/wire/link_signal.h"
#include "common/wire/logfmt.h"
#include "phase5_raft/membership.h"
#include "phase5_raft/messages.h"
#include "phase5_raft/raft_log.h"

namespace kv::raft {

struct RaftOptions {
  std::uint64_t seed = 1;  // different after each restart
  Level note_level = Level::info;
  Duration heartbeat_every = std::chrono::milliseconds{50};
  /// A follower waits between this time and twice this time before it asks for votes. A leader
  /// steps down after this time without a majority, or without its own disk. After terms that
  /// committed nothing, both wait longer: see Raft::current_timeout().
  Duration election_timeout = std::chrono::milliseconds{400};
  /// A candidate repeats its question after this time to voters that have not answered, then after
  /// twice the time, four times in all (Raft 5.1). 0: it waits for the next election.
  Duration ask_votes_again_after{};
  /// How long new entries may wait while earlier ones are not committed, so that they share a
  /// message and a record; see Gathering. Reads wait in the same way for a running confirmation. 0:
  /// never.
  Duration gather{};
  std::size_t append_bytes_max = 1024 * 1024;         // entries in one message, or one entry
  std::size_t in_flight_bytes_max = 4 * 1024 * 1024;  // to one follower, without acknowledgement
  std::size_t in_flight_max = 64;                     // messages with entries, the same way
  /// Entries that arrived too early, kept until those before them come.
  std::size_t early_bytes_max = 1024 * 1024;
  std::size_t image_pieces_in_flight_max = 4;
  Duration image_resend_after = std::chrono::milliseconds{500};
  /// Without progress; then the image starts again.
  Duration image_patience = std::chrono::seconds{5};
};

/// Access to the applied state, which Raft must send or receive as an image. The owner implements
/// it. Methods must not call Raft.
class StateImages {
 public:
  virtual ~StateImages() = default;
  /// Freezes the applied state.
  virtual void begin_image() = 0;
  /// The next piece; empty after the last one.
  virtual Bytes next_image_piece() = 0;
  virtual void end_image() = 0;

  enum class Taken : std::uint8_t { more, complete, damaged };
  /// Receives a piece of another replica's image. `first` starts a new image. The current state
  /// stays until take_over().
  virtual Taken take_piece(ByteView piece, bool first) = 0;
  /// The received image becomes the state: everything up to `last` is applied.
  virtual void take_over(Index last) = 0;
};

enum class Role : std::uint8_t { follower, pre_candidate, candidate, leader };
std::string_view name_of(Role role);

class Raft {
 public:
  /// `membership` is valid until the log has one. Without voters, this replica joins an existing
  /// cluster. `images` may be null: then never drop anything from the log.
  Raft(NodeId self, Membership membership, const RaftOptions& options, StateImages* images);
  virtual ~Raft() = default;
  Raft(const Raft&) = delete;
  Raft& operator=(const Raft&) = delete;

  // After a start: first the snapshot's content, then the records, then start().

  struct Saved {  // everything in a snapshot except the applied state and the later entries
    HardState hard;
    Index applied;
    Term applied_term;
    Membership membership;  // after entry `applied`

    static void fields(auto& self, auto& visit) {
      visit("hard", self.hard);
      visit("applied", self.applied.value);
      visit("applied_term", self.applied_term.value);
      visit("membership", self.membership);
    }
  };
  /// What a snapshot needs besides the entries from applied + 1 on. Not during receiving().
  Saved saved() const;
  void restore(const Saved& saved);
  void restore_entries(ByteView entries);
  void recover(const HardState& record);
  void recover(const EntriesRecord& record);
  void recover(const InstallSnapshot& record);
  void start(Instant now, Effects& out);

  /// The disk on which this replica runs, and whether it may speak (DiskIdentity). The default is
  /// disk 0, which may speak. A disk that may not speak does not vote, and its acknowledgements
  /// don't count, but it receives entries.
  void live_on(Instant now, std::uint64_t disk, bool speaks, Effects& out);
  /// Information that the member list may lack. When this replica leads, it completes the list with
  /// its first entry of the term. Returns whether any of it is new.
  bool know_disks(std::uint64_t cluster, std::vector<MemberFacts> disks);
  /// The member list with everything that is known.
  Membership completed_membership() const;

  // Events:

  void on(Instant now, NodeId from, const RequestVote& request, Effects& out);
  void on(Instant now, NodeId from, const Vote& vote, Effects& out);
  void on(Instant now, NodeId from, const AppendEntries& append, Effects& out);
  void on(Instant now, NodeId from, const Appended& appended, Effects& out);
  void on(Instant now, NodeId from, const InstallSnapshot& install, Effects& out);
  void on(Instant now, NodeId from, const Installed& installed, Effects& out);
  void on(Instant now, NodeId from, const TimeoutNow& timeout, Effects& out);
  /// Heartbeats and their answers queue behind a long message, so its bytes count in their place.
  void on(Instant now, NodeId from, const wire::LinkSignal& signal);
  void tick(Instant now, Effects& out);
  Instant wake_at() const;

  /// Adds an entry to the leader's log. It leaves with the next tick(). check() that it leads.
  Index propose(Instant now, EntryKind kind, ByteView payload);
  /// With the next tick(), the leader asks all members to confirm that it leads. When
  /// confirmed_round() reaches the returned number, it did lead at the time of this call.
  std::uint64_t confirm(Instant now);
  /// With the next tick(), the leader sends a message to `to`, as if a heartbeat were due.
  void beat(Instant now, NodeId to);
  /// Transfers leadership to `to`, a voter that was heard within an election timeout; or, if `to`
  /// is 0, to the most advanced of those. It gives up after an election timeout. Meanwhile the
  /// leader accepts no new entries. So after a failure it waits as long before the next transfer
  /// without a named node, and then prefers another node. Returns null, or the reason why it is not
  /// possible.
  const char* transfer(Instant now, NodeId to, Effects& out);
  /// Raft 6: changes the configuration by way of a joint one; the final one follows automatically.
  /// Returns null, or the reason: it does not lead, or the last change is still running.
  const char* change_membership(Instant now, const Membership& next, Effects& out);
  /// Everything up to `index` is applied.
  void applied(Index index) { applied_ = std::max(applied_, index); }
  /// Drops applied entries from memory until about `bytes_kept` are left. While a follower receives
  /// an image, the entries after it are kept too, if all together have at most `bytes_for_image`.
  /// Beyond that, the follower will need another image.
  void trim_log(std::size_t bytes_kept, std::size_t bytes_for_image);

  /// The checksum that heartbeats carry, to detect different states; see AppendEntries.
  void sample(Index index, std::uint64_t checksum) {
    sampled_ = index;
    sampled_checksum_ = checksum;
  }

  // Queries:

  NodeId self() const { return self_; }
  Role role() const { return role_; }
  bool leads() const { return role_ == Role::leader; }
  bool may_propose() const { return leads() && !transfer_; }
  Term term() const { return term_; }
  NodeId voted_for() const { return voted_for_; }
  /// The leader of this term; 0 if it is not known.
  NodeId leader() const { return leader_; }
  /// When the leader of this term was last heard; before that, the time of the start.
  Instant heard_at() const { return heard_at_; }
  Index commit() const { return commit_; }
  const RaftLog& log() const { return log_; }
  const Membership& membership() const { return configurations_.back().second; }
  /// The last configuration is committed, and it is not joint.
  bool settled() const;
  /// All nodes in the committed configuration and later ones, sorted.
  std::vector<NodeId> reachable() const;
  /// What the latest configuration with `node` says about it; null if there is none.
  const MemberFacts* facts_of(NodeId node) const;
  /// The last committed configuration and its index.
  const std::pair<Index, Membership>& committed_membership() const;
  /// A leader has shown that this disk lost entries that it had acknowledged. So it is an old copy.
  bool lost_entries() const { return lost_entries_; }
  /// Changes whenever a configuration is added, removed or committed.
  struct ConfigurationMark {
    Index last;
    Term term;
    Index committed;

    bool operator==(const ConfigurationMark&) const = default;
  };
  ConfigurationMark configuration_mark() const;
  /// For the leader: how many entries `node` lacks. Nothing if it does not follow yet.
  std::optional<std::uint64_t> entries_behind(NodeId node, Instant now) const;
  /// For the leader: whether a quorum of `next` was heard after `since`, and within an election
  /// timeout.
  bool hears_quorum_of(const Membership& next, Instant since, Instant now) const;
  /// A leader may serve reads after it has committed an entry of its own term (Raft 8).
  bool knows_commit() const { return leads() && commit_ >= term_start_; }
  std::uint64_t confirmed_round() const { return confirmed_round_; }
  /// For a follower: its log equals the leader's up to here.
  Index matched() const { return matched_; }
  /// The leader said in this term that everything up to `commit` is committed.
  void learn_commit(Term term, Index commit);
  bool sending_image() const { return outgoing_.has_value(); }
  bool receiving_image(Instant now) const;
  /// A snapshot waits for the image that is being received. No other image may begin before it.
  void hold_images_back() { images_wait_ = true; }
  /// A snapshot may begin. An image without progress must not continue after it, because the
  /// records of its pieces will be deleted.
  void let_go_of_image() {
    incoming_.reset();
    images_wait_ = false;
  }

  void check_invariants() const;

 protected:
  enum class Pace : std::uint8_t {
    probe,      // not known where its log matches ours: one message at a time
    replicate,  // it follows: entries are sent at once
    image,      // its next entry is gone: it gets the state
  };
  struct InFlight {
    Index last;
    std::size_t bytes;
  };
  struct Peer {
    NodeId id;
    Pace pace = Pace::probe;
    bool silent = false;  // its disk may not speak, so it does not count
    Index match;
    std::uint64_t match_round = 0;  // from this round on, messages were sent with `match` known
    Index next{1};
    bool probing = false;     // a probe is under way, neither answered nor given up
    bool waits = false;       // it gets entries with heartbeats only
    bool quiet = false;       // it need not answer entries
    bool catches_up = false;  // it has taken an image, and needs more log than others
    std::deque<InFlight> in_flight;
    std::size_t in_flight_bytes = 0;
    std::uint64_t round = 0;        // the last that it confirmed
    Instant heard{};                // its last answer in this term
    std::uint32_t unanswered = 0;   // messages since then that need an answer
    Instant sent{};                 // the last message to it
    Instant moved{};                // when bytes of a long message last moved to or from it
    std::uint64_t probe_round = 0;  // if the last probe was long: the round after it; else 0
    Instant failed_at{};            // the last failed transfer of leadership to it
  };

  // What cs3700/cs3700_raft.h does differently, because there each message costs:

  /// Before the leader's messages leave. `fresh`: there are new entries.
  virtual void choose_followers(Instant /*now*/, bool /*fresh*/) {}
  /// When the leader sends although nothing is new and no heartbeat is due.
  virtual Instant send_again_at(Instant /*now*/) const { return never; }
  virtual void on_commit(Effects& /*out*/) {}
  /// How much longer than others this member waits before it asks for votes.
  virtual Duration election_delay() const { return {}; }
  /// Whether this member helps no other to become leader, in any term.
  virtual bool bound_by_lease(Instant /*now*/) const { return false; }
  /// Another member misses the leader, and this one would not vote for it.
  virtual void on_pre_vote_withheld(Instant /*now*/, const RequestVote& /*request*/) {}

  Instant quorum_heard(Instant now) const;
  bool beat_due(const Peer& peer, Instant now) const;
  AppendEntries notice_of_commit() const;

  const RaftOptions options_;
  Random random_;
  Instant election_at_ = never;  // from start() on; only used while may_campaign()
  std::vector<Peer> peers_;      // of a leader
  Instant commit_progress_{};    // when commit_ last rose, or all was committed
  std::uint64_t round_ = 0;
  bool round_wanted_ = false;

 private:
  enum class Content : std::uint8_t {
    question,       // asks whether the follower's log matches ours up to there
    entries,        // entries; needs an answer
    quiet_entries,  // entries; needs no answer
  };
  struct Incoming {
    std::uint64_t image = 0;
    std::uint64_t next = 0;
    Instant progress{};
    Index last_index{};  // of the image
    NodeId from{};       // unknown after a restart, until the next piece
  };
  struct Outgoing {
    NodeId to;
    InstallSnapshot head;  // all fields except number and piece
    std::deque<Bytes> window;
    std::uint64_t first = 0;  // the number of window.front()
    bool complete = false;    // its last piece was made
    std::uint64_t round = 0;  // the first one after the last piece was sent
    Instant sent{};
    Instant progress{};
  };
  struct Transfer {
    NodeId to;
    Instant until;
    bool told = false;
  };

  // Terms and roles:
  void follow(Instant now, Term term, NodeId leader, Effects& out);
  void adopt_term(Term term);
  void step_down(Instant now, const char* why, Effects& out);
  void save_hard_state(Effects& out) const;

  // Elections:
  Duration current_timeout() const;
  bool term_has_committed() const { return log_.term_at(commit_) == term_; }
  void reset_election_timer(Instant now);
  bool may_campaign() const;
  Instant election_due_at() const;
  bool hears_leader(Instant now) const;
  bool up_to_date(const RequestVote& request) const;
  void ask_for_pre_votes(Instant now, Effects& out);
  void campaign(Instant now, bool transfer, Effects& out);
  void request_votes(Term term, bool pre, bool transfer, Effects& out);
  void send_vote_requests(Effects& out);
  void count_vote(Instant now, NodeId voter, Effects& out);
  void become_leader(Instant now, Effects& out);
  void begin_term(Instant now);

  // The follower's log:
  void refuse(NodeId to, const AppendEntries& append, Effects& out) const;
  bool keep_early(const AppendEntries& append);
  bool take_early(Effects& out);
  bool take_entries(Index previous, ByteView entries, Effects* out);
  void place_entry(Index index, const EntryView& entry);
  void advance_commit(Index commit);
  void send_appended(Effects& out);

  // The leader:
  void lead(Instant now, Effects& out);
  void replicate(Instant now, Effects& out);
  bool gathers(Instant now) const;
  void record_proposals(Instant now, Effects& out);
  void begin_round();
  void tell(Peer& peer, Instant now, Effects& out);
  bool may_send_entries(const Peer& peer, Instant now) const;
  void send_entries(Peer& peer, Instant now, Effects& out);
  void send_heartbeat(Peer& peer, Instant now, Effects& out);
  const Bytes& encoded_append(Index previous, Content content);
  void go_back(Peer& peer, Index next);
  void on_matched(Instant now, Peer& peer, Index match, Effects& out);
  void on_refused(Peer& peer, const Appended& appended, Effects& out);
  void remind(const Peer& peer, std::uint64_t disk, Effects& out) const;
  void count_rounds();
  void commit_by_counting(Instant now, Effects& out);
  Index match_of(NodeId node) const;
  bool disk_hangs(Instant now) const;
  bool heard_lately(const Peer& peer, Instant now) const {
    return now - peer.heard < options_.election_timeout;
  }
  Peer* peer(NodeId id);
  const Peer* peer(NodeId id) const;
  const Peer* speaking_peer(NodeId id) const;
  bool is_members(NodeId node, std::uint64_t disk) const;

  // Transfers of leadership, and configurations:
  NodeId successor(Instant now) const;
  void go_on_with_transfer(Instant now, Effects& out);
  void configure(Index index, Membership membership);
  void forget_configurations_after(Index index);
  const Membership& membership_at(Index index) const;
  void match_peers_to_membership();
  void go_on_with_membership(Instant now, Effects& out);
  void tell_those_who_leave(Effects& out) const;

  // Images of the state:
  Index last_that_no_image_needs() const;
  void go_on_with_images(Instant now, Effects& out);
  void begin_image(Instant now, Effects& out);
  void send_pieces(Instant now, std::uint64_t from, Effects& out);
  void end_outgoing();
  StateImages::Taken take_image_piece(const InstallSnapshot& install);

  void note_match(NodeId from, Index before, Index match, Effects& out) const;
  bool noting(Level level) const { return level >= options_.note_level; }
  void note(Effects& out, Level level, wire::LogFields fields) const {
    out.notes.push_back({level, std::move(fields).text()});
  }

  const NodeId self_;
  std::uint64_t disk_ = 0;
  bool speaks_ = true;
  bool lost_entries_ = false;
  std::uint64_t cluster_ = 0;       // for a member list without one
  std::vector<MemberFacts> disks_;  // the same
  StateImages* const images_;
  Instant now_{};  // the time of the last call: wake_at() returns it for "at once"

  // Persistent state (Raft, figure 2):
  Term term_;
  NodeId voted_for_;
  RaftLog log_;
  std::vector<std::pair<Index, Membership>>
      configurations_;  // the first may come from before the log

  // For all roles:
  Role role_ = Role::follower;
  NodeId leader_;
  Index commit_;
  Index applied_;
  Instant heard_at_{};  // from a leader; or the time of the start
  std::vector<NodeId> votes_;
  std::vector<NodeId> refusals_;
  RequestVote asking_;            // a candidate's question, …
  Instant ask_votes_at_ = never;  // … when to repeat it, …
  Duration ask_votes_after_{};    // … and how long to wait after that
  std::uint32_t votes_asked_ = 0;
  std::uint32_t elections_in_vain_ = 0;  // since a leader was last heard

  std::uint32_t terms_in_vain_ = 0;  // in a row before this one: they committed nothing

  // For a follower:
  Index matched_;
  std::uint64_t round_seen_ = 0;
  bool owes_answer_ = false;
  std::vector<AppendEntries> early_;  // from this term's leader; entries before them are missing
  std::size_t early_bytes_ = 0;
  Instant early_since_{};  // when the first of them came
  std::optional<Incoming> incoming_;
  bool images_wait_ = false;  // for a snapshot

  // For a leader:
  Index term_start_;       // its first entry
  Index membership_done_;  // committed configurations up to here are handled
  Index recorded_;         // returned as records up to here
  Index own_match_;        // durable on our disk up to here
  Instant disk_progress_{};
  std::uint64_t confirmed_round_ = 0;
  Gathering gathering_;  // for entries that are proposed and not recorded
  bool dirty_ = false;   // there may be something to send
  std::optional<Transfer> transfer_;
  Instant transfer_again_at_{};  // the earliest next transfer, unless a node is named
  std::optional<Outgoing> outgoing_;
  Index sampled_;
  std::uint64_t sampled_checksum_ = 0;

  // The last encoded AppendEntries, for all followers at the same position.
  struct Encoded {
    Index previous;
    Index last;
    Content content = Content::question;
    Bytes bytes;  // empty: none
  };
  Encoded encoded_;
};

}  // namespace kv::raft
