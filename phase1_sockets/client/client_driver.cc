#include "phase1_sockets/client/client_driver.h"

#include <sys/socket.h>

#include <cerrno>
#include <utility>

namespace kv::sockets {

Result<> ClientDriver::connect(const host::SocketAddress& to, const client::ClientAccess& access,
                               std::string_view dialed) {
  close();
  drop_input();
  channel_.reset();
  if (Result<> allowed = access.may_reach(to); !allowed) {
    return allowed;
  }
  auto connecting = client::begin_connect(to, is_stream() ? SOCK_STREAM : SOCK_DGRAM);
  if (!connecting) {
    return connecting.error();
  }
  socket_ = std::move(*connecting);
  if (!access.is_plain()) {
    channel_ = std::make_unique<ClientChannel>(socket_.number(), access, dialed,
                                               ClientChannel::Dialect::line);
  }
  return {};
}

Result<> ClientDriver::start(const Command& command, Ids ids) {
  rewind();
  if (ids == Ids::sent) {
    return codec_.encode(command, request_);
  }
  Command bare = command;
  bare.origin = {};
  return codec_.encode(bare, request_);
}

Result<> ClientDriver::send_through_channel() {
  while (sent_bytes_ < request_.size()) {
    const Result<std::size_t> count = channel_->send(ByteView{request_}.substr(sent_bytes_));
    if (!count) {
      return count.error();
    }
    if (*count == 0) {
      break;
    }
    sent_bytes_ += *count;
  }
  return {};
}

Result<> ClientDriver::send() {
  if (channel_) {
    return send_through_channel();
  }
  while (sent_bytes_ < request_.size()) {
    const ByteView rest = ByteView{request_}.substr(sent_bytes_);
    const ssize_t count = ::send(socket_.number(), rest.data(), rest.size(), MSG_NOSIGNAL);
    if (count < 0) {
      return errno == EAGAIN || errno == EINTR ? Result<>{} : client::socket_error(errno);
    }
    sent_bytes_ += static_cast<std::size_t>(count);
  }
  return {};
}

ClientDriver::Sent ClientDriver::sent() const {
  if (sent_bytes_ == 0) {
    return Sent::nothing;
  }
  return sent_bytes_ < request_.size() ? Sent::part : Sent::all;
}

Result<bool> ClientDriver::receive() {
  if (channel_) {
    Bytes plain;
    Result<bool> received = channel_->receive(plain);
    codec_.feed(plain);
    return received;
  }
  char buffer[64 * 1024];  // no datagram is larger
  const ssize_t count = ::recv(socket_.number(), buffer, sizeof buffer, 0);
  if (count < 0 && (errno == EAGAIN || errno == EINTR)) {
    return false;
  }
  if (count < 0) {
    return client::socket_error(errno);
  }
  if (count == 0 && is_stream()) {
    return Error{"the server closed it"};
  }
  codec_.feed({buffer, static_cast<std::size_t>(count)});
  return true;
}

}  // namespace kv::sockets
