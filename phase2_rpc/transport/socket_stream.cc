#include "phase2_rpc/transport/socket_stream.h"

#include <sys/socket.h>

#include <cerrno>
#include <utility>

#include "common/core/check.h"

namespace kv::rpc {
namespace {

/// A larger output buffer is freed once it is sent. A server limits the answers that wait, not the
/// empty buffers, so otherwise each connection could keep as much as all may hold together.
constexpr std::size_t kept_buffer_bytes_max = std::size_t{512} * 1024;

}  // namespace

SocketStream::SocketStream(int socket, boost::asio::ssl::context* tls, host::TlsSide side,
                           std::size_t sealed_bytes_max, std::string_view dialed)
    : socket_(socket), sealed_bytes_max_(sealed_bytes_max) {
  if (tls != nullptr) {
    tls_.emplace(*tls, side, dialed);
  }
}

ByteView SocketStream::decrypt(ByteView arrived) {
  decrypted_.clear();
  if (const Result<> decrypted = tls_->decrypt(arrived, decrypted_); !decrypted) {
    tls_failure_ = decrypted.error();
  }
  return decrypted_;
}

SocketStream::Sent SocketStream::end_output() {
  check(taken_.empty());
  if (!std::exchange(output_ended_, true) && tls_ && established()) {
    tls_->end_output();  // send_taken() takes it after what is still unsent
  }
  return send_taken();
}

std::size_t SocketStream::unsent_bytes() const {
  return taken_.size() - taken_begin_ + (sealed_begin_ == 0 ? sealed_plain_bytes_ : 0);
}

void SocketStream::release_buffers() {
  check(taken_.empty() && sealed_.empty());
  Bytes{}.swap(decrypted_);
  Bytes{}.swap(taken_);
  Bytes{}.swap(sealed_);
}

SocketStream::Sent SocketStream::send_taken() {
  if (send_errno_ != 0) {
    return Sent::failed;
  }
  const std::size_t begin = taken_begin_;
  const Sent sent = tls_ ? send_sealed() : send_from(taken_, taken_begin_);
  sent_bytes_ += taken_begin_ - begin;
  if (sent == Sent::all) {
    taken_.clear();
    taken_begin_ = 0;
    if (taken_.capacity() > kept_buffer_bytes_max) {
      free_bytes(taken_);
    }
  }
  return sent;
}

SocketStream::Sent SocketStream::send_sealed() {
  do {
    if (const Sent sent = send_from(sealed_, sealed_begin_); sent != Sent::all) {
      return sent;
    }
    sealed_.clear();
    sealed_begin_ = sealed_plain_bytes_ = 0;
    const ByteView next =
        established() ? ByteView{taken_}.substr(taken_begin_, sealed_bytes_max_) : ByteView{};
    if (const Result<> encrypted = tls_->encrypt(next, sealed_); !encrypted) {
      tls_failure_ = encrypted.error();
      send_errno_ = EPROTO;
      return Sent::failed;
    }
    taken_begin_ += next.size();
    sealed_plain_bytes_ = next.size();
  } while (!sealed_.empty());
  return Sent::all;
}

SocketStream::Sent SocketStream::send_from(ByteView bytes, std::size_t& begin) {
  while (begin < bytes.size()) {
    const ssize_t count =
        ::send(socket_, bytes.data() + begin, bytes.size() - begin, MSG_NOSIGNAL | MSG_DONTWAIT);
    if (count >= 0) {
      begin += static_cast<std::size_t>(count);
    } else if (errno == EAGAIN) {
      return Sent::would_block;
    } else if (errno != EINTR) {
      send_errno_ = errno;
      return Sent::failed;
    }
  }
  return Sent::all;
}

}  // namespace kv::rpc
