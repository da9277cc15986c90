// The shared secret of a cluster's replicas. For each connection, the server draws a nonce. The
// client uses it to prove that it knows the secret, without sending it. It proves a password in the
// same way.
//
// This is enough if nobody can change the traffic. Otherwise use TLS.
#pragma once

#include <string_view>

#include "common/core/bytes.h"

namespace kv::rpc {

inline constexpr std::size_t nonce_bytes = 16;

/// Random bytes from the system; check() that it has some.
Bytes draw_nonce();

/// The purpose of a password's proof, so that it is no proof of a secret.
inline constexpr std::string_view password_purpose = "password ";

/// HMAC-SHA-256 of the nonce. The key is `purpose`, followed by the secret. A secret with two
/// values (common/core/secret_text.h) gives two proofs, one after the other.
Bytes prove_secret(std::string_view secret, ByteView nonce, std::string_view purpose = {});

/// Whether the two sides have a value in common. Takes the same time wherever the first difference
/// is.
bool secret_is_proved(std::string_view secret, ByteView nonce, ByteView proof,
                      std::string_view purpose = {});

}  // namespace kv::rpc
