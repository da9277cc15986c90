#include "phase1_sockets/client/client_channel.h"

#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <string>
#include <utility>

#include "common/client/program/client_socket.h"
#include "common/core/secret_text.h"
#include "common/core/utf8.h"
#include "common/wire/text/line.h"

namespace kv::sockets {
namespace {

constexpr std::size_t channel_chunk_bytes = 64 * 1024;
constexpr std::size_t quoted_answer_bytes_max = 200;

ByteView probe_in(ClientChannel::Dialect dialect) {
  return dialect == ClientChannel::Dialect::memcache ? "version\r\n" : "PING\r\n";
}

bool asks_for_password(ByteView answer, ClientChannel::Dialect dialect) {
  switch (dialect) {
    case ClientChannel::Dialect::line:
      return answer.ends_with(wire::password_needed_why);
    case ClientChannel::Dialect::resp:
      return answer.starts_with("-NOAUTH");
    case ClientChannel::Dialect::memcache:
      break;
  }
  return answer == "CLIENT_ERROR unauthenticated";
}

Bytes request_with_password(const Bytes& password, ClientChannel::Dialect dialect) {
  switch (dialect) {
    case ClientChannel::Dialect::line:
      return "AUTH " + password + "\n";
    case ClientChannel::Dialect::resp:
      return "*2\r\n$4\r\nAUTH\r\n$" + std::to_string(password.size()) + "\r\n" + password + "\r\n";
    case ClientChannel::Dialect::memcache:
      break;
  }
  const Bytes data = "default " + password;
  return "set auth 0 0 " + std::to_string(data.size()) + "\r\n" + data + "\r\n";
}

/// Recognizes an error in any of the protocols, and the answer of an HTTP port.
bool is_error_answer(ByteView answer) {
  constexpr std::array<ByteView, 5> errors{"ERROR", "-", "CLIENT_ERROR", "SERVER_ERROR", "HTTP/"};
  return std::ranges::any_of(errors, [answer](ByteView each) { return answer.starts_with(each); });
}

}  // namespace

ClientChannel::ClientChannel(int socket, const client::ClientAccess& access,
                             std::string_view dialed, Dialect dialect)
    : socket_(socket), dialect_(dialect), password_(values_of_secret(access.password).front()) {
  if (access.tls) {
    tls_.emplace(*access.tls, host::TlsSide::client, dialed);
    tls_->take_output(unsent_);
  }
}

Result<bool> ClientChannel::greet() {
  while (!is_ready()) {
    Result<> step;
    if (step_ == Step::handshake && (!tls_ || tls_->established())) {
      step_ = Step::probe;
      step = queue(probe_in(dialect_));
    } else if (answer_.ends_with('\n')) {
      step = handle_answer(wire::without_line_end(std::exchange(answer_, {})));
    } else if (answer_.size() > greeting_answer_bytes_max) {
      step = Error{"it speaks another protocol"};
    } else {
      // After a refusal the socket fails, but the reason may still be there to read.
      step = flush();
      const Result<bool> received = receive(answer_);
      if (!received) {
        return Error{(step_ == Step::handshake ? "in the TLS handshake: " : "") +
                     received.error().message};
      }
      if (step && !*received) {
        return false;
      }
    }
    if (!step) {
      return step.error();
    }
  }
  return true;
}

Result<> ClientChannel::handle_answer(ByteView answer) {
  if (step_ == Step::probe && asks_for_password(answer, dialect_)) {
    if (password_.empty()) {
      return Error{"it needs a password: give --password-file"};
    }
    step_ = Step::password;
    return queue(request_with_password(password_, dialect_));
  }
  if (is_error_answer(answer)) {  // the answer to a password might repeat it
    return Error{step_ == Step::password
                     ? std::string{wire::password_wrong_why}
                     : "it answers " + escaped(cut_utf8(answer, quoted_answer_bytes_max))};
  }
  step_ = Step::ready;
  return {};
}

short ClientChannel::awaited_events() const {
  return unsent_.empty() ? POLLIN : POLLOUT;
}

Result<std::size_t> ClientChannel::send(ByteView bytes) {
  if (queued_bytes_ == 0) {
    queued_bytes_ = std::min(bytes.size(), channel_chunk_bytes);
    if (const Result<> queued = queue(bytes.substr(0, queued_bytes_)); !queued) {
      return queued.error();
    }
  }
  if (const Result<> flushed = flush(); !flushed) {
    return flushed.error();
  }
  return unsent_.empty() ? std::exchange(queued_bytes_, 0) : std::size_t{0};
}

Result<bool> ClientChannel::receive(Bytes& plain) {
  char buffer[channel_chunk_bytes];
  const bool has_ended = tls_ && tls_->input_ended();
  const ssize_t count = has_ended ? 0 : ::recv(socket_, buffer, sizeof buffer, 0);
  if (count < 0 && (errno == EAGAIN || errno == EINTR)) {
    return false;
  }
  if (count <= 0) {
    return count < 0 ? client::socket_error(errno) : Error{"the server closed it"};
  }
  const ByteView arrived{buffer, static_cast<std::size_t>(count)};
  if (!tls_) {
    plain += arrived;
    return true;
  }
  if (const Result<> decrypted = tls_->decrypt(arrived, plain); !decrypted) {
    return decrypted.error();
  }
  tls_->take_output(unsent_);
  return true;
}

Result<> ClientChannel::queue(ByteView plain) {
  if (tls_) {
    return tls_->encrypt(plain, unsent_);
  }
  unsent_ += plain;
  return {};
}

Result<> ClientChannel::flush() {
  while (!unsent_.empty()) {
    const ssize_t count = ::send(socket_, unsent_.data(), unsent_.size(), MSG_NOSIGNAL);
    if (count < 0) {
      return errno == EAGAIN || errno == EINTR ? Result<>{} : client::socket_error(errno);
    }
    unsent_.erase(0, static_cast<std::size_t>(count));
  }
  return {};
}

}  // namespace kv::sockets
