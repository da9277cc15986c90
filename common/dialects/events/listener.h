// The part of a conversation with one of Redis's clients that waits for changes: CHANGES, and
// subscriptions. Use it from one thread.
//
// A subscriber gets every message whose PUBLISH began after its SUBSCRIBE was confirmed, and was
// answered before it sent UNSUBSCRIBE, RESET or QUIT. So a change of subscriptions has four steps:
//
// 1. A read is the barrier: after it, this replica's feed has all earlier messages.
// 2. The client gets those of its old subscriptions.
// 3. The subscriptions change.
// 4. The answer waits until the living peers count them (subscriber_counts.h).
//
// If no read succeeds, the client loses its connection. Libraries subscribe again after that, but
// not after an error.
//
// Sentinel's channels must work without a majority (sentinels.h). So a change that concerns only
// those skips steps 1 and 4, and their subscriber stays while the replica is out.
#pragma once

#include <chrono>
#include <cstddef>
#include <memory>
#include <optional>

#include "common/dialects/command_table.h"
#include "common/dialects/conversation.h"
#include "common/dialects/events/subscriber.h"
#include "common/store/changes/watch.h"

namespace kv::dialects {

class Listener {
 public:
  /// How long step 1 may take, and step 4.
  static constexpr Duration step_time_max = std::chrono::seconds{10};
  static constexpr Duration read_retry_interval = std::chrono::milliseconds{100};

  Listener();
  Listener(const Listener&) = delete;
  Listener& operator=(const Listener&) = delete;
  ~Listener();

  /// Whether run() executes the command with this name, which is in lower case.
  static bool has_command(std::string_view name);

  /// The words must fit the command. Most answers come later, in listen().
  void run(DoorCall& call, Owner& owner);
  /// For RESET and QUIT of a subscriber: ends all subscriptions. listen() writes `answer` then.
  /// `version` is the protocol's before the command.
  void leave(Bytes answer, int version, Channels& channels, Owner& owner);
  /// Writes the messages that have come, and the answer of the command that waits.
  Conversation::Listening listen(wire::RespWriter& out, Owner& owner,
                                 Conversation::Urgency urgency);

  bool is_subscribed() const { return subscriber_ != nullptr; }
  std::size_t subscriptions(Subscription kind) const {
    return subscriber_ ? subscriber_->size(kind) : 0;
  }
  bool follows_sentinel() const { return subscriber_ && subscriber_->has_only_sentinels(); }
  bool is_idle() const { return !subscriber_ && !watch_ && !change_; }
  /// In RESP2, a subscriber could not tell most answers from messages. So only a few commands are
  /// allowed. Returns whether it has answered this one.
  static bool answers_as_subscriber(std::string_view name, commands::Call& call);

 private:
  struct Request;

  void begin_watch(commands::Call& call, Owner& owner);
  bool changes_nothing(bool subscribes, Subscription kind, Subscriber::NameList names) const;
  Conversation::Listening resume(wire::RespWriter& out, Owner& owner);
  bool read(Owner& owner);
  void change_subscriptions(Owner& owner);
  bool push(wire::RespWriter& out, Owner& owner);

  std::unique_ptr<Subscriber> subscriber_;  // while it has a subscription
  bool is_behind_ = false;                  // it has more messages than the last listen() wrote
  std::unique_ptr<Request> change_;         // of the subscriptions; it waits for its answer
  std::optional<Watch> watch_;
  Instant waits_until_{};
};

}  // namespace kv::dialects
