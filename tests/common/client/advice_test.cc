#include "common/client/advice.h"

#include <boost/test/unit_test.hpp>

namespace kv::client {

BOOST_AUTO_TEST_SUITE(client_advice)

BOOST_AUTO_TEST_CASE(only_the_rpc_client_says_that_phase_1_has_no_rpc) {
  for (const auto advice : {advice_no_listener, advice_no_greeting}) {
    for (const char* const server : {"127.0.0.1:7111", "127.0.0.1:1111"}) {
      BOOST_TEST(advice(Protocol::rpc, server).contains("Phase 1 has no RPC"));
      BOOST_TEST(!advice(Protocol::tcp, server).contains("Phase 1"));
    }
  }
}

BOOST_AUTO_TEST_CASE(the_default_port_of_another_client_is_named) {
  BOOST_TEST(advice_no_listener(Protocol::udp, "127.0.0.1:1111") ==
             "Nothing listens there for UDP: check the port (1111 is for tcp_client: try 5555), "
             "or start a server (make run, quintet ctl restart)");
}

BOOST_AUTO_TEST_CASE(only_a_silent_server_of_phases_3_to_5_is_said_to_wait_for_replicas) {
  for (const Protocol protocol : {Protocol::tcp, Protocol::udp, Protocol::rpc}) {
    BOOST_TEST(
        advice_silent(protocol, "host:9")
            .starts_with("host:9 is busy or silent, perhaps paused (fg, quintet ctl resume), "
                         "or in phases 3-5 awaits replicas (quintet ctl status)"));
  }
  BOOST_TEST(advice_silent(Protocol::tcp, "127.0.0.1:1111").size() <= 130U);
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::client
