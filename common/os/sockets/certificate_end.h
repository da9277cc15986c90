// When a side's TLS files stop working, and how to tell an operator.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <utility>

#include "common/core/time.h"
#include "common/os/sockets/tls.h"

struct x509_st;  // from OpenSSL

namespace kv::host {

/// From when on a certificate is valid, and from when on it is expired. 1970 for a date that can't
/// be read.
std::pair<WallTime, WallTime> period_of(const x509_st* certificate);
/// As "2027-01-31T12:00:00Z".
std::string date_text(WallTime time);

struct CertificateEnd {
  enum class Stage : std::uint8_t { far, soon, passed };
  static constexpr Duration soon_within = std::chrono::days{30};

  WallTime at{};
  std::string file;  // it has the certificate that ends first

  Stage stage(WallTime now) const {
    return at <= now ? Stage::passed : at <= now + soon_within ? Stage::soon : Stage::far;
  }
  /// As "the certificate in a.pem expires at 2027-01-31T12:00:00Z".
  std::string text(WallTime now) const;
};

/// The first end among this side's certificate, its chain and its authority. Of several
/// authorities the one that signed the chain counts, else the one that lasts longest. `context` is
/// what open_tls() returned for a server with `files`.
CertificateEnd certificate_end_of(boost::asio::ssl::context& context, const TlsFiles& files);

/// Whether a peer with the same authority would accept this side's certificate, apart from dates.
bool trusts_own_certificate(boost::asio::ssl::context& context);

}  // namespace kv::host
