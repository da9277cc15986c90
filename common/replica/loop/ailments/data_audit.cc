#include "common/replica/loop/ailments/data_audit.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/core/quorum.h"
#include "common/replica/members/damage_reason.h"
#include "common/wire/logfmt.h"

namespace kv::host {
namespace {

/// When a difference between replicas is found, digests are sent this many times as often, so that
/// a majority can decide quickly who is right. The faster pace lasts for DataAudit::grace.
constexpr int report_speedup = 10;

std::optional<std::uint64_t> checksum_at(std::uint64_t index, const wire::DigestReport& report) {
  const auto found = std::ranges::find(report.digests, index, &DataDigest::index);
  return found == report.digests.end() ? std::nullopt : std::optional{found->checksum};
}

wire::LogFields divergence_at(std::uint64_t index) {
  return wire::LogFields{}.add(wire::Event::divergence).add("index", index);
}

}  // namespace

DataAudit::DataAudit(NodeId self, Duration interval, const AuditMarks& stored)
    : self_(self), interval_(interval), marks_(stored), refusal_(explain_marks()) {
  for (const Difference& dispute : stored.disputes) {
    voters_[dispute.peer] = {.disk = dispute.disk, .differs_at = dispute.index};
    verdict_ = DataVerdict::disputed;
  }
  verdict_ = stored.is_damaged ? DataVerdict::damaged : verdict_;
}

void DataAudit::meet(const MemberList& members) {
  const Handshake& own = members.handshake;
  is_active_ = has(members.feature_level, Feature::data_audit) && !members.is_too_old() &&
               own.state == DiskMemberState::member && own.list.cluster != 0;
  if (!is_active_) {
    return;
  }
  cluster_ = own.list.cluster;
  disk_ = own.disk;
  votes_ = false;
  peers_.clear();
  std::map<NodeId, Voter> before = std::exchange(voters_, {});
  for (const Member& member : members.members) {
    const bool votes = member.state >= MemberState::voter;
    if (member.node == self_) {
      votes_ = votes;
      continue;
    }
    peers_.push_back(member.node);
    if (votes) {
      const DiskOfMember* const listed = own.list.find(member.node);
      const std::uint64_t disk = listed != nullptr ? listed->disk : 0;
      Voter& known = before[member.node];
      const bool is_replaced = disk != 0 && disk != known.disk;
      voters_[member.node] = is_replaced ? Voter{.disk = disk} : std::move(known);
    }
  }
  compares_at_ = {};
}

void DataAudit::on_report(Instant now, NodeId from, wire::DigestReport report) {
  const auto found = voters_.find(from);
  if (found == voters_.end() || report.cluster != cluster_) {
    return;
  }
  Voter& voter = found->second;
  if (voter.disk != 0 && voter.disk != report.disk) {
    return;
  }
  asked_until_ = report.asks ? now + grace : asked_until_;
  voter.disk = report.disk;
  voter.report = std::move(report);
  voter.reported_at = now;
  compares_at_ = {};
}

void DataAudit::on_suspicion(const Suspicion& suspicion) {
  if (std::exchange(suspicions_, suspicion.number) == suspicion.number || !is_active_) {
    return;
  }
  if (const auto found = voters_.find(suspicion.peer); found != voters_.end()) {
    found->second.differs_at = found->second.differs_at.value_or(0);
    compares_at_ = {};
  }
}

void DataAudit::compare(Instant now, const std::vector<DataDigest>& own, Effects& out) {
  if (!marks_.is_damaged) {
    for (auto& [node, voter] : voters_) {
      if (now - voter.reported_at >= report_valid_for) {
        voter.report = {};
      }
      compare_with(node, voter, own, out);
    }
    const std::optional<std::uint64_t> confirmed = consult_majority(own, out);
    for (auto& [node, voter] : voters_) {
      voter.is_outvoted = voter.differs_at && (voter.is_outvoted || confirmed >= voter.differs_at);
    }
    unconfirmed_until_ = std::min(unconfirmed_until_, confirmed ? now : now + unconfirmed_max);
    judge(now, out);
  }
  if (now >= reports_at_) {
    reports_at_ = now + (now < verdict_at_ + grace ? interval_ / report_speedup : interval_);
    send_reports(own, out);
  }
  compares_at_ = reports_at_;
}

/// Records whether this replica's data differs from one voter's, by comparing their digests at the
/// newest index for which both have a digest.
void DataAudit::compare_with(NodeId node, Voter& voter, const std::vector<DataDigest>& own,
                             Effects& out) {
  const wire::DigestReport& report = voter.report;
  const auto shared = std::ranges::find_if(
      own, [&](const DataDigest& each) { return checksum_at(each.index, report).has_value(); });
  std::optional<std::uint64_t> at = voter.differs_at ? voter.differs_at : report.differs_at;
  if (shared != own.end() && checksum_at(shared->index, report) != shared->checksum) {
    at = at.value_or(shared->index);
  } else if (report.is_damaged || (shared != own.end() && shared->index >= at)) {
    at.reset();
  }
  if (at && !voter.differs_at) {
    out.notes.push_back({Level::error, divergence_at(*at).add("from", node.value).text()});
  }
  voter.differs_at = at;
}

/// Returns the data checksum on which a majority of all voters agrees at the log index `own.index`.
/// Returns nothing if there is no such majority.
std::optional<std::uint64_t> DataAudit::majority_at(const DataDigest& own) const {
  std::map<std::uint64_t, std::size_t> votes{{own.checksum, votes_ ? 1 : 0}};
  for (const auto& [node, voter] : voters_) {
    if (const auto checksum = checksum_at(own.index, voter.report)) {
      ++votes[*checksum];
    }
  }
  for (const auto& [checksum, count] : votes) {
    if (count >= majority(voters_.size() + (votes_ ? 1 : 0))) {
      return checksum;
    }
  }
  return std::nullopt;
}

/// Returns the checksum that, according to another voter's report, a majority has at `index`. Such
/// a report helps when this replica can't reach enough replicas to find a majority itself.
std::optional<std::uint64_t> DataAudit::reported_majority_at(std::uint64_t index) const {
  for (const auto& [node, voter] : voters_) {
    if (const auto& counted = voter.report.majority; counted && counted->index == index) {
      return counted->checksum;
    }
  }
  return std::nullopt;
}

/// Marks this replica as damaged if a majority has a different digest (rule 1 in data_audit.h).
/// Returns the newest index at which a majority shares this replica's digest.
std::optional<std::uint64_t> DataAudit::consult_majority(const std::vector<DataDigest>& own,
                                                         Effects& out) {
  majority_.reset();
  for (const DataDigest& digest : own) {
    const auto counted = majority_at(digest);
    const auto right = counted ? counted : reported_majority_at(digest.index);
    if (right == digest.checksum) {
      majority_ = counted ? std::optional{digest} : std::nullopt;
      return digest.index;
    }
    if (right) {
      marks_ = {.is_damaged = true};
      wire::LogFields fields = divergence_at(digest.index);
      fields.add("checksum", digest.checksum).add("majority", *right);
      out.notes.push_back({Level::error, fields.text()});
      break;
    }
  }
  return std::nullopt;
}

void DataAudit::judge(Instant now, Effects& out) {
  std::vector<Difference> disputes;
  for (const auto& [node, voter] : voters_) {
    asked_until_ = voter.differs_at ? now + grace : asked_until_;
    if (voter.differs_at && !voter.is_outvoted) {
      disputes.push_back({node, voter.disk, *voter.differs_at});
    }
  }
  const DataVerdict verdict = marks_.is_damaged          ? DataVerdict::damaged
                              : !disputes.empty()        ? DataVerdict::disputed
                              : now < asked_until_       ? DataVerdict::questioned
                              : now < unconfirmed_until_ ? DataVerdict::unconfirmed
                                                         : DataVerdict::sound;
  if (std::exchange(verdict_, verdict) != verdict && verdict >= DataVerdict::questioned) {
    verdict_at_ = reports_at_ = now;
  }
  if (verdict != DataVerdict::disputed || now < verdict_at_ + grace) {
    disputes.clear();
  }
  marks_.disputes = std::move(disputes);
  if (const auto before = std::exchange(refusal_, explain_marks()); before == refusal_) {
    return;
  }
  if (!refusal_) {
    return out.notes.push_back(
        {Level::info, std::string{wire::event_field(wire::Event::dispute_ended)}});
  }
  const wire::Event event =
      marks_.is_damaged ? wire::Event::data_damaged : wire::Event::data_disputed;
  out.notes.push_back({Level::error, wire::LogFields{}.add(event).add("why", *refusal_).text()});
}

void DataAudit::send_reports(const std::vector<DataDigest>& own, Effects& out) const {
  if (own.empty() && verdict_ < DataVerdict::questioned) {
    return;
  }
  wire::DigestReport report{.cluster = cluster_, .disk = disk_, .is_damaged = marks_.is_damaged};
  if (!report.is_damaged) {
    report.asks = std::ranges::any_of(
        voters_, [](const auto& each) { return each.second.differs_at.has_value(); });
    report.majority = majority_;
    report.digests = own;
  }
  for (const NodeId peer : peers_) {
    const auto voter = voters_.find(peer);
    report.differs_at =
        report.asks && voter != voters_.end() ? voter->second.differs_at : std::nullopt;
    out.send_before_sync(peer, wire::encode_digest_report(report));
  }
}

std::optional<std::string> DataAudit::explain_marks() const {
  if (marks_.is_damaged) {
    return fmt::format(
        "{}: its data differs from the majority's. Keep its directory: if another replica has "
        "lost acknowledged writes, this directory may have their only copy. Then start this "
        "replica on an empty directory with --join, and run `quintet ctl replace {}`",
        why_damaged, self_.value);
  }
  if (marks_.disputes.empty()) {
    return {};
  }
  return fmt::format(
      "this replica's data is disputed: it differs from that of replica {}, and no majority has "
      "decided which data is right. Start the missing replicas, or restart the replicas whose data "
      "differs",
      marks_.disputes.front().peer.value);
}

}  // namespace kv::host
