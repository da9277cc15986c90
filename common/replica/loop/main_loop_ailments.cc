// The parts of MainLoop that handle long turns, slow disks and a lack of disk space.
#include <algorithm>
#include <utility>

#include "common/replica/loop/main_loop.h"
#include "common/wire/link_signal.h"

namespace kv::host {

Ailments MainLoop::ailments() const {
  return {.why_distrusted = std::optional<std::string>{auditor_.refusal()},
          .usual_sync = slow_disks_.usual_sync(),
          .disk_delay = slow_disks_.delay(),
          .writes_fail = open_.failed_writes() > 1,
          .volume = volume_need()};
}

VolumeNeed MainLoop::volume_need() const {
  VolumeNeed need = keeper_ ? keeper_->need() : VolumeNeed{};
  need.declared_bytes = options_.declared_disk_bytes;
  // The keeper counts the replica's files as space that it has, but they may exceed a new quota.
  if (need.declared_bytes > 0 && need.missing_bytes > 0) {
    need.missing_bytes = std::max(need.missing_bytes, minus(need.bytes, need.declared_bytes));
  }
  return need;
}

/// Handles a peer's message that is meant for the host itself: digests, a disk delay or subscriber
/// counts. Returns false for a message that is meant for the Replica. The host's messages need no
/// disk, so they are handled even while the input is paused.
bool MainLoop::take_host_message(const PeerMessage& message) {
  if (members_ == nullptr || !message.bytes.starts_with(wire::link_signal_tag)) {
    return false;
  }
  if (auto report = wire::digest_report_in(message.bytes)) {
    auditor_.on_report(now_, message.from, std::move(*report));
    return true;
  }
  const auto signal = wire::link_signal_in(message.bytes);
  if (const auto delay = signal ? signal->disk_delay() : std::nullopt) {
    slow_disks_.on_report(now_, message.from, *delay);
    return true;
  }
  std::vector<Send> replies;
  const bool is_taken =
      subscribers_ && subscribers_->receive(now_, message.from, message.bytes, replies);
  send_messages(replies);
  return is_taken;
}

// --- long turns and slow disks -------------------------------------------------------------------

/// Tells the Replica that the host was busy with a long turn, and read no messages meanwhile. The
/// Replica must learn this before its next tick, or it would take its peers for dead.
void MainLoop::deliver_busy_signals() {
  if (!busy_signals_.are_due() || input_paused()) {
    return;
  }
  const std::uint64_t durable = journal_.durable_records();
  for (const PeerMessage& signal : busy_signals_.take(durable, durable < journal_.next_record())) {
    replica_.receive(now_, signal.from, signal.bytes, effects_);
    environment_.on_call();
  }
}

/// Signals to the Replica and its peers that this disk still works, so that they don't consider it
/// hung. Creating a journal segment takes several syncs, and no record becomes durable meanwhile.
/// So a signal follows each of those syncs. Signals also go out while records wait for a snapshot
/// to free space, until the disk counts as full.
void MainLoop::signal_new_segment() {
  if (withheld_.empty() || !options_.link_signals || is_held_up()) {
    return;
  }
  const Instant since = withheld_.front().since;
  if (!disk_.take_sign_of_life(now_, since, keeper_.has_value())) {
    return;
  }
  const Bytes signal = wire::encode_link_signal(wire::LinkSignal::busy(now_ - since));
  send_to_peers(signal);
  own_messages_.push_back(signal);
}

void MainLoop::watch_syncs() {
  if (watches_syncs_ && options_.link_signals && members_ != nullptr) {
    const std::uint64_t durable = journal_.durable_records();
    slow_disks_.look(now_, durable + journal_.segment_syncs(),
                     !effects_.records.empty() || durable < journal_.next_record());
    const auto own = slow_disks_.take_news_for_peers();
    if (own && has(feature_level(), Feature::slow_disk_reports)) {
      send_to_peers(wire::encode_link_signal(wire::LinkSignal::slow_disks(*own)));
    }
    if (const auto delay = input_paused() ? std::nullopt : slow_disks_.take_news_for_replica()) {
      own_messages_.push_back(wire::encode_link_signal(wire::LinkSignal::slow_disks(*delay)));
    }
  }
  if (slow_disks_.delay() == Duration{}) {
    open_.forget_failed_writes();
  }
}

// --- disk space ----------------------------------------------------------------------------------

/// Manages the disk space and advances the snapshot. A replica whose data is disputed or damaged
/// does neither: it keeps all its files, because the older ones may still hold the data from before
/// the damage. A snapshot that has already begun stays unfinished meanwhile.
void MainLoop::keep_disk() {
  if (auditor_.distrusts_data()) {
    return keeper_ ? keeper_->suspend() : void();
  }
  using Host = DiskKeeper::Host;
  const Host host = may_begin_snapshot()                         ? Host::ready
                    : stopping() || !down_roles_.revived.empty() ? Host::awaits_records
                                                                 : Host::lacks_role;
  if (Bytes record = keeper_ ? keeper_->advance(now_, host) : Bytes{}; !record.empty()) {
    effects_.records.push_back(std::move(record));
    apply_effects();
  }
  disk_.warn_of_small_volume(volume_need());
  snapshots_.advance(now_, may_begin_snapshot());
}

Instant MainLoop::disk_work_due() const {
  if (auditor_.distrusts_data()) {
    return never;
  }
  return std::min(snapshots_.due(now_, may_begin_snapshot()), keeper_ ? keeper_->due() : never);
}

}  // namespace kv::host
