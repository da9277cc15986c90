#include "common/replica/loop/ailments/auditor.h"

#include <utility>

#include "common/wire/logfmt.h"

namespace kv::host {

Result<> Auditor::recover(NodeId self) {
  if (options_.disk == nullptr || audited_ == nullptr) {
    return {};
  }
  Result<AuditMarks> marks = read_marks(*options_.disk, options_.directory);
  if (!marks) {
    return marks.error();
  }
  stored_marks_ = std::move(*marks);
  audit_.emplace(self, options_.interval, stored_marks_);
  return {};
}

void Auditor::meet(const MemberList& members) {
  if (audit_) {
    audit_->meet(members);
  }
}

void Auditor::on_report(Instant now, NodeId from, wire::DigestReport report) {
  if (audit_) {
    audit_->on_report(now, from, std::move(report));
  }
}

void Auditor::advance(Instant now, Effects& out) {
  // Stop the audit if the protocol has halted because a peer contradicted it. Such a replica
  // differs from the majority, but may be the one that is right. Marking it as damaged would hide
  // the real reason, and `quintet backup` would refuse its directory.
  if (audit_ && audited_->has_halted() && !distrusts_data()) {
    audit_.reset();
  }
  if (!audit_) {
    return;
  }
  audit_->on_suspicion(audited_->suspicion());
  if (now >= audit_->due()) {
    audit_->compare(now, audited_->digests(), out);
    store(audit_->marks());
  }
  if (delivered_verdict_ != verdict() && (audit_->is_active() || distrusts_data())) {
    delivered_verdict_ = verdict();
    audited_->on_verdict(now, verdict(), out);
    environment_.on_call();
  }
}

/// Writes changed marks to the disk. The call blocks until they are durable, so that no client or
/// peer learns of a finding that a crash could erase. If the write fails, the next comparison tries
/// again.
void Auditor::store(const AuditMarks& marks) {
  if (marks == stored_marks_) {
    return;
  }
  const Result<> stored = store_marks(*options_.disk, options_.directory, marks);
  if (stored) {
    stored_marks_ = marks;
  } else if (!marks_have_failed_) {
    environment_.log_event(Level::error, wire::LogFields{}
                                             .add(wire::Event::mark_not_stored)
                                             .add("why", stored.error().message)
                                             .text());
  }
  marks_have_failed_ = !stored;
}

}  // namespace kv::host
