// Deals with a replica that is busy, has a slow disk, or has other data than its peers.
#include <utility>

#include "common/replica/loop/host_core.h"
#include "common/wire/link_signal.h"
#include "common/wire/logfmt.h"

namespace kv::host {

Ailments HostCore::ailments() const {
  return {.why_distrusted = std::string{audit_refusal()},
          .usual_sync = slow_disks_.usual_sync(),
          .disk_delay = slow_disks_.delay(),
          .writes_fail = open_.failed_writes() > 1,
          .volume = volume_need()};
}

/// Takes a peer's message if it is for the host. These need no disk, so they are handled while the
/// input is paused too.
bool HostCore::take_host_message(const PeerMessage& message) {
  if (members_ == nullptr || !message.bytes.starts_with(wire::link_signal_tag)) {
    return false;
  }
  if (auto report = wire::digest_report_in(message.bytes)) {
    if (audit_) {
      audit_->on_report(now_, message.from, std::move(*report));
    }
    return true;
  }
  const auto signal = wire::link_signal_in(message.bytes);
  if (const auto delay = signal ? signal->disk_delay() : std::nullopt) {
    slow_disks_.on_report(now_, message.from, *delay);
    return true;
  }
  return subscribers_ &&
         subscribers_->receive(now_, message.from, message.bytes, subscriber_sends_);
}

// --- long turns and slow disks -------------------------------------------------------------------

/// Tells the Replica that its last turn was long. It must learn that before its tick, or it would
/// blame its peers for the silence.
void HostCore::deliver_busy_signals() {
  if (!busy_signals_.are_due() || input_paused()) {
    return;
  }
  const std::uint64_t durable = journal_.durable_records();
  for (const PeerMessage& signal : busy_signals_.take(durable, durable < journal_.next_record())) {
    replica_.receive(now_, signal.from, signal.bytes, effects_);
    driver_.see_call();
  }
}

/// A new segment makes records wait for several syncs. After each one, the Replica and its peers
/// learn that this disk works, so that nobody takes it for hung. They also learn it while records
/// wait for a snapshot, until the disk counts as full.
void HostCore::signal_new_segment() {
  if (withheld_.empty() || !options_.link_signals || input_paused()) {
    return;
  }
  const std::uint64_t syncs = journal_.segment_syncs();
  const Duration waited = now_ - withheld_.front().since;
  const bool awaits_snapshot = keeper_ && disk_space_ == Space::wait &&
                               now_ >= signalled_disk_at_ + busy_after && journal_.lacks_space();
  const bool has_synced = std::exchange(segment_syncs_seen_, syncs) != syncs;
  if (!(has_synced || awaits_snapshot) || waited < busy_after) {
    return;
  }
  signalled_disk_at_ = now_;
  const Bytes signal = wire::encode_link_signal(wire::LinkSignal::busy(waited));
  send_to_peers(signal);
  own_messages_.push_back(signal);
}

void HostCore::watch_syncs() {
  if (options_.watches_syncs && options_.link_signals && members_ != nullptr) {
    const std::uint64_t durable = journal_.durable_records();
    slow_disks_.look(now_, durable + journal_.segment_syncs(),
                     !effects_.records.empty() || durable < journal_.next_record());
    const auto own = slow_disks_.take_news_for_peers();
    if (own && feature_level() >= third_feature_level) {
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

// --- different data ------------------------------------------------------------------------------

Result<> HostCore::recover_audit() {
  const Options::Audit& options = options_.audit;
  if (options.disk == nullptr || audited_ == nullptr || members_ == nullptr) {
    return {};
  }
  Result<AuditMarks> marks = read_marks(*options.disk, options.directory);
  if (!marks) {
    return marks.error();
  }
  stored_marks_ = std::move(*marks);
  audit_.emplace(options_.self, options.interval, stored_marks_);
  if (keeper_ && is_distrusted()) {
    keeper_->suspend();
  }
  return {};
}

void HostCore::audit_data() {
  // A contradicted replica differs from the majority, but may be right. A mark would hide its
  // reason, and `quintet backup` would refuse its directory.
  if (audit_ && audited_->has_halted() && !is_distrusted()) {
    audit_.reset();
  }
  if (!audit_) {
    return;
  }
  audit_->on_suspicion(audited_->suspicion());
  if (now_ >= audit_->due()) {
    audit_->compare(now_, audited_->digests(), effects_);
    store_audit(audit_->marks());
  }
  if (told_verdict_ != verdict() && (audit_->is_active() || is_distrusted())) {
    told_verdict_ = verdict();
    audited_->see_verdict(now_, verdict(), effects_);
    driver_.see_call();
  }
}

/// The turn waits for the disk here, so the mark is durable before anybody learns of it. After a
/// failure, the next comparison tries again.
void HostCore::store_audit(const AuditMarks& marks) {
  if (marks == stored_marks_) {
    return;
  }
  const Result<> stored = store_marks(*options_.audit.disk, options_.audit.directory, marks);
  if (stored) {
    stored_marks_ = marks;
  } else if (!marks_have_failed_) {
    driver_.note(Level::error, wire::LogFields{}
                                   .add("event", "mark_not_stored")
                                   .add("why", stored.error().message)
                                   .text());
  }
  marks_have_failed_ = !stored;
}

}  // namespace kv::host
