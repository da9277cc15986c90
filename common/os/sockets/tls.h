// TLS for every port. Both sides show a certificate that the same authority signed, unless the
// server lets clients in by a password alone.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "common/core/result.h"
#include "common/os/flags.h"
#include "common/os/sockets/address.h"

namespace boost::asio::ssl {
class context;
}
struct ssl_st;  // from OpenSSL

namespace kv::host {

/// PEM files: all three or none. For a client the authority alone is enough. `name` is for checking
/// a server's certificate.
struct TlsFiles {
  std::string certificate;  // this side's certificate, with its chain
  std::string key;          // its private key
  std::string authority;    // the authority that signed the other side's certificate
  std::string name = {};  // the name or address in the server's certificate; empty: the dialed one
  bool client_certificates_optional = false;  // for a server; it still checks one that is shown
  /// False is for the addresses of a member list, which the replicas' certificates need not name.
  /// Then a client that has a certificate, and no `name`, accepts every name.
  bool checks_dialed_name = true;

  /// Whether a file, a name or optional certificates are asked for. So an incomplete set fails in
  /// open_tls(), and never means plain text.
  bool wanted() const {
    return !certificate.empty() || !key.empty() || !authority.empty() || !name.empty() ||
           client_certificates_optional;
  }
  /// For a server's log.
  std::string_view kind() const {
    return !wanted() ? "none" : client_certificates_optional ? "optional" : "mutual";
  }
};

/// The values of --tls-cert, --tls-key, --tls-ca, --tls-name and --insecure.
struct Security {
  TlsFiles tls;
  bool insecure = false;
};

/// The ports besides RPC that speak TLS, if there is a certificate.
struct TlsPorts {
  bool tcp = true;
  bool http = false;
  bool resp = true;
  bool memcache = true;
};

/// Declares these five flags. Refuses a set of TLS files that is incomplete even for a client.
void add_security_flags(Flags& flags, Security& target);
/// Declares --tls-ports.
void add_tls_ports_flag(Flags& flags, TlsPorts& target);

/// Without TLS, only this machine may be reached, unless --insecure is given.
Result<> check_plain_allowed(const SocketAddress& address, const TlsFiles& files, bool insecure);

enum class TlsSide : std::uint8_t { server, client };

/// It fails, and names the file, if a file can't be used. Needs TLS 1.2 or later. The other side
/// must show a certificate of the authority. A client (also a replica that calls its peers) refuses
/// a server whose certificate is not for `files.name`, or else for the host that it has dialed.
Result<std::shared_ptr<boost::asio::ssl::context>> open_tls(const TlsFiles& files, TlsSide side);

/// For options that can give TLS in two ways: by `files`, and by a `shared` context. Returns that
/// context, or else opens the files. Null if neither asks for TLS. It also fails if the context
/// was not opened with what `files` sets, because that setting would have no effect.
Result<std::shared_ptr<boost::asio::ssl::context>> choose_tls(
    const TlsFiles& files, TlsSide side, std::shared_ptr<boost::asio::ssl::context> shared);

/// From now on, new connections of `context` use the files of `fresh`. Both are from open_tls(),
/// for the same side, and `fresh` is not in use yet. Sessions still resume if the authority's file
/// is the same. Thread-safe.
void renew_tls(boost::asio::ssl::context& context,
               std::shared_ptr<boost::asio::ssl::context> fresh);

/// For TlsPipe, which frees it. `dialed` is the host name or address that a client connects to. A
/// client without TlsFiles::name expects it in the server's certificate; for a loopback address,
/// `localhost` will do too. Thread-safe. Null if memory lacks.
ssl_st* new_tls_connection(boost::asio::ssl::context& context, std::string_view dialed);

/// A log message for a failed connection. If a certificate caused it, the message names the failed
/// check, or what our own certificate is not valid for.
std::string tls_failure(const ssl_st* connection, const std::string& reason);

}  // namespace kv::host
