// Looks up a server's name without blocking the loop. Only for files that include Asio.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>

#include "common/os/sockets/address.h"

namespace kv::rpc {

/// A thread waits for the name server, possibly for seconds. Neither other look-ups nor the loop's
/// end wait for it. There is at most one thread for each name; another look-up of the same name
/// shares it. Use it from the loop's thread, and destroy it before the loop.
class NameLookup {
 public:
  /// The addresses in the order in which to try them; or none, with the reason. While a name has
  /// the same addresses, their order stays, even if the name server rotates them. So a caller that
  /// begins with another one each time gets to all of them.
  using Found = std::function<void(const std::vector<boost::asio::ip::tcp::endpoint>& addresses,
                                   const std::string& why)>;

  explicit NameLookup(boost::asio::io_context& loop) : loop_(loop) {}
  NameLookup(const NameLookup&) = delete;
  NameLookup& operator=(const NameLookup&) = delete;
  ~NameLookup();

  /// Calls `found` once: during this call if the host is an address, otherwise later, on the loop.
  /// After cancel() it is called without addresses. Only one look-up at a time.
  void start(const host::Endpoint& endpoint, Found found);
  void cancel();

 private:
  struct Search;

  boost::asio::io_context& loop_;
  std::vector<std::shared_ptr<Search>> searches_;  // one for each name
};

}  // namespace kv::rpc
