#include "common/replica/loop/busy_time.h"

#include <boost/test/unit_test.hpp>

#include "common/core/progress_mark.h"
#include "common/replica/links/link_monitor.h"

namespace kv::host {
BOOST_AUTO_TEST_SUITE(host_busy_time)

namespace {

using namespace std::chrono_literals;
using State = WorkMeter::State;
using Senders = std::vector<std::uint32_t>;

constexpr Instant turn_began = Instant{} + 1h;

/// Tells `signals` that an iteration of the host's loop took one second. The host then makes up
/// busy signals from its peers, so that the protocol does not take them for dead. Returns those
/// peers.
Senders signalled(LocalBusySignals& signals, std::uint64_t durable_records, bool records_wait) {
  signals.end_turn(1s);
  BOOST_TEST(signals.are_due());
  Senders senders;
  for (const PeerMessage& signal : signals.take(durable_records, records_wait)) {
    BOOST_TEST((wire::link_signal_in(signal.bytes).value().busy_for() == 1s));
    senders.push_back(signal.from.value);
  }
  BOOST_TEST(!signals.are_due());
  return senders;
}

}  // namespace

// A turn is one iteration of the host's loop.
BOOST_AUTO_TEST_CASE(a_long_turn_counts_first_as_busy_and_later_as_hung) {
  WorkMeter meter;
  BOOST_TEST((meter.read(turn_began).state == State::free));
  {
    const WorkMeter::Turn turn{meter, turn_began};
    const WorkMeter::Reading early = meter.read(turn_began + 1ms);
    BOOST_TEST((early.state == State::free && early.next == turn_began + busy_after));
    BOOST_TEST((meter.read(early.next).state == State::busy));
    BOOST_TEST((meter.read(turn_began + hang_after - 1ms).state == State::busy));
    BOOST_TEST((meter.read(turn_began + hang_after).state == State::hung));
  }
  BOOST_TEST((meter.read(turn_began + 2 * hang_after).state == State::free));
}

// A turn is one iteration of the host's loop. mark_progress() reports the start of a command.
BOOST_AUTO_TEST_CASE(a_long_turn_is_not_hung_while_it_keeps_starting_commands) {
  WorkMeter meter;
  const WorkMeter::Turn turn{meter, turn_began};
  Instant now = turn_began;
  for (; now < turn_began + 3 * hang_after; now += 1s) {
    mark_progress();
    BOOST_TEST((meter.read(now + 1s).state == State::busy));
  }
  BOOST_TEST((meter.read(now + hang_after).state == State::hung));
}

BOOST_AUTO_TEST_CASE(a_short_turn_of_the_host_loop_causes_no_busy_signal) {
  LocalBusySignals signals{{1}};
  signals.end_turn(busy_after - 1us);
  BOOST_TEST(!signals.are_due());
}

// After a long turn of its loop, the host gives its replica a busy signal for each peer that seems
// alive. The signal extends that peer's timeout. Node 1 is the replica itself.
BOOST_AUTO_TEST_CASE(a_busy_host_extends_timeouts_only_for_peers_that_sent_a_message) {
  LocalBusySignals signals{{1}};
  signals.on_message({.from = {2}, .bytes = "a"});
  signals.on_message({.from = {3}, .bytes = "b"});
  BOOST_TEST(signalled(signals, 0, false) == (Senders{1, 2, 3}));
  signals.on_message({.from = {3}, .bytes = "c"});
  BOOST_TEST(signalled(signals, 0, false) == (Senders{1, 3}));
  signals.on_message({.from = {3}, .bytes = "d"});
  signals.on_message(
      {.from = {3}, .bytes = wire::encode_link_signal({.event = wire::LinkEvent::refused})});
  BOOST_TEST(signalled(signals, 0, false) == Senders{1});
}

// The busy signal from node 1, the replica itself, extends the timeout of its disk. In the second
// call, records still wait and the number of durable records has stayed at 5.
BOOST_AUTO_TEST_CASE(a_busy_host_does_not_extend_the_timeout_of_a_stuck_disk) {
  LocalBusySignals signals{{1}};
  BOOST_TEST(signalled(signals, 5, true) == Senders{1});
  BOOST_TEST(signalled(signals, 5, true).empty());
  BOOST_TEST(signalled(signals, 6, true) == Senders{1});
}

BOOST_AUTO_TEST_CASE(a_replica_sends_no_reply_when_a_peer_signals_that_it_is_busy) {
  std::vector<Send> sends;
  wire::answer_link_signal({2}, wire::LinkSignal::busy(1s), sends);
  BOOST_TEST(sends.empty());
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::host
