// One operation of the UDP client: it sends the request, waits, sends it again, and times out.
//
// The request or its answer may get lost, and the client can't tell which. So each retry has the
// same ID, and the server executes only the first copy. tcp_client.cc explains driver_ and
// deadline. client/udp_transport.cc has send_once(), receive() and give_up(), which mostly deal
// with failures. main() is in client/udp_client_main.cc.
#include <poll.h>

#include <algorithm>
#include <utility>

#include "common/client/advice.h"
#include "common/os/clock.h"
#include "common/wire/logfmt.h"
#include "common/wire/text/line.h"
#include "phase1_sockets/client/udp_transport.h"

namespace kv::sockets {

using client::CallResult;
using client::not_sent;
using client::Outcome;

CallResult UdpTransport::exchange(const Command& command, Duration timeout, bool waits_for_start) {
  const Instant begin = host::run_now();
  client::CallDeadline deadline{begin + timeout, stop_};
  if (const Result<> started = driver_.start(command, ids_); !started) {
    return not_sent(started.error().message);
  }
  discard_stale_datagrams();
  if (ids_ == Ids::omitted) {
    driver_.close();  // a new socket has a new port, so no late answer passes for this operation's
  }
  filter_.expect(command);  // only an answer with this ID counts
  Attempts attempts;
  attempts.may_repeat = ids_ == Ids::sent || !changes_something(command.verb);
  wire::append_origin(attempts.op, command.origin);
  attempts.next = begin;
  attempts.interval = std::clamp(timeout / 15, interval_min, resend_interval_max_at_first);
  client::WaitNotice notice{begin, deadline.at()};
  for (;;) {
    // Send.
    send_if_due(attempts, deadline);
    if (is_hopeless(attempts, deadline.at(), waits_for_start)) {
      return give_up(attempts);
    }
    // Wait for the answer, but only until the next retry is due.
    if (deadline.wait(driver_.socket().number(), POLLIN, std::min(attempts.next, notice.due()))) {
      if (auto reply = receive(attempts)) {
        has_lost_server_ = false;
        CallResult result{.outcome = Outcome::answered, .reply = *std::move(reply)};
        if (attempts.sent - attempts.refused > 1) {
          result.copies_under_way = true;
          client::mark_sent_twice(command.verb, result);
        }
        return result;
      }
    }
    // Time out. The outcome is unknown if a server may have received a datagram.
    if (deadline.has_passed()) {
      return give_up(attempts);
    }
    if (host::run_now() >= notice.due()) {
      const auto other = filter_.mismatch();
      notice.report(events_, other ? other->notice() : advice(attempts));
    }
  }
}

/// Sends the first datagram, or a retry. The intervals double, to spare a server that is
/// overloaded.
void UdpTransport::send_if_due(Attempts& attempts, client::CallDeadline& deadline) {
  if (host::run_now() < attempts.next) {
    return;
  }
  if (has_lost_server_ && attempts.all_failed()) {
    find_server(attempts, deadline);
  }
  attempts.next = host::run_now() + attempts.interval;
  attempts.interval *= 2;
  if (addresses_.all().empty()) {
    return;
  }
  // With --no-ids, the server can't recognize a retry, and would execute the write twice.
  if (!attempts.may_repeat && !attempts.all_failed()) {
    return;
  }
  if (const Result<> sent = send_once(attempts); !sent) {
    return on_send_failed(sent.error(), attempts);
  }
  ++attempts.sent;
  attempts.newest_refused = false;
  if (attempts.sent > 1) {
    wire::LogFields line;
    line.add(wire::Event::resend).add("op", attempts.op).add("to", peer_);
    events_.event(Level::info, line.add("datagram", attempts.sent).text());
  }
}

}  // namespace kv::sockets
