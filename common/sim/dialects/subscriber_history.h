// Records the events that publishers and subscribers have seen, and checks that history. The
// checker needs no information from the servers.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <vector>

namespace kv::dialects_sim {

/// Logical time: an event's index among all events that the clients saw.
using Tick = std::uint64_t;
inline constexpr Tick no_tick = UINT64_MAX;

struct Published {
  std::string channel;
  /// Whether all subscribers must get this message in the same order. False if the message's
  /// transaction also writes a key, because two-phase commit orders only transactions that share a
  /// lock.
  bool is_ordered = true;
  Tick began = 0;
  Tick done = no_tick;  // when the PUBLISH was answered with success
  bool is_refused = false;
};

/// One connection's subscription to one channel or pattern.
struct Subscribed {
  std::string name;
  bool is_pattern = false;
  std::size_t process = 0;
  Tick asked = 0;
  Tick confirmed = no_tick;
  Tick left = no_tick;            // when the client asked to leave, or the connection closed
  Tick left_confirmed = no_tick;  // when UNSUBSCRIBE, RESET or QUIT was answered
  /// From this time on, no replica may include this subscription in a subscriber count.
  Tick uncounted = no_tick;
  std::vector<std::size_t> got{};

  bool fits(const std::string& channel) const;
};

struct SubscriberHistory {
  /// Describes the first error in the messages that the subscribers got. If `allows_early`, a
  /// subscriber may get a message whose PUBLISH was answered before its SUBSCRIBE.
  std::optional<std::string> find_wrong_message(bool allows_early) const;

  /// A request for the number of subscribers, which was sent at `began` and has just been answered.
  struct Count {
    std::string channel;
    bool has_patterns = false;
    std::size_t process = 0;
    Tick began = 0;
    /// True if no fault can have hidden a replica from the others. The subscriber count must then
    /// include the subscribers of all replicas.
    bool is_certain = false;
  };
  struct Bounds {
    /// How many of the `least` subscribers are connected to the process that was asked.
    std::size_t own = 0;
    std::size_t least = 0;
    std::size_t most = 0;
  };
  Bounds bounds_of(const Count& count) const;

  /// All published messages; each message's text is its index in this list.
  std::deque<Published> messages;
  std::deque<Subscribed> subscriptions;
};

}  // namespace kv::dialects_sim
