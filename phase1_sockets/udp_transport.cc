#include "phase1_sockets/udp_transport.h"

#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <utility>

#include "common/client/advice.h"
#include "common/core/check.h"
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
  std::size_t addresses_failed = 0;
  std::string failure;  // why the last one could not be sent

  /// Whether no program has received a datagram.
  bool all_failed() const { return refused >= sent; }
};

UdpTransport::UdpTransport(std::vector<host::SocketAddress> addresses, std::string server,
                           client::EventSink& events)
    : addresses_(std::move(addresses)),
      server_(std::move(server)),
      events_(events),
      filter_(events),
      datagram_(datagram_room, '\0') {
  check(!addresses_.empty());
}

CallResult UdpTransport::call(const Command& command, Duration timeout) {
  return perform(command, timeout, true);
}

CallResult UdpTransport::try_call(const Command& command, Duration timeout) {
  return perform(command, timeout, false);
}

CallResult UdpTransport::perform(const Command& command, Duration timeout, bool waits_for_start) {
  CallResult result = exchange(command, timeout, waits_for_start);
  filter_.settle();
  if (result.outcome == Outcome::timed_out && !heard_) {
    next_address();
  }
  return result;
}

CallResult UdpTransport::exchange(const Command& command, Duration timeout, bool waits_for_start) {
  const Instant begin = host::run_now();
  const Instant deadline = begin + timeout;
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
  client::WaitNotice notice{begin, deadline};
  for (;;) {
    send_if_due(attempts);
    const bool last_sent = attempts.next + interval_min >= deadline;
    const bool no_address_left = attempts.next > host::run_now();
    if (waits_for_start ? last_sent && attempts.all_failed()
                        : no_address_left && (attempts.all_failed() || attempts.newest_refused)) {
      return give_up(attempts);
    }
    if (wait_until(socket_, POLLIN, std::min({attempts.next, notice.due(), deadline}))) {
      if (auto reply = receive(attempts)) {
        heard_ = true;
        return {.outcome = Outcome::answered,
                .reply = *std::move(reply),
                .why = {},
                .copies_under_way = attempts.sent - attempts.refused > 1};
      }
    }
    if (host::run_now() >= deadline) {
      return give_up(attempts);
    }
    if (host::run_now() >= notice.due()) {
      notice.tell(events_, advice(attempts));
    }
  }
}

CallResult UdpTransport::give_up(const Attempts& attempts) {
  if (attempts.sent == 0) {
    return not_sent("no datagram left for " + server_ + ": " + attempts.failure, Obstacle::server,
                    advice(attempts));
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

void UdpTransport::send_if_due(Attempts& attempts) {
  const Instant now = host::run_now();
  if (now < attempts.next) {
    return;
  }
  attempts.next = now + attempts.interval;
  attempts.interval *= 2;
  if (const int error = send_once(); error != 0) {
    attempts.failure = reason_of(error);
    events_.event(Level::warn, wire::LogFields{}
                                   .add("event", "send_failed")
                                   .add("op", attempts.op)
                                   .add("to", to_text(addresses_[address_]))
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

/// Returns 0 or the error number.
int UdpTransport::send_once() {
  if (!socket_.open()) {
    int error = 0;
    socket_ = begin_connect(addresses_[address_], SOCK_DGRAM, error);
    if (!socket_.open()) {
      return error;
    }
    peer_ = to_text(addresses_[address_]);
  }
  ssize_t count = send(socket_.number(), request_.data(), request_.size(), MSG_NOSIGNAL);
  if (count < 0 && errno == ECONNREFUSED) {  // the error belongs to an earlier datagram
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
  ++attempts.addresses_failed;
  if (heard_ || !attempts.all_failed() || attempts.addresses_failed >= addresses_.size()) {
    return;
  }
  next_address();
  attempts.next = host::run_now();
}

void UdpTransport::next_address() {
  if (addresses_.size() > 1) {
    address_ = (address_ + 1) % addresses_.size();
    socket_.close();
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
  } else if (errno != EAGAIN && errno != EINTR) {
    attempts.failure = reason_of(errno);
    socket_.close();  // the next attempt opens another one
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
