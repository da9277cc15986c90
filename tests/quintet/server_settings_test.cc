// How a Node's options and its `flags` combine.
#include "quintet/server_settings.h"

#include <boost/test/unit_test.hpp>

namespace quintet {

BOOST_AUTO_TEST_SUITE(quintet_server_settings)

BOOST_AUTO_TEST_CASE(the_peers_in_flags_are_joined_and_replace_those_of_the_options) {
  Options options{.data = "data"};
  options.peers = {{1, "127.0.0.1:1"}, {2, "127.0.0.1:2"}, {3, "127.0.0.1:3"}};
  options.flags = {"--peers", "1=127.0.0.1:1", "--peers=4=127.0.0.1:4"};
  const auto settings = settings_of(options, Purpose::found);
  BOOST_REQUIRE(settings.has_value());
  BOOST_REQUIRE(settings->flags.server.peers.size() == 2U);
  BOOST_TEST(settings->flags.server.peers.back().node.value == 4U);
}

BOOST_AUTO_TEST_CASE(disk_max_becomes_the_flag_and_is_checked_like_it) {
  const auto settings = settings_of({.data = "data", .disk_max = 1 << 30}, Purpose::serve);
  BOOST_REQUIRE(settings.has_value());
  BOOST_TEST(settings->flags.disk_max.value == 1U << 30);
  const auto tiny = settings_of({.data = "data", .disk_max = 100}, Purpose::serve);
  BOOST_TEST((!tiny && tiny.error().message.contains("--disk-max")));
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace quintet
