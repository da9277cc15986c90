// The test cluster with replicas of two-phase commit. Counts the work of disks and network.
#pragma once

#include <algorithm>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <boost/test/unit_test.hpp>

#include "common/replica/members/handshake.h"
#include "phase3_2pc/replica/two_phase_replica.h"
#include "tests/common/kv/replica_cluster.h"

namespace kv::two_phase {

class Cluster : public test::ReplicaCluster {
 public:
  explicit Cluster(std::uint32_t count, TwoPhaseOptions options = {}, Duration latency = {})
      : ReplicaCluster(count, [this](NodeId id) { return make(id); },
                       {.latency = latency, .handshake_of = handshake_of}),
        options_(options) {
    options_.listen = {};
    on_effects = [this](NodeId id, const Effects& out) { count_work(id, out); };
    start_all();
    pass(std::chrono::seconds{1} + 20 * latency);  // until they have agreed on the members
    forget_counts();
  }

  TwoPhaseReplica& at(std::uint32_t id) { return replica_as<TwoPhaseReplica>(id); }

  /// Sends a request, lets everything happen that takes no time, and returns the answer.
  Reply told(std::uint32_t id, const Command& command) {
    const RequestId request = ask(id, command);
    settle();
    return answers.contains(request) ? answers[request]
                                     : Reply{Status::unknown, {}, "not answered"};
  }

  /// The network delivers the first such message again, or late.
  void bring_again(MessageKind kind, NodeId from, NodeId to) {
    const auto found =
        std::ranges::find_if(sent, [&](const Mail& mail) { return mail.is(kind, from, to); });
    check(found != sent.end());
    inject(*found);
    settle();
  }

  /// A key whose home is `home`. Each number gives another one.
  std::string key_of_home(std::uint32_t home, int number = 0) {
    for (int i = 0;; ++i) {
      std::string key = "k" + std::to_string(i);
      if (at(home).home_of(key) == NodeId{home} && number-- == 0) {
        return key;
      }
    }
  }

  void forget_counts() {
    messages.clear();
    forces.clear();
    log.clear();
  }
  std::size_t messages_sent() const {
    std::size_t sum = 0;
    for (const auto& [kind, count] : messages) {
      sum += count;
    }
    return sum;
  }

  std::set<Link>& cut = cut_links;
  std::map<MessageKind, std::size_t> messages;  // between nodes, without pulses
  std::map<NodeId, std::size_t> forces;         // turns whose records something waits for
  std::vector<std::pair<NodeId, RecordKind>> log;
  std::vector<std::string> errors;  // notes at that level
  int retries = 0;                  // that were logged

 private:
  std::unique_ptr<Replica> make(NodeId id) {
    ++options_.seed;  // each run has its own
    return std::make_unique<TwoPhaseReplica>(id, ids(), options_);
  }
  static Handshake handshake_of(const Replica& replica) {
    return dynamic_cast<const TwoPhaseReplica&>(replica).identity().handshake();
  }

  void count_work(NodeId id, const Effects& out) {
    bool waits = !out.answers.empty();
    for (const Send& each : out.sends) {
      const auto kind = static_cast<MessageKind>(each.message.front());
      const bool counts = kind != MessageKind::heartbeat && kind <= MessageKind::durable;
      waits = waits || (each.after_records && counts);
      if (each.to != id && counts) {
        ++messages[kind];
      }
    }
    forces[id] += !out.records.empty() && waits ? 1 : 0;
    for (const Bytes& record : out.records) {
      log.emplace_back(id, static_cast<RecordKind>(record.front()));
    }
    for (const LogEvent& note : out.notes) {
      if (note.level == Level::error) {
        errors.push_back(note.fields);
      }
      retries += note.level == Level::info && note.fields.contains("event=retry");
    }
  }

  TwoPhaseOptions options_;
};

inline Command put(std::string key, std::string value, Origin origin = {}) {
  return {.verb = Verb::put,
          .origin = std::move(origin),
          .key = std::move(key),
          .value = std::move(value)};
}
inline Command get(std::string key) {
  return {.verb = Verb::get, .key = std::move(key)};
}

/// All replicas have the same data, and no key is locked.
inline void check_alike(Cluster& cluster, std::uint32_t count) {
  const CommittedState& first = cluster.at(1).participant().state();
  for (std::uint32_t i = 1; i <= count; ++i) {
    const Participant& participant = cluster.at(i).participant();
    BOOST_TEST(participant.state().checksum() == first.checksum());
    BOOST_TEST(participant.state().applied() == first.applied());
    BOOST_TEST(participant.state().outcomes().checksum() == first.outcomes().checksum());
    BOOST_TEST(participant.locks().locked() == 0);
    BOOST_TEST(participant.prepared() == 0);
  }
}

}  // namespace kv::two_phase
