// The message by which replicas tell each other their counts of subscribers, in all protocols.
// common/replica/loop/subscriber_exchange.h has the rules.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "common/core/bytes.h"
#include "common/core/ids.h"
#include "common/store/changes/subscriber_counts.h"
#include "common/wire/fields.h"

namespace kv::wire {

/// The first two bytes of a SubscriberMessage. The first byte also begins every wire::LinkSignal (a
/// control message that all protocols share), and the second is one that no LinkEvent uses. So the
/// message can't be mistaken for one of 2PC, Paxos or Raft.
inline constexpr ByteView subscriber_message_tag = "\xfe\x7f";

/// An update of a replica's subscriber counts, or the answer to such an update. An answer repeats
/// `stream`, `number` and `after`.
struct SubscriberMessage {
  NodeId from{};
  NodeId to{};  // the final receiver; any other replica relays the message
  bool answers = false;
  /// Identifies a series of updates; it rises whenever the sender starts again and sends all its
  /// counts.
  std::uint64_t stream = 0;
  std::uint64_t number = 0;  // rises with each update
  std::uint64_t after = 0;
  /// An update holds the counts that changed after version `after`, up to this version. In an
  /// answer, this is the version that the answering replica has now.
  std::uint64_t version = 0;
  /// Only in an answer: the first stream number that the answering process used, which reveals a
  /// restart.
  std::uint64_t first_stream = 0;
  std::vector<SubscriberCount> counts{};

  bool operator==(const SubscriberMessage&) const = default;
  static void fields(auto& self, auto& visit) {
    visit("from", self.from.value);
    visit("to", self.to.value);
    visit("answers", self.answers);
    visit("stream", self.stream);
    visit("number", self.number);
    visit("after", self.after);
    visit("version", self.version);
    visit("first_stream", self.first_stream);
    visit("counts", self.counts);
  }
};

inline Bytes encode_subscriber_message(const SubscriberMessage& message) {
  Bytes bytes{subscriber_message_tag};
  encode_to(message, bytes);
  return bytes;
}

/// Returns nothing if `bytes` are another kind of message, or are damaged.
inline std::optional<SubscriberMessage> subscriber_message_in(ByteView bytes) {
  if (!bytes.starts_with(subscriber_message_tag)) {
    return std::nullopt;
  }
  return decode<SubscriberMessage>(bytes.substr(subscriber_message_tag.size()));
}

}  // namespace kv::wire
