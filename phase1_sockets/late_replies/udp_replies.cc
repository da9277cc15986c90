// How UdpServer keeps a request until a service answers it, perhaps later and on another thread.
#include <utility>

#include "common/core/check.h"
#include "phase1_sockets/tcp/connection_protocol.h"
#include "phase1_sockets/udp_server.h"

namespace kv::sockets {

void UdpServer::submit(const Command& command, const Request& request) {
  if (unanswered_ == in_flight_max) {
    return answer(command, {.status = Status::unavailable, .why = "too many requests are waiting"},
                  request);
  }
  submitting_ = &request;
  const std::uint32_t ticket = submitting_ticket_ = take_ticket();
  context_.service.gather(command, [this, ticket](const Reply& reply) { on_reply(ticket, reply); });
  if (std::exchange(submitting_, nullptr) == nullptr) [[likely]] {  // it has answered at once
    return free_tickets_.push_back(ticket);
  }
  Pending& pending = pending_[ticket];
  check(!pending.is_waiting);
  pending = {.command = {}, .request = request, .is_waiting = true};
  pending.command.verb = command.verb;
  pending.command.origin = command.origin;
  pending.command.key = command.key;  // for the log, if the request fails or is slow
  if (request.is_legacy) {            // a legacy answer repeats the value too
    pending.command.value = command.value;
  }
  ++unanswered_;
}

std::uint32_t UdpServer::take_ticket() {
  if (free_tickets_.empty()) {
    pending_.emplace_back();
    return static_cast<std::uint32_t>(pending_.size() - 1);
  }
  const std::uint32_t ticket = free_tickets_.back();
  free_tickets_.pop_back();
  return ticket;
}

/// Runs on the service's thread.
void UdpServer::on_reply(std::uint32_t ticket, const Reply& reply) {
  if (!context_.loop->is_here()) {
    const std::size_t bytes = reply.value.size();
    if (bytes > limits_.answer_bytes_max) {
      late_.put({ticket, too_large(bytes)});
    } else if (bytes > TcpLimits::short_value_bytes && transit_bytes_ >= transit_bytes_max) {
      late_.put({ticket, {.status = Status::unavailable, .why = "too many answers are waiting"}});
    } else {
      transit_bytes_ += bytes;
      late_.put({ticket, reply});
    }
  } else if (submitting_ != nullptr && ticket == submitting_ticket_) [[likely]] {
    answer(context_.lines.request.command, reply, *std::exchange(submitting_, nullptr));
  } else {
    answer_late(ticket, reply);
  }
}

void UdpServer::deliver(Late& late) {
  answer_late(late.ticket, late.reply);
  transit_bytes_ -= late.reply.value.size();
  free_bytes(late.reply.value);  // the inbox keeps a reply until it has delivered all
}

void UdpServer::answer_late(std::uint32_t ticket, const Reply& reply) {
  check(ticket < pending_.size() && pending_[ticket].is_waiting);
  Pending& pending = pending_[ticket];
  pending.is_waiting = false;
  answer(pending.command, reply, pending.request);
  free_tickets_.push_back(ticket);
  --unanswered_;
  if (output_.size() > late_output_bytes_max) {
    send_all();
  }
  context_.loop->again(*this);
}

}  // namespace kv::sockets
