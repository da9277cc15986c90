#include "common/sim/draw/drawn_run.h"

#include <algorithm>

#include <boost/test/unit_test.hpp>

#include "common/replica/loop/ailments/data_audit.h"
#include "common/sim/draw/feature_pairs.h"
#include "common/sim/scenario/scenario_text.h"

namespace kv {

BOOST_AUTO_TEST_SUITE(sim_drawn_run)

using sim::RunFeature;
using sim::RunFeatures;

constexpr std::uint64_t drawn_seeds = 300;
constexpr RunFeatures all_workloads{RunFeature::commands, RunFeature::operated,
                                    RunFeature::restores, RunFeature::volumes, RunFeature::ailing};

sim::DrawOptions naming(RunFeatures named) {
  const auto traits = [](RunFeatures features) {
    return sim::ProtocolTraits{.cluster_sizes = {1, 3, 5},
                               .members_change = features.has(RunFeature::operated),
                               .survives_narrow_links = true,
                               .survives_delays = !features.has(RunFeature::operated),
                               .elects_leader = true};
  };
  return {.traits = traits, .has_role_threads = true, .named = named};
}

std::vector<sim::DrawnRun> runs_of(const sim::DrawOptions& options) {
  std::vector<sim::DrawnRun> runs;
  runs.reserve(drawn_seeds);
  for (std::uint64_t seed = 1; seed <= drawn_seeds; ++seed) {
    runs.push_back(sim::draw_run(options, seed));
  }
  return runs;
}

// No command-line flag selects a feature here, so each seed draws its own features. Each pair of
// features must occur in some run. Each feature must also occur in a run that has no other feature
// of `all_workloads`.
BOOST_AUTO_TEST_CASE(the_seeds_cover_all_feature_pairs_and_all_single_workloads) {
  const std::vector<sim::DrawnRun> runs = runs_of(naming({}));
  sim::FeaturePairs pairs{sim::possible_features(naming({}))};
  for (const sim::DrawnRun& run : runs) {
    pairs.add(run.features);
  }
  BOOST_TEST(pairs.shortfall() == "");
  for (const RunFeature each : sim::all_features) {
    const auto has_it_alone = [each](const sim::DrawnRun& run) {
      return run.features.has(each) &&
             (run.features & all_workloads) == (RunFeatures{each} & all_workloads);
    };
    BOOST_TEST(std::ranges::any_of(runs, has_it_alone), name_of(each));
  }
}

BOOST_AUTO_TEST_CASE(most_random_runs_use_the_default_settings_of_a_real_server) {
  const auto has_defaults = [](const sim::DrawnRun& run) {
    return run.scenario.disk.snapshot_min > 0 &&
           run.scenario.host.compares_every == host::audit_interval &&
           run.features.has(RunFeature::apart);
  };
  const std::vector<sim::DrawnRun> runs = runs_of(naming({}));
  BOOST_TEST(std::ranges::count_if(runs, has_defaults) > std::ssize(runs) / 2);
}

BOOST_AUTO_TEST_CASE(messages_keep_their_order_in_runs_that_demand_successes) {
  int runs = 0;
  for (const sim::DrawnRun& run : runs_of(naming({}))) {
    if (run.scenario.expect.successes_after) {
      ++runs;
      BOOST_TEST((run.scenario.weather.delay.low == run.scenario.weather.delay.high));
    }
  }
  BOOST_TEST(runs > 0);
}

BOOST_AUTO_TEST_CASE(feature_flags_give_each_run_exactly_the_named_workloads) {
  for (const RunFeatures named :
       {RunFeatures{RunFeature::apart}, RunFeatures{RunFeature::commands, RunFeature::volumes}}) {
    for (const sim::DrawnRun& run : runs_of(naming(named))) {
      BOOST_TEST(names_of(run.features & (all_workloads | named)) == names_of(named));
    }
  }
}

// The flags name all workloads. Each of the three kinds of fault must then be frequent in runs that
// also have a restore and disks of a limited size.
BOOST_AUTO_TEST_CASE(disk_faults_and_read_bursts_and_memory_damage_occur_in_combined_runs) {
  const std::vector<sim::DrawnRun> runs = runs_of(naming(all_workloads));
  for (const auto kind : {sim::FaultKind::disk, sim::FaultKind::burst, sim::FaultKind::damage}) {
    const auto has_it = [kind](const sim::DrawnRun& run) {
      return has_volumes(run.scenario.disk) && run.scenario.follows_restore &&
             std::ranges::contains(run.scenario.faults, kind, &sim::Fault::kind);
    };
    BOOST_TEST(std::ranges::count_if(runs, has_it) > std::ssize(runs) / 5, name_of(kind));
  }
}

BOOST_AUTO_TEST_CASE(runs_of_a_protocol_with_fixed_members_have_no_operator_and_no_restore) {
  sim::DrawOptions options = naming({});
  options.has_fixed_members = true;
  for (const sim::DrawnRun& run : runs_of(options)) {
    BOOST_TEST(!run.features.has_any({RunFeature::operated, RunFeature::restores}));
  }
}

BOOST_AUTO_TEST_CASE(a_drawn_scenario_is_the_same_after_formatting_and_parsing) {
  for (const sim::DrawnRun& run : runs_of(naming({}))) {
    const std::string text = sim::format_scenario(run.scenario);
    const auto parsed = sim::parse_scenario(text);
    const auto* const again = std::get_if<sim::Scenario>(&parsed);
    BOOST_TEST((again != nullptr && *again == run.scenario), text);
  }
}

BOOST_AUTO_TEST_CASE(the_summary_reports_a_feature_pair_that_no_run_has_covered) {
  sim::FeaturePairs pairs{{RunFeature::commands, RunFeature::volumes, RunFeature::ailing}};
  pairs.add({RunFeature::commands, RunFeature::volumes});
  pairs.add({RunFeature::commands, RunFeature::ailing});
  BOOST_TEST(pairs.text() == "runs with: commands=2 volumes=1 ailing=1\n");
  BOOST_TEST(pairs.shortfall() == "never reached: volumes with ailing\n");
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv
