// Reads and checks --etcd-ca, --etcd-cert and --etcd-key. gRPC takes their texts, and would not say
// what is wrong with them.
#pragma once

#include <optional>
#include <string>

#include "common/core/result.h"
#include "common/os/sockets/certificate_end.h"

namespace kv::etcd {

/// In PEM. The text of a file that was not named is empty.
struct TlsTexts {
  std::string authority;
  std::string certificate;
  std::string key;
  /// The first end among the certificate, its chain and its authority. If none of the authorities
  /// has signed the chain, the one that lasts longest counts. Nothing without TLS.
  std::optional<host::CertificateEnd> end;

  bool has_same_files(const TlsTexts& other) const {
    return authority == other.authority && certificate == other.certificate && key == other.key;
  }
};

/// Fails, and names the file, if one can't be read or parsed, or if the key is not the
/// certificate's. A pipe gives its text only once, so it keeps the text of `before`.
Result<TlsTexts> read_tls_texts(const host::TlsFiles& files, const TlsTexts& before = {});

}  // namespace kv::etcd
