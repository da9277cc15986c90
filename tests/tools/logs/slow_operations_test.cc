// Tests which operations SlowOperations keeps.
#include "tools/logs/slow_operations.h"

#include <boost/test/unit_test.hpp>

namespace kv::logs {
BOOST_AUTO_TEST_SUITE(tools_slow_operations)

BOOST_AUTO_TEST_CASE(the_slowest_operations_and_the_earliest_failed_operations_are_kept) {
  SlowOperations slow;
  for (std::uint64_t i = 1; i <= 1000; ++i) {
    const bool failed = i % 2 == 0;
    const Finished finished{.status = failed ? Status::unavailable : Status::ok,
                            .call = static_cast<Micros>(i),
                            .end = static_cast<Micros>(i),
                            .latency_ns = i * 7919 % 1000};
    slow.add(finished, "", {});
  }
  const std::vector<Notable> all = slow.all();
  BOOST_TEST(all.size() == SlowOperations::slowest_max + SlowOperations::failed_max);
  std::uint64_t fastest = UINT64_MAX;
  for (const Notable& each : all) {
    if (each.status == Status::ok) {
      fastest = std::min(fastest, each.latency_ns);
    } else {
      BOOST_TEST(each.call <= 200);
    }
  }
  // Only every second operation succeeded, so the kept latencies are 2 ns apart.
  BOOST_TEST(fastest == 1000 - 2 * SlowOperations::slowest_max + 1);
}

BOOST_AUTO_TEST_CASE(only_operations_that_overlap_the_requested_interval_are_kept) {
  const auto wants = [](Micros call, std::optional<Micros> end, const std::string& op = "") {
    SlowOperations slow;
    slow.look_for({20, 30}, op);
    slow.add({.status = Status::ok, .call = call, .end = end}, "c.1", {});
    return !slow.all().empty();
  };
  BOOST_TEST(wants(10, 20));
  BOOST_TEST(wants(30, 40));
  BOOST_TEST(wants(10, std::nullopt));
  BOOST_TEST(!wants(10, 19));
  BOOST_TEST(!wants(31, 40));
  BOOST_TEST(!wants(20, 30, "c.2"));
}

BOOST_AUTO_TEST_CASE(the_trace_command_quotes_its_arguments_for_a_shell) {
  BOOST_TEST(trace_command_for("logs/a", "c.7") == "quintet trace logs/a --op=c.7");
  BOOST_TEST(trace_command_for("my logs", "$(x)") == "quintet trace 'my logs' --op='$(x)'");
  BOOST_TEST(trace_command_for("it's", "1") == R"(quintet trace 'it'\''s' --op=1)");
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::logs
