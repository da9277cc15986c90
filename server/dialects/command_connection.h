// A connection that speaks Redis's or memcached's protocol (common/dialects).
#pragma once

#include <memory>

#include "common/dialects/client_list.h"
#include "common/dialects/conversation.h"
#include "phase1_sockets/tcp/tcp_share.h"
#include "server/dialects/dialect_context.h"
#include "server/protocol.h"

namespace kv::server {

class CommandConnection final : public sockets::Connection, private dialects::Owner {
 public:
  /// It keeps the times and the sizes of buffers in `activity` current, unless that is null.
  CommandConnection(sockets::SharedByConnections& shared, sockets::ClientSocket client,
                    DialectContext& dialects, std::unique_ptr<dialects::Conversation> conversation,
                    std::shared_ptr<dialects::ClientActivity> activity = nullptr);

  void deliver(std::uint64_t number, const Reply& reply, sockets::ReplySpace space) override;
  std::size_t unanswered() const override { return conversation_->unanswered(); }
  /// Returns true if the client only subscribes to Sentinel's channels.
  bool follows_sentinel() const { return activity_ && activity_->follows_sentinel.get(); }

 private:
  State feed(ByteView bytes, Bytes& out) override;
  void end_input() override { conversation_->end_input(); }
  void close_input() override { conversation_->close_input(); }
  /// Queued requests don't count: they need a turn, and no answer will cause one.
  bool quiet() const override { return conversation_->unanswered() == 0; }
  bool is_idle(State state) const override;
  bool is_listening() const override { return conversation_->is_listening(); }
  std::size_t parked_bytes() const override { return 0; }
  std::size_t held_bytes() const override { return conversation_->held_bytes(); }
  std::size_t queued_bytes() const override { return conversation_->queued_bytes(); }
  Bytes memory_error(std::string_view why) const override {
    return conversation_->memory_error(why);
  }
  void on_output_size(std::size_t bytes) override;
  std::string_view close_reason() const override { return conversation_->ending(); }

  dialects::Runner& runner() override { return runner_; }
  Service::Done later() override;
  bool may_continue() override;
  bool has_output_space() override { return output_->size() < output_bytes_max(); }
  void malformed(std::size_t bytes) override;
  std::function<void()> waker() override;
  void wake_at(Instant at) override;
  void write_begins(Verb verb, ByteView key) override { writes_.write_begins(verb, key); }
  void outcome_is_unknown() override { writes_.write_is_unknown(); }

  dialects::Runner& runner_;
  const std::unique_ptr<dialects::Conversation> conversation_;
  const std::shared_ptr<dialects::ClientActivity> activity_;
  std::shared_ptr<host::Alarm> alarm_;  // waker() creates it; wakers hold weak pointers to it
  Instant alarm_at_ = never;
  DialectLog::Client writes_;
  const Bytes* output_ = nullptr;  // set while feed() runs
};

/// Returns what creates the connections of `protocol` on the loop of `dialects`.
sockets::MakeConnection connection_maker(Protocol protocol, DialectContext& dialects);
/// Drains the connections of Redis's and memcached's clients that have an ID up to `last_id`.
void dismiss_command_connections(sockets::TcpShare& share, std::uint64_t last_id);
/// Also drops their requests that have not begun, and closes even a subscriber.
void cut_off_command_connections(sockets::TcpShare& share, std::uint64_t last_id);

}  // namespace kv::server
