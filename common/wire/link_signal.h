// Short messages that tell a protocol how the link to a peer is doing. They are the same for all
// protocols, and no other message has the same first byte. They only influence timing.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>

#include "common/core/bytes.h"
#include "common/core/time.h"
#include "common/wire/fields.h"

namespace kv::wire {

inline constexpr char link_signal_tag = '\xfe';

/// How often the transport reports a message that is still arriving, at most.
inline constexpr Duration arriving_interval = std::chrono::milliseconds{20};

/// How long a `watched` holds.
inline constexpr Duration watched_for = std::chrono::seconds{1};

enum class LinkEvent : std::uint8_t {
  arriving,    // from this replica's transport: a part of the peer's message has arrived
  receiving,   // the answer to `arriving`: a part of your message has arrived
  probe,       // follows earlier messages on the link
  echo,        // the answer to `probe`
  refused,     // from this replica's transport: the link broke, and the peer's port refuses another
  watched,     // clients wait for changes at the peer: tell it of each commit at once
  slow_disks,  // syncs take long: see loop/ailments/slow_disks.h
};
constexpr LinkEvent last_of(LinkEvent) {
  return LinkEvent::slow_disks;
}

struct LinkSignal {
  LinkEvent event = LinkEvent::arriving;
  Instant probed_at{};  // probe and echo: by the clock of the replica that probes

  /// A replica has worked on one turn for `length`, which is above 0, so its messages are late. It
  /// is an `arriving` with the length in `probed_at`. From a replica to itself, it means that its
  /// own threads were busy.
  static LinkSignal busy(Duration length) { return {LinkEvent::arriving, Instant{} + length}; }
  /// The length of a busy() signal; 0 for all others.
  Duration busy_for() const {
    return event == LinkEvent::arriving ? std::max(probed_at - Instant{}, Duration{}) : Duration{};
  }
  /// Syncs take up to `delay`; 0 if they are fast again. A Replica gets it only from its own host.
  static LinkSignal slow_disks(Duration delay) {
    return {LinkEvent::slow_disks, Instant{} + delay};
  }
  /// The delay of a slow_disks() signal; nothing for all others.
  std::optional<Duration> disk_delay() const {
    return event == LinkEvent::slow_disks ? std::optional{probed_at - Instant{}} : std::nullopt;
  }
  /// Whether it shows that bytes of a long message move, in either direction.
  bool shows_transfer() const {
    return event == LinkEvent::arriving || event == LinkEvent::receiving;
  }
  static void fields(auto& self, auto& visit) {
    visit("event", self.event);
    visit("probed_at", self.probed_at);
  }
};

inline Bytes encode_link_signal(const LinkSignal& signal) {
  Bytes message(1, link_signal_tag);
  encode_to(signal, message);
  return message;
}

/// Nothing if `message` is another message, or damaged.
inline std::optional<LinkSignal> link_signal_in(ByteView message) {
  if (message.empty() || message.front() != link_signal_tag) {
    return std::nullopt;
  }
  return decode<LinkSignal>(message.substr(1));
}

}  // namespace kv::wire
