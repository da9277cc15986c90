#include "common/os/sockets/certificate_end.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <ctime>
#include <memory>
#include <utility>

#include <boost/asio/ssl/context.hpp>

#include "common/core/check.h"
#include "common/os/log.h"

namespace kv::host {
namespace {

WallTime wall_time_of(const ASN1_TIME* time) {
  std::tm date{};
  return WallTime{std::chrono::seconds{ASN1_TIME_to_tm(time, &date) == 1 ? ::timegm(&date) : 0}};
}

WallTime not_after(const X509* certificate) {
  return period_of(certificate).second;
}

WallTime end_of_authority(X509_STORE* authorities, X509* signed_one) {
  std::pair best{false, WallTime{}};  // whether it has signed, and its end
  const auto* const all = X509_STORE_get0_objects(authorities);
  for (int i = 0; i < sk_X509_OBJECT_num(all); ++i) {
    if (X509* const each = X509_OBJECT_get0_X509(sk_X509_OBJECT_value(all, i))) {
      best = std::max(best, {X509_check_issued(each, signed_one) == X509_V_OK, not_after(each)});
    }
  }
  return best.second;
}

}  // namespace

std::pair<WallTime, WallTime> period_of(const x509_st* certificate) {
  return {wall_time_of(X509_get0_notBefore(certificate)),
          wall_time_of(X509_get0_notAfter(certificate))};
}

std::string date_text(WallTime time) {
  constexpr std::size_t up_to_seconds = 19;
  TimeStamp stamp;
  return std::string{stamp.of(time).substr(0, up_to_seconds)} + "Z";
}

std::string CertificateEnd::text(WallTime now) const {
  return "the certificate in " + file + (at <= now ? " has expired at " : " expires at ") +
         date_text(at);
}

CertificateEnd certificate_end_of(boost::asio::ssl::context& context, const TlsFiles& files) {
  X509* last = SSL_CTX_get0_certificate(context.native_handle());
  WallTime own = not_after(last);
  STACK_OF(X509)* chain = nullptr;
  SSL_CTX_get_extra_chain_certs(context.native_handle(), &chain);
  for (int i = 0; i < sk_X509_num(chain); ++i) {
    last = sk_X509_value(chain, i);
    own = std::min(own, not_after(last));
  }
  const WallTime authority =
      end_of_authority(SSL_CTX_get_cert_store(context.native_handle()), last);
  return authority < own ? CertificateEnd{authority, files.authority}
                         : CertificateEnd{own, files.certificate};
}

bool trusts_own_certificate(boost::asio::ssl::context& context) {
  SSL_CTX* const own = context.native_handle();
  STACK_OF(X509)* chain = nullptr;
  SSL_CTX_get_extra_chain_certs(own, &chain);
  const std::unique_ptr<X509_STORE_CTX, void (*)(X509_STORE_CTX*)> trial{X509_STORE_CTX_new(),
                                                                         X509_STORE_CTX_free};
  check(trial != nullptr && X509_STORE_CTX_init(trial.get(), SSL_CTX_get_cert_store(own),
                                                SSL_CTX_get0_certificate(own), chain) == 1);
  X509_STORE_CTX_set_flags(trial.get(), X509_V_FLAG_PARTIAL_CHAIN | X509_V_FLAG_NO_CHECK_TIME);
  const bool is_trusted = X509_verify_cert(trial.get()) == 1;
  ERR_clear_error();
  return is_trusted;
}

}  // namespace kv::host
