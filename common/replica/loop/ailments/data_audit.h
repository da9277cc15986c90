// Compares a replica's data with that of the other voters, and lets the majority decide.
//
// Replicas send each other their recent digests, also while no writes come. The rules:
//
// 1. A replica is damaged if a majority of all voters has another digest at one index.
// 2. A replica that differs from a voter is disputed, until a majority shares its digest at that
//    index or a later one. So in a tie, no replica is marked as damaged.
// 3. A difference ends when the two replicas agree again, for example after a restart that replays
//    the journal. It also ends when the other replica is damaged, removed or replaced.
// 4. After a start, a replica is unconfirmed until a majority shares its digest. The peers may
//    first need a snapshot from this very replica, so this state ends after unconfirmed_max.
//
// The class does no I/O and reads no clock. Use it from one thread.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "common/core/ids.h"
#include "common/core/time.h"
#include "common/replica/loop/ailments/audit_marks.h"
#include "common/replica/loop/ailments/digest_report.h"
#include "common/replica/members/audited.h"
#include "common/replica/members/members.h"

namespace kv::host {

/// How often servers report their digests.
inline constexpr Duration audit_interval = std::chrono::milliseconds{250};

class DataAudit {
 public:
  /// When a dispute begins, requests wait for this time, because a majority usually decides within
  /// a round trip. Only then are the requests refused and the dispute stored.
  static constexpr Duration grace = std::chrono::seconds{1};
  static constexpr Duration unconfirmed_max = std::chrono::seconds{2};
  static constexpr Duration report_valid_for = std::chrono::seconds{2};

  DataAudit(NodeId self, Duration interval, const AuditMarks& stored);

  void meet(const MemberList& members);
  void on_report(Instant now, NodeId from, wire::DigestReport report);
  void on_suspicion(const Suspicion& suspicion);
  /// Returns when compare() is due.
  Instant due() const { return is_active_ ? compares_at_ : never; }
  /// Applies the rules to this replica's digests. Adds log lines, and the reports that are due, to
  /// `out`.
  void compare(Instant now, const std::vector<DataDigest>& own, Effects& out);

  /// True for a member of a cluster at feature level 3 or above.
  bool is_active() const { return is_active_; }
  DataVerdict verdict() const { return verdict_; }
  bool holds_requests() const { return verdict_ == DataVerdict::disputed && refusal_.empty(); }
  /// Returns why the replica serves nobody, and what the operator can do. Empty if the replica may
  /// serve.
  const std::string& refusal() const { return refusal_; }
  /// Returns the marks that must be stored on the disk.
  const AuditMarks& marks() const { return marks_; }

 private:
  struct Voter {
    std::uint64_t disk = 0;  // the voter's disk ID; 0 if not known
    wire::DigestReport report{};
    Instant reported_at{};
    std::optional<std::uint64_t> differs_at{};
    bool is_outvoted = false;  // a majority has confirmed this replica at or after `differs_at`
  };

  std::optional<std::uint64_t> majority_at(const DataDigest& own) const;
  std::optional<std::uint64_t> reported_majority_at(std::uint64_t index) const;
  std::optional<std::uint64_t> consult_majority(const std::vector<DataDigest>& own, Effects& out);
  static void compare_with(NodeId node, Voter& voter, const std::vector<DataDigest>& own,
                           Effects& out);
  void judge(Instant now, Effects& out);
  void send_reports(const std::vector<DataDigest>& own, Effects& out) const;
  std::string explain_marks() const;

  const NodeId self_;
  const Duration interval_;
  bool is_active_ = false;
  bool votes_ = false;
  std::uint64_t cluster_ = 0;
  std::uint64_t disk_ = 0;
  std::vector<NodeId> peers_;       // all other members, including learners
  std::map<NodeId, Voter> voters_;  // without this replica
  std::optional<DataDigest> majority_;
  std::uint64_t suspicions_ = 0;

  AuditMarks marks_;
  std::string refusal_;
  DataVerdict verdict_ = DataVerdict::unconfirmed;
  Instant verdict_at_ = Instant::min();
  Instant asked_until_{};
  Instant unconfirmed_until_ = never;
  Instant compares_at_{};
  Instant reports_at_{};
};

}  // namespace kv::host
