// Encodes the Handshake between replicas as a message. No other message of any
// protocol has the same first byte. So the host can create this message, and every protocol
// recognizes it.
#pragma once

#include <optional>

#include "common/core/bytes.h"
#include "common/replica/members/disk_identity.h"
#include "common/wire/fields.h"

namespace kv::wire {

inline constexpr char handshake_tag = '\xff';

inline Bytes encode_handshake(const Handshake& handshake) {
  Bytes message(1, handshake_tag);
  encode_to(handshake, message);
  return message;
}

/// Returns nothing if `message` is another kind of message, or is damaged.
inline std::optional<Handshake> handshake_in(ByteView message) {
  if (message.empty() || message.front() != handshake_tag) {
    return std::nullopt;
  }
  return decode<Handshake>(message.substr(1));
}

}  // namespace kv::wire
