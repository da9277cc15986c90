// A connection that speaks the line protocol or the legacy one. Its LineConversation finds the
// requests in the bytes, and this class passes them to the service.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>
#include <utility>

#include "phase1_sockets/connection.h"

namespace kv::sockets {

class LineConnection final : public Connection, private dialects::LineOwner {
 public:
  LineConnection(SharedByConnections& shared, ClientSocket client);
  static std::unique_ptr<Connection> make(SharedByConnections& shared, ClientSocket client) {
    return std::make_unique<LineConnection>(shared, std::move(client));
  }

  void deliver(std::uint64_t number, const Reply& reply, ReplySpace space) override;
  std::size_t unanswered() const override { return conversation_.queue().unanswered(); }

 private:
  // The conversation calls these.
  bool may_continue() override;
  void submit(std::uint64_t number, Command& command) override;
  void malformed(std::size_t bytes) override;
  ShortWay short_way() override;
  void served(std::span<const PlainRequest> requests) override;

  // Connection calls these.
  State feed(ByteView bytes, Bytes& out) override;
  void end_input() override { conversation_.end_input(); }
  void close_input() override { conversation_.close_input(); }
  bool quiet() const override { return conversation_.queue().empty(); }
  bool is_idle(State state) const override { return state == State::need_input && quiet(); }
  std::size_t parked_bytes() const override { return conversation_.queue().parked_bytes(); }
  std::size_t held_bytes() const override { return conversation_.held_bytes(); }
  std::size_t queued_bytes() const override { return conversation_.queued_bytes(); }
  Bytes memory_error(std::string_view why) const override { return "ERROR " + Bytes{why} + "\n"; }
  bool dialect_undecided() const override { return conversation_.may_be_empty_line(); }
  void decide_dialect() override { conversation_.assume_line_dialect(); }
  void on_output_space(std::size_t bytes) override;
  std::string_view close_reason() const override;

  void answer(std::uint64_t number, const ReplyView& reply, Bytes& out);

  // late_replies/line_replies.cc
  void submit_and_wait(std::uint64_t number, const Command& command);
  void on_reply(std::uint64_t number, const Reply& reply);
  void on_late_reply(std::uint64_t number, const Reply& reply, ReplySpace space);
  /// Takes a reply that did not come during submit(). If it does not fit, it is empty.
  void answer_late(std::uint64_t number, const Reply& reply, ReplySpace space);
  void submit_again(std::uint64_t number, Command& command,
                    dialects::AnswerQueue::Position position);

  dialects::LineConversation conversation_;
  Bytes* output_ = nullptr;  // answers go here while feed() runs
};

}  // namespace kv::sockets
