// Checks that a host's data equals that of the other replicas, by comparing digests (checksums of
// the data). DataAudit has the rules. This class passes the Replica's digests to the DataAudit,
// stores the findings on the disk (audit_marks.h), and gives the verdict to the Replica.
//
// The auditor does nothing if the Replica does not implement the interface Audited, or if the
// cluster's members cannot change. The verdict is then always `sound`. Use it from one thread at a
// time.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "common/core/result.h"
#include "common/kv/replica.h"
#include "common/replica/loop/ailments/data_audit.h"
#include "common/replica/loop/loop_environment.h"

namespace kv::host {

class Auditor {
 public:
  struct Options {
    storage::Disk* disk = nullptr;  // if null, nothing is compared; must outlive the auditor
    std::string directory{};  // the directory for the files that record findings (audit_marks.h)
    Duration interval = audit_interval;
  };

  /// `audited` may be null. All arguments must outlive the auditor.
  Auditor(Audited* audited, LoopEnvironment& environment, const Options& options)
      : audited_(audited), environment_(environment), options_(options) {}
  Auditor(Audited*, LoopEnvironment&, Options&&) = delete;

  /// Reads the findings that were stored on the disk before this start. Call this function before
  /// any other.
  Result<> recover(NodeId self);
  void meet(const MemberList& members);
  void on_report(Instant now, NodeId from, wire::DigestReport report);
  /// Compares this replica's digests with its peers' if a comparison is due. Call it in each turn
  /// of the host's loop.
  void advance(Instant now, Effects& out);
  Instant due() const { return audit_ ? audit_->due() : never; }

  // The following functions forward to the DataAudit, and data_audit.h describes them.
  DataVerdict verdict() const { return audit_ ? audit_->verdict() : DataVerdict::sound; }
  bool distrusts_data() const { return verdict() >= DataVerdict::disputed; }
  bool holds_requests() const { return audit_ && audit_->holds_requests(); }
  std::optional<std::string_view> refusal() const {
    return audit_ ? std::optional<std::string_view>{audit_->refusal()} : std::nullopt;
  }

 private:
  void store(const AuditMarks& marks);

  Audited* const audited_;
  LoopEnvironment& environment_;
  const Options& options_;
  std::optional<DataAudit> audit_;
  std::optional<DataVerdict> delivered_verdict_;  // the verdict that the Replica last received
  AuditMarks stored_marks_;
  bool marks_have_failed_ = false;
};

}  // namespace kv::host
