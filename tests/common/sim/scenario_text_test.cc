#include "common/sim/scenario/scenario_text.h"

#include <boost/test/unit_test.hpp>

#include "common/sim/swarm.h"
#include "common/wire/text/line.h"

namespace kv {
namespace {

using sim::Scenario;
using sim::ScenarioError;

Scenario good(std::string_view text) {
  const auto parsed = sim::parse_scenario(text);
  const auto* error = std::get_if<ScenarioError>(&parsed);
  BOOST_REQUIRE_MESSAGE(error == nullptr, (error != nullptr ? error->why : ""));
  return std::get<Scenario>(parsed);
}

ScenarioError bad(std::string_view text) {
  const auto parsed = sim::parse_scenario(text);
  BOOST_REQUIRE(std::holds_alternative<ScenarioError>(parsed));
  return std::get<ScenarioError>(parsed);
}

constexpr std::string_view everything =
    "# A comment.\n"
    "scenario everything that can be said\n"
    "nodes 5\n"
    "load clients=4 operations=100 keys=2 gets=1 puts=1 deletes=0 swaps=0 think=1ms..2.5ms "
    "timeout=50ms patience=1s value_bytes=9\n"
    "network delay=10us..3ms loss=0.5% repeat=1% flip=0.01% late=2% late_by=1s\n"
    "disk sync=20us segment_bytes=8192 snapshot_after=0 first_segment_bytes=4096\n"
    "at 1s for 500ms crash leader point=after_write\n"
    "at 1s for 500ms crash 2 disk=rot\n"
    "at 1s for 1s pause any   # a comment here too\n"
    "at 1s for 1s clock 3 rate=150.5% jump=1s\n"
    "at 1s for 1s cut 1 to 2 refusals=50%\n"
    "at 1s for 1s cut 1 2\n"
    "at 2s partition 1,2|3,4,5\n"
    "at 2s for 1s partition bridge of leader healing=200ms\n"
    "at 2s for 1s slow 1 coordinator delay=20ms\n"
    "at 2s for 1s storm loss=20%\n"
    "at 2s for 1s disk 1 slow factor=100\n"
    "at 2s for 1s disk 1 full\n"
    "at 2s for 1s kill acceptor of 4\n"
    "expect linearizable\n"
    "expect answers within=5s from=1,2,3\n";

}  // namespace

BOOST_AUTO_TEST_SUITE(sim_scenario_text)

BOOST_AUTO_TEST_CASE(a_scenario_with_many_directives_and_faults_is_parsed_correctly) {
  const Scenario scenario = good(everything);
  BOOST_TEST(scenario.title == "everything that can be said");
  BOOST_TEST(scenario.nodes == 5);
  BOOST_TEST((scenario.load.think ==
              sim::Span{std::chrono::milliseconds{1}, std::chrono::microseconds{2500}}));
  BOOST_TEST(scenario.weather.loss.ppm == 5000);
  BOOST_REQUIRE(scenario.faults.size() == 13);
  BOOST_TEST((scenario.faults[0].point == sim::CrashPoint::after_write));
  BOOST_TEST((scenario.faults[1].damage == sim::DiskDamage::rot));
  BOOST_TEST(scenario.faults[3].rate.ppm == 1'505'000);
  BOOST_TEST(scenario.faults[4].one_way);
  BOOST_TEST(scenario.faults[4].refusals.ppm == 500'000);
  BOOST_TEST(!scenario.faults[6].lasts.has_value());
  BOOST_TEST(scenario.faults[6].groups.size() == 2);
  BOOST_TEST(scenario.faults[9].weather.loss.ppm == 200'000);
  BOOST_TEST(scenario.faults[9].weather.repeat.ppm == 10'000);  // inherited from `network`
  BOOST_TEST(scenario.faults[12].role == "acceptor");
  BOOST_TEST(scenario.expect.answers_from.size() == 3);
}

BOOST_AUTO_TEST_CASE(the_order_of_network_and_storm_does_not_matter) {
  const std::string network = "network loss=20% repeat=5% flip=1%\n";
  const std::string storm = "at 0s for 5s storm repeat=1% flip=0% # a comment\n";
  const Scenario scenario = good(storm + network);
  BOOST_TEST((scenario == good(network + storm)));
  BOOST_TEST((scenario.faults.at(0).weather ==
              sim::NetworkConfig{.loss = sim::percent(20), .repeat = sim::percent(1)}));
}

BOOST_AUTO_TEST_CASE(a_line_that_would_replace_an_earlier_one_is_refused) {
  for (const std::string line :
       {"scenario a title\n", "expect answers within=1s\n", "expect same_leader after 1s\n",
        "expect successes after 1s\n", "end 1s\n", "network loss=1%\n", "load keys=1\n"}) {
    const std::string first = "nodes 3\n" + line;
    const ScenarioError error = bad(first + line);
    BOOST_TEST(error.line == 3, line);
    BOOST_TEST(error.why.contains("appears twice"), error.why);
  }
}

BOOST_AUTO_TEST_CASE(a_scenario_is_the_same_after_formatting_and_parsing) {
  const Scenario scenario = good(everything);
  BOOST_TEST((good(sim::format_scenario(scenario)) == scenario));
}

BOOST_AUTO_TEST_CASE(every_drawn_scenario_can_be_written_and_read_again) {
  const sim::ProtocolTraits traits{.name = "any",
                                   .context = "",
                                   .cluster_sizes = {1, 2, 3, 5, 7},
                                   .roles = {"acceptor", "proposer"},
                                   .survives_wiped_disk = true};
  for (std::uint64_t seed = 0; seed < 500; ++seed) {
    const Scenario scenario = sim::draw_scenario(traits, seed);
    BOOST_TEST((good(sim::format_scenario(scenario)) == scenario), "seed " << seed);
  }
}

BOOST_AUTO_TEST_CASE(journal_segments_grow_in_some_random_scenarios_and_not_in_others) {
  const sim::ProtocolTraits traits{.name = "any", .context = "", .cluster_sizes = {3}};
  int growing = 0;
  for (std::uint64_t seed = 0; seed < 200; ++seed) {
    const sim::DiskSpec disk = sim::draw_scenario(traits, seed).disk;
    growing +=
        disk.first_segment_bytes > 0 && disk.first_segment_bytes < disk.segment_bytes ? 1 : 0;
  }
  BOOST_TEST(growing > 40);
  BOOST_TEST(growing < 160);
}

BOOST_AUTO_TEST_CASE(a_parse_error_names_its_line_and_the_allowed_words) {
  const ScenarioError error = bad("nodes 3\n\nat 1s explode 2\n");
  BOOST_TEST(error.line == 3);
  BOOST_TEST(error.why.find("'explode' is not a fault; the faults are crash, pause") == 0);
}

BOOST_AUTO_TEST_CASE(the_error_for_an_invalid_value_suggests_a_valid_one) {
  BOOST_TEST(bad("network loss=5").why == "'5' is not a valid value for loss; try loss=5%");
  BOOST_TEST(bad("load timeout=200").why ==
             "'200' is not a valid value for timeout; try timeout=200ms");
  BOOST_TEST(bad("load think=soon").why ==
             "'soon' is not a valid value for think; try think=1ms..20ms");
  BOOST_TEST(bad("at 1s crash 1 disk=gone").why ==
             "'gone' is not a valid value for disk; try disk=none|rot|wiped|older");
}

BOOST_AUTO_TEST_CASE(a_scenario_can_specify_single_operations_and_its_end_time) {
  const Scenario scenario = good(
      "nodes 3\nat 5ms ask 2 put colour blue\nat 7ms ask leader get colour\n"
      "at 9ms ask any delete colour\nend 1.5s\n");
  BOOST_TEST_REQUIRE(scenario.asked.size() == 3U);
  const sim::Asked& put = scenario.asked[0];
  BOOST_TEST(put.at.count() == 5000);
  BOOST_TEST(put.who == "2");
  BOOST_TEST((put.verb == Verb::put));
  BOOST_TEST(put.key + " = " + put.value == "colour = blue");
  BOOST_TEST((scenario.asked[1].verb == Verb::get));
  BOOST_TEST((scenario.asked[2].verb == Verb::erase));
  BOOST_TEST(scenario.ends->count() == 1'500'000);
  BOOST_TEST((good(sim::format_scenario(scenario)) == scenario));
}

BOOST_AUTO_TEST_CASE(an_invalid_operation_node_or_time_gets_an_error_that_explains_it) {
  BOOST_TEST(bad("at 1s ask 2 take colour").why ==
             "the operation after 'ask' must be get, put or delete, not 'take'");
  const sim::Scenario padded = good("at 1s ask 1 put k v bytes=5230000");
  BOOST_TEST(good(sim::format_scenario(padded)).asked.at(0).padded_bytes == 5'230'000U);
  BOOST_TEST(bad("at 1s ask 1 put k v bytes=5230001").why ==
             "a put may be padded to at most 5230000 bytes");
  BOOST_TEST(bad("at 1s ask 2 put colour").why == "a value is missing");
  BOOST_TEST(bad("at 1s ask 2 get colour blue").why ==
             "unexpected word 'blue': the line should end before it");
  BOOST_TEST(bad("at 1s ask 2 get " + std::string(wire::line_key_bytes_max + 1, 'k')).why ==
             "a key may have at most 250 bytes");
  BOOST_TEST(bad("nodes 3\nat 1s ask 4 get colour").why ==
             "node 4 does not exist: the cluster has 3 nodes");
  BOOST_TEST(bad("nodes 1\nat 1s crash 2").why == "node 2 does not exist: the cluster has 1 node");
  BOOST_TEST(bad("end soon").why == "'soon' is not a time; write it like 250us, 20ms or 1.5s");
}

BOOST_AUTO_TEST_CASE(keys_and_values_with_any_bytes_survive_formatting_and_parsing) {
  std::string all_bytes;
  for (int byte = 0; byte < 256; ++byte) {
    all_bytes += static_cast<char>(byte);
  }
  Scenario scenario = good("at 1s ask 1 put colour blue");
  for (const std::string& value :
       std::vector<std::string>{"", "deep blue", "\"blue\"", "#1", "100%", "a\nend 1s", "größe",
                                "a\\", all_bytes, std::string(sim::asked_value_bytes_max, '\1')}) {
    scenario.asked[0].key = "k" + value.substr(0, wire::line_key_bytes_max - 1);
    scenario.asked[0].value = value;
    BOOST_TEST((good(sim::format_scenario(scenario)) == scenario));
  }
}

// Without the keyword `quoted`, quotation marks are ordinary bytes of the key or value.
BOOST_AUTO_TEST_CASE(keys_and_values_can_be_quoted_only_with_the_keyword_quoted) {
  BOOST_TEST(good(R"(at 1s ask 1 put k "a\n")").asked.at(0).value == R"("a\n")");
  BOOST_TEST(good(R"(at 1s ask 1 put k "a#b")").asked.at(0).value == "\"a");
  BOOST_TEST(good(R"(at 1s ask 1 quoted put "k" "a#\n" # b)").asked.at(0).value == "a#\n");
  BOOST_TEST(bad(R"(at 1s ask 1 put k "a b")").why.starts_with("quotes need the word 'quoted'"));
  BOOST_TEST(bad(R"(at 1s ask 1 quoted get "")").why == "a key must have at least one byte");
  for (const char* key : {"k", "\"k", "\"k\\", R"("\q")", R"("\u0100")", R"("\u004")"}) {
    BOOST_TEST(
        bad(std::string{"at 1s ask 1 quoted get "} + key).why.starts_with("a key in quotes"));
  }
}

// A trigger (`when` or `until`) makes a fault or operation wait for a log line. That line may never
// come, so the scenario needs an `end` line.
BOOST_AUTO_TEST_CASE(triggers_survive_formatting_and_parsing_and_require_an_end_time) {
  const std::string lines =
      "at 1s when node=1 event=leader then event=crash +2ms until event=start cut 1 2\n"
      "at 0s when event=leader for 5ms pause 1\nat 0s when event=start ask 1 get colour\n";
  const Scenario scenario = good("nodes 2\nend 2s\n" + lines);
  BOOST_TEST(scenario.faults.at(0).when.lines.size() == 2U);
  BOOST_TEST((good(sim::format_scenario(scenario)) == scenario));
  BOOST_TEST(bad("nodes 2\n" + lines).why.ends_with("add a line such as 'end 5s'"));
  BOOST_TEST(bad("end 2s\nat 0s when crash 1").why.starts_with("a trigger needs the fields"));
  bad("end 2s\nat 0s until event=leader ask 1 get colour");
  bad("end 2s\nat 0s for 1s until event=leader crash 1");
}

BOOST_AUTO_TEST_CASE(a_text_without_any_directive_is_refused_as_empty) {
  for (const std::string_view text : {"", "\n\n", "# nodes 5\n", "scenario only a title\n"}) {
    BOOST_TEST(bad(text).why.starts_with("the scenario is empty"));
  }
}

// The parser finds these errors only after it has read the whole text. For example, node 4 turns
// out not to exist only at the later line `nodes 3`.
BOOST_AUTO_TEST_CASE(an_error_that_is_found_late_names_the_faulty_line) {
  for (const std::string_view wrong :
       {"at 1s crash 4", "at 1s cut 1 4", "at 1s partition 1|4", "at 1s ask 4 get colour",
        "expect answers within=1s from=4", "load keys=0", "disk segment_bytes=100"}) {
    BOOST_TEST(bad("expect linearizable\n" + std::string{wrong} + "\nnodes 3\n").line == 2, wrong);
  }
  BOOST_TEST(bad("").line == 1);
}

BOOST_AUTO_TEST_CASE(the_error_for_an_unknown_role_lists_the_known_roles) {
  const auto parse = [](std::string_view text) { return sim::parse_scenario(text, {"primary"}); };
  for (const std::string_view role : {"leader", "coordinator", "primary", "any", "1"}) {
    const auto known = parse("at 1s crash " + std::string{role});
    BOOST_TEST(std::holds_alternative<Scenario>(known), role);
  }
  for (const std::string_view fault : {"crash leadr", "cut 1 leadr", "kill leadr of 1"}) {
    const auto parsed = parse("nodes 5\nat 1s " + std::string{fault});
    const auto* const error = std::get_if<ScenarioError>(&parsed);
    BOOST_TEST_REQUIRE(error != nullptr);
    BOOST_TEST(error->line == 2);
    BOOST_TEST(error->why.starts_with("no node has the role 'leadr'; the roles are leader, "));
  }
  good("at 1s crash archiver");  // your own protocol may have any role
}

BOOST_AUTO_TEST_CASE(the_parser_refuses_invalid_lines) {
  for (const std::string_view text : {"speed 3",
                                      "nodes",
                                      "nodes 0",
                                      "nodes 10",
                                      "nodes 3 4",
                                      "nodes 1\nnodes 1",
                                      "nodes x",
                                      "load clients",
                                      "load clients=",
                                      "load clients=-1",
                                      "load clients=1 clients=2",
                                      "load clients=0",
                                      "load speed=1",
                                      "load gets=0 puts=0 deletes=0 swaps=0",
                                      "load keys=0",
                                      "load think=2ms..1ms",
                                      "load think=5",
                                      "load think=1.2345us",
                                      "load timeout=25h",
                                      "network loss=5",
                                      "network loss=1.00001%",
                                      "network loss=%",
                                      "network loss=200%",
                                      "at 1s storm late=100.1%",
                                      "disk segment_bytes=100",
                                      "at",
                                      "at 1s",
                                      "at soon crash 1",
                                      "at 1s for crash 1",
                                      "at 1s crash",
                                      "at 1s crash 2",
                                      "at 1s crash 1 point=lunch",
                                      "at 1s crash 1 refusals=101%",
                                      "at 1s crash 1 now",
                                      "at 1s crash L",
                                      "at 1s cut 1",
                                      "at 1s cut 1 to",
                                      "at 1s partition",
                                      "at 1s partition triangle",
                                      "at 1s partition 1,|2",
                                      "at 1s partition groups",
                                      "at 1s partition 1|2",
                                      "at 1s disk 1",
                                      "at 1s disk 1 healthy",
                                      "at 1s disk 1 slow factor=0",
                                      "at 1s clock 1 rate=0%",
                                      "at 1s kill acceptor",
                                      "at 1s kill acceptor of",
                                      "at 1s pause 1 healing=1s",
                                      "at 1s disk 1 hung factor=5",
                                      "load once=101%",
                                      "load batches=101%",
                                      "load reuses=101%",
                                      "load timeout=0s",
                                      "load value_bytes=1048577",
                                      "expect",
                                      "expect miracles",
                                      "expect answers",
                                      "expect answers within=0s",
                                      "expect answers within=1s from=2"}) {
    bad(text);
  }
  bad(std::string(2000, ' '));
}

BOOST_AUTO_TEST_CASE(durations_are_formatted_in_their_shortest_form) {
  BOOST_TEST(sim::format_duration(std::chrono::microseconds{0}) == "0s");
  BOOST_TEST(sim::format_duration(std::chrono::microseconds{250}) == "250us");
  BOOST_TEST(sim::format_duration(std::chrono::microseconds{2500}) == "2.5ms");
  BOOST_TEST(sim::format_duration(std::chrono::milliseconds{20}) == "20ms");
  BOOST_TEST(sim::format_duration(std::chrono::milliseconds{1500}) == "1.5s");
  BOOST_TEST(sim::format_duration(std::chrono::seconds{60}) == "60s");
  BOOST_TEST(sim::format_duration(std::chrono::microseconds{86'399'000'001}) == "86399.000001s");
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv
