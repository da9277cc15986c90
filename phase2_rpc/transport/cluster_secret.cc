#include "phase2_rpc/transport/cluster_secret.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <unistd.h>

#include <array>

#include "common/core/check.h"
#include "common/core/secret_text.h"

namespace kv::rpc {
namespace {

constexpr std::size_t one_proof_bytes = 32;

const unsigned char* raw(ByteView bytes) {
  return reinterpret_cast<const unsigned char*>(bytes.data());
}

}  // namespace

Bytes draw_nonce() {
  std::array<unsigned char, nonce_bytes> drawn{};
  // From the kernel: OpenSSL's generator allocates, so it fails when memory is scarce.
  check(::getentropy(drawn.data(), drawn.size()) == 0);
  return {drawn.begin(), drawn.end()};
}

Bytes prove_secret(std::string_view secret, ByteView nonce, std::string_view purpose) {
  Bytes proofs;
  for (const ByteView value : values_of_secret(secret)) {
    const Bytes key = Bytes{purpose}.append(value);
    std::array<unsigned char, one_proof_bytes> proof{};
    check(HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()), raw(nonce), nonce.size(),
               proof.data(), nullptr) != nullptr);
    proofs.append(proof.begin(), proof.end());
  }
  return proofs;
}

bool secret_is_proved(std::string_view secret, ByteView nonce, ByteView proof,
                      std::string_view purpose) {
  if (proof.size() % one_proof_bytes != 0 || proof.size() > secret_values_max * one_proof_bytes) {
    return false;
  }
  const Bytes expected = prove_secret(secret, nonce, purpose);
  bool is_proved = false;
  for (std::size_t ours = 0; ours < expected.size(); ours += one_proof_bytes) {
    for (std::size_t theirs = 0; theirs < proof.size(); theirs += one_proof_bytes) {
      is_proved |= CRYPTO_memcmp(&proof[theirs], &expected[ours], one_proof_bytes) == 0;
    }
  }
  return is_proved;
}

}  // namespace kv::rpc
