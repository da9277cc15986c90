// Both ends of a request's way over TCP: steps 1 and 6 of connection.cc.
#include "phase1_sockets/tcp_stream.h"

#include <sys/socket.h>

#include <cerrno>
#include <utility>

#include "common/os/net/tcp_peer.h"
#include "common/wire/logfmt.h"

namespace kv::sockets {

// --- step 1: receive -----------------------------------------------------------------------------

ByteView TcpStream::receive() {
  if (read_ahead_) [[unlikely]] {
    return take_read_ahead();  // extension: these bytes came while the client read no answers
  }
  const ByteView received = receive_from_socket();
  approach_mark(received.size());
  return tls_ ? decrypt(received) : received;
}

/// Calls recv() once. The bytes are in the loop's buffer, which all its connections share.
inline ByteView TcpStream::receive_from_socket() {
  if (!readiness_.may_read()) {
    return {};
  }
  char* const buffer = context_.input.get();
  const bool tls_has_ended = tls_ && tls_->pipe.input_ended();
  const ssize_t got = tls_has_ended ? 0 : ::recv(socket_.number(), buffer, read_bytes_max, 0);
  if (got > 0) [[likely]] {
    const auto bytes = static_cast<std::size_t>(got);
    context_.counters.bytes_in.add(bytes);
    readiness_.on_received(/*filled_buffer=*/bytes == read_bytes_max);
    has_progress_ = is_trusted_;
    return {buffer, bytes};
  }
  if (got == 0 && !read_ahead_) {  // the client has sent its FIN, but it may still wait for answers
    readiness_.on_fin_received();
  } else if (got == 0 || errno == EAGAIN) {  // nothing has arrived, or the FIN must wait its turn
    readiness_.on_empty();
  } else if (errno != EINTR) {
    failure_ = Failure::reset;
  }
  return {};
}

/// This input is no progress: it must not renew the timeout of a client that reads nothing.
bool TcpStream::discard_input() {
  const bool had_input = !receive_from_socket().empty();
  has_progress_ = false;
  return had_input;
}

// --- step 6: send --------------------------------------------------------------------------------

bool TcpStream::send(Bytes& out) {
  if (failure_ == Failure::none) [[likely]] {
    if (tls_ ? encrypt() && send_unsent() : send_to_socket(out)) [[likely]] {
      return true;
    }
    failure_ = Failure::reset;
  }
  context_.output.clear();  // the next connection needs the loop's buffer
  return false;
}

/// Calls send() once, and keeps what the kernel does not take. Returns false if the socket fails.
bool TcpStream::send_to_socket(Bytes& out) {
  std::size_t sent = 0;
  if (!out.empty() && readiness_.may_write()) {
    // Without MSG_NOSIGNAL, a client that has gone would end our process with SIGPIPE.
    const ssize_t taken = ::send(socket_.number(), out.data(), out.size(), MSG_NOSIGNAL);
    if (taken < 0 && errno != EAGAIN) {
      return false;
    }
    sent = taken < 0 ? 0 : static_cast<std::size_t>(taken);
    context_.counters.bytes_out.add(sent);
    readiness_.on_sent(/*took_all=*/sent == out.size());
    has_progress_ = has_progress_ || sent > 0;
  }
  keep_unsent(out, sent);
  return true;
}

void TcpStream::keep_unsent(Bytes& out, std::size_t sent) {
  constexpr std::size_t kept_bytes_max = 4 * 1024 * 1024;
  if (out.capacity() > kept_bytes_max && &out != &unsent_) [[unlikely]] {
    out.swap(unsent_);  // a long answer needs no copy, and the loop does not keep its memory
    return keep_unsent(unsent_, sent);
  }
  if (&out != &unsent_) {  // the next connection needs the loop's buffer
    if (sent < out.size()) [[unlikely]] {
      unsent_.assign(out, sent);
    }
    out.clear();
  } else if (sent < out.size()) {
    out.erase(0, sent);
  } else if (!out.empty()) {
    free_bytes(out);  // an idle connection holds no buffer
  }
}

// --- the beginning and the end -------------------------------------------------------------------

TcpStream::TcpStream(LoopContext& context, ClientSocket client)
    : context_(context),
      socket_(std::move(client.socket)),
      peer_(std::move(client.peer)),
      id_(client.id),
      tls_(client.tls == nullptr ? nullptr : std::make_unique<Tls>(*client.tls)) {}

void TcpStream::mark_input() {
  const std::size_t kept_bytes = read_ahead_ ? read_ahead_->bytes() : 0;
  bytes_to_mark_ = static_cast<std::uint32_t>(kept_bytes + host::unread_bytes(socket_.number()));
}

void TcpStream::close() {
  read_ahead_.reset();
  if (!readiness_.has_received_fin()) {
    host::discard_unread(socket_.number());  // with unread input, the kernel would send a reset
  }
  socket_.close();
  free_bytes(unsent_);
  tls_.reset();
}

// --- TLS -----------------------------------------------------------------------------------------

/// Returns the plain bytes. After an error it returns none, and the stream has failed.
ByteView TcpStream::decrypt(ByteView received) {
  if (received.empty()) {
    return received;
  }
  context_.decrypted.clear();
  const Result<> decrypted = tls_->pipe.decrypt(received, context_.decrypted);
  if (decrypted) {
    if (tls_->pipe.input_ended()) {
      readiness_.assume_readable();  // the next receive() reports the end
    }
    return context_.decrypted;
  }
  wire::LogFields line;
  line.add(wire::Event::tls_refused).add("from", peer_);
  context_.log.write(Level::info, line.add("why", decrypted.error().message).text());
  // The alert tells the client why. Nothing depends on its arrival.
  Bytes alert;
  tls_->pipe.take_output(alert);
  [[maybe_unused]] const auto sent =
      ::send(socket_.number(), alert.data(), alert.size(), MSG_NOSIGNAL);
  failure_ = Failure::tls;
  return {};
}

/// Moves the plain answers to the unsent output. Returns false if TLS has failed.
bool TcpStream::encrypt() {
  const Result<> encrypted = tls_->pipe.encrypt(tls_->answers, unsent_);
  free_bytes(tls_->answers);
  return encrypted.has_value();
}

bool TcpStream::end_tls() {
  if (!tls_) {
    return true;
  }
  tls_->pipe.end_output(unsent_);
  return send_unsent();
}

// --- clients that read late ----------------------------------------------------------------------

void TcpStream::receive_ahead(ReadAheadBudget& budget, host::Again& turn) {
  if (!read_ahead_) {
    read_ahead_ = std::make_unique<ReadAhead>(context_, budget, turn, socket_.number());
  }
  read_ahead_->read([this] {
    if (!tls_) {
      return receive_from_socket();
    }
    const ByteView bytes = decrypt(receive_from_socket());
    const std::size_t before = unsent_.size();
    tls_->pipe.take_output(unsent_);
    if (unsent_.size() > before) {
      read_ahead_->stop();  // TLS refuses each renegotiation, and that output needs a limit too
    }
    return bytes;
  });
}

ByteView TcpStream::take_read_ahead() {
  const ByteView bytes = read_ahead_->take();
  approach_mark(bytes.size());
  if (read_ahead_->bytes() == 0) {
    end_read_ahead();
  }
  return bytes;
}

void TcpStream::end_read_ahead() {
  if (read_ahead_) {
    read_ahead_.reset();
    readiness_.assume_readable();  // recv() reports a FIN again, but no event does
  }
}

}  // namespace kv::sockets
