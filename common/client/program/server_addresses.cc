#include "common/client/program/server_addresses.h"

#include <algorithm>

#include "common/os/clock.h"

namespace kv::client {

ServerAddresses::ServerAddresses(host::Endpoint server, int socket_type)
    : name_(std::move(server)),
      socket_type_(socket_type),
      search_(std::in_place, *name_, socket_type) {}

void ServerAddresses::await_first(Instant deadline, int stop) {
  await_search(deadline, stop);
  fresh_until_ = host::run_now() + first_trusted;
}

void ServerAddresses::refresh(CallDeadline& deadline) {
  const Instant now = host::run_now();
  await_search(now, -1);
  if (now < std::exchange(fresh_until_, {}) && !has_failed()) {
    return;
  }
  if (name_ && !search_) {
    search_.emplace(*name_, socket_type_);
  }
  const Duration left = deadline.at() - now;
  await_search(now + (addresses_.empty() ? left : left / 4), deadline.stop());
}

void ServerAddresses::rotate() {
  if (!addresses_.empty()) {
    std::rotate(addresses_.begin(), addresses_.begin() + 1, addresses_.end());
  }
}

void ServerAddresses::await_search(Instant deadline, int stop) {
  if (!search_) {
    return;
  }
  const bool done = search_->wait(deadline, stop);
  why_ = search_->why();
  if (!done) {
    return;
  }
  std::vector<host::SocketAddress> found = search_->addresses();
  search_.reset();
  if (found.empty()) {
    return;
  }
  const std::string first = addresses_.empty() ? "" : to_text(addresses_.front());
  const auto is_first = [&first](const auto& address) { return to_text(address) == first; };
  std::rotate(found.begin(), std::ranges::find_if(found, is_first), found.end());
  addresses_ = std::move(found);
}

}  // namespace kv::client
