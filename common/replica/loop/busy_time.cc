#include "common/replica/loop/busy_time.h"

#include <algorithm>
#include <utility>

#include "common/core/progress_mark.h"
#include "common/wire/link_signal.h"

namespace kv::host {

WorkMeter::Turn::Turn(WorkMeter& meter, Instant now) : meter_(meter) {
  meter_.begin(now);
  progress_count = &meter_.commands_;
}

WorkMeter::Turn::~Turn() {
  progress_count = nullptr;
  meter_.end();
}

WorkMeter::Reading WorkMeter::read(Instant now) {
  const Instant began = began_.load(std::memory_order_relaxed);
  if (began > now) {
    return {.next = now + busy_after};
  }
  const Duration length = now - began;
  if (length < busy_after) {
    return {.length = length, .next = began + busy_after};
  }
  const std::uint64_t commands = commands_.load(std::memory_order_relaxed);
  if (std::exchange(commands_seen_, commands) != commands) {
    progress_at_ = now;
  }
  const bool hangs = now - std::max(began, progress_at_) >= hang_after;
  return {.state = hangs ? State::hung : State::busy, .length = length, .next = now + busy_after};
}

void LocalBusySignals::on_message(const PeerMessage& message) {
  const auto signal = wire::link_signal_in(message.bytes);
  if (signal && signal->event == wire::LinkEvent::refused) {
    std::erase(heard_, message.from);  // the peer's process has ended
  } else if (!std::ranges::contains(heard_, message.from)) {
    heard_.push_back(message.from);
  }
}

std::vector<PeerMessage> LocalBusySignals::take(std::uint64_t durable_records, bool records_wait) {
  const Bytes signal = wire::encode_link_signal(wire::LinkSignal::busy(std::exchange(total_, {})));
  std::vector<PeerMessage> signals;
  if (stalled_at_ != durable_records) {
    signals.push_back({.from = self_, .bytes = signal});
  }
  stalled_at_ = records_wait ? std::optional{durable_records} : std::nullopt;
  for (const NodeId peer : std::exchange(heard_, {})) {
    signals.push_back({.from = peer, .bytes = signal});
  }
  return signals;
}

}  // namespace kv::host
