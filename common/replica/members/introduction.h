// Encodes an Introduction, the handshake between replicas, as a message. No other message of any
// protocol has the same first byte. So the host can create this message, and every protocol
// recognizes it.
#pragma once

#include <optional>

#include "common/core/bytes.h"
#include "common/replica/members/disk_identity.h"
#include "common/wire/fields.h"

namespace kv::wire {

inline constexpr char introduction_tag = '\xff';

inline Bytes encode_introduction(const Introduction& introduction) {
  Bytes message(1, introduction_tag);
  encode_to(introduction, message);
  return message;
}

/// Returns nothing if `message` is another kind of message, or is damaged.
inline std::optional<Introduction> introduction_in(ByteView message) {
  if (message.empty() || message.front() != introduction_tag) {
    return std::nullopt;
  }
  return decode<Introduction>(message.substr(1));
}

}  // namespace kv::wire
