// Tests the parts of the judge that need no process. tests/e2e/judge_test.py tests the whole judge.
#include <algorithm>

#include <boost/test/unit_test.hpp>

#include "common/sim/scenario/scenario_text.h"
#include "tools/judge/rounds.h"
#include "tools/judge/services.h"
#include "tools/judge/verdict.h"

namespace kv::judge {
BOOST_AUTO_TEST_SUITE(tools_judge)

namespace {

using std::chrono::milliseconds;

/// Returns the record of a run in which each node forwards every request to this service.
Record record_of_a_proxy_to(const std::string& service, bool takes_0_for_absent = false) {
  Clients clients{3, 200, Random{1}};
  Services services{Random{2}};
  for (Duration now{}; now <= milliseconds{4000} || clients.is_reviewing();
       now += milliseconds{4}) {
    if (now == milliseconds{4000}) {
      clients.begin_review(UINT64_MAX);
    }
    for (const Request* const request : clients.begin_due(now)) {
      maelstrom::Message asked = request->message();
      asked.dest = service;
      auto answer = maelstrom::reply_to(asked, "n0", services.answer(request->node, asked));
      if (takes_0_for_absent && answer.number("value") == 0) {
        answer = maelstrom::reply_to(asked, "n0", {{"type", "error"}, {"code", 20}});
      }
      BOOST_REQUIRE(*clients.take_answer(now + Duration{1}, request->node, answer) == request);
    }
  }
  return {.requests = {clients.requests().begin(), clients.requests().end()},
          .faults = {{Instant{milliseconds{100}}, "a fault"}},
          .calm_since = Instant{milliseconds{4000}}};
}

maelstrom::Message message_of(const std::string& body) {
  return *maelstrom::parse_message(R"({"src":"n0","dest":"c1","body":)" + body + "}");
}

}  // namespace

// The program only forwards each request to one of Maelstrom's key-value services. lin-kv is
// linearizable, while seq-kv and lww-kv may return stale values.
BOOST_AUTO_TEST_CASE(a_forwarding_program_passes_only_with_the_linearizable_service) {
  BOOST_TEST(verdict_of(record_of_a_proxy_to("lin-kv"), "h").sentence.starts_with("Linearizable"));
  for (const char* const weak : {"seq-kv", "lww-kv"}) {
    BOOST_TEST(
        verdict_of(record_of_a_proxy_to(weak), "h").sentence.starts_with("Not linearizable: n"));
  }
}

BOOST_AUTO_TEST_CASE(a_program_that_mistakes_the_value_0_for_an_absent_key_fails) {
  const Record record = record_of_a_proxy_to("lin-kv", /*takes_0_for_absent=*/true);
  BOOST_TEST(verdict_of(record, "h").sentence.starts_with("Not linearizable: n"));
  BOOST_TEST(std::ranges::any_of(record.requests, [](const Request& each) {
    return each.operation.expected == "0" && each.has_written();
  }));
}

BOOST_AUTO_TEST_CASE(a_passing_verdict_reports_the_played_and_the_omitted_rounds_of_faults) {
  Record record = record_of_a_proxy_to("lin-kv");
  record.tried = {{"late votes", 2}};
  BOOST_TEST(verdict_of(record, "h").proof == "Tried:\n    2 x late votes\n");
  record.kinds_left_out = 3;
  record.rounds_stalled = 1;
  const std::string proof = verdict_of(record, "h").proof;
  BOOST_TEST(proof.contains("\n1 of these rounds ended early"));
  BOOST_TEST(proof.contains("\nThere was no time for 3 of the rounds"));
}

// The verdict is "Cannot tell" if no read, no write or no cas succeeds. The same holds if nothing
// succeeds after the last fault.
BOOST_AUTO_TEST_CASE(the_judge_does_not_pass_a_program_with_too_few_successes) {
  const Record whole = record_of_a_proxy_to("lin-kv");
  const auto sentence_without = [&whole](const auto& is_silent) {
    Record record = whole;
    for (Request& request : record.requests) {
      request.operation.result =
          is_silent(request.operation) ? Status::unknown : request.operation.result;
    }
    return verdict_of(record, "h").sentence;
  };
  for (const Verb verb : {Verb::get, Verb::put, Verb::compare_and_set}) {
    BOOST_TEST(sentence_without([verb](const checker::Operation& each) {
                 return each.verb == verb;
               }).starts_with("Cannot tell: after the first fault only"));
  }
  BOOST_TEST(sentence_without([&whole](const checker::Operation& each) {
               return each.call >= *whole.calm_since;
             }).starts_with("Cannot tell: no read succeeded after the last fault"));
}

// Only a read before the first write is sure to find what an earlier run has left.
BOOST_AUTO_TEST_CASE(the_key_that_every_run_writes_is_read_first) {
  const Record record = record_of_a_proxy_to("lin-kv");
  std::vector<Verb> verbs;
  for (const Request& request : record.requests) {
    if (request.operation.key == "99999") {
      verbs.push_back(request.operation.verb);
    }
  }
  BOOST_REQUIRE(verbs.size() > 2U);
  BOOST_TEST((verbs[0] == Verb::get && verbs[1] == Verb::put));
}

// After a timeout, a client continues under a new name. The late answer goes to its old name.
BOOST_AUTO_TEST_CASE(an_answer_is_recorded_even_after_its_client_has_timed_out) {
  Clients clients{1, 200, Random{1}};
  const Request& first = *clients.begin_due({}).front();
  BOOST_TEST(clients.begin_due(Clients::timeout / 2).empty());
  BOOST_TEST(clients.begin_due(Clients::timeout).front()->operation.client !=
             first.operation.client);
  const maelstrom::Message answer = message_of(R"({"type":"read_ok","in_reply_to":1,"value":"7"})");
  BOOST_TEST(*clients.take_answer(5 * Clients::timeout, {1}, answer) == &first);
  // A JSON string keeps its quotes, so it differs from the number 7.
  BOOST_TEST(first.operation.value == "\"7\"");
  BOOST_TEST(*clients.take_answer(6 * Clients::timeout, {1}, answer) == nullptr);
}

BOOST_AUTO_TEST_CASE(a_program_with_slow_elections_gets_fewer_requests) {
  const auto requests_in_10_s = [](Duration election, bool answers) {
    Clients clients{5, 200, Random{1}};
    Services services{Random{2}};
    clients.adapt_to(election);
    for (Duration now{}; now < std::chrono::seconds{10}; now += milliseconds{4}) {
      for (const Request* const request : clients.begin_due(now)) {
        maelstrom::Message asked = request->message();
        asked.dest = "lin-kv";
        const auto answer = maelstrom::reply_to(asked, "n0", services.answer(request->node, asked));
        BOOST_REQUIRE(!answers || clients.take_answer(now, request->node, answer));
      }
    }
    return clients.requests().size();
  };
  BOOST_TEST(requests_in_10_s(milliseconds{200}, true) > 1800U);
  BOOST_TEST(requests_in_10_s(milliseconds{4000}, true) < 300U);
  BOOST_TEST(requests_in_10_s(milliseconds{200}, false) < 100U);
}

BOOST_AUTO_TEST_CASE(a_request_counts_as_not_executed_only_after_a_definite_error_code) {
  for (const std::int64_t code : {1, 10, 11, 12, 14, 20, 21, 22, 30}) {
    const Status status = maelstrom::status_of_error(Verb::put, code);
    BOOST_TEST((status >= Status::bad_request && status < Status::unknown), code);
  }
  for (const std::int64_t code : {0, 13, 99, 1000, -1}) {
    BOOST_TEST((maelstrom::status_of_error(Verb::put, code) == Status::unknown), code);
  }
}

BOOST_AUTO_TEST_CASE(equal_json_values_get_the_same_canonical_text) {
  BOOST_TEST(*message_of(R"({"value":[{"b":3.0,"a":"3"}]})").datum("value") ==
             R"([{"a":"3","b":3}])");
}

// Also checks that with --kills, the first round of faults kills all nodes.
BOOST_AUTO_TEST_CASE(the_load_includes_a_cas_on_an_absent_key) {
  const Record record = record_of_a_proxy_to("lin-kv");
  BOOST_TEST(std::ranges::any_of(record.requests, [](const Request& each) {
    return each.operation.verb == Verb::compare_and_set &&
           each.operation.result == Status::not_found;
  }));
  BOOST_TEST((Rounds{5, true, Random{1}}.next({1}, {}).front().words == "kill all nodes"));
}

// Valid means that the faults form a scenario which the parser accepts, and that a stage waits for
// writes only from a majority.
BOOST_AUTO_TEST_CASE(the_rounds_of_faults_are_valid_at_every_cluster_size) {
  for (std::uint32_t nodes = 1; nodes <= sim::nodes_max; ++nodes) {
    for (const bool kills : {false, true}) {
      Rounds rounds{nodes, kills, Random{nodes}};
      sim::Scenario all{.nodes = nodes};
      for (std::uint32_t round = 0; round < 2 * rounds.kinds(); ++round) {
        const std::vector<Stage> stages = rounds.next({round % nodes + 1}, milliseconds{300});
        BOOST_TEST(!stages.front().keeps_faults);
        for (const Stage& stage : stages) {
          all.faults.append_range(stage.faults);
          BOOST_TEST((!stage.waits || 2 * stage.apart.size() < nodes));
        }
      }
      BOOST_TEST(std::holds_alternative<sim::Scenario>(sim::parse_scenario(format_scenario(all))));
      BOOST_TEST((std::ranges::contains(all.faults, sim::FaultKind::crash, &sim::Fault::kind)) ==
                 kills);
    }
  }
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::judge
