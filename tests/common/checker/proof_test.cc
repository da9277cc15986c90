// A proof names the wrong answer and a true reason, and shows operations as the history has them.
#include "common/checker/proof.h"

#include <algorithm>
#include <array>
#include <random>
#include <string>
#include <vector>

#include <boost/test/unit_test.hpp>

#include "common/checker/linearizability.h"
#include "tests/common/checker/history_text.h"

namespace kv::checker {
BOOST_AUTO_TEST_SUITE(sim_proof)

namespace {

/// It takes 5 ns, unless `length` says otherwise.
Operation done(std::int64_t at, Verb verb, std::string value, Status result = Status::ok,
               std::int64_t length = 5) {
  const HistoryTime call{std::chrono::nanoseconds{at}};
  return {.verb = verb,
          .key = "k",
          .value = std::move(value),
          .call = call,
          .returned =
              result == Status::unknown ? never_returned : call + std::chrono::nanoseconds{length},
          .result = result};
}

Operation swapped(std::int64_t at, std::string old, std::string value, Status result = Status::ok) {
  Operation operation = done(at, Verb::compare_and_set, std::move(value), result);
  operation.expected = std::move(old);
  return operation;
}

Proof proof_of(const std::vector<Operation>& history) {
  const CheckResult result = check_history(history);
  BOOST_REQUIRE(result.verdict == Verdict::not_linearizable);
  return prove(history, result.counterexample);
}

void expect_reason(const std::vector<Operation>& history, std::size_t line,
                   const std::string& reason) {
  const std::string text = proof_of(history).text;
  BOOST_TEST(text.find("wrong answer is in line " + std::to_string(line) + " ") != text.npos, text);
  BOOST_TEST(text.ends_with("\n" + reason + "\n"), text);
}

/// What was known when `last` was answered.
std::vector<Operation> known_at(std::vector<Operation> history, HistoryTime last) {
  for (Operation& each : history) {
    if (each.returned > last && each.result != Status::unknown) {
      each.result = each.result == Status::ok ? Status::unknown : Status::aborted;
    }
  }
  return history;
}

}  // namespace

BOOST_AUTO_TEST_CASE(a_stale_read_is_shown_with_the_acknowledged_write_that_came_between) {
  const std::vector history{done(100, Verb::put, "a"), swapped(200, "a", "b"),
                            done(300, Verb::get, "a")};
  expect_reason(history, 3,
                "A stale read: the get found \"a\", but cas k a b (history.jsonl:2) was "
                "acknowledged before it began, and nothing writes that value between the two.");
  BOOST_TEST((proof_of(history).operations == history));
}

BOOST_AUTO_TEST_CASE(a_read_is_stale_after_another_read_has_seen_an_unknown_write) {
  expect_reason({done(100, Verb::put, "a"), done(200, Verb::put, "b", Status::unknown),
                 done(300, Verb::get, "b"), done(400, Verb::get, "a")},
                4,
                "A stale read: the get found \"a\", but get k (history.jsonl:3) had found \"b\" "
                "before it began, and nothing writes that value between the two.");
}

BOOST_AUTO_TEST_CASE(a_write_is_not_called_lost_if_a_later_read_finds_it) {
  std::vector history{done(100, Verb::put, "a"), done(200, Verb::get, "", Status::not_found)};
  const std::string rest =
      ": the get found no key, but put k a (history.jsonl:1) was acknowledged before it began, "
      "and nothing deletes the key between the two.";
  expect_reason(history, 2, "A lost write" + rest);
  history.push_back(done(300, Verb::get, "a"));
  expect_reason(history, 2, "A stale read" + rest);
}

BOOST_AUTO_TEST_CASE(a_value_without_a_source_was_never_written_or_refused_or_written_later) {
  const Operation read = done(200, Verb::get, "a");
  expect_reason({read}, 1,
                "A value that was never written: the get found \"a\", but no other operation "
                "writes that value in time.");
  expect_reason(
      {done(100, Verb::put, "a", Status::aborted), read}, 2,
      "A read of a refused write: the get found \"a\", but put k a (history.jsonl:1) was "
      "answered aborted, so it was not done, and nothing else writes that value in time.");
  expect_reason({read, done(300, Verb::put, "a")}, 1,
                "A read before its write: the get found \"a\", but the first operation that writes "
                "that value, put k a (history.jsonl:2), began after this answer.");
}

BOOST_AUTO_TEST_CASE(a_cas_can_succeed_or_fail_wrongly) {
  expect_reason({done(100, Verb::put, "a"), swapped(200, "a", "b"), swapped(202, "a", "c")}, 3,
                "A cas that could not succeed: the cas found \"a\", but so did cas k a b "
                "(history.jsonl:2), and only one operation writes that value in time.");
  expect_reason(
      {done(100, Verb::put, "a"), swapped(200, "a", "b", Status::conflict)}, 2,
      "A cas that could not fail in this way: the cas found another value than \"a\", but "
      "no other operation writes another value in time.");
}

BOOST_AUTO_TEST_CASE(the_wrong_answer_is_the_first_that_the_whole_history_cannot_explain) {
  std::seed_seq seed{1};
  std::mt19937 random{seed};
  const auto value = [&random] { return std::string(1, static_cast<char>('a' + random() % 3)); };
  constexpr std::array results{Status::ok, Status::ok, Status::ok, Status::unknown,
                               Status::aborted};
  std::size_t proofs = 0;
  for (int round = 0; round < 2000; ++round) {
    std::vector<Operation> history;
    for (std::int64_t i = 0; i < 7; ++i) {
      constexpr std::array verbs{Verb::put, Verb::put, Verb::get, Verb::erase,
                                 Verb::compare_and_set};
      const Verb verb = verbs.at(random() % verbs.size());
      history.push_back(done(10 * i, verb, value(), results.at(random() % results.size()),
                             1 + i + 10 * static_cast<std::int64_t>(random() % 3)));
      history.back().expected = value();
    }
    const CheckResult result = check_history(history);
    if (result.verdict != Verdict::not_linearizable) {
      continue;
    }
    ++proofs;
    const Proof proof = prove(history, result.counterexample);
    const HistoryTime at = proof.operations.at(proof.wrong).returned;
    const HistoryTime before = at - std::chrono::nanoseconds{1};
    BOOST_REQUIRE_MESSAGE(check_history(known_at(history, at)).verdict == Verdict::not_linearizable,
                          describe(history) << proof.text);
    BOOST_REQUIRE_MESSAGE(check_history(known_at(history, before)).verdict == Verdict::linearizable,
                          describe(history) << proof.text);
    for (const Operation& shown : proof.operations) {
      BOOST_REQUIRE(std::ranges::contains(history, shown));
    }
  }
  BOOST_TEST(proofs > 500U);
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::checker
