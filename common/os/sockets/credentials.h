// A server's certificates, password and cluster secret: read from their files at the start, and
// again at each reload. All its ports and its connections to peers share them.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/core/mutex.h"
#include "common/core/result.h"
#include "common/os/sockets/certificate_check.h"
#include "common/os/sockets/certificate_end.h"
#include "common/os/sockets/tls.h"

namespace kv::host {

/// TLS files that a server keeps for another service, as a gateway does for etcd. Both functions
/// are set, or none.
struct UpstreamTls {
  /// Takes the new files, or fails and keeps the old ones.
  std::function<Result<>()> reload{};
  std::function<std::optional<CertificateEnd>()> end{};  // from any thread
};

/// An empty path means none.
struct CredentialFiles {
  TlsFiles tls{};
  std::string password{};
  std::string secret{};
  bool has_peers = false;        // a replica, which also is a client of others
  bool has_tls_port = true;      // false: nobody sees the certificate
  std::string announced_host{};  // of --announce
  bool is_on_loopback = false;   // all its TCP ports are
  /// For a replica, from any thread: whether it has other members now, and where it is connected to
  /// them. Empty: it has some, at unknown addresses.
  std::function<bool()> has_other_members{};
  std::function<std::vector<Endpoint>()> connected_peers{};
  UpstreamTls upstream{};
};

/// Thread-safe. A reload changes values, but never whether there is one. Passwords and secrets may
/// have two values (common/core/secret_text.h).
class Credentials {
 public:
  using TlsContext = std::shared_ptr<boost::asio::ssl::context>;

  /// Fails, and names the file, if one can't be used.
  static Result<std::shared_ptr<Credentials>> read(CredentialFiles files);

  /// Reads the files again, all or nothing: after a failure every value is as before. A pipe gives
  /// its text only once, so its value stays. It refuses TLS files with which clients or peers
  /// would fail (docs/operations/security.md). For that, a replica may try handshakes with its
  /// peers, and wait handshake_trial_timeout for each.
  Result<> reload();

  /// Why new TLS connections fail now.
  std::optional<std::string> why_unusable() const;
  /// Why a replica's peers may refuse it, if a reason is known.
  std::optional<std::string> doubt() const;
  /// The names that the certificate has lost in the last reload that succeeded.
  std::vector<std::string> dropped_names() const;

  const CredentialFiles& files() const { return files_; }
  /// Null without TLS. New connections of these contexts use the latest files.
  const TlsContext& server_tls() const { return server_tls_; }
  const TlsContext& client_tls() const { return client_tls_; }  // only for a replica
  /// The first end, also of the upstream files. Nothing without TLS.
  std::optional<CertificateEnd> certificate_end() const;

  std::string password() const;
  /// If so, every port with keys asks for it.
  bool has_password() const { return !files_.password.empty(); }
  /// What replicas prove to each other: the cluster's secret, else the password. So nobody without
  /// the password can act as a peer. Empty: no proof is needed.
  std::string peer_secret() const;

 private:
  struct Values {
    std::string password;
    std::string secret;
    std::optional<CertificateEnd> end;
    CertificateCheck check;
    std::optional<std::string> peer_refusal;  // in a trial, when these files were new
    std::vector<std::string> dropped_names;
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
  bool calls_peers() const;
  std::optional<std::string> why_worse(const Values& before, const Values& fresh) const;
  Result<> try_peers(const Values& before, Loaded& loaded) const;

  const CredentialFiles files_;
  TlsContext server_tls_;
  TlsContext client_tls_;
  Mutex reloading_;  // held while the files are read, so that readers of the values need not wait
  mutable Mutex mutex_;
  Values values_ QUINTET_GUARDED_BY(mutex_);
};

}  // namespace kv::host
