#include "common/host/sockets/tls_pipe.h"

#include <openssl/err.h>

#include <utility>

#include "common/core/check.h"
#include "common/host/sockets/tls.h"

namespace kv::host {

TlsPipe::TlsPipe(boost::asio::ssl::context& context, TlsSide side, std::string_view dialed)
    : ssl_(new_tls_connection(context, dialed)),
      from_network_(BIO_new(BIO_s_mem())),
      to_network_(BIO_new(BIO_s_mem())) {
  check(ssl_ != nullptr && from_network_ != nullptr && to_network_ != nullptr);
  SSL_set_bio(ssl_.get(), from_network_, to_network_);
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
  const bool sealed = plain.empty() || (established() && seal(plain));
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
  constexpr std::size_t record_bytes_max = 16 * 1024;
  char record[record_bytes_max];
  while (established()) {
    ERR_clear_error();
    const int count = SSL_read(ssl_.get(), record, sizeof record);
    if (count <= 0) {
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
  const std::size_t count = BIO_ctrl_pending(to_network_);
  if (count > 0) {
    const std::size_t before = out.size();
    out.resize(before + count);
    // Not BIO_reset(), which each time clears as much memory as the buffer ever used.
    check(BIO_read(to_network_, out.data() + before, static_cast<int>(count)) ==
          static_cast<int>(count));
  }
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
