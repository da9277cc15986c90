// A connection that speaks the line protocol or the legacy one.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "phase1_sockets/connection.h"

namespace kv::sockets {

class LineConnection final : public Connection {
 public:
  LineConnection(ConnectionHome& home, ClientSocket client);

  void deliver(std::uint64_t number, const Reply& reply, Room room) override;
  std::size_t unanswered() const override { return conversation_.unanswered(); }

 private:
  friend class LineConversation;
  bool may_go_on();
  Store* near_store() const { return context_.near_store; }
  LineConversation::Shortcut shortcut() const;
  void served(const LineConversation::Served& served);
  void submit(std::uint64_t number, Command& command);
  void submit_again(std::uint64_t number, Command& command, LineConversation::Place place);
  void malformed(std::size_t bytes);

  State feed(ByteView bytes, Bytes& out) override;
  void end_input() override { conversation_.end_input(); }
  void close_input() override { conversation_.close_input(); }
  bool quiet() const override { return conversation_.quiet(); }
  bool is_idle(State state) const override { return state == State::need_input && quiet(); }
  std::size_t parked_bytes() const override { return conversation_.parked_bytes(); }
  std::size_t held_bytes() const override { return conversation_.held_bytes(); }
  bool hesitates() const override { return conversation_.may_be_empty_line(); }
  void decide() override { conversation_.take_for_line(); }
  void on_room(std::size_t bytes) override { conversation_.ask_again(bytes, *this); }
  std::string_view why_over() const override;

  void on_reply(std::uint64_t number, const Reply& reply);
  void on_late_reply(std::uint64_t number, const Reply& reply, Room room);
  /// A reply that did not come during its submit; without room it is an empty one.
  void answer_late(std::uint64_t number, const Reply& reply, Room room);
  Room room_for(const Reply& reply) const;
  void answer(std::uint64_t number, const ReplyView& reply, Bytes& out);

  LineConversation conversation_;
  Bytes* output_ = nullptr;  // while the conversation is fed: where answers go
  /// Bytes of values that other threads have left for this one.
  std::atomic<std::size_t> coming_{0};
};

}  // namespace kv::sockets
