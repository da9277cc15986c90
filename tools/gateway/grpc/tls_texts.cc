#include "tools/gateway/grpc/tls_texts.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <filesystem>
#include <memory>
#include <utility>
#include <vector>

#include "common/core/check.h"
#include "common/os/disk/whole_file.h"

namespace kv::etcd {
namespace {

constexpr std::size_t pem_bytes_max = 1024 * 1024;

using Certificates = std::vector<std::unique_ptr<X509, void (*)(X509*)>>;

Result<> read_pem(const std::string& path, std::string& text) {
  std::error_code is_missing;  // the read reports that
  if (path.empty() || (!text.empty() && std::filesystem::is_other(path, is_missing))) {
    return {};
  }
  Result<Bytes> read = host::read_whole_file(path, pem_bytes_max);
  if (!read) {
    return Error{path + " " + read.error().message};
  }
  if (!read->contains("-----BEGIN ")) {
    return Error{path + " is not in PEM's format"};
  }
  text = std::move(*read);
  return {};
}

std::unique_ptr<BIO, int (*)(BIO*)> stream_of(const std::string& text) {
  BIO* const stream = BIO_new_mem_buf(text.data(), static_cast<int>(text.size()));
  check(stream != nullptr);
  return {stream, BIO_free};
}

/// OpenSSL's default would ask at the terminal.
int no_passphrase(char*, int, int, void*) {
  return -1;
}

Certificates certificates_in(const std::string& text) {
  Certificates all;
  const auto stream = stream_of(text);
  while (X509* const each = PEM_read_bio_X509_AUX(stream.get(), nullptr, no_passphrase, nullptr)) {
    all.emplace_back(each, X509_free);
  }
  ERR_clear_error();
  return all;
}

bool is_key_of(const X509& certificate, const std::string& text) {
  const std::unique_ptr<EVP_PKEY, void (*)(EVP_PKEY*)> key{
      PEM_read_bio_PrivateKey(stream_of(text).get(), nullptr, no_passphrase, nullptr),
      EVP_PKEY_free};
  const bool matches = key != nullptr && X509_check_private_key(&certificate, key.get()) == 1;
  ERR_clear_error();
  return matches;
}

host::CertificateEnd first_end(const Certificates& authorities, const Certificates& chain,
                               const host::TlsFiles& files) {
  std::pair best{false, WallTime{}};  // whether it has signed, and its end
  for (const auto& authority : authorities) {
    const bool has_signed =
        !chain.empty() && X509_check_issued(authority.get(), chain.back().get()) == X509_V_OK;
    best = std::max(best, {has_signed, host::period_of(authority.get()).second});
  }
  host::CertificateEnd first{best.second, files.authority};
  for (const auto& certificate : chain) {
    if (const WallTime end = host::period_of(certificate.get()).second; end <= first.at) {
      first = {end, files.certificate};
    }
  }
  return first;
}

}  // namespace

Result<TlsTexts> read_tls_texts(const host::TlsFiles& files, const TlsTexts& before) {
  TlsTexts texts = before;
  if (!files.wanted()) {
    return texts;
  }
  for (const auto& [path, text] :
       {std::pair{files.authority, &texts.authority},
        std::pair{files.certificate, &texts.certificate}, std::pair{files.key, &texts.key}}) {
    if (const Result<> read = read_pem(path, *text); !read) {
      return read.error();
    }
  }
  const Certificates authorities = certificates_in(texts.authority);
  if (authorities.empty()) {
    return Error{files.authority + " has no certificate"};
  }
  const Certificates chain = certificates_in(texts.certificate);
  if (chain.empty() && !files.certificate.empty()) {
    return Error{files.certificate + " has no certificate"};
  }
  if (!chain.empty() && !is_key_of(*chain.front(), texts.key)) {
    return Error{files.key + " is not the key of " + files.certificate + ", or has a passphrase"};
  }
  texts.end = first_end(authorities, chain, files);
  return texts;
}

}  // namespace kv::etcd
