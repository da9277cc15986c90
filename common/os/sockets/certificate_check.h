// Checks a server's own TLS files as its clients and peers would.
#pragma once

#include <chrono>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/core/result.h"
#include "common/core/time.h"
#include "common/os/sockets/address.h"
#include "common/os/sockets/tls.h"

namespace kv::host {

/// The verdicts for all times, so that asking is cheap. A plain value; by default it finds nothing.
class CertificateCheck {
 public:
  CertificateCheck() = default;
  /// `context` is what open_tls() returned for a server with `files`.
  CertificateCheck(boost::asio::ssl::context& context, const TlsFiles& files);

  /// Why new connections fail at that time, whatever the other side trusts.
  std::optional<std::string> why_unusable(WallTime now, bool has_peers) const;

  /// Why a peer with the same --tls-ca and --tls-name would refuse the certificate. A real peer
  /// may have other flags.
  const std::optional<std::string>& why_untrusted() const { return why_untrusted_; }
  const std::optional<std::string>& why_misnamed() const { return why_misnamed_; }

  /// An intermediate authority has signed the certificate, and one of the files has it.
  bool has_intermediate() const { return has_intermediate_; }
  /// No file has the authority that has signed the certificate.
  bool lacks_issuer() const { return lacks_issuer_; }

  /// The host names and addresses among the certificate's alternative names.
  const std::vector<std::string>& names() const { return names_; }
  /// Whether a client that dials `host` accepts the certificate's names.
  bool is_for(const std::string& host) const;

  bool has_same_chain(const CertificateCheck& other) const { return chain_ == other.chain_; }
  bool has_same_authorities(const CertificateCheck& other) const {
    return authorities_ == other.authorities_;
  }

 private:
  struct Verdicts {
    std::optional<std::string> as_server;
    std::optional<std::string> as_client;
  };

  std::map<WallTime, Verdicts> verdicts_;  // each holds from that time on
  std::vector<std::pair<WallTime, WallTime>> authority_periods_;
  std::string why_no_authority_;  // outside of those periods
  bool needs_authority_ = false;  // also without peers
  std::optional<std::string> why_untrusted_;
  std::optional<std::string> why_misnamed_;
  bool has_intermediate_ = false;
  bool lacks_issuer_ = false;
  std::vector<std::string> names_;
  std::vector<unsigned char> certificate_;  // in DER
  std::vector<std::string> chain_;          // digests
  std::vector<std::string> authorities_;    // digests, sorted
};

/// For each step of a trial: the name's look-up, the connection, and each answer.
inline constexpr Duration handshake_trial_timeout = std::chrono::seconds{3};

/// Connects to `server`, shakes hands by this client's `context`, and closes. Fails only if one
/// side has refused the other, so not if the server does not answer.
Result<> try_handshake(boost::asio::ssl::context& context, const Endpoint& server);

}  // namespace kv::host
