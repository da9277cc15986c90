#include "common/os/sockets/send_progress.h"

#include <netinet/in.h>
#include <sys/socket.h>

#include <vector>

#include <boost/test/unit_test.hpp>

#include "common/os/clock.h"
#include "common/os/process/descriptor.h"

namespace kv::host {
namespace {

/// Two ends of a connection over loopback.
struct Connection {
  Connection() {
    const Descriptor listening{::socket(AF_INET, SOCK_STREAM, 0)};
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof address;
    auto* const any = reinterpret_cast<sockaddr*>(&address);
    BOOST_REQUIRE(::bind(listening.number(), any, size) == 0);
    BOOST_REQUIRE(::listen(listening.number(), 1) == 0);
    BOOST_REQUIRE(::getsockname(listening.number(), any, &size) == 0);
    BOOST_REQUIRE(::connect(near.number(), any, size) == 0);
    far = Descriptor{::accept(listening.number(), nullptr, nullptr)};
  }

  /// Until the kernel accepts no more.
  void fill() const {
    const std::vector<char> bytes(1 << 20);
    while (::send(near.number(), bytes.data(), bytes.size(), MSG_DONTWAIT) > 0) {
    }
  }
  void read_some() const {
    std::vector<char> bytes(1 << 16);
    BOOST_REQUIRE(::recv(far.number(), bytes.data(), bytes.size(), 0) > 0);
  }

  Descriptor near{::socket(AF_INET, SOCK_STREAM, 0)};
  Descriptor far;
};

}  // namespace

BOOST_AUTO_TEST_SUITE(common_host_send_progress)

BOOST_AUTO_TEST_CASE(a_backlog_gets_on_while_the_other_side_reads_and_no_longer) {
  const Connection connection;
  SendProgress progress;
  Instant now{std::chrono::hours{1}};
  const auto look = [&](Duration later) {
    now += later;
    progress.look(connection.near.number(), now);
    return progress.gets_on();
  };
  BOOST_TEST(!look({}));  // nothing was sent
  connection.fill();
  BOOST_TEST(look(std::chrono::seconds{1}));
  const Instant arrived = now;
  BOOST_TEST(look(SendProgress::gulp_interval_max / 2));
  BOOST_TEST(!look(SendProgress::gulp_interval_max / 2));
  BOOST_TEST((progress.arrived_at() == arrived));
  do {
    connection.read_some();
  } while (!look(std::chrono::milliseconds{1}));
  BOOST_TEST((progress.arrived_at() == now));
  BOOST_TEST((progress.unacknowledged() < std::chrono::seconds{1}));
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::host
