// Tests that replaying a replica's recorded input on a new replica gives exactly the same output.
// The tests cover every protocol, with crashes, dead roles and snapshots.
#include "common/replica/threads/replica_recording.h"

#include <functional>
#include <memory>

#include <boost/test/unit_test.hpp>

#include "common/sim/journaling_replica.h"
#include "common/sim/protocol.h"
#include "common/sim/scenario/scenario_text.h"
#include "common/sim/simulator.h"
#include "phase3_2pc/replica/two_phase_replica.h"
#include "phase4_paxos/replica/paxos_replica.h"
#include "phase5_raft/replica/raft_replica.h"

namespace kv::host {
namespace {

using Make = std::function<std::unique_ptr<Replica>(NodeId, std::vector<NodeId>, std::uint64_t)>;

template <typename Kind, typename Options>
Make made_of(Options options) {
  return [options](NodeId self, std::vector<NodeId> nodes, std::uint64_t seed) mutable {
    options.seed = seed;
    options.log_level = Level::debug;
    return std::make_unique<Kind>(self, std::move(nodes), options);
  };
}

/// The recording of one replica from its start until it crashes or the simulation ends.
struct Recorded {
  RecordingHead head;
  std::shared_ptr<Bytes> bytes = std::make_shared<Bytes>();
};

/// A simulated protocol that records its replicas, and checks no invariants.
class RecordedProtocol final : public sim::Protocol {
 public:
  explicit RecordedProtocol(Make make) : make_(std::move(make)) {}

  std::unique_ptr<Replica> make(NodeId self, std::uint32_t nodes, std::uint64_t seed) override {
    Recorded& boot = boots_.emplace_back();
    boot.head = {.program = "test", .arguments = {"--flag"}, .self = self, .seed = seed};
    for (std::uint32_t i = 1; i <= nodes; ++i) {
      boot.head.nodes.push_back({i});
    }
    const RecordingSink sink = [bytes = boot.bytes](ByteView chunk) { *bytes += chunk; };
    write_head(boot.head, sink);
    return std::make_unique<RecordingReplica>(make_(self, boot.head.nodes, seed), sink);
  }
  std::optional<sim::Violation> check(std::span<const Replica* const>, NodeId) override {
    return std::nullopt;
  }
  bool serves_with(std::uint32_t, std::uint32_t) const override { return true; }

  const std::vector<Recorded>& boots() const { return boots_; }

 private:
  Make make_;
  std::vector<Recorded> boots_;
};

std::vector<Recorded> run(const Make& make, const std::string& faults) {
  const auto parsed = sim::parse_scenario(
      "nodes 3\nload clients=4 operations=2000 keys=3 think=0s..2ms\n"
      "network delay=50us..1ms loss=2% repeat=2%\n"
      "disk snapshot_after=8192 segment_bytes=4096\nexpect answers within=10s\n" +
      faults);
  RecordedProtocol protocol{make};
  sim::Simulator simulator{protocol, std::get<sim::Scenario>(parsed), 7};
  const sim::Outcome outcome = simulator.run();
  BOOST_TEST(!outcome.violation.has_value());
  return protocol.boots();
}

ReplayOutcome replay_of(const Recorded& boot, const Make& make, std::uint64_t other_seed = 0) {
  ByteView bytes = *boot.bytes;
  const auto head = read_head(bytes);
  BOOST_TEST_REQUIRE(head.has_value());
  BOOST_TEST((*head == boot.head));
  const auto replica = make(head->self, head->nodes, head->seed + other_seed);
  return replay(bytes, *replica, {});
}

void every_boot_replays(const Make& make, const std::string& role) {
  const std::vector<Recorded> boots =
      run(make, "at 1700ms for 80ms crash 1\nat 1850ms for 80ms kill " + role +
                    " of 2\nat 1900ms for 100ms partition alone of 3\nat 2050ms for 300ms crash 2 "
                    "point=after_sync\nat 2400ms for 50ms disk 2 full\n");
  BOOST_TEST(boots.size() == 5U);
  std::uint64_t calls = 0;
  for (const Recorded& boot : boots) {
    const ReplayOutcome outcome = replay_of(boot, make);
    BOOST_TEST(outcome.divergence.value_or("") == "");
    BOOST_TEST(!outcome.cut_short);
    calls += outcome.calls;
  }
  BOOST_TEST(calls > 2000U);
}

const Make raft = made_of<raft::RaftReplica>(raft::RaftReplicaOptions{});

}  // namespace

BOOST_AUTO_TEST_SUITE(host_replica_recording)

BOOST_AUTO_TEST_CASE(
    every_recorded_run_of_a_two_phase_commit_replica_replays_with_the_same_effects) {
  every_boot_replays(made_of<two_phase::TwoPhaseReplica>(two_phase::TwoPhaseOptions{}),
                     "participant");
}

BOOST_AUTO_TEST_CASE(every_recorded_run_of_a_paxos_replica_replays_with_the_same_effects) {
  every_boot_replays(made_of<paxos::PaxosReplica>(paxos::PaxosOptions{}), "acceptor");
}

BOOST_AUTO_TEST_CASE(every_recorded_run_of_a_raft_replica_replays_with_the_same_effects) {
  every_boot_replays(raft, "raft");
}

BOOST_AUTO_TEST_CASE(replaying_a_recording_with_a_different_seed_reports_that_the_effects_differ) {
  const Recorded boot = run(raft, "").at(0);
  const ReplayOutcome outcome = replay_of(boot, raft, /*other_seed=*/1);
  BOOST_TEST(outcome.divergence.value().contains("has different effects"));
}

BOOST_AUTO_TEST_CASE(a_replay_still_makes_the_call_during_which_the_recording_was_cut_off) {
  Recorded boot = run(raft, "").at(0);
  const std::uint64_t all = replay_of(boot, raft).calls;
  boot.bytes->resize(boot.bytes->size() - 8);  // cut off the checksum of the last call's effects
  const ReplayOutcome outcome = replay_of(boot, raft);
  BOOST_TEST(outcome.calls == all);
  BOOST_TEST(outcome.cut_short);
  BOOST_TEST(outcome.divergence.value_or("") == "");
}

// The test makes the calls itself, because in a simulation an operation may go to another replica.
BOOST_AUTO_TEST_CASE(a_replay_stops_at_the_requested_operation) {
  Bytes recording;
  RecordingReplica recorder{std::make_unique<sim::JournalingReplica>(),
                            [&recording](ByteView chunk) { recording += chunk; }};
  Effects out;
  recorder.start(Instant{}, out);
  for (std::uint64_t sequence = 1; sequence <= 3; ++sequence) {
    const Command write{
        .verb = Verb::put, .origin = {.client = "c", .sequence = sequence}, .key = "k"};
    recorder.request(Instant{}, {sequence}, write, out);
  }

  sim::JournalingReplica stopped;
  std::vector<std::uint64_t> applied_before_last;
  const auto before_last = [&] { applied_before_last.push_back(stopped.applied()); };
  const ReplayOutcome outcome =
      replay(recording, stopped, {.until = "c.2", .before_last = before_last});
  BOOST_TEST(outcome.reached);
  BOOST_TEST(outcome.calls == 3U);  // the start and two requests
  BOOST_TEST((applied_before_last == std::vector<std::uint64_t>{1}));
  BOOST_TEST(stopped.applied() == 2U);

  sim::JournalingReplica finished;
  BOOST_TEST(!replay(recording, finished, {.until = "nobody.1"}).reached);
  BOOST_TEST(finished.applied() == 3U);
}

BOOST_AUTO_TEST_CASE(read_head_rejects_bytes_that_are_not_a_recording) {
  for (const std::string_view text : {"", "x", "\x05hello", "{\"client\":7}"}) {
    ByteView bytes = text;
    BOOST_TEST(!read_head(bytes).has_value());
  }
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::host
