// The simulator injects one known fault that delays a cluster, and the explanation of each slow
// operation must name it. The variable CAUSES_SEEDS sets the number of runs for each fault.
#include <stdlib.h>

#include <cstdlib>
#include <filesystem>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include <boost/test/unit_test.hpp>

#include "common/kv/names.h"
#include "common/sim/note_files.h"
#include "common/sim/scenario/scenario_text.h"
#include "common/sim/simulator.h"
#include "phase3_2pc/sim/sim_protocol.h"
#include "phase4_paxos/sim/sim_protocol.h"
#include "phase5_raft/sim/sim_protocol.h"
#include "tools/logs/compare/close_up.h"
#include "tools/logs/trace/causes.h"

namespace kv::logs {
namespace {

// An operation counts as delayed by the fault if it overlaps the fault for at least this long.
constexpr Micros slow_min = 40'000;
constexpr std::uint32_t nodes = 5;

std::unique_ptr<sim::Protocol> protocol_of(std::uint32_t phase) {
  if (phase == 3) {
    two_phase::TwoPhaseOptions options;
    options.log_level = Level::debug;
    return two_phase::make_simulated_two_phase(options, false);
  }
  paxos::PaxosOptions options = paxos::simulated_options();
  options.log_level = Level::debug;
  return phase == 4 ? paxos::make_simulated_paxos(options, false, false)
                    : raft::make_simulated_raft(Level::debug, false);
}

/// Writes the log as a real cluster does, and collects the operations that the fault delayed.
class RunWriter final : public sim::NoteSink {
 public:
  RunWriter(const std::string& folder, std::uint32_t phase, std::string fault)
      : files_(folder, "phase=" + std::to_string(phase), nodes), fault_(std::move(fault)) {}

  void line(Instant at, NodeId node, Level level, std::string_view fields) override {
    const auto text = [fields](std::string_view name) {
      return unquoted(find_field(fields, name).value_or(""));
    };
    const std::string event = text("event");
    if (node.value == 0 && event == "answered") {
      return answered(std::chrono::floor<Duration>(at.time_since_epoch()).count(), text);
    }
    std::string line{fields};
    if (event == "request" || event == "answer") {
      line += " transport=sim";
    } else if (event == "fault_begins" || event == "fault_ends") {
      guilty.insert(static_cast<std::uint32_t>(number_of(text("on")).value_or(0)));
      (event == "fault_begins" ? fault_time_.begin : fault_time_.end) =
          std::chrono::floor<Duration>(at.time_since_epoch()).count();
      const bool begins = event == "fault_begins";
      line =
          text("fault") == "crash"
              ? std::string{"process=cluster event="} + (begins ? "replica_ended" : "replica_ready")
              : "process=cluster event=" + event + " what=\"" + fault_ + "\"";
      line += " on=" + text("on") + " links=" + text("links");
      if (text("fault") == "disk" && event == "fault_ends") {
        // A real server logs `slow_disk` when a slow sync ends, so write that line instead.
        const NodeId slow{static_cast<std::uint32_t>(number_of(text("on")).value_or(0))};
        return files_.line(at, slow, level, "event=slow_disk us=400000");
      }
      if (text("fault") == "kill" || text("fault") == "disk") {
        return;
      }
    }
    files_.line(at, node, level, line);
  }

  std::vector<Notable> operations;  // the operations that the fault delayed
  std::set<std::uint32_t> guilty;

 private:
  void answered(Micros at, const auto& text) {
    const auto us = static_cast<Micros>(number_of(text("us")).value_or(0));
    const Status status = named<Status>(text("result")).value_or(Status::unknown);
    const Micros call = start_us + at - us;
    if (std::min(at, fault_time_.end) - std::max(at - us, fault_time_.begin) >= slow_min &&
        status <= Status::conflict) {
      operations.push_back({.what = text("verb") + " " + text("key"),
                            .op = text("op"),
                            .client = {},
                            .status = status,
                            .call = call,
                            .end = call + us,
                            .latency_ns = static_cast<std::uint64_t>(us) * 1000});
    }
  }

  static constexpr Micros start_us = 946'684'800'000'000;  // 2000-01-01
  sim::NoteFiles files_;
  std::string fault_;
  Interval fault_time_{INT64_MAX / 2, INT64_MAX / 2};
};

struct Score {
  std::size_t slow = 0;
  std::size_t named = 0;
  std::vector<std::string> wrong;  // explanations that blame an innocent node
};

struct Delay {
  std::string fault;
  std::vector<std::uint32_t> with;  // other nodes that the fault names
};

void play(std::uint32_t phase, const Delay& delay, std::uint64_t seed, const std::string& folder,
          Score& score) {
  std::string scenario = "nodes 5\nload clients=5 operations=650 keys=20 think=5ms..20ms\n";
  std::string_view rest = delay.fault;
  while (!rest.empty()) {
    const std::string_view fault = rest.substr(0, rest.find(';'));
    rest.remove_prefix(std::min(fault.size() + 1, rest.size()));
    scenario +=
        "at " + std::to_string(1000 + seed % 97) + "ms for 400ms " + std::string{fault} + "\n";
  }
  RunWriter log{folder, phase, delay.fault};
  log.guilty.insert(delay.with.begin(), delay.with.end());
  const auto protocol = protocol_of(phase);
  sim::Simulator simulator{*protocol, std::get<sim::Scenario>(sim::parse_scenario(scenario)), seed,
                           &log};
  BOOST_TEST_REQUIRE(!simulator.run().violation.has_value());

  Group group{"run", folder};
  std::vector<std::string> ops;
  for (const auto& file : std::filesystem::directory_iterator{folder}) {
    const Result<> read = group.read(file.path().string());
    BOOST_TEST_REQUIRE(read.has_value(), read.error().message);
  }
  group.end_reading();
  const auto close_ups = look_closely(group, log.operations);
  BOOST_TEST_REQUIRE(close_ups.has_value(), close_ups.error().message);
  const Causes causes{
      {group.phase(), group.nodes(), group.log().timeline(), group.doubts(), group.waits()}};
  for (const CloseUp& each : *close_ups) {
    const std::vector<Part> parts = causes.divide(each.operation, each.steps);
    const std::uint32_t blamed = parts.empty() ? 0 : parts.front().node;
    ++score.slow;
    const bool right = log.guilty.contains(blamed);
    score.named += right ? 1 : 0;
    if (!right && blamed != 0) {
      score.wrong.push_back(delay.fault + ", seed " + std::to_string(seed) + ": " + each.words);
      BOOST_TEST_MESSAGE("wrong: " << score.wrong.back());
    }
  }
}

std::vector<Delay> delays_of(std::uint32_t phase, std::uint32_t one, std::uint32_t other) {
  const std::string a = std::to_string(one);
  const std::string b = std::to_string(other);
  if (phase == 3) {
    return {{"slow " + a + " " + b + " delay=60ms", {one, other}},
            {"disk " + a + " slow factor=300", {}},
            {"pause " + a, {}},
            {"crash " + a, {}},
            {"kill coordinator of " + a, {}},
            {"kill participant of " + a, {}}};
  }
  return {{"slow leader " + b + " delay=60ms", {other}},
          {"disk 1 slow factor=300;disk 3 slow factor=300;disk 5 slow factor=300", {}},
          {"pause " + a, {}},
          {"pause leader", {}},
          {"crash leader", {}},
          {phase == 4 ? "kill proposer of leader" : "kill raft of leader", {}}};
}

}  // namespace

BOOST_AUTO_TEST_SUITE(tools_named_causes)

// At least 95 % of the delayed operations must blame the faulty node. No operation may blame a
// healthy node.
BOOST_AUTO_TEST_CASE(injected_delays_are_blamed_on_the_faulty_node) {
  const char* const text = std::getenv("CAUSES_SEEDS");
  const std::uint64_t seeds = text == nullptr ? 1 : number_of(text).value_or(1);
  std::string folder = (std::filesystem::temp_directory_path() / "quintet-causes-XXXXXX").string();
  BOOST_REQUIRE(::mkdtemp(folder.data()) != nullptr);
  for (const std::uint32_t phase : {3U, 4U, 5U}) {
    Score all;
    for (std::size_t i = 0; i < delays_of(phase, 1, 2).size(); ++i) {
      Score score;
      for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
        const auto one = static_cast<std::uint32_t>(1 + seed % nodes);
        const auto other = static_cast<std::uint32_t>(1 + (seed + 1 + seed / nodes % 4) % nodes);
        play(phase, delays_of(phase, one, other)[i], seed, folder, score);
      }
      BOOST_TEST_MESSAGE("phase " << phase << ", " << delays_of(phase, 1, 2)[i].fault << ": "
                                  << score.named << " of " << score.slow);
      all.slow += score.slow;
      all.named += score.named;
      all.wrong.append_range(score.wrong);
    }
    BOOST_TEST(all.slow >= 5 * seeds);
    BOOST_TEST(100 * all.named >= 95 * all.slow,
               "phase " << phase << ": only " << all.named << " of " << all.slow
                        << " delayed operations blame the faulty node, but 95 % must");
    BOOST_TEST(all.wrong.empty(), all.wrong.size()
                                      << " explanations blame a healthy node; the first is: "
                                      << (all.wrong.empty() ? "" : all.wrong.front()));
  }
  std::filesystem::remove_all(folder);
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::logs
