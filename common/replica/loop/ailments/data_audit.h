// Compares a replica's data with that of the other voters, and lets the majority decide.
//
// Replicas send each other their recent digests (checksums of their data at a log index), even
// while there are no writes. The rules:
//
// 1. A replica is damaged if a majority of all voters agrees on a different digest at the same
//    index.
// 2. A replica that differs from a voter is disputed, until a majority shares its digest at that
//    index or a later one. So in a tie, no replica is marked as damaged.
// 3. A difference ends when the two replicas agree again, for example after a restart that replays
//    the journal. It also ends when the other replica is damaged, removed or replaced.
// 4. After a start, a replica is unconfirmed until a majority shares its digest. This state ends
//    after unconfirmed_max at the latest, because the peers may need a snapshot from this replica
//    before they can agree with it.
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

/// How often a replica sends its digests (checksums of its data) to its peers.
inline constexpr Duration audit_interval = std::chrono::milliseconds{250};

class DataAudit {
 public:
  /// When this replica's data is found to differ from a voter's, requests wait for this long,
  /// because a majority usually decides who is right within a round trip. Only then are the
  /// requests refused and the dispute stored.
  static constexpr Duration grace = std::chrono::seconds{1};
  static constexpr Duration unconfirmed_max = std::chrono::seconds{2};
  static constexpr Duration report_valid_for = std::chrono::seconds{2};

  DataAudit(NodeId self, Duration interval, const AuditMarks& stored);

  void meet(const MemberList& members);
  void on_report(Instant now, NodeId from, wire::DigestReport report);
  void on_suspicion(const Suspicion& suspicion);
  /// Returns the time at which compare() must next be called.
  Instant due() const { return is_active_ ? compares_at_ : never; }
  /// Compares this replica's digests, `own`, with those that the peers reported, and updates
  /// verdict(). Adds log lines, and the reports that are due, to `out`.
  void compare(Instant now, const std::vector<DataDigest>& own, Effects& out);

  /// True if digests are compared. For that, this replica must be a member of a cluster, and the
  /// cluster must be at feature level 3 or above.
  bool is_active() const { return is_active_; }
  DataVerdict verdict() const { return verdict_; }
  bool holds_requests() const { return verdict_ == DataVerdict::disputed && !refusal_; }
  /// Returns why the replica refuses all clients, and what the operator can do. Nothing if the
  /// replica may serve.
  const std::optional<std::string>& refusal() const { return refusal_; }
  /// Returns the findings (damage or disputes) that the caller must store on the disk.
  const AuditMarks& marks() const { return marks_; }

 private:
  struct Voter {
    std::uint64_t disk = 0;  // the voter's disk ID; 0 if not known
    wire::DigestReport report{};
    Instant reported_at{};
    std::optional<std::uint64_t> differs_at{};
    /// True if a majority shares this replica's digest at or after the index `differs_at`, so the
    /// other voter is the one that is wrong.
    bool is_outvoted = false;
  };

  std::optional<std::uint64_t> majority_at(const DataDigest& own) const;
  std::optional<std::uint64_t> reported_majority_at(std::uint64_t index) const;
  std::optional<std::uint64_t> consult_majority(const std::vector<DataDigest>& own, Effects& out);
  static void compare_with(NodeId node, Voter& voter, const std::vector<DataDigest>& own,
                           Effects& out);
  void judge(Instant now, Effects& out);
  void send_reports(const std::vector<DataDigest>& own, Effects& out) const;
  std::optional<std::string> explain_marks() const;

  const NodeId self_;
  const Duration interval_;
  bool is_active_ = false;
  bool votes_ = false;
  std::uint64_t cluster_ = 0;
  std::uint64_t disk_ = 0;
  std::vector<NodeId> peers_;       // all other members, including learners
  std::map<NodeId, Voter> voters_;  // all voters except this replica
  std::optional<DataDigest> majority_;
  std::uint64_t suspicions_ = 0;

  AuditMarks marks_;
  std::optional<std::string> refusal_;
  DataVerdict verdict_ = DataVerdict::unconfirmed;
  Instant verdict_at_ = Instant::min();
  Instant asked_until_{};
  Instant unconfirmed_until_ = never;
  Instant compares_at_{};
  Instant reports_at_{};
};

}  // namespace kv::host
