#include "common/dialects/secret.h"

#include <openssl/crypto.h>
#include <openssl/sha.h>

#include <array>

#include "common/core/secret_text.h"

namespace kv::dialects {
namespace {

using Digest = std::array<unsigned char, SHA256_DIGEST_LENGTH>;

Digest digest_of(ByteView text) {
  Digest digest{};
  SHA256(reinterpret_cast<const unsigned char*>(text.data()), text.size(), digest.data());
  return digest;
}

}  // namespace

bool same_secret(ByteView guess, ByteView secret) {
  const Digest one = digest_of(guess);
  bool is_same = false;
  for (const ByteView value : values_of_secret(secret)) {
    const Digest other = digest_of(value);
    is_same |= CRYPTO_memcmp(one.data(), other.data(), one.size()) == 0;
  }
  return is_same;
}

}  // namespace kv::dialects
