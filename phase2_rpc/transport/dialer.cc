#include "phase2_rpc/transport/dialer.h"

#include <algorithm>
#include <cstring>
#include <deque>
#include <string>
#include <utility>

#include <boost/asio/steady_timer.hpp>

#include "common/core/bounded_time.h"
#include "common/core/check.h"
#include "common/os/sockets/self_connection.h"
#include "phase2_rpc/transport/open_socket.h"

namespace kv::rpc {

using boost::asio::ip::tcp;
using boost::system::error_code;

namespace {

/// Opens a socket that sends without delay. The kernel may give it the port of a server that is
/// down. With SO_REUSEADDR that server can still start, also while the socket is in TIME_WAIT.
error_code open_to_connect(tcp::socket& socket, const tcp& protocol) {
  error_code error;
  open_socket(socket, protocol, error);
  if (!error) {
    socket.set_option(boost::asio::socket_base::reuse_address{true}, error);
  }
  if (!error) {
    socket.set_option(tcp::no_delay{true}, error);
  }
  return error;
}

host::SocketAddress as_socket_address(const tcp::endpoint& endpoint) {
  host::SocketAddress address{.length = static_cast<socklen_t>(endpoint.size())};
  std::memcpy(&address.storage, endpoint.data(), endpoint.size());
  return address;
}

}  // namespace

/// Its destruction closes the socket and stops the timer.
struct Dialer::Dial {
  Dial(boost::asio::io_context& loop, Done its_done)
      : socket(loop), timer(loop), done(std::move(its_done)) {}

  tcp::socket socket;
  boost::asio::steady_timer timer;
  std::deque<tcp::endpoint> untried;
  Done done;
};

/// The loop may call a handler after its dial has ended, even after the dialer is gone.
template <typename Handler>
auto Dialer::unless_ended(Handler handler) const {
  return [dial = std::weak_ptr{dial_}, handler = std::move(handler)](const auto&... results) {
    if (!dial.expired()) {
      handler(results...);
    }
  };
}

void Dialer::dial(const Plan& plan, Done done) {
  check(dial_ == nullptr && plan.addresses_max > 0);
  dial_ = std::make_shared<Dial>(loop_, std::move(done));
  names_.start(plan.server, unless_ended([this, plan](const std::vector<tcp::endpoint>& addresses,
                                                      const std::string& why) {
                 address_count_ = addresses.size();
                 addresses.empty() ? finish(Error{why}) : on_found(plan, addresses);
               }));
}

void Dialer::cancel() {
  names_.cancel();
  dial_.reset();
}

void Dialer::on_found(const Plan& plan, const std::vector<tcp::endpoint>& addresses) {
  for (std::size_t i = 0; i < std::min(addresses.size(), plan.addresses_max); ++i) {
    dial_->untried.push_back(addresses[(plan.first_address + i) % addresses.size()]);
  }
  if (plan.timeout) {
    dial_->timer.expires_after(bounded(*plan.timeout));
    dial_->timer.async_wait(unless_ended([this](error_code) { finish(Error{why_no_connection}); }));
  }
  connect_next();
}

void Dialer::connect_next() {
  const tcp::endpoint address = dial_->untried.front();
  dial_->untried.pop_front();
  if (const error_code error = open_to_connect(dial_->socket, address.protocol())) {
    on_address_failed(error);
    return;
  }
  dial_->socket.async_connect(
      address, unless_ended([this, address](error_code error) { on_connect(address, error); }));
}

void Dialer::on_connect(const tcp::endpoint& address, error_code error) {
  if (error) {
    on_address_failed(error);
  } else if (host::reset_if_self_connected(dial_->socket.native_handle(),
                                           as_socket_address(address))) {
    on_address_failed(boost::asio::error::connection_refused);
  } else {
    finish(
        Connected{.socket = std::move(dial_->socket), .is_last_address = dial_->untried.empty()});
  }
}

void Dialer::on_address_failed(error_code error) {
  error_code ignored;  // it is closed in any case
  dial_->socket.close(ignored);
  if (dial_->untried.empty()) {
    finish(Error{.message = error.message(), .code = error});
  } else {
    connect_next();
  }
}

/// The dial ends first, because `done` may start the next one.
void Dialer::finish(Result<Connected> dialed) {
  const Done done = std::move(dial_->done);
  dial_.reset();
  done(std::move(dialed));
}

}  // namespace kv::rpc
