#include "phase1_sockets/tcp/connection_read_ahead.h"

#include <string>

#include "common/wire/logfmt.h"
#include "phase1_sockets/connection.h"

namespace kv::sockets {

ReadAhead::ReadAhead(Connection& connection)
    : connection_(connection),
      retry_(*connection.context_.loop, [this] { connection_.context_.loop->again(connection_); }) {
}

ReadAhead::~ReadAhead() {
  *connection_.home_.read_ahead_bytes -= blocks_.size() * block_bytes;
}

void ReadAhead::read() {
  const ConnectionHome& home = connection_.home_;
  if (is_full() || tls_has_replied_) {
    return;
  }
  lacks_shared_space_ = *home.read_ahead_bytes + read_bytes_max > home.limits.read_ahead_bytes_max;
  if (lacks_shared_space_) {
    return retry_.arm(retry_interval);
  }
  keep(connection_.receive_plain());
  if (connection_.tls_) {  // TLS refuses each renegotiation, and that output needs a limit too
    const std::size_t before = connection_.unsent_.size();
    connection_.tls_->pipe.take_output(connection_.unsent_);
    tls_has_replied_ = connection_.unsent_.size() > before;
  }
}

void ReadAhead::keep(ByteView bytes) {
  constexpr std::size_t capacity = block_bytes - 1;  // a string ends with NUL
  bytes_ += bytes.size();
  while (!bytes.empty()) {
    if (blocks_.empty() || blocks_.back().size() == capacity) {
      blocks_.emplace_back().reserve(capacity);
      *connection_.home_.read_ahead_bytes += block_bytes;
    }
    const ByteView part = bytes.substr(0, capacity - blocks_.back().size());
    blocks_.back() += part;
    bytes.remove_prefix(part.size());
  }
}

ByteView ReadAhead::take() {
  char* const buffer = connection_.context_.input.get();
  std::size_t taken = 0;
  while (!blocks_.empty() && taken + block_bytes <= read_bytes_max) {
    taken += blocks_.front().copy(buffer + taken, block_bytes);
    blocks_.pop_front();
    *connection_.home_.read_ahead_bytes -= block_bytes;
  }
  bytes_ -= taken;
  return {buffer, taken};
}

void ReadAhead::warn_of_limit() const {
  if ((!is_full() && !lacks_shared_space_) || unread_bytes(connection_.socket_.number()) == 0) {
    return;
  }
  const std::string limit = is_full() ? "the limit of " +
                                            std::to_string(TcpLimits::pipeline_bytes_max >> 20) +
                                            " MiB for one connection"
                                      : "--read-ahead-max, the limit for all connections";
  wire::LogFields line;
  line.add("event", "read_ahead_full").add("connection", connection_.id_);
  line.add("from", connection_.peer_).add("bytes", bytes_);
  line.add("why", "the client reads no answers, and its waiting requests have reached " + limit);
  connection_.context_.log.write(Level::warn, line.text());
}

}  // namespace kv::sockets
