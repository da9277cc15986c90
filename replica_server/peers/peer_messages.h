// The RPC methods between replicas: an introduction for each connection, and then messages.
//
// `peer.hello` must be answered with ok and without a refusal before any other call. Then the
// replica that opened the connection sends its messages by `peer.messages`. That is a one-way call.
// Its body has peer frames (common/wire/frame.h), all from the same replica to the same other one.
// It also calls `peer.poll` a few times a second, whose answer can bring messages back.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "common/core/ids.h"
#include "common/kv/replica.h"
#include "common/replica/members/cluster_clock.h"
#include "common/replica/members/disk_identity.h"
#include "phase2_rpc/method.h"
#include "replica_server/peers/peer_contact.h"
#include "replica_server/peers/peer_versions.h"

namespace kv::rpc {

struct PeerHello {
  std::string cluster;  // its name: replicas of another cluster are refused
  NodeId from;
  NodeId to;  // the node that the caller expects here
  /// The nodes in the caller's --peers when the cluster began, sorted. Replicas with different
  /// lists would count different majorities. Empty: it joined later.
  std::vector<NodeId> founders;
  std::string
      choices;  // flags that must be the same at all replicas; empty: none, or an older version
  Introduction introduction;
  std::string address;         // the address of the caller's RPC; empty: not given
  std::uint32_t commands = 0;  // the caller's commands_version (common/kv/replica.h)
  std::uint32_t phase = 0;     // 3 to 5; 0: an older version
  std::string advised;         // flags that should be the same at all replicas
  PeerVersions versions;
  Bytes nonce;                  // for the proof in the welcome; empty: the caller has no secret
  bool listed_here = false;     // the caller's committed list has node `to` at the dialled address
  std::string restored_from{};  // as in PeerOptions

  bool operator==(const PeerHello&) const = default;
  static void fields(auto& self, auto& visit) {
    visit("cluster", self.cluster);
    visit("from", self.from);
    visit("to", self.to);
    visit("founders", self.founders);
    visit("choices", self.choices);
    visit("introduction", self.introduction);
    visit("address", self.address);
    visit("commands", self.commands);
    visit("phase", self.phase);
    visit("advised", self.advised);
    visit("versions", self.versions);
    visit("nonce", self.nonce);
    visit("listed_here", self.listed_here);
    visit("restored_from", self.restored_from);
  }
};

struct PeerWelcome {
  NodeId node;
  Introduction introduction;
  std::string refusal;  // not empty: the reason why no messages may follow
  std::uint32_t commands = 0;
  PeerVersions versions;
  Bytes proof;  // of the secret, since messages may come back over this connection
  /// Also for a caller that the peer table refuses: its clients need a replica that serves.
  std::optional<RespReport> resp{};

  static void fields(auto& self, auto& visit) {
    visit("node", self.node);
    visit("introduction", self.introduction);
    visit("refusal", self.refusal);
    visit("commands", self.commands);
    visit("versions", self.versions);
    visit("proof", self.proof);
    if (!ends_here(self, !self.resp)) {
      visit("resp", self.resp);
    }
  }
};

/// The purpose of the proof in a welcome. It needs one, because a caller proves any nonce to any
/// server under the secret alone.
inline constexpr std::string_view welcome_purpose = "welcome ";

/// It follows "node N" or "it".
inline constexpr const char* lacks_secret =
    " does not know this cluster's secret: give all replicas the same --cluster-secret";

/// Disks and member lists change while a connection lasts, so each poll introduces both sides
/// again. It also reports their clocks and Redis ports, and the caller's trouble.
struct PeerPoll {
  Introduction introduction;
  bool invites = false;  // the caller is adding the called node to its cluster
  NodeId from{};
  ClockReport clock{};
  PeerTrouble trouble = PeerTrouble::none;
  std::optional<RespReport> resp{};

  static void fields(auto& self, auto& visit) {
    visit("introduction", self.introduction);
    visit("invites", self.invites);
    visit("from", self.from.value);
    visit("clock", self.clock);
    visit("trouble", self.trouble);
    if (!ends_here(self, !self.resp)) {
      visit("resp", self.resp);
    }
  }
};

struct PeerPollAnswer {
  std::optional<Introduction> introduction;
  Bytes frames;  // messages for the caller, as in `peer.messages`
  std::optional<ClockReport> clock{};
  std::optional<RespReport> resp{};  // only with a clock

  static void fields(auto& self, auto& visit) {
    visit("introduction", self.introduction);
    visit("frames", self.frames);
    if (!ends_here(self, !self.clock)) {
      visit("clock", self.clock);
    }
    if (!ends_here(self, !self.clock || !self.resp)) {
      visit("resp", self.resp);
    }
  }
};

/// The size of one batch of frames, except for a larger single message. Pings can only be sent
/// between batches.
inline constexpr std::size_t peer_batch_bytes_usual = 256 * 1024;

/// A refusal by the peer table, with what to do.
inline std::string with_remedy(const char* refusal) {
  return std::string{refusal} + ": check --node, --peers and --data of both";
}

/// What a replica says of one with another commands_version; empty if there is nothing to say.
inline std::string refusal_of_commands(std::uint32_t others) {
  return others == commands_version
             ? ""
             : std::string{others < commands_version ? "an older" : "a newer"} +
                   " version that would store some commands otherwise: stop "
                   "all replicas, then start all with the same version";
}

inline constexpr Method<PeerHello, PeerWelcome> peer_hello{
    .id = 8, .name = "peer.hello", .safety = Safety::idempotent};
inline constexpr Method<PeerPoll, PeerPollAnswer> peer_poll{
    .id = 12, .name = "peer.poll", .safety = Safety::never};
inline constexpr std::uint16_t peer_messages_method = 9;
inline constexpr std::string_view peer_messages_name = "peer.messages";

}  // namespace kv::rpc
