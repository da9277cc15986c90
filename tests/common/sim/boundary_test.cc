// Tests two promises of common/kv/replica.h in the simulator: a replica can send messages to
// itself, and it can delay a snapshot.
#include <functional>
#include <string>

#include <boost/test/unit_test.hpp>

#include "common/core/check.h"
#include "common/sim/journaling_replica.h"
#include "common/sim/scenario/scenario_text.h"
#include "common/sim/simulator.h"

namespace kv {
namespace {

/// A replica that answers a write only after the write's record is durable. To learn that, it sends
/// a message to itself, which the host delivers after the sync. The next tick sends the message, so
/// all writes that arrive together share one message.
class SelfSender final : public Replica {
 public:
  SelfSender(NodeId self, bool refuses) : self_(self), refuses_(refuses) {}

  void restore(ByteView chunk) override { inner_.restore(chunk); }
  void recover(ByteView record) override { inner_.recover(record); }
  void start(Instant now, Effects& out) override { inner_.start(now, out); }

  void request(Instant now, RequestId id, const Command& command, Effects& out) override {
    const std::size_t records = out.records.size();
    inner_.request(now, id, command, out);
    if (out.records.size() > records) {
      waiting_.push_back(std::move(out.answers.back()));
      out.answers.pop_back();
      send_at_ = now;
    }
  }
  void tick(Instant, Effects& out) override {
    send_at_ = never;
    sent_ = waiting_.size();
    out.sends.push_back({.to = self_, .message = std::to_string(sent_)});
    ++in_flight_;
  }
  void receive(Instant, NodeId from, ByteView message, Effects& out) override {
    // A message arrives once, and only in the process that sent it.
    check(from == self_ && in_flight_ > 0);
    --in_flight_;
    const std::size_t durable = std::stoul(Bytes{message});
    check(durable >= confirmed_);  // the messages arrive in order
    for (; confirmed_ < durable; ++confirmed_) {
      out.answers.push_back(waiting_[confirmed_]);
    }
  }
  Instant wake_at() const override { return send_at_; }

  bool begin_snapshot() override {
    return !refuses_ && ++asked_ % 3 == 0 && inner_.begin_snapshot();
  }
  Bytes next_snapshot_piece() override { return inner_.next_snapshot_piece(); }
  void check_invariants() const override { inner_.check_invariants(); }

 private:
  const NodeId self_;
  const bool refuses_;
  sim::JournalingReplica inner_;
  std::vector<Answer> waiting_;
  std::size_t sent_ = 0;
  std::size_t confirmed_ = 0;
  std::size_t in_flight_ = 0;
  std::uint64_t asked_ = 0;
  Instant send_at_ = never;
};

class SelfSenderProtocol final : public sim::Protocol {
 public:
  explicit SelfSenderProtocol(bool refuses) : refuses_(refuses) {}
  std::unique_ptr<Replica> make(NodeId self, std::uint32_t, std::uint64_t) override {
    return std::make_unique<SelfSender>(self, refuses_);
  }
  std::optional<sim::Violation> check(std::span<const Replica* const>, NodeId) override {
    return std::nullopt;
  }
  bool serves_with(std::uint32_t up, std::uint32_t nodes) const override { return up == nodes; }

 private:
  const bool refuses_;
};

struct Lines final : sim::NoteSink {
  void line(Instant, NodeId, Level, std::string_view fields) override {
    late += fields.starts_with("event=snapshot_late") ? 1 : 0;
  }
  int late = 0;
};

sim::Outcome run(const std::string& scenario, std::uint64_t seed, bool refuses,
                 sim::NoteSink* notes = nullptr) {
  SelfSenderProtocol protocol{refuses};
  const auto parsed = sim::parse_scenario(scenario);
  sim::Simulator simulator{protocol, std::get<sim::Scenario>(parsed), seed, notes};
  const sim::Outcome outcome = simulator.run();
  const sim::Violation found = outcome.violation.value_or(sim::Violation{});
  BOOST_TEST(!outcome.violation.has_value(), "seed " << seed << ": " << found.detail);
  return outcome;
}

}  // namespace

BOOST_AUTO_TEST_SUITE(sim_boundary)

// The two nodes share no data. So the clients only write, and end at node 1 with their final reads.
BOOST_AUTO_TEST_CASE(messages_to_self_survive_network_faults_but_not_a_crash) {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    const auto outcome =
        run("nodes 2\nload operations=3000 gets=0 deletes=0 swaps=0 think=0s..1ms timeout=20ms\n"
            "disk snapshot_after=0 sync=1ms..3ms\n"
            "at 40ms for 500ms storm loss=20% repeat=20% flip=10%\n"
            "at 50ms for 400ms cut 1 2\n"
            "at 60ms for 20ms crash 1\nat 150ms for 100ms crash 2 point=before_write\n"
            "at 300ms for 100ms crash 1 point=after_sync\n"
            "expect answers within=1s from=1\n",
            seed, true);
    BOOST_TEST(outcome.counts.crashes >= 3);
    BOOST_TEST(outcome.counts.messages == 0);  // messages to self never use the network
  }
}

BOOST_AUTO_TEST_CASE(the_host_asks_again_for_a_snapshot_that_the_replica_has_delayed) {
  const auto outcome =
      run("nodes 1\nload operations=2000 think=0s..1ms value_bytes=100\n"
          "disk snapshot_after=20000\nexpect linearizable\nexpect answers within=1s\n",
          1, false);
  BOOST_TEST(outcome.counts.snapshots > 0);
  BOOST_TEST(outcome.counts.snapshots_put_off >= 2 * outcome.counts.snapshots);
}

BOOST_AUTO_TEST_CASE(the_log_warns_of_a_replica_that_always_delays_its_snapshot) {
  Lines lines;
  const auto outcome =
      run("nodes 1\nload operations=3000 clients=1 think=1ms..2ms value_bytes=100\n"
          "disk snapshot_after=20000\nexpect answers within=1s\n",
          1, true, &lines);
  BOOST_TEST(outcome.counts.snapshots == 0);
  BOOST_TEST(outcome.counts.snapshots_put_off > 50);
  BOOST_TEST(lines.late >= 2);
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv
