// The part of a conversation with one of Redis's clients that waits for changes: CHANGES, and
// subscriptions. Use it from one thread.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>

#include "common/commands/command_table.h"
#include "common/commands/conversation.h"
#include "common/commands/events/subscriber.h"
#include "common/kv/changes/watch.h"

namespace kv::commands {

class Listener {
 public:
  /// Whether run() executes the command with this name, which is in lower case.
  static bool has_command(std::string_view name);

  /// The words must fit the command. CHANGES writes its answer later, in listen().
  void run(DoorCall& call, Owner& owner);
  /// Writes the messages that have come, or the answer of CHANGES.
  Conversation::Listening listen(wire::RespWriter& out, Owner& owner,
                                 Conversation::Urgency urgency);

  bool is_subscribed() const { return subscriber_ != nullptr; }
  std::size_t subscriptions(Subscription kind) const {
    return subscriber_ ? subscriber_->size(kind) : 0;
  }
  bool is_idle() const { return !subscriber_ && !watch_; }
  /// In RESP2, a subscriber could not tell most answers from messages. So only a few commands are
  /// allowed. Returns whether it has answered this one.
  static bool answers_as_subscriber(std::string_view name, Call& call);

 private:
  void begin_watch(Call& call, Owner& owner);

  std::unique_ptr<Subscriber> subscriber_;  // while it has a subscription
  bool is_behind_ = false;                  // it has more messages than the last listen() wrote
  std::optional<Watch> watch_;
  Instant waits_until_{};
};

}  // namespace kv::commands
