#include "common/replica/loop/traffic.h"

#include <memory>
#include <string>
#include <vector>

#include <boost/test/unit_test.hpp>

#include "common/core/random.h"
#include "phase3_2pc/replica/two_phase_replica.h"
#include "phase4_paxos/replica/paxos_replica.h"
#include "phase5_raft/replica/raft_replica.h"

namespace kv::host {
BOOST_AUTO_TEST_SUITE(host_traffic)

namespace {

constexpr NodeId near_peer{2};
constexpr NodeId far_peer{3};
constexpr MessageLabel a_heartbeat{"heartbeat", MessagePurpose::idle};
constexpr MessageLabel a_query{"read_query", MessagePurpose::read_query};
constexpr MessageLabel a_grant{"read_grant", MessagePurpose::read_grant};

MessagePurpose purpose_of_answer(Traffic& traffic, std::uint64_t index) {
  return traffic.send(near_peer, {"appended", MessagePurpose::answer, index}).purpose;
}

}  // namespace

// A reply that confirms the same log index as the previous reply counts as idle instead.
BOOST_AUTO_TEST_CASE(a_reply_gets_the_purpose_of_the_message_that_it_answers) {
  Traffic traffic;
  traffic.receive(near_peer, {"append_entries", MessagePurpose::control}, false);
  BOOST_TEST((purpose_of_answer(traffic, 1) == MessagePurpose::control));
  traffic.receive(near_peer, {"append_entries", MessagePurpose::write}, false);
  traffic.receive(near_peer, a_heartbeat, false);
  BOOST_TEST((purpose_of_answer(traffic, 2) == MessagePurpose::write));
  BOOST_TEST((purpose_of_answer(traffic, 2) == MessagePurpose::idle));
}

// A follower asks the leader for permission (a grant) to answer two reads. Read 7 is a health
// probe, and read 8 comes from a client. The leader logs its heartbeats while a client's read
// waits, so the logging must continue after the grant for read 7, and end with the grant for read
// 8.
BOOST_AUTO_TEST_CASE(
    a_leader_logs_heartbeats_until_it_confirms_the_client_read_and_not_just_an_earlier_probe) {
  const auto numbered = [](MessageLabel label, std::uint64_t read) {
    label.confirms = read;
    return label;
  };
  Traffic traffic;
  traffic.receive(near_peer, numbered(a_query, 7), false);
  traffic.receive(near_peer, numbered(a_query, 8), true);
  traffic.send(near_peer, numbered(a_grant, 7));
  BOOST_TEST(!traffic.send(far_peer, a_heartbeat).is_idle);
  BOOST_TEST(!traffic.send(near_peer, numbered(a_grant, 8)).is_idle);
  BOOST_TEST(traffic.send(far_peer, a_heartbeat).is_idle);
}

BOOST_AUTO_TEST_CASE(a_read_query_counts_as_client_traffic_only_while_a_client_read_waits) {
  Traffic traffic;
  BOOST_TEST(traffic.send(near_peer, a_query).is_idle);
  traffic.begin_read({7});
  const Traffic::Message query = traffic.send(near_peer, a_query);
  BOOST_TEST((query.asks_for_client && !query.is_idle));
  BOOST_TEST(!traffic.receive(near_peer, a_grant, false).is_idle);
  traffic.end_read({7});
  BOOST_TEST(!traffic.send(near_peer, a_query).asks_for_client);
}

// The replies to those heartbeats are logged too, even if they arrive after the read was granted.
BOOST_AUTO_TEST_CASE(a_leader_logs_the_heartbeats_that_confirm_a_client_read) {
  const auto of_round = [](std::uint64_t round) {
    return MessageLabel{.name = "heartbeat", .purpose = MessagePurpose::idle, .round = round};
  };
  Traffic traffic;
  BOOST_TEST(traffic.receive(near_peer, a_query, false).is_idle);
  for (std::uint64_t round = 1; round < 9; ++round) {
    BOOST_TEST(traffic.send(far_peer, of_round(round)).is_idle);
  }
  BOOST_TEST(!traffic.receive(near_peer, a_query, true).is_idle);
  BOOST_TEST(!traffic.send(far_peer, of_round(9)).is_idle);
  BOOST_TEST(!traffic.send(near_peer, a_grant).is_idle);
  BOOST_TEST(traffic.send(far_peer, of_round(10)).is_idle);
  BOOST_TEST(traffic.receive(far_peer, {"subscribers", MessagePurpose::idle}, false).is_idle);
  for (std::uint64_t round = 1; round <= 9; ++round) {
    BOOST_TEST(!traffic.receive(far_peer, of_round(round), false).is_idle);
  }
  BOOST_TEST(traffic.receive(far_peer, of_round(10), false).is_idle);
}

BOOST_AUTO_TEST_CASE(heartbeats_are_background_traffic_again_after_a_read_query_times_out) {
  Traffic traffic;
  traffic.receive(near_peer, a_query, true);
  traffic.end_turn(Instant{});
  BOOST_TEST(!traffic.send(far_peer, a_heartbeat).is_idle);
  traffic.end_turn(Instant{} + Traffic::read_timeout);
  BOOST_TEST(traffic.send(far_peer, a_heartbeat).is_idle);
}

BOOST_AUTO_TEST_CASE(random_bytes_from_a_peer_are_logged_as_one_line_with_a_message_name) {
  const std::vector<NodeId> nodes{{1}, near_peer, far_peer};
  std::vector<std::unique_ptr<Replica>> replicas;
  replicas.push_back(
      std::make_unique<two_phase::TwoPhaseReplica>(nodes[0], nodes, two_phase::TwoPhaseOptions{}));
  replicas.push_back(std::make_unique<paxos::PaxosReplica>(nodes[0], nodes, paxos::PaxosOptions{}));
  replicas.push_back(
      std::make_unique<raft::RaftReplica>(nodes[0], nodes, raft::RaftReplicaOptions{}));
  Random random{1};
  for (int round = 0; round < 5000; ++round) {
    Bytes message;
    for (std::uint64_t left = random.below(24); left > 0; --left) {
      message += static_cast<char>(random.below(random.below(4) == 0 ? 256 : 18));
    }
    for (const auto& replica : replicas) {
      const std::string line = receive_line(replica.get(), 1, near_peer, message);
      if (!line.contains(" name=") || line.contains('\n') ||
          label_of(replica.get(), message).name == MessageLabel{}.name) {
        BOOST_ERROR(line);
      }
    }
  }
  BOOST_TEST(receive_line(replicas[0].get(), 1, near_peer, "").ends_with(" name=malformed"));
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::host
