// Encodes an Introduction as a message between replicas. No other message of any protocol has the
// same first byte. So the host can create it, and each protocol recognizes it.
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

/// Nothing if `message` is another message, or damaged.
inline std::optional<Introduction> introduction_in(ByteView message) {
  if (message.empty() || message.front() != introduction_tag) {
    return std::nullopt;
  }
  return decode<Introduction>(message.substr(1));
}

}  // namespace kv::wire
