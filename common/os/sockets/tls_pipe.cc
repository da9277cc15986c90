#include "common/os/sockets/tls_pipe.h"

#include <openssl/buffer.h>
#include <openssl/err.h>

#include <utility>

#include "common/core/check.h"
#include "common/os/sockets/tls.h"

namespace kv::host {
namespace {

constexpr std::size_t tls_record_bytes_max = std::size_t{16} * 1024;
/// What an idle connection keeps of the buffer of each direction.
constexpr std::size_t bio_kept_bytes_max = std::size_t{4} * 1024;

/// A memory BIO never shrinks by itself.
void shrink_if_empty(BIO* bio) {
  BUF_MEM* buffer = nullptr;
  BIO_get_mem_ptr(bio, &buffer);
  if (buffer->length == 0 && buffer->max > bio_kept_bytes_max) {
    BUF_MEM* const empty = BUF_MEM_new();
    check(empty != nullptr);
    BIO_set_mem_buf(bio, empty, BIO_CLOSE);
  }
}

void move_pending(BIO* bio, Bytes& out) {
  const std::size_t count = BIO_ctrl_pending(bio);
  if (count > 0) {
    const std::size_t before = out.size();
    out.resize(before + count);
    check(BIO_read(bio, out.data() + before, static_cast<int>(count)) == static_cast<int>(count));
  }
}

}  // namespace

TlsPipe::TlsPipe(boost::asio::ssl::context& context, TlsSide side, std::string_view dialed)
    : ssl_(new_tls_connection(context, dialed)),
      from_network_(BIO_new(BIO_s_mem())),
      to_network_(BIO_new(BIO_s_mem())) {
  check(ssl_ != nullptr && from_network_ != nullptr && to_network_ != nullptr);
  SSL_set_bio(ssl_.get(), from_network_, to_network_);
  SSL_set_mode(ssl_.get(), SSL_MODE_RELEASE_BUFFERS);
  if (side == TlsSide::server) {
    SSL_set_accept_state(ssl_.get());
  } else {
    SSL_set_connect_state(ssl_.get());
  }
  check(shake_hands());  // can't fail, since nothing was received
}

Result<> TlsPipe::decrypt(ByteView arrived, Bytes& plain) {
  if (!feed(arrived, plain) && !input_ended_) {
    return Error{why_};
  }
  return {};
}

Result<> TlsPipe::encrypt(ByteView plain, Bytes& out) {
  bool sealed = plain.empty() || established();
  if (plain.size() > tls_record_bytes_max) {
    constexpr std::size_t overhead_divisor = 64;  // the records' headers and tags need less
    out.reserve(out.size() + plain.size() + plain.size() / overhead_divisor);
  }
  // One record at a time, so that the BIO never holds a copy of a long answer.
  for (std::size_t at = 0; sealed && at < plain.size(); at += tls_record_bytes_max) {
    sealed = seal(plain.substr(at, tls_record_bytes_max));
    move_pending(to_network_, out);
  }
  take_output(out);
  if (!sealed) {
    return Error{why_.empty() ? "TLS: the handshake is not done" : why_};
  }
  return {};
}

void TlsPipe::end_output(Bytes& out) {
  end_output();
  take_output(out);
}

bool TlsPipe::feed(ByteView arrived, Bytes& plain) {
  check(BIO_write(from_network_, arrived.data(), static_cast<int>(arrived.size())) ==
        static_cast<int>(arrived.size()));
  if (!established() && !shake_hands()) {
    return false;
  }
  char record[tls_record_bytes_max];
  while (established()) {
    ERR_clear_error();
    const int count = SSL_read(ssl_.get(), record, sizeof record);
    if (count <= 0) {
      shrink_if_empty(from_network_);
      return fail(count);
    }
    plain.append(record, static_cast<std::size_t>(count));
  }
  return true;
}

bool TlsPipe::established() const {
  return SSL_is_init_finished(ssl_.get()) == 1;
}

bool TlsPipe::seal(ByteView plain) {
  check(established());
  if (plain.empty()) {
    return true;
  }
  ERR_clear_error();
  std::size_t taken = 0;
  const int result = SSL_write_ex(ssl_.get(), plain.data(), plain.size(), &taken);
  if (result != 1) {
    return fail(result);
  }
  check(taken == plain.size());  // memory accepts everything
  return true;
}

void TlsPipe::end_output() {
  if (!std::exchange(output_ended_, true) && established()) {
    ERR_clear_error();
    SSL_shutdown(ssl_.get());  // what it returns is about the other side's end
  }
}

void TlsPipe::take_output(Bytes& out) {
  move_pending(to_network_, out);
  shrink_if_empty(to_network_);
}

bool TlsPipe::shake_hands() {
  ERR_clear_error();
  const int result = SSL_do_handshake(ssl_.get());
  return result == 1 || fail(result);
}

/// True if only more data from the network is missing.
bool TlsPipe::fail(int result) {
  switch (SSL_get_error(ssl_.get(), result)) {
    case SSL_ERROR_WANT_READ:
      return true;
    case SSL_ERROR_ZERO_RETURN:
      why_ = "the peer closed the connection";
      input_ended_ = true;
      return false;
    default:
      break;
  }
  const char* const reason = ERR_reason_error_string(ERR_peek_last_error());
  why_ = tls_failure(ssl_.get(), reason != nullptr ? reason : "broken off");
  return false;
}

}  // namespace kv::host
