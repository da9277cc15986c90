// Checks the table of log events against the lines that the servers log in the simulator.
#include <stdlib.h>

#include <algorithm>
#include <filesystem>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include <boost/test/unit_test.hpp>

#include "common/sim/note_files.h"
#include "common/sim/scenario/scenario_text.h"
#include "common/sim/simulator.h"
#include "common/wire/logfmt.h"
#include "phase3_2pc/sim/sim_protocol.h"
#include "phase4_paxos/sim/sim_protocol.h"
#include "phase5_raft/sim/sim_protocol.h"
#include "tools/logs/files/log_files.h"
#include "tools/logs/steps/scene_reader.h"
#include "tools/logs/steps/scene_text.h"
#include "tools/logs/steps/server_text.h"
#include "tools/logs/steps/step_words.h"
#include "tools/logs/trace/trace.h"
#include "tools/logs/trace/trace_arrows.h"

namespace kv::logs {
BOOST_AUTO_TEST_SUITE(tools_event_table)

namespace {

std::unique_ptr<sim::Protocol> talkative(std::uint32_t phase) {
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

/// A simulated run with faults, which writes its logs into a temporary folder.
class LoggedRun final : public sim::NoteSink {
 public:
  explicit LoggedRun(std::uint32_t phase, bool has_messages = false, std::uint64_t seed = 1)
      : phase_(phase), has_messages_(has_messages) {
    BOOST_REQUIRE(::mkdtemp(folder_.data()) != nullptr);
    files_ = std::make_unique<sim::NoteFiles>(folder_, "phase=" + std::to_string(phase), 3);
    const std::string scenario =
        "nodes 3\nload clients=4 operations=240 keys=20 think=5ms..40ms\n" +
        std::string{phase == 3 ? "at 900ms for 300ms crash 2\n"
                               : "at 900ms for 900ms crash leader\nat 2s for 900ms pause leader\n"};
    const auto protocol = talkative(phase);
    sim::Simulator simulator{*protocol, std::get<sim::Scenario>(sim::parse_scenario(scenario)),
                             seed, this};
    BOOST_TEST_REQUIRE(!simulator.run().violation.has_value());
  }
  LoggedRun(const LoggedRun&) = delete;
  LoggedRun& operator=(const LoggedRun&) = delete;
  ~LoggedRun() override {
    std::error_code ignored;  // a file that remains in a temporary folder does no harm
    std::filesystem::remove_all(folder_, ignored);
  }

  void line(Instant at, NodeId node, Level level, std::string_view fields) override {
    const std::string event{find_field(fields, "event").value_or("")};
    if (node.value != 0 &&
        declared_event(Author::server, phase_, wire::event_named(event)) == nullptr) {
      undeclared.insert(event);
    }
    if (event == "answered" && find_field(fields, "result") == "ok") {
      verbs[std::string{find_field(fields, "op").value_or("")}] =
          find_field(fields, "verb").value_or("");
    }
    if (event != "send" && event != "receive") {
      files_->line(at, node, level, fields);
    } else {
      names.emplace(find_field(fields, "name").value_or("none"));
      if (has_messages_) {
        files_->line(at, node, level, fields);
      }
    }
  }

  std::unique_ptr<Traces> traces() const {
    std::vector<std::string> ops;
    ops.reserve(verbs.size());
    for (const auto& [op, verb] : verbs) {
      ops.push_back(op);
    }
    auto traces = std::make_unique<Traces>(ops);
    const Result<> read = traces->read(files_in(folder_).readable);
    BOOST_TEST_REQUIRE(read.has_value(), read.error().message);
    return traces;
  }

  std::vector<Scene> scenes() const {
    std::vector<Scene> all;
    const auto lines = lines_in(logs_in(folder_));
    BOOST_TEST_REQUIRE(lines.has_value(), lines.error().message);
    read_scenes(*lines, SceneReader{}, [&all](const Scene& scene) { all.push_back(scene); });
    return all;
  }

  std::set<std::string> undeclared;
  std::set<std::string> names;               // the names of the run's messages
  std::map<std::string, std::string> verbs;  // the verb of each successful operation, by its ID

 private:
  std::uint32_t phase_;
  bool has_messages_;
  std::string folder_ = (std::filesystem::temp_directory_path() / "quintet-events-XXXXXX").string();
  std::unique_ptr<sim::NoteFiles> files_;
};

std::size_t count_of(Duty duty, const std::vector<Step>& steps) {
  return static_cast<std::size_t>(std::ranges::count_if(
      steps, [duty](const Step& step) { return type_of(step).duty == duty; }));
}

bool has_arrow(const std::vector<Step>& steps, std::uint32_t from, std::uint32_t to,
               std::string_view event) {
  return std::ranges::any_of(arrows_of(steps), [&](const Arrow& arrow) {
    return arrow.from == from && arrow.to == to && arrow.sent && arrow.arrived &&
           steps[*arrow.sent].event == event;
  });
}

/// Checks the trace of a write that was requested once and proposed once. Returns whether a replica
/// forwarded the write to the leader or coordinator.
bool check_plain_write(const std::vector<Step>& steps) {
  const auto first = [&steps](Duty duty) {
    return std::ranges::find_if(steps,
                                [duty](const Step& step) { return type_of(step).duty == duty; });
  };
  const std::string text = to_text(steps, 3);
  BOOST_TEST_REQUIRE(count_of(Duty::decides, steps) == 1U, text);
  BOOST_TEST((first(Duty::decides) < first(Duty::answer)), text);
  const std::uint32_t asked = first(Duty::request)->node;
  const std::uint32_t leads = first(Duty::begins)->node;
  if (asked != leads) {
    BOOST_TEST(has_arrow(steps, asked, leads, "forwarded"), text);
  }
  return asked != leads;
}

/// Checks that a scene (one block of the step-by-step output) names only existing nodes, and that a
/// successful write shows its decision before its answer.
void check_scene(const Scene& scene) {
  const std::string text = terminal_text(scene);
  const std::vector<SceneRow> rows = rows_of(scene);
  for (const SceneRow& row : rows) {
    BOOST_TEST((*row.from.rbegin() <= 3 && (row.to.empty() || *row.to.rbegin() <= 3)), text);
  }
  if (scene.writes && scene.is_usual) {
    const auto decision = std::ranges::find_if(rows, [](const SceneRow& row) {
      return row.to.empty() &&
             (row.name == "decide" || row.name == "chosen" || row.name == "commit");
    });
    const auto answer = std::find_if(rows.rbegin(), rows.rend(),
                                     [](const SceneRow& row) { return row.to.contains(0); });
    BOOST_TEST((decision < answer.base()), text);
  }
}

}  // namespace

// Each logged message must have a name. Each successful write must show its decision before its
// answer.
BOOST_AUTO_TEST_CASE(the_step_by_step_output_of_simulated_runs_is_complete) {
  for (const std::uint32_t phase : {3U, 4U, 5U}) {
    for (std::uint64_t seed = 1; seed <= 3; ++seed) {
      const LoggedRun run{phase, true, seed};
      BOOST_TEST((!run.names.contains("none") && !run.names.contains("malformed")));
      const std::vector<Scene> scenes = run.scenes();
      BOOST_TEST(std::ranges::any_of(
                     scenes, [](const Scene& each) { return each.writes && each.lead != 0; }),
                 "phase " << phase);
      std::ranges::for_each(scenes, check_scene);
    }
  }
}

BOOST_AUTO_TEST_CASE(each_event_is_found_by_the_name_that_its_lines_have) {
  for (std::size_t i = 1; i < wire::event_fields.size(); ++i) {
    const auto event = static_cast<Event>(i);
    const std::string fields = wire::LogFields{}.add("node", 1).add(event).add("us", 2).text();
    BOOST_TEST((head_of(fields).id == event), fields);
  }
  BOOST_TEST(wire::LogFields{}.add(Event::operator_).text() == "event=operator");
  BOOST_TEST((head_of("node=1 event=of_a_later_release").id == Event::other));
}

BOOST_AUTO_TEST_CASE(an_event_with_a_note_is_in_the_servers_text_and_at_the_terminal) {
  const std::string line = "2026-11-20T12:00:00.000000Z warn phase=5 node=2 event=clock_skew us=7";
  const std::vector<TimedLine> lines{{TimeReader{}.read(line).value_or(0), line}};
  std::string text;
  make_server_text(lines, [&text](const std::string& each) { text += each; });
  BOOST_TEST(text.contains("node 2  note     has a wrong clock: us=7\n"), text);
  read_scenes(lines, SceneReader{}, [&text](const Scene& scene) { text = terminal_text(scene); });
  BOOST_TEST(text.contains("node 2 has a wrong clock: us=7\n"), text);
}

// The test also checks the traces of simple writes: each trace must have exactly one decision,
// before its answer.
BOOST_AUTO_TEST_CASE(simulated_runs_log_only_declared_events) {
  for (const std::uint32_t phase : {3U, 4U, 5U}) {
    const LoggedRun run{phase};
    for (const std::string& event : run.undeclared) {
      BOOST_ERROR("phase " << phase << " logs " << event
                           << ", which common/wire/log_events.h gives to other writers");
    }
    const auto traces = run.traces();
    std::size_t forwarded = 0;
    std::size_t elections = 0;
    std::size_t asked_leader = 0;
    for (const auto& [op, verb] : run.verbs) {
      std::vector<Step> steps = traces->steps_of(op);
      std::erase_if(steps,
                    [](const Step& step) { return step.node == 0 && step.id == Event::request; });
      elections += count_of(Duty::leads, steps);
      asked_leader += std::ranges::contains(steps, "read_grant", &Step::event) ? 1 : 0;
      if (verb == "put" && count_of(Duty::request, steps) == 1 &&
          count_of(Duty::begins, steps) == 1) {
        forwarded += check_plain_write(steps) ? 1 : 0;
      }
    }
    BOOST_TEST(forwarded > 0U, "phase " << phase);
    BOOST_TEST((phase == 3 || (elections > 0 && asked_leader > 0)), "phase " << phase);
  }
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::logs
