// A cluster of Replicas in memory that a test drives by hand, in one thread and in virtual time.
//
// The cluster is the replicas' host, disks, network and clocks. Nothing happens until the test asks
// for it. A message waits in a queue until it is delivered, and a record is durable when its turn
// ends, unless the disk hangs. Each replica checks its invariants after each turn, and a second
// answer to a request stops the test.
//
//   ReplicaCluster cluster{3, make_replica};
//   cluster.start_all();
//   cluster.pass(seconds{1});
//   cluster.isolate(3);
//   const RequestId put = cluster.ask(1, {.verb = Verb::put, .key = "k", .value = "v"});
//   cluster.settle();
//   BOOST_TEST(cluster.answer(put) != nullptr);
//
// Use it for one exact order of events. For random faults below the real host, use sim::Simulator.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/core/check.h"
#include "common/core/random.h"
#include "common/kv/replica.h"
#include "common/replica/members/members.h"

namespace kv::test {

/// A parameter that names a node. A test may write `3`, `{3}` or a NodeId.
struct NodeNumber : NodeId {
  NodeNumber(std::uint32_t number) : NodeId{number} {}
  NodeNumber(NodeId id) : NodeId{id} {}
};

/// A logged line and its node.
struct NotedLine {
  NodeId node;
  std::string fields;
};

/// When a replica that is due gets its tick(). A protocol must be correct with both.
enum class Ticks : std::uint8_t {
  /// At the end of each turn, as in a host. Of several timers the earliest runs first, and its
  /// messages are delivered before the next one runs.
  in_turn,
  /// In a turn of its own, so that a test can act between a message and its tick. When no message
  /// is left, all replicas that are due tick, in the order of their numbers.
  separate,
};

struct ClusterOptions {
  Instant starts_at{std::chrono::hours{1}};
  Ticks ticks = Ticks::in_turn;
  /// Of a message between two nodes. A message to the sender itself takes no time.
  Duration latency{};
  /// The messages of a turn that don't wait for its records overtake those that do.
  bool early_sends_first = false;
  /// If set, a replica that starts exchanges these with all that run, as when connections begin.
  std::function<Handshake(const Replica&)> handshake_of;
};

class ReplicaCluster {
 public:
  /// Creates the replica for each start of a node. The cluster then recovers and starts it.
  using Factory = std::function<std::unique_ptr<Replica>(NodeId)>;
  using Link = std::pair<NodeId, NodeId>;  // from, to

  struct Mail {
    NodeId from;
    NodeId to;
    Bytes message;
    Instant arrives_at{};

    /// For protocols whose messages begin with their kind.
    template <typename Kind>
    bool is(Kind kind, NodeId sender, NodeId receiver) const {
      return from == sender && to == receiver && static_cast<Kind>(message.front()) == kind;
    }
  };

  struct Node {
    std::unique_ptr<Replica> replica;  // null: down
    std::vector<Bytes> snapshot;       // durable, in chunks
    std::vector<Bytes> records;        // durable, since the snapshot
    bool disk_hangs = false;
    std::vector<Effects> withheld;  // until the disk works again
    Duration clock_ahead{};
  };

  /// Nodes 1 to `count`. All are down, with empty disks.
  ReplicaCluster(std::uint32_t count, Factory factory, ClusterOptions options = {});
  ReplicaCluster(const ReplicaCluster&) = delete;
  ReplicaCluster& operator=(const ReplicaCluster&) = delete;
  ~ReplicaCluster();

  // --- nodes ---

  /// Nodes 1 to `count`, without those that start() has added.
  const std::vector<NodeId>& ids() const { return ids_; }
  /// A test may change it, for example to give it an earlier copy of its records.
  Node& node(NodeNumber id);
  bool up(NodeNumber id) const;
  /// The node must be up, and the factory must have made a `Kind`.
  template <typename Kind>
  Kind& replica_as(NodeNumber id) {
    auto* const found = dynamic_cast<Kind*>(node(id).replica.get());
    check(found != nullptr);
    return *found;
  }

  /// The node must be down. It recovers from its disk and starts, without a tick. A new number
  /// adds a node with an empty disk.
  void start(NodeNumber id);
  /// Like start(), with a replica that is not from the factory.
  void start_with(NodeNumber id, std::unique_ptr<Replica> replica);
  void start_all();
  /// The node loses its memory, its messages to itself, and what its disk did not have yet.
  void crash(NodeNumber id);
  void restart(NodeNumber id);
  void kill_role(NodeNumber id, std::string_view role);
  /// The role recovers from the disk and starts, without a tick.
  void start_role(NodeNumber id, std::string_view role);

  // --- disks ---

  const std::vector<Bytes>& records(NodeNumber id) const;
  /// The node crashes and loses its disk.
  void wipe(NodeNumber id);
  /// Replaces the node's records with a snapshot. `meanwhile` runs while the snapshot is open.
  /// False if the replica refuses.
  bool snapshot(NodeNumber id, const std::function<void()>& meanwhile = {});
  /// Until mend_disk(), the node's records wait, and so do the answers and messages that need them.
  void hang_disk(NodeNumber id);
  void mend_disk(NodeNumber id);

  // --- the network ---

  /// The messages in flight, in the order of their delivery. A test may change them.
  std::deque<Mail>& mail() { return mail_; }
  void drop_mail();
  /// Adds a message to those in flight, as if the network had kept or repeated it.
  void inject(Mail mail);
  /// Needs ClusterOptions::handshake_of.
  void send_handshake(NodeNumber from, NodeNumber to);
  /// Delivers or loses the first message in flight. There must be one.
  void deliver_one();
  /// Delivers until no message is left that has arrived. No time passes.
  void deliver_all();
  /// Like deliver_all(), and with the ticks that are Ticks::separate.
  void settle();

  /// Cuts the links between this node and all others, both ways.
  void isolate(NodeNumber id);
  /// No link is cut any more.
  void heal();
  /// What is sent on this link waits, in order, until release().
  void hold(NodeNumber from, NodeNumber to);
  void release(NodeNumber from, NodeNumber to);
  /// Until calm(), this share of the messages between nodes is lost, and the others arrive in any
  /// order. Only for a cluster without latency.
  void storm(double loss, std::uint64_t seed);
  void calm() { loss_ = 0; }

  /// These links lose all messages. With latency, a link loses what is sent while it is cut.
  /// Without, it loses what is delivered while it is cut.
  std::set<Link> cut_links;
  /// If set, it is asked about each message that would be delivered.
  std::function<bool(const Mail&)> loses;

  // --- time ---

  Instant now() const { return now_; }
  /// The time that this node is told. Only timeout() moves it ahead of now().
  Instant clock(NodeNumber id) const;
  /// All clocks advance by `span`. Messages arrive and timers run, each at its time.
  void pass(Duration span);
  /// Runs one message at a time, in steps of 1 ms, until `ready()`. False after `longest`.
  bool run_until(const std::function<bool()>& ready, Duration longest = std::chrono::seconds{10});
  /// All clocks advance by `span`, and nothing else happens.
  void idle(Duration span);
  /// This node's clock advances to its next timer, which runs. No message is delivered.
  void timeout(NodeNumber id);
  /// Returns whether the node was due.
  bool tick_if_due(NodeNumber id);
  /// Runs the next ticks that are due: see Ticks. False if there is none.
  bool tick_next();

  // --- requests ---

  /// One turn with this request. The cluster numbers its requests from 1.
  RequestId ask(NodeNumber id, const Command& command);
  /// One turn with all these requests.
  std::vector<RequestId> ask(NodeNumber id, const std::vector<Command>& commands);
  /// One turn with an operator's request.
  RequestId change(NodeNumber id, const MemberChange& change);
  /// Null while there is no answer.
  const Reply* answer(RequestId request) const;

  // --- for a test that calls a replica itself ---

  /// Ends the turn that produced `out`: a tick if it is due and Ticks::in_turn, then carry_out().
  void end_turn(NodeNumber id, Effects& out);
  /// Stores the records, sends the messages, and keeps the answers and notes. Empties `out`.
  void carry_out(NodeNumber id, Effects& out);

  // --- what has happened ---

  std::vector<NotedLine>& notes() { return notes_; }

  std::map<RequestId, Reply> answers;
  std::vector<Mail> sent;  // by the replicas, including what was lost
  /// If set, it sees the effects of each turn before they are carried out.
  std::function<void(NodeId, const Effects&)> on_effects;
  /// If set, it sees each message before its receiver does.
  std::function<void(const Mail&)> on_delivery;

 private:
  bool is_due(const Node& its) const;
  bool has_arrived() const;
  Duration until_next_event() const;
  void count_turn();
  void send_early(NodeId from, Effects& out);
  void make_durable(NodeId id, Effects& out);
  void keep_answers(Effects& out);
  void send(Mail mail);

  const Factory factory_;
  const ClusterOptions options_;
  std::vector<NodeId> ids_;
  std::map<NodeId, Node> nodes_;
  Instant now_;
  std::uint64_t turns_now_ = 0;  // since time last passed
  std::deque<Mail> mail_;
  std::map<Link, std::vector<Mail>> held_;
  double loss_ = 0;
  Random chance_{1};  // of a storm
  std::uint64_t last_request_ = 0;
  std::set<RequestId> answered_;  // a test's `answers[…]` adds to `answers`, but not to this
  std::vector<NotedLine> notes_;
};

}  // namespace kv::test
