// A TCP port for a test that needs it at two addresses, or again after a restart.
#pragma once

#include <sys/socket.h>

#include <cstdint>
#include <string>
#include <utility>

#include <boost/test/unit_test.hpp>

#include "common/os/process/descriptor.h"
#include "common/os/sockets/address.h"
#include "tests/must.h"

namespace kv::rpc {

/// No other program gets the port, at any IPv4 address. A server can still listen on it.
class HeldPort {
 public:
  HeldPort() : socket_(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
    const int yes = 1;
    ::setsockopt(socket_.number(), SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes);
    const auto all = must(host::resolve({.host = "0.0.0.0"}, SOCK_STREAM, host::Purpose::listen));
    BOOST_REQUIRE(::bind(socket_.number(), all.front().get(), all.front().length) == 0);
  }
  std::uint16_t number() const { return host::address_of(socket_.number()).port(); }
  host::Endpoint endpoint(std::string host = "127.0.0.1") const {
    return {.host = std::move(host), .port = number()};
  }

 private:
  host::Descriptor socket_;
};

}  // namespace kv::rpc
