// The message by which replicas compare their data, in all protocols, from feature level 3 on.
// common/replica/loop/ailments/data_audit.h has the rules.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "common/core/bytes.h"
#include "common/replica/members/audited.h"
#include "common/wire/fields.h"

namespace kv::wire {

/// The first two bytes of a digest report. The first byte also begins every wire::LinkSignal (a
/// control message that all protocols share), and the second is one that no LinkEvent uses. So the
/// report can't be mistaken for a message of 2PC, Paxos or Raft.
inline constexpr ByteView digest_report_tag = "\xfe\x7e";
inline constexpr std::size_t reported_digests_max = 64;

struct DigestReport {
  std::uint64_t cluster = 0;
  std::uint64_t disk = 0;  // the sender's disk ID
  bool is_damaged = false;
  /// True if the sender's data differs from some voter's, so the sender needs a majority to decide.
  bool asks = false;
  /// The log index at which the sender's data differs from the receiver's, if it differs.
  std::optional<std::uint64_t> differs_at{};
  /// The sender's newest digest that it has seen a majority of the voters agree with.
  std::optional<DataDigest> majority{};
  std::vector<DataDigest> digests{};

  bool operator==(const DigestReport&) const = default;
  static void fields(auto& self, auto& visit) {
    visit("cluster", self.cluster);
    visit("disk", self.disk);
    visit("is_damaged", self.is_damaged);
    visit("asks", self.asks);
    visit("differs_at", self.differs_at);
    visit("majority", self.majority);
    visit("digests", self.digests);
  }
};

inline Bytes encode_digest_report(const DigestReport& report) {
  Bytes message{digest_report_tag};
  encode_to(report, message);
  return message;
}

/// Decodes a digest report. Returns nothing if `message` is of another kind, or is malformed.
inline std::optional<DigestReport> digest_report_in(ByteView message) {
  if (!message.starts_with(digest_report_tag)) {
    return std::nullopt;
  }
  auto report = decode<DigestReport>(message.substr(digest_report_tag.size()));
  return report && report->digests.size() <= reported_digests_max ? report : std::nullopt;
}

}  // namespace kv::wire
