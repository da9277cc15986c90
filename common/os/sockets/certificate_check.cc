#include "common/os/sockets/certificate_check.h"

#include <arpa/inet.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <iterator>
#include <memory>

#include <boost/asio/ssl/context.hpp>

#include "common/core/check.h"
#include "common/os/clock.h"
#include "common/os/process/descriptor.h"
#include "common/os/sockets/certificate_end.h"
#include "common/os/sockets/tls_pipe.h"

namespace kv::host {
namespace {

using X509List = std::vector<X509*>;  // the context owns them

X509List own_chain_of(SSL_CTX* context) {
  X509List all{SSL_CTX_get0_certificate(context)};
  STACK_OF(X509)* chain = nullptr;
  SSL_CTX_get_extra_chain_certs(context, &chain);
  for (int i = 0; i < sk_X509_num(chain); ++i) {
    all.push_back(sk_X509_value(chain, i));
  }
  return all;
}

X509List authorities_of(SSL_CTX* context) {
  X509List all;
  const auto* const objects = X509_STORE_get0_objects(SSL_CTX_get_cert_store(context));
  for (int i = 0; i < sk_X509_OBJECT_num(objects); ++i) {
    if (X509* const each = X509_OBJECT_get0_X509(sk_X509_OBJECT_value(objects, i))) {
      all.push_back(each);
    }
  }
  return all;
}

bool has_issued(X509* issuer, X509* subject) {
  return X509_check_issued(issuer, subject) == X509_V_OK;
}

/// `chain`, and the authorities that a verification of it may use.
X509List with_issuers(X509List chain, const X509List& authorities) {
  for (std::size_t i = 0; i < chain.size(); ++i) {
    for (X509* const each : authorities) {
      if (has_issued(each, chain[i]) && !std::ranges::contains(chain, each)) {
        chain.push_back(each);
      }
    }
  }
  return chain;
}

std::vector<std::string> digests_of(const X509List& certificates) {
  std::vector<std::string> digests;
  for (const X509* const each : certificates) {
    std::array<unsigned char, EVP_MAX_MD_SIZE> digest{};
    check(X509_digest(each, EVP_sha256(), digest.data(), nullptr) == 1);
    digests.emplace_back(digest.begin(), digest.end());
  }
  return digests;
}

bool has_name(X509* certificate, const std::string& name) {
  constexpr int is_no_address = -2;
  const int as_address = X509_check_ip_asc(certificate, name.c_str(), 0);
  return as_address == is_no_address
             ? X509_check_host(certificate, name.data(), name.size(), 0, nullptr) == 1
             : as_address == 1;
}

std::vector<std::string> alternative_names_of(const X509* certificate) {
  const std::unique_ptr<GENERAL_NAMES, void (*)(GENERAL_NAMES*)> all{
      static_cast<GENERAL_NAMES*>(
          X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr)),
      GENERAL_NAMES_free};
  std::vector<std::string> names;
  for (int i = 0; i < sk_GENERAL_NAME_num(all.get()); ++i) {
    int type = 0;
    const void* const value = GENERAL_NAME_get0_value(sk_GENERAL_NAME_value(all.get(), i), &type);
    if (type != GEN_DNS && type != GEN_IPADD) {
      continue;
    }
    const auto* const text = static_cast<const ASN1_STRING*>(value);
    const unsigned char* const bytes = ASN1_STRING_get0_data(text);
    const auto size = static_cast<std::size_t>(ASN1_STRING_length(text));
    std::array<char, INET6_ADDRSTRLEN> address{};
    if (type == GEN_DNS) {
      names.emplace_back(bytes, bytes + size);
    } else if (size == sizeof(in_addr) || size == sizeof(in6_addr)) {
      names.emplace_back(::inet_ntop(size == sizeof(in_addr) ? AF_INET : AF_INET6, bytes,
                                     address.data(), address.size()));
    }
  }
  return names;
}

/// The other side may have an authority that we lack, such as a public one. So the verification
/// continues without one. That side may also have a newer copy of all above the certificate's
/// issuer.
int pass_unknown_authority(int is_valid, X509_STORE_CTX* trial) {
  bool& is_unknown = *static_cast<bool*>(X509_STORE_CTX_get_app_data(trial));
  if (is_valid == 1) {
    return 1;
  }
  switch (X509_STORE_CTX_get_error(trial)) {
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT:
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
    case X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE:
    case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
    case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
    case X509_V_ERR_CERT_SIGNATURE_FAILURE:  // ours has only the same name
      is_unknown = true;
      return 1;
    default:
      return is_unknown && X509_STORE_CTX_get_error_depth(trial) > 1 ? 1 : 0;
  }
}

std::string words_for_failure(X509_STORE_CTX* trial, const X509List& own, const TlsFiles& files,
                              TlsSide side) {
  X509* const guilty = X509_STORE_CTX_get_current_cert(trial);
  const bool is_own =
      std::ranges::any_of(own, [guilty](X509* each) { return X509_cmp(each, guilty) == 0; });
  const std::string which =
      (X509_STORE_CTX_get_error_depth(trial) == 0 ? "the certificate in " : "an authority in ") +
      (is_own ? files.certificate : files.authority);
  switch (const int error = X509_STORE_CTX_get_error(trial)) {
    case X509_V_ERR_CERT_NOT_YET_VALID:
      return which + " is not valid before " + date_text(period_of(guilty).first) +
             ": check the clocks";
    case X509_V_ERR_CERT_HAS_EXPIRED:
      return which + " has expired at " + date_text(period_of(guilty).second);
    case X509_V_ERR_INVALID_PURPOSE:
      return "the key usage of " + which + " lacks " +
             (side == TlsSide::server
                  ? "server authentication"
                  : "client authentication, which a replica needs for its peers");
    default:
      return which + " is unusable: " + X509_verify_cert_error_string(error);
  }
}

/// Why the other side refuses our chain at that time, if we are `side`.
std::optional<std::string> why_chain_fails(SSL_CTX* context, const TlsFiles& files, TlsSide side,
                                           WallTime at) {
  STACK_OF(X509)* chain = nullptr;
  SSL_CTX_get_extra_chain_certs(context, &chain);
  const std::unique_ptr<X509_STORE_CTX, void (*)(X509_STORE_CTX*)> owner{X509_STORE_CTX_new(),
                                                                         X509_STORE_CTX_free};
  X509_STORE_CTX* const trial = owner.get();
  check(trial != nullptr && X509_STORE_CTX_init(trial, SSL_CTX_get_cert_store(context),
                                                SSL_CTX_get0_certificate(context), chain) == 1);
  X509_STORE_CTX_set_default(trial, side == TlsSide::server ? "ssl_server" : "ssl_client");
  X509_STORE_CTX_set_flags(trial, X509_V_FLAG_PARTIAL_CHAIN);
  X509_STORE_CTX_set_time(
      trial, 0, std::chrono::duration_cast<std::chrono::seconds>(at.time_since_epoch()).count());
  X509_VERIFY_PARAM_set_auth_level(X509_STORE_CTX_get0_param(trial),
                                   SSL_CTX_get_security_level(context));
  bool is_unknown = false;
  X509_STORE_CTX_set_app_data(trial, &is_unknown);
  X509_STORE_CTX_set_verify_cb(trial, pass_unknown_authority);
  const bool passes = X509_verify_cert(trial) == 1;
  ERR_clear_error();
  return passes ? std::nullopt
                : std::optional{words_for_failure(trial, own_chain_of(context), files, side)};
}

/// Closed if no address of the name accepts the connection.
Descriptor connect_for_trial(const Endpoint& server) {
  AddressSearch search{server, SOCK_STREAM};
  search.wait(run_now() + handshake_trial_timeout, -1);
  const timeval timeout = timeval_of(handshake_trial_timeout);
  for (const SocketAddress& address : search.addresses()) {
    Descriptor link{::socket(address.family(), SOCK_STREAM | SOCK_CLOEXEC, 0)};
    if (link.open() &&
        ::setsockopt(link.number(), SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout) == 0 &&
        ::setsockopt(link.number(), SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout) == 0 &&
        ::connect(link.number(), address.get(), address.length) == 0) {
      return link;
    }
  }
  return {};
}

}  // namespace

CertificateCheck::CertificateCheck(boost::asio::ssl::context& context, const TlsFiles& files)
    : why_no_authority_("no authority in " + files.authority +
                        " is valid now, so every caller's certificate is refused"),
      needs_authority_(!files.client_certificates_optional) {
  SSL_CTX* const native = context.native_handle();
  const X509List own = own_chain_of(native);
  const X509List authorities = authorities_of(native);
  chain_ = digests_of(own);
  authorities_ = digests_of(authorities);
  std::ranges::sort(authorities_);
  std::ranges::transform(authorities, std::back_inserter(authority_periods_), period_of);

  X509* const leaf = own.front();
  names_ = alternative_names_of(leaf);
  const int size = i2d_X509(leaf, nullptr);
  check(size > 0);
  certificate_.resize(static_cast<std::size_t>(size));
  unsigned char* out = certificate_.data();
  i2d_X509(leaf, &out);
  lacks_issuer_ = true;
  for (X509* const each : with_issuers(own, authorities)) {
    if (has_issued(each, leaf) || (each == leaf && X509_self_signed(leaf, 0) == 1)) {
      lacks_issuer_ = false;
      has_intermediate_ = has_intermediate_ || X509_self_signed(each, 0) != 1;
    }
    const auto [begin, end] = period_of(each);
    for (const WallTime at : {begin - std::chrono::seconds{1}, begin, end}) {
      verdicts_[at] = {why_chain_fails(native, files, TlsSide::server, at),
                       why_chain_fails(native, files, TlsSide::client, at)};
    }
  }
  if (trusts_own_certificate(context)) {
    lacks_issuer_ = false;  // --tls-ca may have the certificate itself
  } else {
    why_untrusted_ = "no authority in " + files.authority + " has signed " + files.certificate;
  }
  if (!files.name.empty() && !has_name(leaf, files.name)) {
    why_misnamed_ =
        "the certificate in " + files.certificate + " lacks the name in --tls-name, " + files.name;
  }
}

bool CertificateCheck::is_for(const std::string& host) const {
  if (certificate_.empty()) {
    return false;
  }
  const unsigned char* in = certificate_.data();
  const std::unique_ptr<X509, void (*)(X509*)> certificate{
      d2i_X509(nullptr, &in, std::ssize(certificate_)), X509_free};
  check(certificate != nullptr);
  return has_name(certificate.get(), host);
}

std::optional<std::string> CertificateCheck::why_unusable(WallTime now, bool has_peers) const {
  if (verdicts_.empty()) {
    return std::nullopt;
  }
  const auto later = verdicts_.upper_bound(now);
  const Verdicts& verdicts = (later == verdicts_.begin() ? later : std::prev(later))->second;
  if (verdicts.as_server || (has_peers && verdicts.as_client)) {
    return verdicts.as_server ? verdicts.as_server : verdicts.as_client;
  }
  const bool has_authority = std::ranges::any_of(authority_periods_, [now](const auto& period) {
    return period.first <= now && now < period.second;
  });
  return has_authority || !(has_peers || needs_authority_) ? std::nullopt
                                                           : std::optional{why_no_authority_};
}

/// With TLS 1.3 the server's refusal comes after our side of the handshake. So this reads on until
/// the server closes.
Result<> try_handshake(boost::asio::ssl::context& context, const Endpoint& server) {
  const Descriptor link = connect_for_trial(server);
  TlsPipe pipe{context, TlsSide::client, server.host};
  std::array<char, 4096> buffer{};
  for (Bytes plain; link.open() && plain.empty() && !pipe.input_ended();) {
    Bytes out;
    if (pipe.established()) {
      pipe.end_output();
    }
    pipe.take_output(out);
    // If this fails, the server has closed, and its reason may wait to be read.
    ::send(link.number(), out.data(), out.size(), MSG_NOSIGNAL);
    const ssize_t count = ::recv(link.number(), buffer.data(), buffer.size(), 0);
    if (count <= 0) {
      break;
    }
    if (const Result<> read = pipe.decrypt({buffer.data(), static_cast<std::size_t>(count)}, plain);
        !read) {
      return read.error();
    }
  }
  return {};
}

}  // namespace kv::host
