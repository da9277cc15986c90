#include "phase1_sockets/udp_transport.h"

#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <utility>

#include "common/client/advice.h"
#include "common/host/clock.h"
#include "common/wire/line.h"
#include "common/wire/logfmt.h"

namespace kv::sockets {

using client::CallResult;
using client::not_sent;
using client::Obstacle;
using client::Outcome;

namespace {

constexpr Duration interval_min = std::chrono::milliseconds{1};
constexpr std::size_t datagram_room = 65'536;  // no datagram is larger
constexpr int stale_datagrams_max = 1000;

}  // namespace

/// The sending side of one operation.
struct UdpTransport::Attempts {
  std::string op;
  Instant next{};  // when to send again
  Duration interval{};
  int sent = 0;  // number of datagrams
  int refused = 0;
  bool newest_refused = false;
  std::size_t addresses_failed = 0;  // since the last pause
  std::string failure;               // why the last one could not be sent

  /// Whether no program has received a datagram.
  bool all_failed() const { return refused >= sent; }
};

UdpTransport::UdpTransport(ServerAddresses addresses, std::string server, client::EventSink& events,
                           int stop)
    : addresses_(std::move(addresses)),
      server_(std::move(server)),
      events_(events),
      stop_(stop),
      filter_(events),
      datagram_(datagram_room, '\0') {}

CallResult UdpTransport::call(const Command& command, Duration timeout) {
  return perform(command, timeout, true);
}

CallResult UdpTransport::try_call(const Command& command, Duration timeout) {
  return perform(command, timeout, false);
}

CallResult UdpTransport::perform(const Command& command, Duration timeout, bool waits_for_start) {
  CallResult result = exchange(command, timeout, waits_for_start);
  filter_.settle();
  if (result.outcome == Outcome::timed_out) {
    is_lost_ = true;
    addresses_.rotate();
  }
  return result;
}

CallResult UdpTransport::exchange(const Command& command, Duration timeout, bool waits_for_start) {
  const Instant begin = host::run_now();
  CallDeadline deadline{begin + timeout, stop_};
  if (!wire::fits_line(command)) {
    return not_sent("the line protocol cannot carry this key or value");
  }
  request_.clear();
  wire::append_line_request(request_, command);
  if (request_.size() > wire::datagram_bytes_max) {
    return not_sent("it is longer than a datagram: ask over TCP");
  }
  receive_stale();
  filter_.expect(command);
  Attempts attempts;
  wire::append_origin(attempts.op, command.origin);
  attempts.next = begin;
  attempts.interval = std::clamp(timeout / 15, interval_min, resend_interval_max_at_first);
  client::WaitNotice notice{begin, deadline.at()};
  for (;;) {
    send_if_due(attempts, deadline);
    const bool last_sent = attempts.next + interval_min >= deadline.at();
    const bool no_address_left = attempts.next > host::run_now();
    if (waits_for_start ? last_sent && no_address_left && attempts.all_failed()
                        : no_address_left && (attempts.all_failed() || attempts.newest_refused)) {
      return give_up(attempts);
    }
    if (deadline.wait(socket_.number(), POLLIN, std::min(attempts.next, notice.due()))) {
      if (auto reply = receive(attempts)) {
        is_lost_ = false;
        CallResult result{.outcome = Outcome::answered, .reply = *std::move(reply), .why = {}};
        if (attempts.sent - attempts.refused > 1) {
          result.copies_under_way = true;
          client::note_sent_twice(command.verb, result);
        }
        return result;
      }
    }
    if (deadline.has_passed()) {
      return give_up(attempts);
    }
    if (host::run_now() >= notice.due()) {
      notice.tell(events_, advice(attempts));
    }
  }
}

CallResult UdpTransport::give_up(const Attempts& attempts) {
  if (addresses_.all().empty()) {
    return not_sent(addresses_.why(), Obstacle::server, {});
  }
  if (attempts.all_failed() && !attempts.newest_refused) {
    return not_sent((attempts.sent == 0 ? "no datagram left for " : "no datagram reached ") +
                        server_ + ": " + attempts.failure,
                    Obstacle::server, advice(attempts));
  }
  if (attempts.all_failed()) {
    return not_sent("every datagram to " + server_ + " was refused", Obstacle::no_listener,
                    advice(attempts));
  }
  std::string why = "no answer in time to " + std::to_string(attempts.sent) + " datagrams";
  if (attempts.refused > 0) {
    why += ", " + std::to_string(attempts.refused) + " refused";
    socket_.close();  // a late refusal must not count for the next operation
  }
  return {.outcome = Outcome::timed_out,
          .reply = {},
          .why = std::move(why),
          .advice = advice(attempts)};
}

std::string UdpTransport::advice(const Attempts& attempts) const {
  if (attempts.newest_refused) {
    return client::advice_no_listener(client::Protocol::udp, server_);
  }
  return attempts.failure.empty() ? client::advice_silent(client::Protocol::udp, server_)
                                  : client::advice_no_route();
}

// --- sending -------------------------------------------------------------------------------------

void UdpTransport::send_if_due(Attempts& attempts, CallDeadline& deadline) {
  if (host::run_now() < attempts.next) {
    return;
  }
  if (is_lost_ && attempts.all_failed()) {
    find_server(attempts, deadline);
  }
  attempts.next = host::run_now() + attempts.interval;
  attempts.interval *= 2;
  if (addresses_.all().empty()) {
    return;
  }
  if (const int error = send_once(attempts); error != 0) {
    socket_.close();  // this machine may have another address now
    attempts.failure = reason_of(error);
    attempts.newest_refused = error == ECONNREFUSED;
    events_.event(Level::warn, wire::LogFields{}
                                   .add("event", "send_failed")
                                   .add("op", attempts.op)
                                   .add("to", peer_)
                                   .add("why", attempts.failure)
                                   .text());
    try_next_address(attempts);
    return;
  }
  ++attempts.sent;
  attempts.newest_refused = false;
  if (attempts.sent > 1) {
    events_.event(Level::info, wire::LogFields{}
                                   .add("event", "resend")
                                   .add("op", attempts.op)
                                   .add("to", peer_)
                                   .add("datagram", attempts.sent)
                                   .text());
  }
}

/// Call it only while no program has received the operation.
void UdpTransport::find_server(const Attempts& attempts, CallDeadline& deadline) {
  if (attempts.addresses_failed == 0) {
    addresses_.refresh(deadline);
  }
  if (addresses_.all().empty() || to_text(addresses_.all().front()) != peer_) {
    socket_.close();
  }
}

/// Returns 0 or the error number.
int UdpTransport::send_once(Attempts& attempts) {
  if (!socket_.open()) {
    int error = 0;
    peer_ = to_text(addresses_.all().front());
    socket_ = begin_connect(addresses_.all().front(), SOCK_DGRAM, error);
    if (!socket_.open()) {
      return error;
    }
  }
  ssize_t count = send(socket_.number(), request_.data(), request_.size(), MSG_NOSIGNAL);
  if (count < 0 && errno == ECONNREFUSED) {  // the error belongs to an earlier datagram
    attempts.refused += attempts.all_failed() ? 0 : 1;
    count = send(socket_.number(), request_.data(), request_.size(), MSG_NOSIGNAL);
  }
  return count < 0 ? errno : 0;
}

void UdpTransport::on_refused(Attempts& attempts) {
  ++attempts.refused;
  attempts.newest_refused = true;
  events_.event(Level::warn, wire::LogFields{}
                                 .add("event", "refused")
                                 .add("op", attempts.op)
                                 .add("from", peer_)
                                 .add("why", "no program listens there")
                                 .text());
  try_next_address(attempts);
}

/// Only if no program has received the operation, since another address may be another store.
void UdpTransport::try_next_address(Attempts& attempts) {
  is_lost_ = true;
  if (!attempts.all_failed()) {
    return;
  }
  addresses_.rotate();
  attempts.addresses_failed = (attempts.addresses_failed + 1) % addresses_.all().size();
  if (attempts.addresses_failed > 0) {
    attempts.interval /= 2;  // a round of all addresses counts as one attempt
    attempts.next = host::run_now();
  }
}

// --- what comes in -------------------------------------------------------------------------------

/// The awaited answer, if this datagram is it.
std::optional<Reply> UdpTransport::receive(Attempts& attempts) {
  const ssize_t count = recv(socket_.number(), datagram_.data(), datagram_.size(), 0);
  if (count >= 0) {
    return take_datagram(static_cast<std::size_t>(count));
  }
  if (errno == ECONNREFUSED) {
    on_refused(attempts);
  } else if (errno != EAGAIN && errno != EINTR) {  // a router or a firewall rejected it
    attempts.failure = reason_of(errno);
    ++attempts.refused;
    socket_.close();  // the next attempt opens another one
    try_next_address(attempts);
  }
  return std::nullopt;
}

/// Datagrams since the last operation are late, repeated or for others.
void UdpTransport::receive_stale() {
  for (int i = 0; socket_.open() && i < stale_datagrams_max; ++i) {
    const ssize_t count = recv(socket_.number(), datagram_.data(), datagram_.size(), 0);
    if (count >= 0) {
      take_datagram(static_cast<std::size_t>(count));
    } else if (errno != ECONNREFUSED) {  // it belongs to an operation that has ended
      return;
    }
  }
}

std::optional<Reply> UdpTransport::take_datagram(std::size_t length) {
  ByteView line = ByteView{datagram_}.substr(0, length);
  if (line.ends_with('\n')) {
    line.remove_suffix(1);
  }
  if (line.ends_with('\r')) {
    line.remove_suffix(1);
  }
  return filter_.take(line, peer_);
}

}  // namespace kv::sockets
