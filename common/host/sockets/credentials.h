// A server's certificates, password and cluster secret: read from their files at the start, and
// again at each reload. All its ports and its connections to peers share them.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "common/core/mutex.h"
#include "common/core/result.h"
#include "common/host/sockets/certificate_end.h"
#include "common/host/sockets/tls.h"

namespace kv::host {

/// An empty path means none.
struct CredentialFiles {
  TlsFiles tls{};
  std::string password{};
  /// True for --password-file. False for --requirepass-file: only Redis's and memcached's ports
  /// ask.
  bool password_guards_all = false;
  std::string secret{};
  bool has_peers = false;  // a replica, which also is a client of others
};

/// Thread-safe. A reload changes values, but never whether there is one. Passwords and secrets may
/// have two values (common/core/secret_text.h).
class Credentials {
 public:
  using TlsContext = std::shared_ptr<boost::asio::ssl::context>;

  /// Fails, and names the file, if one can't be used.
  static Result<std::shared_ptr<Credentials>> read(CredentialFiles files);

  /// Reads the files again, all or nothing: after a failure every value is as before. A pipe gives
  /// its text only once, so its value stays. An expired certificate never replaces a valid one.
  /// Nor, in a replica, does one that its own authority did not sign: its peers would refuse it.
  Result<> reload();

  const CredentialFiles& files() const { return files_; }
  /// Null without TLS. New connections of these contexts use the latest files.
  const TlsContext& server_tls() const { return server_tls_; }
  const TlsContext& client_tls() const { return client_tls_; }  // only for a replica
  /// Nothing without TLS.
  std::optional<CertificateEnd> certificate_end() const;

  std::string password() const;
  /// What replicas prove to each other: the cluster's secret, else the password of all ports. So
  /// nobody without the password can act as a peer. Empty: no proof is needed.
  std::string peer_secret() const;

 private:
  struct Values {
    std::string password;
    std::string secret;
    std::optional<CertificateEnd> end;
    bool trusts_own_certificate = false;
  };
  struct Loaded {
    Values values;
    TlsContext server_tls;  // null: no TLS, or not read again
    TlsContext client_tls;
  };

  explicit Credentials(CredentialFiles files) : files_(std::move(files)) {}
  /// `before` is null at the start.
  Result<Loaded> load(const Values* before) const;
  Result<> load_tls(Loaded& loaded) const;

  const CredentialFiles files_;
  TlsContext server_tls_;
  TlsContext client_tls_;
  Mutex reloading_;  // held while the files are read, so that readers of the values need not wait
  mutable Mutex mutex_;
  Values values_ QUINTET_GUARDED_BY(mutex_);
};

}  // namespace kv::host
