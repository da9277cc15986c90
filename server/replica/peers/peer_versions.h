// The versions of the messages between replicas. Each side of a connection names the range of
// versions that it supports. The two sides use the newest version that both support.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>

namespace kv::server {

struct PeerVersions {
  std::uint32_t oldest = 0;
  std::uint32_t newest = 0;

  bool operator==(const PeerVersions&) const = default;
  static void fields(auto& self, auto& visit) {
    visit("oldest", self.oldest);
    visit("newest", self.newest);
  }
};

/// Each release has its own `newest`, so that a later release can refuse it. `oldest` is the last
/// release's. Version 2 is that of 0.8.0.
inline constexpr PeerVersions peer_versions{.oldest = 2, .newest = 3};

/// Returns why a replica with the versions `theirs` can't work with this one, and what to do. The
/// text continues a sentence that begins with "it runs". Returns nothing if the ranges overlap.
inline std::optional<std::string> refusal_of_versions(PeerVersions theirs,
                                                      PeerVersions ours = peer_versions) {
  if (std::max(theirs.oldest, ours.oldest) <= std::min(theirs.newest, ours.newest)) {
    return std::nullopt;
  }
  const auto text_of = [](PeerVersions range) {
    return std::to_string(range.oldest) + " to " + std::to_string(range.newest);
  };
  return std::string{theirs.newest < ours.oldest ? "an older" : "a newer"} +
         " version of Quintet, which speaks message versions " + text_of(theirs) +
         ", while this replica speaks " + text_of(ours) +
         ": stop all replicas, then start all with the same version";
}

}  // namespace kv::server
