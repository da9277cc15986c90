#include "tools/playground/run.h"

#include <functional>
#include <set>

#include <boost/json.hpp>
#include <boost/test/unit_test.hpp>

#include "common/sim/scenario/scenario_text.h"
#include "phase3_2pc/replica/choices.h"
#include "phase3_2pc/sim/sim_protocol.h"
#include "phase4_paxos/sim/sim_protocol.h"
#include "phase5_raft/sim/sim_protocol.h"

namespace kv {
BOOST_AUTO_TEST_SUITE(playground_run)

namespace {

using playground::Run;
using std::chrono::milliseconds;

constexpr std::string_view setting =
    "nodes 5\nload clients=2 operations=100000 think=5ms..50ms\nnetwork delay=5ms..10ms\n"
    "disk sync=1ms..3ms\nexpect linearizable\n";

std::unique_ptr<Run> run_of(std::string_view program, const std::string& scenario,
                            std::uint64_t seed = 1) {
  Result<std::unique_ptr<Run>> run = Run::make(program, scenario, seed);
  BOOST_REQUIRE_MESSAGE(run.has_value(), run.error().message);
  return std::move(*run);
}

std::string refusal_of(std::string_view program, const std::string& scenario) {
  const Result<std::unique_ptr<Run>> run = Run::make(program, scenario, 1);
  BOOST_TEST(!run.has_value());
  return run.error().message;
}

boost::json::array events_of(const Run& run) {
  return boost::json::parse("[" + run.events() + "]").as_array();
}

/// What the programs print of a scenario.
std::uint64_t fingerprint_of(sim::Protocol& protocol, const std::string& scenario) {
  sim::Simulator simulator{protocol, std::get<sim::Scenario>(sim::parse_scenario(scenario)), 1};
  const sim::Outcome outcome = simulator.run();
  BOOST_TEST(!outcome.violation.has_value());
  return sim::add_fingerprint(0, outcome.fingerprint);
}

std::string hex(std::uint64_t number) {
  std::array<char, 17> text{};
  std::snprintf(text.data(), text.size(), "%016llx", static_cast<unsigned long long>(number));
  return text.data();
}

}  // namespace

BOOST_AUTO_TEST_CASE(a_run_that_is_acted_upon_is_the_one_that_the_programs_play) {
  const std::string actions =
      "at 400ms ask 2 put colour blue\nat 500ms for 300ms crash 3\nat 650ms ask 1 get colour\n"
      "at 900ms cut 1 2\nend 1.5s\n";
  paxos::PaxosOptions paxos = paxos::simulated_options();
  paxos.watch_durability = true;
  const std::pair<const char*, std::unique_ptr<sim::Protocol>> protocols[] = {
      {"phase3_sim", two_phase::make_simulated_two_phase(two_phase::options_of({}), false)},
      {"phase4_sim", paxos::make_simulated_paxos(paxos, false, false)},
      {"phase5_sim", raft::make_simulated_raft(Level::info, false)},
  };
  for (const auto& [program, protocol] : protocols) {
    const std::unique_ptr<Run> run = run_of(program, std::string{setting} + "end 100s\n");
    run->run_until(milliseconds{399});
    BOOST_TEST(run->act("at 400ms ask 2 put colour blue").has_value());
    run->run_until(milliseconds{499});
    BOOST_TEST(run->act("at 500ms crash 3").has_value());
    run->run_until(milliseconds{600});
    BOOST_TEST(run->act("at 650ms ask 1 get colour").has_value());
    run->run_until(milliseconds{799});
    BOOST_TEST(run->end_fault(0, milliseconds{800}).has_value());
    BOOST_TEST(run->act("at 900ms cut 1 2").has_value());
    run->run_until(milliseconds{1500});
    BOOST_TEST(run->fingerprint() == hex(fingerprint_of(*protocol, std::string{setting} + actions)),
               program);
  }
}

BOOST_AUTO_TEST_CASE(all_that_happens_is_told_as_json) {
  for (const std::string_view program : {"phase3_sim", "phase4_sim", "phase5_sim"}) {
    const std::unique_ptr<Run> run =
        run_of(program, "nodes 3\nload operations=0\nat 1s ask 2 put \"c\\o\xff blue\nend 2s\n");
    run->run_until(milliseconds{1500});
    std::set<std::string> kinds;
    std::uint64_t before = 0;
    std::string store;
    for (const boost::json::value& event : events_of(*run)) {
      const boost::json::object& fields = event.as_object();
      kinds.emplace(fields.at("e").as_string());
      const auto at = fields.at("t").to_number<std::uint64_t>();
      BOOST_TEST(at >= before);
      before = at;
      if (fields.at("e") == "node") {
        store = boost::json::serialize(fields.at("state").at("store"));
      }
    }
    BOOST_TEST(kinds.erase("timer") == (program == "phase3_sim" ? 0U : 1U), program);
    BOOST_TEST((kinds == std::set<std::string>{"ask", "disk", "line", "node", "send"}), program);
    BOOST_TEST(store == R"({"\"c\\o)"
                        "\xef\xbf\xbd"
                        R"(":"blue"})");
    run->forget_events();
    BOOST_TEST(run->events() == "");
  }
}

BOOST_AUTO_TEST_CASE(every_message_has_a_name_and_what_it_says) {
  for (const std::string_view program : {"phase3_sim", "phase4_sim", "phase4_sim --leader none",
                                         "phase4_sim --acceptor diskless", "phase5_sim"}) {
    const std::unique_ptr<Run> run =
        run_of(program, std::string{setting} + "at 600ms for 300ms crash 1\nend 2s\n");
    run->run_until(milliseconds{1900});
    std::size_t told = 0;
    for (const boost::json::value& event : events_of(*run)) {
      const boost::json::object& fields = event.as_object();
      const bool is_quiet = fields.contains("quiet") && fields.at("quiet").as_bool();
      if (fields.at("e") == "send" && !is_quiet) {
        BOOST_TEST(fields.contains("text"), program << ": " << event);
        const bool asks = fields.at("name") == "learn" || fields.at("name") == "read_query";
        const bool unknown = std::string_view{fields.at("text").as_string()}.contains('?');
        BOOST_TEST((asks || !unknown), program << ": " << event);
        ++told;
      }
    }
    BOOST_TEST(told > 10U, program);
  }
}

BOOST_AUTO_TEST_CASE(what_cannot_be_played_is_refused_with_a_reason) {
  BOOST_TEST(refusal_of("phase6_sim", "nodes 3\nend 1s") ==
             "the playground can't run 'phase6_sim'");
  BOOST_TEST(refusal_of("phase5_sim --operated", "nodes 3\nend 1s") ==
             "the playground can't run 'phase5_sim --operated'");
  BOOST_TEST(refusal_of("phase5_sim", "nodes 3\nat 1s explode 2\nend 1s").starts_with("line 2: "));
  BOOST_TEST(refusal_of("phase5_sim", "nodes 3").starts_with("the scenario has no 'end'"));

  const std::unique_ptr<Run> run = run_of("phase5_sim", "nodes 3\nload operations=0\nend 9s\n");
  run->run_until(milliseconds{100});
  BOOST_TEST(run->act("at 100ms crash 1").error().message ==
             "the action's time has passed: choose a later one");
  BOOST_TEST(run->act("at 1s crash 4").error().message ==
             "node 4 does not exist: the cluster has 3 nodes");
  BOOST_TEST(run->act("at 1s crash 1 disk=older").error().message ==
             "only the first scenario may have 'flood', 'damage' and 'disk=older'");
  BOOST_TEST(run->act("expect linearizable").error().message ==
             "an action must be one line that begins with 'at'");
  BOOST_TEST(run->end_fault(0, milliseconds{200}).error().message ==
             "the fault does not exist, or already has an end");
  BOOST_TEST(run->act("at 200ms for 5ms pause 1").has_value());
  BOOST_TEST(run->end_fault(0, milliseconds{300}).error().message ==
             "the fault does not exist, or already has an end");
}

BOOST_AUTO_TEST_CASE(a_storm_that_is_added_keeps_the_settings_of_the_network) {
  const std::string calm = "nodes 3\nload operations=0\nnetwork delay=5ms..10ms\nend 9s\n";
  const std::string storm = "at 100ms for 1s storm repeat=5%";
  const std::unique_ptr<Run> added = run_of("phase5_sim", calm);
  const std::unique_ptr<Run> listed = run_of("phase5_sim", calm + storm);
  BOOST_TEST_REQUIRE(added->act(storm).has_value());
  added->run_until(milliseconds{1000});
  listed->run_until(milliseconds{1000});
  BOOST_TEST(added->fingerprint() == listed->fingerprint());
}

BOOST_AUTO_TEST_CASE(a_later_fault_does_not_change_the_past) {
  const std::string past = std::string{setting} + "at 100ms for 10ms storm\nend 9s\n";
  for (const std::string_view program : {"phase3_sim", "phase4_sim", "phase5_sim"}) {
    for (const std::string fault : {"at 700ms disk 2 slow factor=40", "at 700ms disk 2 hung",
                                    "at 700ms disk 2 full", "at 700ms storm loss=5%"}) {
      const std::unique_ptr<Run> added = run_of(program, past);
      const std::unique_ptr<Run> listed = run_of(program, past + fault);
      added->run_until(milliseconds{699});
      BOOST_TEST_REQUIRE(added->act(fault).has_value());
      added->run_until(milliseconds{1200});
      listed->run_until(milliseconds{1200});
      BOOST_TEST(added->fingerprint() == listed->fingerprint(), program << ": " << fault);
    }
  }
}

BOOST_AUTO_TEST_CASE(a_broken_invariant_is_told_once) {
  // The acceptor of node 2 forgets what it promised node 3, and asks those who have not heard of
  // it.
  const std::unique_ptr<Run> run =
      run_of("phase4_sim --leader none --acceptor ask-majority",
             "nodes 5\nload operations=0\nnetwork delay=5ms..10ms\ndisk sync=1ms..3ms\n"
             "at 799ms for 160ms cut 3 to 1\nat 799ms for 160ms cut 3 to 5\n"
             "at 799ms for 100ms slow 3 4 delay=100ms\nat 800ms ask 3 put colour red\n"
             "at 821ms for 94ms cut 2 to 3\nat 822ms for 1ms kill acceptor of 2\n"
             "at 849ms for 110ms cut 1 to 3\nat 849ms for 110ms cut 1 to 4\n"
             "at 850ms ask 1 put colour blue\nat 882ms for 70ms cut 1 to 2\nend 9s\n",
             2);
  run->run_until(milliseconds{900});
  BOOST_TEST(!run->events().contains(R"("e": "broken")"));
  run->run_until(milliseconds{1000});
  run->run_until(milliseconds{1001});
  const std::string& events = run->events();
  const std::size_t broken = events.find(R"("e": "broken")");
  BOOST_TEST_REQUIRE(broken != std::string::npos);
  BOOST_TEST(events.find("learners_learn_only_what_is_chosen", broken) != std::string::npos);
  BOOST_TEST(events.find(R"("e": "broken")", broken + 1) == std::string::npos);
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv
