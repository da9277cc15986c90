// The history of what publishers and subscribers have seen, and its checker. The checker needs no
// information from the servers.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <vector>

namespace kv::commands_sim {

/// Logical time: an event's index among all events that the clients saw.
using Tick = std::uint64_t;
inline constexpr Tick no_tick = UINT64_MAX;

struct Published {
  std::string channel;
  /// False if the message's transaction also writes a key. Phase 3 orders only transactions that
  /// share a lock.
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
  Tick uncounted = no_tick;       // from then on, no replica may count this subscription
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
    /// No fault hides a replica, so the count must be exact for the other replicas' subscribers
    /// too.
    bool is_certain = false;
  };
  struct Bounds {
    std::size_t own = 0;  // the part of `least` that is at the process which was asked
    std::size_t least = 0;
    std::size_t most = 0;
  };
  Bounds bounds_of(const Count& count) const;

  std::deque<Published> messages;  // a message's text is its index here
  std::deque<Subscribed> subscriptions;
};

}  // namespace kv::commands_sim
