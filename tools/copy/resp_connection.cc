#include "tools/copy/resp_connection.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <string>
#include <utility>

#include "common/os/clock.h"
#include "tools/copy/safe_text.h"

namespace kv::copy {
namespace {

Error socket_failure(const std::string& what, int error) {
  return {what + ": " + std::strerror(error), {error, std::generic_category()}};
}

}  // namespace

Result<> RespConnection::open(const host::Endpoint& endpoint, const host::TlsFiles& tls,
                              bool guards_password) {
  if (tls.wanted()) {
    const auto context = host::open_tls(tls, host::TlsSide::client);
    if (!context) {
      return Error{"cannot be called: " + context.error().message};
    }
    tls_context_ = *context;
    tls_ = std::make_unique<host::TlsPipe>(*tls_context_, host::TlsSide::client, endpoint.host);
  }
  host::AddressSearch search{endpoint, SOCK_STREAM};
  search.wait(host::run_now() + timeout_, -1);
  Result<> connected = Error{"cannot be reached: " + search.why()};
  for (const host::SocketAddress& address : search.addresses()) {
    if (guards_password && !tls.wanted() && !host::is_loopback(address)) {
      return Error{
          "would get the password in plain over the network: write rediss://, or give --insecure"};
    }
    connected = connect_to(address);
    if (connected) {
      break;
    }
  }
  return connected;
}

Result<> RespConnection::connect_to(const host::SocketAddress& address) {
  socket_ =
      host::Descriptor{::socket(address.family(), SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0)};
  if (!socket_.open() ||
      (::connect(socket_.number(), address.get(), address.length) != 0 && errno != EINPROGRESS)) {
    const int error = errno;
    return socket_failure("cannot be reached", error);
  }
  if (const auto ready = wait(POLLOUT, host::run_now() + timeout_); !ready) {
    return ready.error();
  }
  int error = 0;
  socklen_t length = sizeof error;
  ::getsockopt(socket_.number(), SOL_SOCKET, SO_ERROR, &error, &length);
  const int on = 1;
  ::setsockopt(socket_.number(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  return error == 0 ? Result<>{} : socket_failure("cannot be reached", error);
}

Result<RespAnswers> RespConnection::exchange(const Requests& requests) {
  if (!socket_.open()) {
    return Error{"is not connected"};
  }
  RespAnswerReader reader;
  Result<> pumped = pump(requests, reader);
  RespAnswers& answers = reader.answers();
  if (pumped && answers.size() > requests.count()) {
    pumped = Error{"sends more answers than it got requests"};
  }
  if (pumped) {
    return std::move(answers);
  }
  socket_.close();
  const bool said_why = !answers.empty() && answers.back().is_error();
  return Error{pumped.error().message +
               (said_why ? ", after the answer " + safe_text(answers.back().text) : "")};
}

/// It reads while it writes, because a server stops reading while its answers wait.
Result<> RespConnection::pump(const Requests& requests, RespAnswerReader& reader) {
  ByteView plain = requests.bytes();
  Bytes out;
  std::size_t sent = 0;
  Instant deadline = host::run_now() + timeout_;
  while (reader.answers().size() < requests.count()) {
    if (!tls_) {
      out += std::exchange(plain, {});
    } else if (const auto sealed =
                   tls_->encrypt(tls_->established() ? std::exchange(plain, {}) : "", out);
               !sealed) {
      return Error{"fails in " + sealed.error().message};
    }
    const auto ready = wait(sent < out.size() ? POLLIN | POLLOUT : POLLIN, deadline);
    if (!ready) {
      return ready.error();
    }
    if (*ready == POLLOUT) {
      // After a failure the next poll reports the end, and the server's last words are read first.
      const ssize_t count =
          ::send(socket_.number(), out.data() + sent, out.size() - sent, MSG_NOSIGNAL);
      sent += static_cast<std::size_t>(std::max<ssize_t>(count, 0));
      continue;
    }
    const std::size_t answered = reader.answers().size();
    if (auto received = receive(reader); !received) {
      return received;
    }
    deadline = reader.answers().size() > answered ? host::run_now() + timeout_ : deadline;
  }
  return {};
}

Result<> RespConnection::receive(RespAnswerReader& reader) {
  char buffer[64 * 1024];
  const ssize_t count = ::recv(socket_.number(), buffer, sizeof buffer, 0);
  if (count < 0 && errno != ECONNRESET) {
    const int error = errno;
    return error == EAGAIN || error == EINTR ? Result<>{} : socket_failure("is lost", error);
  }
  if (count <= 0 || (tls_ && tls_->input_ended())) {
    return Error{"closed the connection"};
  }
  const ByteView arrived{buffer, static_cast<std::size_t>(count)};
  if (!tls_) {
    return reader.feed(arrived);
  }
  Bytes plain;
  if (const auto opened = tls_->decrypt(arrived, plain); !opened) {
    return Error{"fails in " + opened.error().message};
  }
  return reader.feed(plain);
}

Result<short> RespConnection::wait(short events, Instant deadline) const {
  for (Instant now = host::run_now(); now < deadline; now = host::run_now()) {
    pollfd entry{.fd = socket_.number(), .events = events, .revents = 0};
    const timespec left = host::timespec_of(deadline - now);
    if (::ppoll(&entry, 1, &left, nullptr) > 0) {
      return entry.revents;
    }
  }
  return Error{"does not answer within --timeout"};
}

}  // namespace kv::copy
