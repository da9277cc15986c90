#include "phase1_sockets/late_replies/late_replies.h"

#include <utility>

#include "phase1_sockets/connection.h"

namespace kv::sockets {

LateReplies::LateReplies(host::EventLoop& loop)
    : loop_(loop), inbox_(loop, [](Late& late) {
        const Reply reply = std::move(late.reply);  // so the inbox does not keep all long values
        late.connection->deliver(late.number, reply, late.space);
      }) {}

void LateReplies::hand_over(Connection& connection, std::uint64_t number, const Reply& reply,
                            ReplySpace space) {
  constexpr std::size_t short_bytes_max = 16 * 1024;  // other clients wait for the service's thread
  const bool is_short = reply.value.size() <= short_bytes_max;
  // After the visit the loop may destroy the connection, so a delivery must be our last step.
  const bool was_delivered = is_short && loop_.visit([&] {
    const bool is_last = connection.unanswered() == 1;
    if (is_last) {
      connection.deliver(number, reply, space);
      connection.send_without_turn();
    }
    return is_last;
  });
  if (!was_delivered) {
    inbox_.put({&connection, number, reply, space});
  }
}

}  // namespace kv::sockets
