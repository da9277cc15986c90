#include "tools/load/clients/load_socket.h"

#include <boost/test/unit_test.hpp>

#include "tests/server/door_world.h"

namespace kv::load {
BOOST_AUTO_TEST_SUITE(tools_load_socket)

BOOST_AUTO_TEST_CASE(of_a_names_addresses_the_one_that_is_served_is_taken) {
  const server::DoorWorld world;  // on 127.0.0.1; localhost is ::1 too, where there is IPv6
  for (const Transport transport : {Transport::tcp, Transport::udp}) {
    const auto& address = transport == Transport::tcp ? world.door->tcp() : world.door->udp();
    const Target target{.transport = transport,
                        .endpoints = {{.host = "localhost", .port = address.port(), .off = false}}};
    const auto found = resolve_all(target);
    BOOST_REQUIRE(found.has_value());
    BOOST_TEST(to_text(found->at(0)) == to_text(address));
  }
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::load
