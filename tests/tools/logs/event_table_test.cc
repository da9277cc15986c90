// Checks that the table in event_table.cc declares every log event: the events in the servers'
// source code, and the events that the servers log in the simulator.
#include "tools/logs/model/event_table.h"

#include <stdlib.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include <boost/test/unit_test.hpp>

#include "common/sim/note_files.h"
#include "common/sim/scenario/scenario_text.h"
#include "common/sim/simulator.h"
#include "phase3_2pc/sim/sim_protocol.h"
#include "phase4_paxos/sim/sim_protocol.h"
#include "phase5_raft/sim/sim_protocol.h"
#include "tools/logs/files/log_files.h"
#include "tools/logs/steps/scene_reader.h"
#include "tools/logs/steps/scene_text.h"
#include "tools/logs/steps/step_words.h"
#include "tools/logs/trace/trace.h"
#include "tools/logs/trace/trace_arrows.h"

namespace kv::logs {
BOOST_AUTO_TEST_SUITE(tools_event_table)

namespace {

/// Collects the string literals in the argument that follows each `marker`. The argument may be
/// "a", or x ? "a" : "b".
void add_names_after(std::string_view marker, const std::string& source,
                     std::set<std::string>& names) {
  for (std::size_t at = source.find(marker); at != std::string::npos;
       at = source.find(marker, at + 1)) {
    const std::size_t begin = at + marker.size();
    const std::size_t end = source.find_first_of(",)", begin);
    for (std::size_t open = source.find('"', begin); open < end;) {
      const std::size_t close = source.find('"', open + 1);
      names.insert(source.substr(open + 1, close - open - 1));
      open = source.find('"', close + 1);
    }
  }
}

std::set<std::string> events_in_sources(const std::string& folder) {
  std::set<std::string> names;
  for (const auto& file : std::filesystem::recursive_directory_iterator{folder}) {
    if (file.path().extension() != ".cc") {
      continue;
    }
    std::string source;
    std::getline(std::ifstream{file.path()}, source, '\0');
    for (const std::string_view marker :
         {"add(\"event\",", "coordinator_role,", "participant_role,", "log_op(", "log_hop(",
          "log_reads(", "hop_fields(", "log_line(", "note_wait(", "note_role(Level::info,",
          " event(", "log_bad_message("}) {
      add_names_after(marker, source, names);
    }
  }
  return names;
}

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
    if (node.value != 0 && declared_event(Author::server, phase_, event) == nullptr) {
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

BOOST_AUTO_TEST_CASE(the_event_table_declares_every_event_in_the_server_sources) {
  const std::map<std::string, std::uint32_t> folders{{"phase3_2pc", 3},  {"phase4_paxos", 4},
                                                     {"phase5_raft", 5}, {"common/replica", 5},
                                                     {"common/os", 5},   {"server/replica", 5}};
  for (const auto& [folder, phase] : folders) {
    const std::set<std::string> events = events_in_sources(folder);
    BOOST_TEST(!events.empty(), folder);
    for (const std::string& event : events) {
      BOOST_TEST(declared_event(Author::server, phase, event) != nullptr,
                 folder << " logs " << event << ": declare it in tools/logs/model/event_table.cc");
    }
  }
}

// The test also checks the traces of simple writes: each trace must have exactly one decision,
// before its answer.
BOOST_AUTO_TEST_CASE(simulated_runs_log_only_declared_events) {
  for (const std::uint32_t phase : {3U, 4U, 5U}) {
    const LoggedRun run{phase};
    for (const std::string& event : run.undeclared) {
      BOOST_ERROR("phase " << phase << " logs " << event
                           << ": declare it in tools/logs/model/event_table.cc");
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
      asked_leader += std::ranges::count(steps, "read_grant", &Step::event) > 0 ? 1 : 0;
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
