#include "common/sim/runner.h"

#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <sstream>

#include <boost/test/unit_test.hpp>

#include "common/checker/history.h"
#include "common/core/check.h"
#include "common/os/process/interrupts.h"
#include "common/sim/journaling_protocol.h"
#include "common/sim/scenario/scenario_text.h"
#include "tests/common/checker/history_text.h"
#include "tests/must.h"

namespace kv {
BOOST_AUTO_TEST_SUITE(sim_runner)

namespace {

namespace fs = std::filesystem;

enum class Flaw { none, forgets_records, fails_a_check };

/// A JournalingReplica with a planted bug.
class Flawed final : public Replica {
 public:
  explicit Flawed(Flaw flaw) : flaw_(flaw) {}

  void restore(ByteView chunk) override { inner_.restore(chunk); }
  void recover(ByteView record) override {
    recovered_ = true;
    inner_.recover(record);
  }
  void start(Instant now, Effects& out) override { inner_.start(now, out); }
  void receive(Instant, NodeId, ByteView, Effects&) override {}
  void request(Instant now, RequestId id, const Command& command, Effects& out) override {
    inner_.request(now, id, command, out);
    if (flaw_ == Flaw::forgets_records && inner_.applied() % 10 == 9) {
      out.records.clear();
    }
  }
  void tick(Instant, Effects&) override {}
  Instant wake_at() const override { return never; }
  bool begin_snapshot() override { return inner_.begin_snapshot(); }
  Bytes next_snapshot_piece() override { return inner_.next_snapshot_piece(); }
  void check_invariants() const override {
    check(flaw_ != Flaw::fails_a_check || !recovered_ || inner_.applied() < 30);
  }
  const sim::JournalingReplica& inner() const { return inner_; }

 private:
  Flaw flaw_;
  sim::JournalingReplica inner_;
  bool recovered_ = false;
};

class FlawedProtocol final : public sim::Protocol {
 public:
  explicit FlawedProtocol(Flaw flaw) : flaw_(flaw) {}
  std::unique_ptr<Replica> make(NodeId, std::uint32_t, std::uint64_t) override {
    return std::make_unique<Flawed>(flaw_);
  }
  std::optional<sim::Violation> check(std::span<const Replica* const> replicas,
                                      NodeId stepped) override {
    const auto* flawed = static_cast<const Flawed*>(replicas[0]);
    const Replica* inner = flawed == nullptr ? nullptr : &flawed->inner();
    return sound_.check({&inner, 1}, stepped);
  }
  bool serves_with(std::uint32_t up, std::uint32_t nodes) const override { return up == nodes; }

 private:
  Flaw flaw_;
  sim::JournalingProtocol sound_;
};

const sim::ProtocolTraits traits{.name = "flawed",
                                 .context = "phase=0",
                                 .cluster_sizes = {1},
                                 .roles = {},
                                 .survives_wiped_disk = false};

std::string text_of(const fs::path& path) {
  std::ifstream file{path};
  std::stringstream text;
  text << file.rdbuf();
  return text.str();
}

struct Folder {
  Folder() { fs::create_directories(path); }
  ~Folder() { fs::remove_all(path); }
  fs::path path = fs::temp_directory_path() / ("sim_runner_test_" + std::to_string(::getpid()));
};

struct Ran {
  int exit_code;
  std::string said;
};

Ran run(Flaw flaw, sim::RunnerOptions options) {
  options.out = std::tmpfile();
  BOOST_REQUIRE(options.out != nullptr);
  const int exit_code = sim::run_simulations(
      traits, [flaw] { return std::make_unique<FlawedProtocol>(flaw); }, options);
  BOOST_REQUIRE(std::fseek(options.out, 0, SEEK_SET) == 0);
  std::string said;
  for (int byte = std::fgetc(options.out); byte != EOF; byte = std::fgetc(options.out)) {
    said += static_cast<char>(byte);
  }
  std::fclose(options.out);
  return {exit_code, said};
}

/// Runs seeds until one fails. That seed's shrunk scenario must be small, and must fail too.
void a_flaw_is_found_and_shrunk(Flaw flaw, std::string_view invariant) {
  const Folder folder;
  sim::RunnerOptions options{.program = "flawed_sim", .seed = 1, .seeds = 50};
  options.failures = folder.path;
  options.shrink_runs_max = 120;
  const Ran found = run(flaw, options);
  BOOST_REQUIRE(found.exit_code == sim::exit_broken);
  for (const std::string_view words : {invariant, std::string_view{" s, after "},
                                       std::string_view{"repeat: flawed_sim --seed "}}) {
    BOOST_TEST(found.said.contains(words), found.said);
  }
  BOOST_REQUIRE(!fs::is_empty(folder.path));
  const fs::path file = fs::directory_iterator{folder.path}->path();
  const auto parsed = sim::parse_scenario(text_of(file));
  const auto* scenario = std::get_if<sim::Scenario>(&parsed);
  BOOST_REQUIRE(scenario != nullptr);
  BOOST_TEST(scenario->faults.size() <= 2);
  BOOST_TEST(scenario->load.operations < 200);

  const std::string name = file.stem();
  options = {.program = "flawed_sim", .seed = std::stoull(name.substr(name.rfind('-') + 1))};
  options.scenario = file;
  options.shrink_runs_max = 0;
  BOOST_TEST(run(flaw, options).exit_code == sim::exit_broken);
  BOOST_TEST(run(Flaw::none, options).exit_code == sim::exit_all_hold);
}

}  // namespace

BOOST_AUTO_TEST_CASE(a_bug_that_loses_a_record_is_found_and_its_scenario_is_shrunk) {
  a_flaw_is_found_and_shrunk(Flaw::forgets_records, "a_new_life_is_where_the_last_one_was");
}

BOOST_AUTO_TEST_CASE(a_failed_assertion_is_reported_and_its_scenario_is_shrunk) {
  a_flaw_is_found_and_shrunk(Flaw::fails_a_check, "check failed: tests/common/sim/runner_test.cc");
}

BOOST_AUTO_TEST_CASE(an_interrupted_runner_prints_how_many_seeds_it_has_finished) {
  const sim::Interrupts held;
  BOOST_REQUIRE(::pthread_kill(::pthread_self(), SIGINT) == 0);
  const Ran ran = run(Flaw::none, {.program = "flawed_sim", .seeds = 1'000'000});
  BOOST_TEST(ran.exit_code == sim::exit_interrupted);
  BOOST_TEST(ran.said.starts_with("flawed: 0 seeds from 1 hold; "), ran.said);
}

BOOST_AUTO_TEST_CASE(a_missing_or_invalid_scenario_file_is_a_usage_error) {
  const Folder folder;
  sim::RunnerOptions options{.program = "flawed_sim"};
  options.scenario = folder.path / "missing.scn";
  BOOST_TEST(run(Flaw::none, options).exit_code == sim::exit_wrong_use);
  options.scenario = folder.path / "bad.scn";
  for (const std::string_view text : {"nodes many\n", "", "at 1s crash leadr\n"}) {
    std::ofstream{options.scenario} << text;
    BOOST_TEST(run(Flaw::none, options).exit_code == sim::exit_wrong_use, text);
  }
  options.scenario = folder.path;
  BOOST_TEST(run(Flaw::none, options).exit_code == sim::exit_wrong_use);
}

BOOST_AUTO_TEST_CASE(a_scenario_file_may_be_plain_text_windows_text_or_utf16) {
  const Folder folder;
  sim::RunnerOptions options{.program = "flawed_sim"};
  options.scenario = folder.path / "saved.scn";
  const std::string text = "load operations=50\nat 5ms for 5ms crash 1\nexpect linearizable\n";
  std::string utf16 = "\xff\xfe";
  std::string windows = "\xef\xbb\xbf";
  for (const char byte : text) {
    utf16 += std::string{byte, '\0'};
    windows += byte == '\n' ? "\r\n" : std::string{byte};
  }
  for (const std::string& saved : {text, windows, utf16}) {
    std::ofstream{options.scenario, std::ios::binary} << saved;
    const Ran ran = run(Flaw::none, options);
    BOOST_TEST(ran.said.contains(" crashes=1 "), ran.said);
  }
}

BOOST_AUTO_TEST_CASE(a_run_without_faults_plays_all_operations) {
  const Folder folder;
  sim::RunnerOptions options{.program = "flawed_sim"};
  options.scenario = folder.path / "calm.scn";
  std::ofstream{options.scenario} << "load clients=1 operations=400 keys=1\nexpect linearizable\n";
  const Ran ran = run(Flaw::none, options);
  // The load has 400 operations, and one final read follows.
  BOOST_TEST(ran.said.contains(" operations=401 "), ran.said);
}

BOOST_AUTO_TEST_CASE(the_summary_lists_skipped_faults_and_operations_as_not_covered) {
  const Folder folder;
  sim::RunnerOptions options{.program = "flawed_sim"};
  options.scenario = folder.path / "skipped.scn";
  std::ofstream{options.scenario} << "at 5ms crash coordinator\nat 6ms crash 1\n";
  const Ran ran = run(Flaw::none, options);
  BOOST_TEST(ran.said.contains("not covered: faults skipped, because no node had the role"),
             ran.said);
  BOOST_TEST(ran.said.contains("not covered: operations not played"), ran.said);
}

BOOST_AUTO_TEST_CASE(the_summary_counts_faults_and_operations_cut_off_by_the_end_time) {
  const Folder folder;
  sim::RunnerOptions options{.program = "flawed_sim"};
  options.scenario = folder.path / "short.scn";
  std::ofstream{options.scenario} << "load operations=400\nat 50ms crash 1\nend 1us\n";
  const Ran ran = run(Flaw::none, options);
  BOOST_TEST(ran.said.contains("or the run ended before their time: 1\n"), ran.said);
  BOOST_TEST(ran.said.contains("or the run ended before their time: 400\n"), ran.said);
}

// The runner must not report an unwritable log as a failure of the protocol.
BOOST_AUTO_TEST_CASE(an_unwritable_log_is_a_usage_error) {
  const Folder folder;
  sim::RunnerOptions options{.program = "flawed_sim", .seed = 5};
  std::ofstream{folder.path / "file"} << "not a folder\n";
  options.log = folder.path / "file";
  const Ran nowhere = run(Flaw::none, options);
  BOOST_TEST(nowhere.exit_code == sim::exit_wrong_use);
  BOOST_TEST(!nowhere.said.contains("broken"));

  options.log = folder.path / "full";
  fs::create_directories(folder.path / "full");
  fs::create_symlink("/dev/full", folder.path / "full/node-1.log");
  BOOST_TEST(run(Flaw::none, options).exit_code == sim::exit_wrong_use);
}

BOOST_AUTO_TEST_CASE(a_run_writes_logs_in_the_real_format_with_virtual_time) {
  const Folder folder;
  sim::RunnerOptions options{.program = "flawed_sim", .seed = 5};
  options.log = folder.path / "logs";
  BOOST_REQUIRE(run(Flaw::none, options).exit_code == sim::exit_all_hold);
  const std::string node = text_of(folder.path / "logs/node-1.log");
  BOOST_TEST(node.find("2000-01-01T00:00:00.000000Z info phase=0 node=1 event=start") == 0);
  BOOST_TEST(node.contains("info phase=0 node=1 event=request op=c0.1 "));
  BOOST_TEST(text_of(folder.path / "logs/clients.log").contains("event=answered op=c0.1"));
  std::vector<checker::Operation> history;
  BOOST_TEST(error_text(checker::read_history(text_of(folder.path / "logs/history.jsonl"),
                                              history)) == "");
  BOOST_TEST(history.size() > 10);
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv
