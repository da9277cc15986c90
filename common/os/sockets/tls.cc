#include "common/os/sockets/tls.h"

#include <fcntl.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <openssl/x509_vfy.h>
#include <openssl/x509v3.h>
#include <unistd.h>

#include <array>
#include <filesystem>
#include <utility>

#include <boost/asio/buffer.hpp>
#include <boost/asio/ip/address.hpp>
#include <boost/asio/ssl/context.hpp>

#include "common/core/check.h"
#include "common/core/mutex.h"
#include "common/os/disk/whole_file.h"
#include "common/os/process/descriptor.h"
#include "common/wire/text_encoding.h"

namespace kv::host {

namespace ssl = boost::asio::ssl;

namespace {

/// The list of all authorities of a system has about 200 KiB.
constexpr std::size_t pem_bytes_max = std::size_t{4} * 1024 * 1024;

/// OpenSSL would free its tables in exit(), while a node's threads still use them. Only the first
/// call of the process can prevent that, so this runs before the program's own code.
[[gnu::constructor(103)]] void keep_openssl_during_exit() {
  OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, nullptr);  // after a failure, each later call fails
}

/// What a session's ticket rests on.
struct TicketTerms {
  Bytes authority;  // the file's text
  std::array<unsigned char, 80> keys{};
};

/// What open_tls() attaches to a context, which owns it. OpenSSL can't change a context that is in
/// use. So a renewal names a successor, and all that point to the first context keep it. No renewal
/// reads an earlier successor, which the last of its connections frees on another thread.
struct ContextState {
  TlsFiles files;
  Mutex mutex;
  TicketTerms tickets QUINTET_GUARDED_BY(mutex);  // of the latest context
  std::shared_ptr<ssl::context> successor QUINTET_GUARDED_BY(mutex);
};

int context_state_index() {
  static const int index = SSL_CTX_get_ex_new_index(
      0, nullptr, nullptr, nullptr, [](void*, void* state, CRYPTO_EX_DATA*, int, long, void*) {
        delete static_cast<ContextState*>(state);
      });
  return index;
}

/// Null unless open_tls() made the context.
ContextState* state_of_context(ssl::context& context) {
  return static_cast<ContextState*>(
      SSL_CTX_get_ex_data(context.native_handle(), context_state_index()));
}

void record_ticket_terms(ssl::context& context, Bytes authority) {
  ContextState& state = *state_of_context(context);
  const MutexLock lock{state.mutex};
  state.tickets.authority = std::move(authority);
  auto& keys = state.tickets.keys;
  check(SSL_CTX_get_tlsext_ticket_keys(context.native_handle(), keys.data(), keys.size()) == 1);
}

TicketTerms ticket_terms_of(ssl::context& context) {
  ContextState& state = *state_of_context(context);
  const MutexLock lock{state.mutex};
  return state.tickets;
}

/// A resumed handshake checks no certificate, so a client could outlive its own for ever.
SSL_TICKET_RETURN judge_ticket(SSL*, SSL_SESSION* session, const unsigned char*, std::size_t,
                               SSL_TICKET_STATUS status, void*) {
  if (status != SSL_TICKET_SUCCESS && status != SSL_TICKET_SUCCESS_RENEW) {
    return SSL_TICKET_RETURN_IGNORE_RENEW;
  }
  const X509* const client = SSL_SESSION_get0_peer(session);
  if (client != nullptr && X509_cmp_current_time(X509_get0_notAfter(client)) <= 0) {
    return SSL_TICKET_RETURN_IGNORE_RENEW;
  }
  return status == SSL_TICKET_SUCCESS ? SSL_TICKET_RETURN_USE : SSL_TICKET_RETURN_USE_RENEW;
}

/// For a client that has dialed a loopback address.
int accept_localhost(int is_valid, X509_STORE_CTX* chain) {
  if (is_valid == 0 && X509_STORE_CTX_get_error(chain) == X509_V_ERR_IP_ADDRESS_MISMATCH &&
      X509_check_host(X509_STORE_CTX_get0_cert(chain), "localhost", 0, 0, nullptr) == 1) {
    X509_STORE_CTX_set_error(chain, X509_V_OK);
    return 1;
  }
  return is_valid;
}

/// False if it is neither a host name nor an address.
bool expect_name(X509_VERIFY_PARAM* rules, const std::string& name) {
  return X509_VERIFY_PARAM_set1_ip_asc(rules, name.c_str()) == 1 ||
         X509_VERIFY_PARAM_set1_host(rules, name.data(), name.size()) == 1;
}

/// SNI: a proxy in front of several servers chooses by this name. RFC 6066 allows no address there,
/// and no dot at the end.
void send_server_name(SSL* connection, std::string_view dialed) {
  const char* const expected = X509_VERIFY_PARAM_get0_host(SSL_get0_param(connection), 0);
  std::string name{expected != nullptr ? expected : dialed};
  if (name.ends_with('.')) {
    name.pop_back();
  }
  const bool is_address =
      name.contains(':') || name.find_first_not_of("0123456789.") == std::string::npos;
  if (!is_address && name.size() <= TLSEXT_MAXLEN_host_name) {
    SSL_set_tlsext_host_name(connection, name.c_str());
  }
}

/// Asks at the terminal, and notes in `*asked` that this was necessary. In the background it would
/// be stopped, so it does not ask there.
int ask_for_passphrase(char* buffer, int size, int writes, void* asked) {
  *static_cast<bool*>(asked) = true;
  const Descriptor terminal{::open("/dev/tty", O_RDWR | O_CLOEXEC)};
  const bool ours = terminal.open() && ::tcgetpgrp(terminal.number()) == ::getpgrp();
  return ours ? PEM_def_callback(buffer, size, writes, nullptr) : -1;
}

/// Passes the text of a PEM file to `take`, which returns OpenSSL's verdict.
Result<> use_pem(const std::string& file, const std::string& kind, const auto& take) {
  const auto saved = read_whole_file(file, pem_bytes_max);
  if (!saved) {
    return saved.error();
  }
  const Bytes pem = wire::plain_text(*saved);  // OpenSSL knows no byte-order mark
  if (pem.find(kind + "-----") == pem.npos) {
    return Error{"has no " + kind + " in PEM"};
  }
  boost::system::error_code error;
  take(boost::asio::buffer(pem), error);
  return error ? Error{error.message()} : Result<>{};
}

Result<> use_files(ssl::context& context, const TlsFiles& files, Bytes& authority) {
  bool encrypted = false;
  SSL_CTX_set_default_passwd_cb(context.native_handle(), ask_for_passphrase);
  SSL_CTX_set_default_passwd_cb_userdata(context.native_handle(), &encrypted);
  const bool has_own = !files.certificate.empty();
  const std::string* file = &files.certificate;
  Result<> used;
  if (has_own) {
    used = use_pem(*file, "CERTIFICATE",
                   [&](auto pem, auto& error) { context.use_certificate_chain(pem, error); });
  }
  if (used && has_own) {
    file = &files.key;
    used = use_pem(*file, "PRIVATE KEY", [&](auto pem, auto& error) {
      context.use_private_key(pem, ssl::context::pem, error);
    });
  }
  // So far OpenSSL has compared them only if both use the same algorithm.
  if (used && has_own && SSL_CTX_check_private_key(context.native_handle()) != 1) {
    used = Error{"is not the key of " + files.certificate};
  }
  if (used) {
    file = &files.authority;
    used = use_pem(*file, "CERTIFICATE", [&](auto pem, auto& error) {
      context.add_certificate_authority(pem, error);
      authority.assign(static_cast<const char*>(pem.data()), pem.size());
    });
  }
  SSL_CTX_set_default_passwd_cb_userdata(context.native_handle(), nullptr);
  if (used) {
    return {};
  }
  std::string why = used.error().message;
  if (encrypted) {
    why = "is encrypted, and its passphrase can only be typed at a terminal (" + why +
          "): openssl pkey -in FILE -out NEW_FILE removes it";
  }
  return Error{"TLS: " + *file + ": " + why};
}

bool is_complete(const TlsFiles& files, TlsSide side) {
  return !files.authority.empty() && files.certificate.empty() == files.key.empty() &&
         (side == TlsSide::client || !files.certificate.empty());
}

void set_up_server(ssl::context& context, const TlsFiles& files) {
  SSL_CTX* const server = context.native_handle();
  const int without_one = files.client_certificates_optional ? 0 : SSL_VERIFY_FAIL_IF_NO_PEER_CERT;
  SSL_CTX_set_verify(server, SSL_VERIFY_PEER | without_one, nullptr);
  // A server that verifies clients fails every resumed handshake without this name. Sessions
  // resume by tickets, which the clients keep: a cache here would outlive the connections.
  constexpr unsigned char name[] = "quintet";
  SSL_CTX_set_session_id_context(server, name, sizeof name);
  SSL_CTX_set_session_cache_mode(server, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_session_ticket_cb(server, nullptr, judge_ticket, nullptr);
}

bool is_unset_or_same_file(const std::string& path, const std::string& other) {
  std::error_code is_missing;  // then it is another file
  return path.empty() || path == other || std::filesystem::equivalent(path, other, is_missing);
}

/// A client without a certificate always checks, because its authority may be a public one, which
/// signs for everybody.
bool expects_dialed_name(const TlsFiles& files) {
  return files.name.empty() && (files.checks_dialed_name || files.certificate.empty());
}

/// Whether each setting of `files` that matters on this side holds in a context of `opened`.
bool holds_in(const TlsFiles& files, const TlsFiles& opened, TlsSide side) {
  return is_unset_or_same_file(files.certificate, opened.certificate) &&
         is_unset_or_same_file(files.key, opened.key) &&
         is_unset_or_same_file(files.authority, opened.authority) &&
         (side == TlsSide::server
              ? files.client_certificates_optional == opened.client_certificates_optional
              : (files.name.empty() || files.name == opened.name) &&
                    (!files.checks_dialed_name || opened.checks_dialed_name));
}

/// Returns a client's context that makes its connections from `opened`, but has
/// TlsFiles::checks_dialed_name off. It reads no file, because a key from a pipe comes only once.
std::shared_ptr<ssl::context> without_dialed_name(std::shared_ptr<ssl::context> opened) {
  auto context = std::make_shared<ssl::context>(ssl::context::tls_client);
  auto* const state = new ContextState;
  check(SSL_CTX_set_ex_data(context->native_handle(), context_state_index(), state) == 1);
  state->files = state_of_context(*opened)->files;
  state->files.checks_dialed_name = false;
  const MutexLock lock{state->mutex};
  state->successor = std::move(opened);
  return context;
}

}  // namespace

void add_security_flags(Flags& flags, Security& target) {
  TlsFiles& tls = target.tls;
  flags.add("--tls-cert", tls.certificate, "this side's certificate and its chain, in PEM", "FILE");
  flags.add("--tls-key", tls.key, "its private key", "FILE");
  flags.add("--tls-ca", tls.authority, "the authority that signed the other side's certificate",
            "FILE");
  flags.add("--tls-name", tls.name,
            "the host name or address in the certificates of servers that this side calls", "NAME");
  flags.add_switch(
      "--insecure", target.insecure,
      "speaks with other machines without TLS or a password: others on the network can read and "
      "change everything");
  flags.finally([&tls]() -> Result<> {
    if (tls.wanted() && !is_complete(tls, TlsSide::client)) {
      return Error{
          "TLS needs all of --tls-cert, --tls-key and --tls-ca; a client may have --tls-ca alone"};
    }
    return {};
  });
}

void add_tls_ports_flag(Flags& flags, TlsPorts& target) {
  const auto read = [&target](std::string_view text) -> Result<> {
    TlsPorts ports{.tcp = false, .resp = false, .memcache = false};
    for (bool more = text != "none"; more;) {
      const std::string_view name = text.substr(0, text.find(','));
      more = name.size() < text.size();
      text.remove_prefix(name.size() + (more ? 1 : 0));
      bool* const port = name == "tcp"        ? &ports.tcp
                         : name == "http"     ? &ports.http
                         : name == "resp"     ? &ports.resp
                         : name == "memcache" ? &ports.memcache
                                              : nullptr;
      if (port == nullptr) {
        return Error{"'" + std::string{name} +
                     "' is not tcp, http, resp or memcache; none stands alone"};
      }
      *port = true;
    }
    target = ports;
    return {};
  };
  flags.add_list(
      "--tls-ports", "PORT,...", "tcp,resp,memcache", read,
      "with --tls-cert: what speaks TLS besides RPC: tcp, http, resp, memcache; or none. "
      "Leaving out an open port with keys needs --insecure");
}

Result<> check_plain_allowed(const SocketAddress& address, const TlsFiles& files, bool insecure) {
  if (files.wanted() || insecure || is_loopback(address)) {
    return {};
  }
  return Error{
      "RPC at " + to_text(address) +
      " is for other machines too: give --tls-cert, --tls-key and --tls-ca, or --insecure to "
      "speak in plain"};
}

Result<std::shared_ptr<ssl::context>> open_tls(const TlsFiles& files, TlsSide side) {
  if (!is_complete(files, side)) {
    return Error{
        "TLS needs a certificate, its key and an authority: --tls-cert, --tls-key and --tls-ca"};
  }
  auto context = std::make_shared<ssl::context>(side == TlsSide::server ? ssl::context::tls_server
                                                                        : ssl::context::tls_client);
  boost::system::error_code error;
  context->set_options(ssl::context::default_workarounds | ssl::context::no_sslv2 |
                           ssl::context::no_sslv3 | ssl::context::no_tlsv1 |
                           ssl::context::no_tlsv1_1,
                       error);
  auto* const state = new ContextState;
  check(SSL_CTX_set_ex_data(context->native_handle(), context_state_index(), state) == 1);
  state->files = files;
  if (side == TlsSide::server) {
    set_up_server(*context, files);
  } else {
    context->set_verify_mode(ssl::verify_peer, error);
  }
  Bytes authority;
  if (const auto used = use_files(*context, files, authority); !used) {
    return used.error();
  }
  record_ticket_terms(*context, std::move(authority));
  // Trust every certificate in that file, even an authority that is signed by another one.
  X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(context->native_handle()),
                              X509_V_FLAG_PARTIAL_CHAIN);
  if (side == TlsSide::client && !files.name.empty() &&
      !expect_name(SSL_CTX_get0_param(context->native_handle()), files.name)) {
    return Error{"TLS: '" + files.name + "' is no host name or address: --tls-name"};
  }
  return context;
}

Result<std::shared_ptr<ssl::context>> choose_tls(const TlsFiles& files, TlsSide side,
                                                 std::shared_ptr<ssl::context> shared) {
  if (!files.wanted()) {
    return shared;
  }
  if (!shared) {
    return open_tls(files, side);
  }
  const ContextState* const state = state_of_context(*shared);
  if (state == nullptr || !holds_in(files, state->files, side)) {
    const std::string other = side == TlsSide::server ? "credentials" : "tls_context";
    return Error{"the options tls and " + other +
                 " have different settings for TLS: give them in only one"};
  }
  if (side == TlsSide::client && !files.checks_dialed_name && state->files.checks_dialed_name) {
    return without_dialed_name(std::move(shared));
  }
  return shared;
}

void renew_tls(ssl::context& context, std::shared_ptr<ssl::context> fresh) {
  TicketTerms terms = ticket_terms_of(*fresh);
  ContextState& state = *state_of_context(context);
  const MutexLock lock{state.mutex};
  if (terms.authority == state.tickets.authority) {
    auto& keys = state.tickets.keys;
    check(SSL_CTX_set_tlsext_ticket_keys(fresh->native_handle(), keys.data(), keys.size()) == 1);
  } else {
    state.tickets = std::move(terms);  // a ticket stands for a certificate of the old authority
  }
  state.successor = std::move(fresh);  // open connections hold references to their own context
}

ssl_st* new_tls_connection(ssl::context& context, std::string_view dialed) {
  ContextState* const state = state_of_context(context);
  if (state == nullptr) {
    return SSL_new(context.native_handle());
  }
  MutexLock lock{state->mutex};
  const std::shared_ptr<ssl::context> successor = state->successor;
  lock.unlock();
  SSL* const connection = SSL_new((successor ? *successor : context).native_handle());
  if (connection == nullptr || dialed.empty()) {
    return connection;
  }
  send_server_name(connection, dialed);
  if (expects_dialed_name(state->files)) {
    const std::string name{dialed.substr(0, dialed.find('%'))};  // without an IPv6 zone
    if (!expect_name(SSL_get0_param(connection), name)) {
      SSL_set_verify(connection, SSL_VERIFY_PEER, [](int, X509_STORE_CTX*) { return 0; });
    }
    boost::system::error_code no_address;
    if (boost::asio::ip::make_address(name, no_address).is_loopback()) {
      SSL_set_verify(connection, SSL_VERIFY_PEER, accept_localhost);
    }
  }
  return connection;
}

std::string tls_failure(const ssl_st* connection, const std::string& reason) {
  const long verdict = SSL_get_verify_result(connection);
  if (verdict != X509_V_OK) {
    const bool is_name =
        verdict == X509_V_ERR_HOSTNAME_MISMATCH || verdict == X509_V_ERR_IP_ADDRESS_MISMATCH;
    return "TLS: " + reason + ": " + X509_verify_cert_error_string(verdict) +
           (is_name ? " (--tls-name says which name to expect)" : "");
  }
  const int purpose =
      SSL_is_server(connection) == 1 ? X509_PURPOSE_SSL_SERVER : X509_PURPOSE_SSL_CLIENT;
  X509* const ours = SSL_get_certificate(connection);
  const bool is_fit = ours == nullptr || X509_check_purpose(ours, purpose, 0) == 1;
  return "TLS: " + reason +
         (is_fit ? ""
                 : ": the key usage of this side's certificate lacks " +
                       std::string{purpose == X509_PURPOSE_SSL_CLIENT ? "client" : "server"} +
                       " authentication, and replicas need both");
}

}  // namespace kv::host
