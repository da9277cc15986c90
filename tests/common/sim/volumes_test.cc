// Tests the simulated volumes and quotas, and the time that syncs take.
#include "common/sim/machine/volumes.h"

#include <cerrno>
#include <memory>
#include <set>
#include <string>
#include <variant>

#include <boost/test/unit_test.hpp>

#include "common/sim/journaling_protocol.h"
#include "common/sim/machine/disk_space.h"
#include "common/sim/scenario/scenario_text.h"
#include "common/sim/simulator.h"
#include "common/sim/swarm.h"
#include "common/storage/snapshot_files.h"

namespace kv::sim::volumes_test {
namespace {

using std::chrono::milliseconds;

struct LimitedDisk {
  explicit LimitedDisk(const DiskSpec& spec) : space(spec, peaks, disk, mounted) {
    BOOST_REQUIRE(!mounted.open("data/file", storage::Disk::Open::create, file));
  }
  std::uint64_t free_bytes() { return mounted.free_bytes("data").value_or(UINT64_MAX); }

  PeakSizes peaks;
  Disk disk;
  MountedDisk mounted{disk};
  DiskSpace space;
  std::unique_ptr<storage::File> file;
};

/// Plays the scenario, which must pass. Returns the time at which `words` first appear in its log.
Instant time_of(std::string_view words, const std::string& text) {
  struct Search final : NoteSink {
    void line(Instant at, NodeId /*node*/, Level /*level*/, std::string_view fields) override {
      found = found == never && fields.contains(wanted) ? at : found;
    }
    std::string_view wanted;
    Instant found = never;
  } search;
  search.wanted = words;
  JournalingProtocol protocol;
  Simulator simulator{protocol, std::get<Scenario>(parse_scenario(text)), 1, &search};
  BOOST_TEST(simulator.run().violation.value_or(Violation{}).invariant == "");
  BOOST_REQUIRE(search.found != never);
  return search.found;
}

/// Counts the syncs that delay the log line with `words`, other than syncs of records. The function
/// plays the scenario twice. In one run only syncs of records take time, and in the other run all
/// syncs do. `text` must end with its `disk` line, because this function appends settings to that
/// line.
std::int64_t further_syncs(std::string_view words, const std::string& text) {
  const Duration later =
      time_of(words, text + " sync=100ms timed_syncs=all") - time_of(words, text + " sync=100ms");
  return (later + milliseconds{50}) / milliseconds{100};
}

}  // namespace

BOOST_AUTO_TEST_SUITE(sim_volumes)

BOOST_AUTO_TEST_CASE(a_quota_limits_a_file_without_showing_in_the_free_space) {
  LimitedDisk node{{.volume_bytes = 1000, .limit = SpaceLimit::quota}};
  BOOST_TEST(!node.file->reserve(1000));
  BOOST_TEST(node.file->write_at(1000, "x").value() == EDQUOT);
  BOOST_TEST(!node.file->write_at(999, "x"));
  BOOST_TEST(node.free_bytes() > 1'000'000'000U);
}

BOOST_AUTO_TEST_CASE(a_node_sees_a_declared_quota_and_only_a_hidden_one_is_lifted) {
  LimitedDisk declared{{.volume_bytes = 1000, .limit = SpaceLimit::quota}};
  LimitedDisk hidden{{.volume_bytes = 1000, .limit = SpaceLimit::hidden_quota}};
  BOOST_TEST(declared.space.volume().free_bytes("data").value_or(0) == 1000U);
  BOOST_TEST(hidden.space.volume().free_bytes("data").value_or(0) > 1'000'000'000U);
  BOOST_TEST(hidden.file->reserve(1001).value() == EDQUOT);
  declared.space.lift_hidden_quota();
  hidden.space.lift_hidden_quota();
  BOOST_TEST(declared.file->reserve(1001).value() == EDQUOT);
  BOOST_TEST(!hidden.file->reserve(1001));
}

BOOST_AUTO_TEST_CASE(without_fallocate_a_file_takes_its_space_when_it_is_written) {
  LimitedDisk node{{.volume_bytes = 1000, .reserves = Reserves::length}};
  BOOST_TEST(!node.file->reserve(2000));
  BOOST_TEST(node.free_bytes() == 1000U);
  BOOST_TEST(!node.file->write_at(0, Bytes(600, 'x')));
  BOOST_TEST(node.free_bytes() == 400U);
  BOOST_TEST(node.file->write_at(600, Bytes(600, 'x')).value() == ENOSPC);
}

BOOST_AUTO_TEST_CASE(a_run_fails_if_the_files_grow_larger_than_the_manual_allows) {
  LimitedDisk node{{.segment_bytes = 65536, .snapshot_min = 65536}};
  const auto broken_by = [&node](std::uint64_t bytes, bool is_new) {
    BOOST_REQUIRE(!node.file->reserve(bytes));
    BOOST_REQUIRE(!node.file->resize(0));
    return node.space.judge_files(is_new).value_or(Violation{}).invariant;
  };
  BOOST_TEST(broken_by(2 * 65536, true) == "");
  BOOST_TEST(broken_by(3 * 65536, true) == "the_files_stay_within_the_manual");
  BOOST_TEST(broken_by(12 * 65536, false) == "");
  BOOST_TEST(broken_by(13 * 65536, false) == "the_files_stay_within_the_manual");
  node.space.leave_rest_to_neighbour();
  BOOST_TEST(broken_by(1, false) == "an_idle_node_leaves_the_quota_to_its_neighbour");
}

BOOST_AUTO_TEST_CASE(a_volume_grows_back_as_each_shrinking_fault_ends) {
  LimitedDisk node{{.volume_bytes = 1000}};
  node.space.take_space(0, {.state = DiskState::small, .size = percent(0)});
  node.space.take_space(1, {.state = DiskState::small, .size = percent(60)});
  BOOST_TEST(node.file->reserve(10).value() == ENOSPC);
  node.space.return_space(0);
  BOOST_TEST(node.free_bytes() == 600U);
  node.space.return_space(1);
  BOOST_TEST(node.free_bytes() == 1000U);
}

// Another program takes 75 % of the free space. Its file must not grow when the node frees space
// later.
BOOST_AUTO_TEST_CASE(space_that_a_node_frees_on_a_shared_volume_stays_free) {
  LimitedDisk node{{.volume_bytes = 1000}};
  BOOST_TEST(!node.file->reserve(600));
  node.space.take_space(0, {.state = DiskState::crowded, .size = percent(75)});
  BOOST_TEST(node.free_bytes() == 100U);
  BOOST_TEST(!node.file->resize(0));
  BOOST_TEST(node.free_bytes() == 700U);
  node.space.return_space(0);
  BOOST_TEST(node.free_bytes() == 1000U);
}

BOOST_AUTO_TEST_CASE(a_planned_volume_is_sized_for_the_largest_state_and_longest_write) {
  LimitedDisk node{{.snapshot_min = 65536, .planned = percent(100)}};
  node.space.set_state_bytes(500'000);
  node.space.set_state_bytes(10);
  node.space.on_request({.verb = Verb::put, .key = "k", .value = Bytes(49'999, 'v')});
  node.space.on_request({.verb = Verb::view, .value = Bytes(90'000, 'v')});
  const host::SnapshotRule rule{.journal_bytes_min = 65536};
  BOOST_TEST(node.free_bytes() == rule.volume_bytes_enough(500'000, 50'000));
}

BOOST_AUTO_TEST_CASE(a_node_serves_again_when_the_fault_that_filled_its_disk_ends) {
  const std::string text =
      "disk volume_bytes=9000000\nat 10ms for 1s disk 1 crowded size=100%\n"
      "at 20ms for 10ms disk 1 slow\nexpect answers within=5s";
  BOOST_TEST((time_of("event=disk_full", text) < Instant{} + milliseconds{1010}));
}

BOOST_AUTO_TEST_CASE(a_write_that_needs_a_new_journal_segment_waits_for_three_more_syncs) {
  const std::string put =
      "load operations=0\nend 5s\nat 1s ask 1 put a v\nat 2s ask 1 put k v bytes=";
  BOOST_TEST(further_syncs("key=k result=ok", put + "10\ndisk") == 0);
  BOOST_TEST(further_syncs("key=k result=ok", put + "70000\ndisk") == 3);
}

// The simulator's sizes are 1/64 of a real server's. A snapshot must still sync as often as one
// that is 64 times as large.
BOOST_AUTO_TEST_CASE(a_scaled_down_snapshot_takes_as_many_syncs_as_a_full_size_snapshot) {
  constexpr std::uint64_t value_bytes = 400'000;
  std::string text = "load operations=0\nend 20s\n";
  for (const std::string at : {"1s", "2s", "3s"}) {
    text += "at " + at + " ask 1 put k v bytes=" + std::to_string(value_bytes) + '\n';
  }
  constexpr auto syncs = std::int64_t{64 * value_bytes / storage::SnapshotFiles::sync_bytes};
  text += "disk snapshot_least=131072 sync=100ms timed_syncs=all";
  const Duration took = time_of("event=snapshot ", text) - (Instant{} + milliseconds{3000});
  BOOST_TEST(took / milliseconds{100} >= syncs);
  // Six more syncs are allowed: four for the last write, and two to finish the snapshot.
  BOOST_TEST(took / milliseconds{100} <= syncs + 6);
}

// Each scenario must also be unchanged after formatting and parsing.
BOOST_AUTO_TEST_CASE(random_scenarios_cover_every_kind_of_disk_limit) {
  ProtocolTraits traits = JournalingProtocol::traits();
  traits.survives_delays = true;
  std::set<std::string> missing{"limit=quota", "limit=hidden_quota", "reserves=length",
                                " small ",     " crowded ",          "expect successes"};
  for (std::uint64_t seed = 1; seed <= 100; ++seed) {
    const Scenario drawn = draw_scenario(traits, seed);
    const Scenario scenario = on_volumes(drawn, traits, seed);
    const std::string text = format_scenario(scenario);
    BOOST_TEST((std::get<Scenario>(parse_scenario(text)) == scenario), text);
    std::erase_if(missing, [&](const auto& words) { return text.find(words) != text.npos; });
    const Scenario kept = on_volumes(drawn, traits, seed, VolumeLoad::kept);
    BOOST_TEST((kept.load == drawn.load && kept.faults == drawn.faults && has_volumes(kept.disk)));
  }
  BOOST_TEST(missing.empty());
}

// In these lines the size is missing, given in two ways, or out of range.
BOOST_AUTO_TEST_CASE(the_parser_refuses_a_disk_limit_without_one_valid_size) {
  for (const char* const text : {"disk planned=100%", "disk limit=quota", "at 1s disk 1 small",
                                 "disk planned=100% snapshot_least=65536 volume_bytes=9",
                                 "disk volume_bytes=9\nat 1s disk 1 crowded size=101%"}) {
    BOOST_TEST(std::holds_alternative<ScenarioError>(parse_scenario(text)), text);
  }
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::sim::volumes_test
