// A server of one client that does nothing by itself: it never answers, and never hangs up.
#pragma once

#include <array>
#include <chrono>
#include <vector>

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/write.hpp>
#include <boost/test/unit_test.hpp>

#include "common/wire/fields.h"
#include "phase2_rpc/client/rpc_client.h"
#include "phase2_rpc/rpc_frame.h"
#include "tests/eventually.h"

namespace kv::rpc {

class ScriptedServer {
 public:
  /// For a client that comes here, and never gives up on a silent server.
  RpcClient::Options client_options() const {
    RpcClient::Options options{
        .servers = {{.host = "127.0.0.1", .port = acceptor_.local_endpoint().port()}}};
    options.core.keep_alive.silence_max = std::chrono::hours{24};
    return options;
  }

  /// Waits for the client, and says hello.
  void accept() {
    acceptor_.accept(socket_);
    socket_.set_option(tcp::no_delay{true});
    say(FrameType::hello, {0},
        wire::encode(Hello{.calls_in_flight_max = 1'000, .bytes_in_flight_max = 1 << 24}));
  }

  /// Waits for so many requests, and returns their IDs.
  std::vector<CallId> hear_requests(std::size_t count) {
    std::vector<CallId> ids;
    std::array<char, 4096> some{};
    while (ids.size() < count) {
      const std::size_t bytes = socket_.read_some(boost::asio::buffer(some));
      BOOST_REQUIRE(stream_.feed({some.data(), bytes}, [&](const Frame& frame) {
        if (frame.header.type == FrameType::request) {
          ids.push_back(frame.header.id);
        }
      }));
    }
    return ids;
  }

  /// Sends a frame for each ID, all in one write.
  void say(FrameType type, const std::vector<CallId>& ids = {0}, ByteView body = {}) {
    Bytes frames;
    for (const CallId id : ids) {
      append_frame(frames, {.type = type, .id = id}, {}, body);
    }
    boost::asio::write(socket_, boost::asio::buffer(frames));
  }

  bool has_unread_bytes() const { return socket_.available() > 0; }

  /// True if the client ends the connection in order.
  bool hears_the_end() {
    socket_.non_blocking(true);
    return eventually([this] {
      std::array<char, 4096> some{};
      boost::system::error_code error;
      socket_.read_some(boost::asio::buffer(some), error);
      return error == boost::asio::error::eof;
    });
  }

 private:
  using tcp = boost::asio::ip::tcp;

  boost::asio::io_context loop_;
  tcp::acceptor acceptor_{loop_, {boost::asio::ip::make_address("127.0.0.1"), 0}};
  tcp::socket socket_{loop_};
  FrameStream stream_;
};

}  // namespace kv::rpc
