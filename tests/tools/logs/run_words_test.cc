// Tests that the advice about a run follows from its numbers.
#include "tools/logs/compare/run_words.h"

#include <boost/test/unit_test.hpp>

namespace kv::logs {
namespace {

/// Returns the row of a linearizable run with three replicas and two seconds of faults.
Row replicated(double without_writes_s) {
  Row row{.name = "phase5_raft", .operations = 10};
  row.has_replicas = true;
  row.troubled_s = 2;
  row.outages_with_writes = row.outages_survived = 1;
  row.wrote_without_replica = row.read_after_crash = true;
  row.without_writes_s = without_writes_s;
  row.linearizable.verdict = Verdict::yes;
  return row;
}

bool says(const Advice& advice, std::string_view trust, std::string_view because) {
  return advice.trust.contains(trust) && advice.because.contains(because);
}

}  // namespace

BOOST_AUTO_TEST_SUITE(tools_run_words)

BOOST_AUTO_TEST_CASE(the_advice_depends_on_whether_writes_continued_during_an_outage) {
  BOOST_TEST(says(advice_of(replicated(1.4)), "must stay writable", "waited for 1.4 s"));
  Row waits = replicated(1.0);
  waits.outages_survived = 0;
  BOOST_TEST(says(advice_of(waits), "if writing may wait", "writes were impossible for 1.0 s"));
  waits.outages_with_writes = 0;
  BOOST_TEST(says(advice_of(waits), "nothing yet", "no other replica was asked to write"));
}

BOOST_AUTO_TEST_CASE(a_run_without_faults_or_without_a_verdict_gets_no_recommendation) {
  Row calm = replicated(0);
  calm.troubled_s = 0;
  calm.outages_with_writes = calm.outages_survived = 0;
  BOOST_TEST(says(advice_of(calm), "nothing yet", "Nothing failed"));
  Row silent = replicated(0);
  for (const Verdict verdict : {Verdict::cannot_tell, Verdict::nothing_to_judge}) {
    silent.linearizable.verdict = verdict;
    BOOST_TEST(says(advice_of(silent), "nothing yet", "don't show whether"));
  }
}

// After a wrong answer, a crashed single server is still recommended for caches. A cluster with
// replicas is recommended for nothing.
BOOST_AUTO_TEST_CASE(
    after_a_crash_loses_data_only_a_single_server_is_still_recommended_for_caches) {
  Row one = replicated(1.5);
  one.has_replicas = false;
  BOOST_TEST(says(advice_of(one), "one process", "no copy"));
  one.linearizable.verdict = Verdict::no;
  one.went_down = true;
  BOOST_TEST(says(advice_of(one), "caches", "forgot what it had acknowledged"));
  Row many = replicated(0);
  many.went_down = true;
  many.linearizable.verdict = Verdict::no;
  BOOST_TEST(says(advice_of(many), "nothing", "no fault excuses"));
}

BOOST_AUTO_TEST_CASE(the_numbers_of_a_run_are_formatted_as_one_line) {
  Row row = replicated(3.04);
  row.writes = {.answered = 1, .per_second = 5067.4, .p99_us = 7150};
  row.reads = {.answered = 1, .per_second = 0.5, .p99_us = 300};
  row.retried = 4;
  row.messages_per_write = 8;
  row.syncs_per_write = 2.5;
  row.without_reads_s = 0.5;
  row.unavailable = 7;
  row.unknown = 2;
  BOOST_TEST(figures_of(row) ==
             "5067 writes a second, 99 % within 7.2 ms · 0.5 reads a second, 99 % within 0.3 ms · "
             "8.0 messages and 2.5 forced writes a "
             "write · stood still: writes 3.0 s, reads 0.5 s · 4 aborted and retried · 7 refused, "
             "2 ended unknown");
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::logs
