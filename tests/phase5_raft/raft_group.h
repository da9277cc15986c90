// The test cluster with RaftReplicas, and the steps of elections. A tick is a turn of its own, so a
// test can act between any two calls of a replica.
#pragma once

#include <initializer_list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include "phase5_raft/replica/raft_replica.h"
#include "tests/common/kv/replica_cluster.h"

namespace kv::raft {

using NotedLine = test::NotedLine;

class RaftGroup : public test::ReplicaCluster {
 public:
  /// `voters`: only so many of them vote; 0: all.
  explicit RaftGroup(std::uint32_t nodes, RaftReplicaOptions options = {}, std::uint32_t voters = 0)
      : ReplicaCluster(nodes, [this](NodeId node) { return make(node, voters_); },
                       {.ticks = test::Ticks::separate,
                        .early_sends_first = true,
                        .handshake_of = handshake_of}),
        options_(options),
        voters_(ids()) {
    options_.disks.silent_at_start = {};  // what restarts is there at once
    voters_.resize(voters == 0 ? nodes : voters);
    start_all();
    run(options_.disks.listen);  // until the founders have recorded each other's disks
  }

  // --- starting nodes ---

  using ReplicaCluster::start;
  /// With another list of founders than the others.
  void start(std::uint32_t node, const std::vector<NodeId>& founders) {
    start_with(node, make({node}, founders));
  }
  /// Its disk is an earlier copy.
  void restore(std::uint32_t id, std::vector<Bytes> records) {
    wipe(id);
    node(id).records = std::move(records);
  }

  // --- the network ---

  void cut(std::uint32_t node) { isolate(node); }
  /// A node always reaches itself.
  void cut(std::uint32_t from, std::uint32_t to) {
    if (from != to) {
      cut_links.insert({{from}, {to}});
    }
  }
  /// Removes the first message of that kind from the queue.
  template <typename Kind>
  std::optional<Kind> take_mail(std::uint32_t from, std::uint32_t to) {
    for (auto each = mail().begin(); each != mail().end(); ++each) {
      if (each->from.value == from && each->to.value == to) {
        const auto message = decode_message(each->message);
        if (message && std::holds_alternative<Kind>(*message)) {
          mail().erase(each);
          return std::get<Kind>(*message);
        }
      }
    }
    return std::nullopt;
  }
  /// An answer comes from the current disk of `from`, unless it has another disk ID.
  void post(std::uint32_t from, std::uint32_t to, Message message) {
    std::visit(
        [&](auto& each) {
          using Kind = std::decay_t<decltype(each)>;
          if constexpr (requires { each.disk; } && !std::is_same_v<Kind, AppendEntries>) {
            each.disk = each.disk == 0 && up(from) ? disk(from) : each.disk;
          }
        },
        message);
    inject({{from}, {to}, encode_message(message)});
  }

  // --- time and elections ---

  void run(Duration span) { pass(span); }
  /// Nodes whose timers are due act. If nothing follows from it, that node's next timer ends.
  void nudge(std::uint32_t node) {
    tick_next();
    if (mail().empty()) {
      timeout(node);
    }
  }
  /// Runs for up to 10 s until there is a leader that a majority follows. 0: there is none.
  std::uint32_t elect() {
    for (int i = 0; i < 1000; ++i) {
      run(std::chrono::milliseconds{10});
      for (const NodeId node : ids()) {
        if (up(node) && raft(node.value).knows_commit()) {
          return node.value;
        }
      }
    }
    return 0;
  }
  /// Makes `node` the leader at once, if it can win.
  bool make_leader(std::uint32_t node) {
    win(node);
    settle();
    return raft(node).leads();
  }
  /// `node` has its pre-votes and will ask for votes. It has asked nobody yet, and its own vote is
  /// not on its disk yet.
  bool make_candidate(std::uint32_t node) {
    idle(2 * options_.election_timeout);
    drop_mail();
    tick_if_due(node);
    while (raft(node).role() == Role::pre_candidate && !mail().empty()) {
      deliver_one();
    }
    return raft(node).role() == Role::candidate;
  }
  /// Like make_leader(), but the others do not know it yet.
  bool win(std::uint32_t node) {
    for (int i = 0; i < 4 && !raft(node).leads(); ++i) {  // the first answers may have a later term
      idle(2 * options_.election_timeout);                // all have waited long enough to vote
      tick_if_due(node);
      while (!mail().empty() && !raft(node).leads()) {
        deliver_one();
      }
    }
    return raft(node).leads();
  }

  // --- clients ---

  RequestId put(std::uint32_t node, const std::string& key, const std::string& value) {
    return ask(node, Command{.verb = Verb::put, .key = key, .value = value});
  }
  RequestId get(std::uint32_t node, const std::string& key) {
    return ask(node, Command{.verb = Verb::get, .key = key});
  }
  bool is(RequestId id, Status status, const std::string& value = {}) const {
    const Reply* reply = answer(id);
    return reply != nullptr && reply->status == status && reply->value == value;
  }

  // --- questions ---

  /// Between nodes.
  std::size_t messages_sent() const {
    std::size_t count = 0;
    for (const Mail& each : sent) {
      count += each.from != each.to ? 1 : 0;
    }
    return count;
  }
  std::size_t bytes_sent() const {
    std::size_t bytes = 0;
    for (const Mail& each : sent) {
      bytes += each.from != each.to ? each.message.size() : 0;
    }
    return bytes;
  }
  RaftReplica& replica(std::uint32_t node) { return replica_as<RaftReplica>(node); }
  const Raft& raft(std::uint32_t node) { return replica(node).raft_store()->raft(); }
  std::uint64_t disk(std::uint32_t node) { return replica(node).raft_store()->identity().disk(); }
  bool speaks(std::uint32_t node) { return replica(node).raft_store()->identity().may_vote(); }
  /// The terms of its entries as a text: "1 1 2". Entries that are no longer in its log are
  /// missing.
  std::string terms(std::uint32_t node) {
    std::string text;
    const RaftLog& log = raft(node).log();
    for (Index index = log.first(); index <= log.last(); ++index) {
      text += (text.empty() ? "" : " ") + std::to_string(log.term_at(index)->value);
    }
    return text;
  }
  /// A step of that node that the test defines.
  template <typename Step>
  void step(std::uint32_t node, Step step) {
    Effects out;
    step(replica(node), clock(node), out);
    end_turn(node, out);
  }

 private:
  std::unique_ptr<Replica> make(NodeId node, const std::vector<NodeId>& founders) {
    RaftReplicaOptions options = options_;
    options.seed = options_.seed * 1000 + node.value * 100 + ++boots_[node];
    return std::make_unique<RaftReplica>(node, founders, options);
  }
  static Handshake handshake_of(const Replica& replica) {
    return dynamic_cast<const Members&>(replica).members().handshake;
  }

  RaftReplicaOptions options_;
  std::vector<NodeId> voters_;  // at first
  std::map<NodeId, std::uint32_t> boots_;
};

inline Bytes entries_of(std::initializer_list<std::uint64_t> terms) {
  Bytes entries;
  for (const std::uint64_t term : terms) {
    append_entry(entries, {term}, EntryKind::noop, {});
  }
  return entries;
}

/// Gives `node` a log of no-ops with these terms, as if `from` had been leader in `in_term`.
inline void fill_log(RaftGroup& group, std::uint32_t from, std::uint32_t node,
                     std::initializer_list<std::uint64_t> terms, std::uint64_t in_term) {
  group.post(from, node,
             AppendEntries{.term = {in_term}, .previous = {}, .entries = entries_of(terms)});
  group.deliver_one();
  group.drop_mail();
}

}  // namespace kv::raft
