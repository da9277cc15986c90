// What publishers and subscribers have seen, and the judge of it. It needs nothing of the servers.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <vector>

namespace kv::commands_sim {

/// The place of an event among all that the clients saw.
using Tick = std::uint64_t;
inline constexpr Tick no_tick = UINT64_MAX;

struct Published {
  std::string channel;
  /// False: its transaction writes a key too. Phase 3 orders only those that share a lock.
  bool is_ordered = true;
  Tick began = 0;
  Tick done = no_tick;  // it was answered with success
  bool is_refused = false;
};

/// One channel or pattern of one connection.
struct Subscribed {
  std::string name;
  bool is_pattern = false;
  std::size_t process = 0;
  Tick asked = 0;
  Tick confirmed = no_tick;
  Tick left = no_tick;            // the client has asked to leave, or the connection has closed
  Tick left_confirmed = no_tick;  // by the answer of UNSUBSCRIBE, RESET or QUIT
  Tick uncounted = no_tick;       // from then on, no replica may count it
  std::vector<std::size_t> got{};

  bool fits(const std::string& channel) const;
};

struct SubscriberHistory {
  /// What is wrong with the messages that the subscribers got. `allows_early`: a subscriber may get
  /// one that was answered before its SUBSCRIBE.
  std::optional<std::string> find_wrong_message(bool allows_early) const;

  /// A count of subscribers, asked for at `began` and answered now.
  struct Count {
    std::string channel;
    bool has_patterns = false;
    std::size_t process = 0;
    Tick began = 0;
    bool is_certain = false;  // no fault hides a replica: its subscribers must be exact too
  };
  struct Bounds {
    std::size_t own = 0;  // of `least`: at the same process
    std::size_t least = 0;
    std::size_t most = 0;
  };
  Bounds bounds_of(const Count& count) const;

  std::deque<Published> messages;  // a message's text is its place here
  std::deque<Subscribed> subscriptions;
};

}  // namespace kv::commands_sim
