// A link that carries few bytes at a time to a server, and everything back.
#pragma once

#include <array>
#include <chrono>
#include <condition_variable>
#include <mutex>
#include <thread>
#include <vector>

#include <boost/asio/buffer.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/write.hpp>

#include "common/os/sockets/address.h"

namespace kv::rpc {

/// For one connection. It carries `bytes` every 10 ms.
class SlowLink {
 public:
  SlowLink(const host::Endpoint& server, std::size_t bytes) : server_(server), some_(bytes) {
    acceptor_.open(tcp::v4());
    acceptor_.set_option(
        tcp::acceptor::receive_buffer_size{64 * 1024});  // few bytes are on their way
    acceptor_.bind({boost::asio::ip::make_address("127.0.0.1"), 0});
    acceptor_.listen();
    thread_ = std::thread{[this] { carry(); }};
  }
  SlowLink(const SlowLink&) = delete;
  SlowLink& operator=(const SlowLink&) = delete;
  ~SlowLink() {
    {
      const std::lock_guard lock{mutex_};
      done_ = true;
    }
    changed_.notify_all();
    tcp::socket{loop_}.connect(acceptor_.local_endpoint());  // wakes accept()
    thread_.join();
  }

  host::Endpoint address() const {
    return {.host = "127.0.0.1", .port = acceptor_.local_endpoint().port()};
  }

 private:
  using tcp = boost::asio::ip::tcp;

  void carry() {
    tcp::socket client = acceptor_.accept();
    tcp::socket server{loop_};
    server.connect({boost::asio::ip::make_address(server_.host), server_.port});
    client.non_blocking(true);
    server.non_blocking(true);
    std::unique_lock lock{mutex_};
    while (!changed_.wait_for(lock, std::chrono::milliseconds{10}, [this] { return done_; })) {
      pass(client, server);
      pass(server, client);
    }
  }
  void pass(tcp::socket& from, tcp::socket& to) {
    boost::system::error_code none;
    const std::size_t count = from.read_some(boost::asio::buffer(some_), none);
    boost::asio::write(to, boost::asio::buffer(some_, count), none);
  }

  const host::Endpoint server_;
  std::vector<char> some_;
  boost::asio::io_context loop_;
  tcp::acceptor acceptor_{loop_};
  std::mutex mutex_;  // guards done_
  std::condition_variable changed_;
  bool done_ = false;
  std::thread thread_;
};

}  // namespace kv::rpc
