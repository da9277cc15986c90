#include "common/sim/dialects/subscriber_history.h"

#include <algorithm>
#include <iterator>

#include "common/store/commands/glob.h"

namespace kv::dialects_sim {
namespace {

using Messages = std::deque<Published>;

bool has_got(const Subscribed& subscribed, std::size_t number) {
  return std::ranges::contains(subscribed.got, number);
}

std::optional<std::string> find_unwanted(const Subscribed& subscribed, const Messages& messages,
                                         bool allows_early) {
  Tick latest_began = 0;
  for (const std::size_t number : subscribed.got) {
    const Published& message = messages.at(number);
    const std::string got = "got message " + std::to_string(number);
    if (std::ranges::count(subscribed.got, number) > 1) {
      return got + " twice";
    }
    if (message.is_refused || !subscribed.fits(message.channel)) {
      return got + ", whose PUBLISH was refused or went to another channel";
    }
    if (message.done < subscribed.asked && !allows_early) {
      return got + ", whose PUBLISH was answered before the subscription began";
    }
    if (message.is_ordered && message.done < latest_began) {
      return got + " after a message that was published later";
    }
    latest_began = std::max(latest_began, message.is_ordered ? message.began : 0);
  }
  return std::nullopt;
}

std::optional<std::string> find_lost(const Subscribed& subscribed, const Messages& messages) {
  Tick latest_began = 0;
  for (const std::size_t number : subscribed.got) {
    latest_began = std::max(latest_began, messages[number].is_ordered ? messages[number].began : 0);
  }
  for (std::size_t number = 0; number < messages.size(); ++number) {
    const Published& message = messages[number];
    const bool is_owed = (subscribed.left_confirmed != no_tick && message.done < subscribed.left) ||
                         (message.is_ordered && message.done < latest_began);
    if (is_owed && message.began > subscribed.confirmed && subscribed.fits(message.channel) &&
        !has_got(subscribed, number)) {
      return "never got message " + std::to_string(number) +
             ", which was published during its subscription";
    }
  }
  return std::nullopt;
}

/// Returns the ordered messages that both subscriptions got, in the order in which `one` got them.
std::vector<std::size_t> shared_with(const Subscribed& one, const Subscribed& other,
                                     const Messages& messages) {
  std::vector<std::size_t> shared;
  std::ranges::copy_if(one.got, std::back_inserter(shared), [&](std::size_t number) {
    return messages[number].is_ordered && has_got(other, number);
  });
  return shared;
}

}  // namespace

bool Subscribed::fits(const std::string& channel) const {
  return is_pattern ? commands::matches_glob(name, channel) : name == channel;
}

std::optional<std::string> SubscriberHistory::find_wrong_message(bool allows_early) const {
  for (const Subscribed& one : subscriptions) {
    std::optional<std::string> wrong = find_unwanted(one, messages, allows_early);
    wrong = wrong ? wrong : find_lost(one, messages);
    for (const Subscribed& other : subscriptions) {
      if (!wrong && shared_with(one, other, messages) != shared_with(other, one, messages)) {
        wrong = "got its messages in a different order than a subscriber of " + other.name;
      }
    }
    if (wrong) {
      return "a subscriber of " + one.name + " " + *wrong;
    }
  }
  return std::nullopt;
}

SubscriberHistory::Bounds SubscriberHistory::bounds_of(const Count& count) const {
  Bounds bounds;
  for (const Subscribed& each : subscriptions) {
    if ((each.is_pattern && !count.has_patterns) || !each.fits(count.channel)) {
      continue;
    }
    const bool is_own = each.process == count.process;
    const bool is_known = is_own || count.is_certain;
    const bool has_stayed = each.confirmed < count.began && each.left == no_tick;
    bounds.own += has_stayed && is_own ? 1 : 0;
    bounds.least += has_stayed && is_known ? 1 : 0;
    bounds.most += each.uncounted < count.began && is_known ? 0 : 1;
  }
  return bounds;
}

}  // namespace kv::dialects_sim
