// Tests the commands that the host refuses before its Replica sees them.
#include <boost/test/unit_test.hpp>

#include "tests/common/replica/running_host.h"

namespace kv {

BOOST_AUTO_TEST_SUITE(host_replica_host_limits)

BOOST_AUTO_TEST_CASE(a_command_that_exceeds_the_maximum_command_size_is_refused_as_a_bad_request) {
  host::MemoryDisk disk;
  Running running{disk};
  BOOST_REQUIRE(running.start(std::make_unique<sim::JournalingReplica>(), running.options()));
  const Command swap{
      .verb = Verb::compare_and_set, .key = "k", .expected = Bytes(command_bytes_max, 'x')};
  BOOST_TEST((running.ask(swap).status == Status::bad_request));
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv
