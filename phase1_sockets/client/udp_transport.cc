// How UdpTransport finds its server, and explains failures. ../udp_client.cc has the way of an
// operation.
#include "phase1_sockets/client/udp_transport.h"

#include <cerrno>
#include <system_error>
#include <utility>

#include "common/client/advice.h"
#include "common/os/clock.h"
#include "common/wire/logfmt.h"

namespace kv::sockets {

using client::CallResult;
using client::not_sent;
using client::Obstacle;
using client::Outcome;

namespace {

constexpr int stale_datagrams_max = 1000;

bool is_refusal(const Error& error) {
  return error.code == std::errc::connection_refused;
}

}  // namespace

UdpTransport::UdpTransport(client::ServerAddresses addresses, std::string server,
                           client::EventSink& events, int stop, Ids ids)
    : addresses_(std::move(addresses)),
      server_(std::move(server)),
      events_(events),
      stop_(stop),
      ids_(ids),
      filter_(events, ids) {}

CallResult UdpTransport::call(const Command& command, Duration timeout) {
  return perform(command, timeout, true);
}

CallResult UdpTransport::try_call(const Command& command, Duration timeout) {
  return perform(command, timeout, false);
}

CallResult UdpTransport::perform(const Command& command, Duration timeout, bool waits_for_start) {
  CallResult result = exchange(command, timeout, waits_for_start);
  filter_.stop_waiting();
  if (result.outcome == Outcome::timed_out) {
    has_lost_server_ = true;
    addresses_.rotate();
  }
  return result;
}

/// Returns true if the datagrams were refused, and no further one is worth the wait.
bool UdpTransport::is_hopeless(const Attempts& attempts, Instant deadline, bool waits_for_start) {
  const bool last_sent = attempts.next + interval_min >= deadline;
  const bool no_address_left = attempts.next > host::run_now();
  return no_address_left && (waits_for_start ? last_sent && attempts.all_failed()
                                             : attempts.all_failed() || attempts.newest_refused);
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
  const auto other = filter_.mismatch();
  std::string why = std::string{other ? "no matching answer" : "no answer"} + " in time to " +
                    std::to_string(attempts.sent) +
                    (attempts.sent == 1 ? " datagram" : " datagrams");
  if (attempts.refused > 0) {
    why += ", " + std::to_string(attempts.refused) + " refused";
    driver_.close();  // a late refusal must not count for the next operation
  }
  return {.outcome = Outcome::timed_out,
          .why = other ? why + "; " + other->sent : why,
          .advice = other ? other->advice : advice(attempts)};
}

std::string UdpTransport::advice(const Attempts& attempts) const {
  if (attempts.newest_refused) {
    return client::advice_no_listener(client::Protocol::udp, server_);
  }
  return attempts.failure.empty() ? client::advice_silent(client::Protocol::udp, server_)
                                  : client::advice_no_route();
}

// --- sending -------------------------------------------------------------------------------------

/// Call it only while no program has received the operation.
void UdpTransport::find_server(const Attempts& attempts, client::CallDeadline& deadline) {
  if (attempts.addresses_failed == 0) {
    addresses_.refresh(deadline);
  }
  if (addresses_.all().empty() || to_text(addresses_.all().front()) != peer_) {
    driver_.close();
  }
}

Result<> UdpTransport::send_once(Attempts& attempts) {
  if (!driver_.is_open()) {
    peer_ = to_text(addresses_.all().front());
    if (const Result<> opened = driver_.connect(addresses_.all().front()); !opened) {
      return opened.error();
    }
  }
  driver_.rewind();
  Result<> sent = driver_.send();
  if (!sent && is_refusal(sent.error())) {  // the error belongs to an earlier datagram
    attempts.refused += attempts.all_failed() ? 0 : 1;
    sent = driver_.send();
  }
  if (sent && driver_.sent() == ClientDriver::Sent::nothing) {
    return client::socket_error(EAGAIN);  // the kernel's buffer is full for now
  }
  return sent;
}

void UdpTransport::on_send_failed(const Error& error, Attempts& attempts) {
  driver_.close();  // this machine may have another address now
  attempts.failure = error.message;
  attempts.newest_refused = is_refusal(error);
  wire::LogFields line;
  line.add(wire::Event::send_failed).add("op", attempts.op).add("to", peer_);
  events_.event(Level::warn, line.add("why", attempts.failure).text());
  try_next_address(attempts);
}

void UdpTransport::on_refused(Attempts& attempts) {
  ++attempts.refused;
  attempts.newest_refused = true;
  wire::LogFields line;
  line.add(wire::Event::refused).add("op", attempts.op).add("from", peer_);
  events_.event(Level::warn, line.add("why", "no program listens there").text());
  try_next_address(attempts);
}

/// Moves on only if no program has received the operation, since another address may be another
/// store.
void UdpTransport::try_next_address(Attempts& attempts) {
  has_lost_server_ = true;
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

// --- receiving -----------------------------------------------------------------------------------

/// Reads one datagram, and returns the reply if it is the awaited answer.
std::optional<Reply> UdpTransport::receive(Attempts& attempts) {
  const Result<bool> received = driver_.receive();
  if (received) {
    return take_datagram();
  }
  if (is_refusal(received.error())) {
    on_refused(attempts);
  } else {  // a router or a firewall rejected it
    attempts.failure = received.error().message;
    ++attempts.refused;
    driver_.close();  // the next attempt opens another one
    try_next_address(attempts);
  }
  return std::nullopt;
}

/// Datagrams since the last operation are late, repeated or for others.
void UdpTransport::discard_stale_datagrams() {
  for (int i = 0; driver_.is_open() && i < stale_datagrams_max; ++i) {
    const Result<bool> received = driver_.receive();
    if (!received && is_refusal(received.error())) {
      continue;  // it belongs to an operation that has ended
    }
    if (!received || !*received) {
      return;
    }
    take_datagram();
  }
}

std::optional<Reply> UdpTransport::take_datagram() {
  const auto line = driver_.next_line();
  return line ? filter_.take(*line, peer_) : std::nullopt;
}

}  // namespace kv::sockets
