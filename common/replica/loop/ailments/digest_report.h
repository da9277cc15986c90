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

/// The tag is the first byte of a link signal, followed by a value that no LinkEvent has. So this
/// message uses up none of the protocols' own tags.
inline constexpr ByteView digest_report_tag = "\xfe\x7e";
inline constexpr std::size_t reported_digests_max = 64;

struct DigestReport {
  std::uint64_t cluster = 0;
  std::uint64_t disk = 0;  // the sender's disk ID
  bool is_damaged = false;
  bool asks = false;  // the sender's data differs from some voter's
  /// The index at which the sender differs from the receiver.
  std::optional<std::uint64_t> differs_at{};
  /// The newest digest for which the sender counted a majority.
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

/// Returns nothing if `message` is another message, or malformed.
inline std::optional<DigestReport> digest_report_in(ByteView message) {
  if (!message.starts_with(digest_report_tag)) {
    return std::nullopt;
  }
  auto report = decode<DigestReport>(message.substr(digest_report_tag.size()));
  return report && report->digests.size() <= reported_digests_max ? report : std::nullopt;
}

}  // namespace kv::wire
