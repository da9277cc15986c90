// The RPC methods between replicas: a handshake for each connection, and then messages.
//
// `peer.hello` must be answered with ok and without a refusal before any other call. Then the
// replica that opened the connection sends its messages with `peer.messages`, a one-way call. The
// body of that call holds peer frames (common/wire/frame.h), all with the same sender and receiver.
// One bad frame makes the receiver drop the whole body; the protocols repeat what they need.
//
// The replica also calls `peer.poll` a few times a second. The answer to a poll can bring messages
// back.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "common/core/ids.h"
#include "common/kv/replica.h"
#include "common/replica/members/cluster_clock.h"
#include "common/replica/members/disk_identity.h"
#include "phase2_rpc/method.h"
#include "server/replica/peers/peer_contact.h"
#include "server/replica/peers/peer_versions.h"

namespace kv::server {

/// Replicas of any two releases must be able to read each other's `versions`. So a later release
/// may only append fields to the hello and the welcome.
struct PeerHello {
  std::string cluster;  // the cluster's name; replicas with another name are refused
  NodeId from;
  NodeId to;  // the node that the caller expects here
  /// The nodes in the caller's --peers when the cluster began, sorted. Replicas with different
  /// lists would count different majorities. The list is empty if the caller joined later.
  std::vector<NodeId> founders;
  /// The flags that must be the same at all replicas. Empty if there are none.
  std::string choices;
  Handshake handshake;
  std::string address;         // the address of the caller's RPC; empty: not given
  std::uint32_t commands = 3;  // unused, but every release expects `versions` behind it
  std::uint32_t phase = 0;     // the caller's phase, 3 to 5
  std::string advised;         // flags that should be the same at all replicas
  PeerVersions versions;
  /// A random challenge, with which the welcome proves that the peer knows the cluster secret.
  /// Empty if the caller has no secret.
  Bytes nonce;
  /// True if the caller's committed member list has node `to` at the address that the caller
  /// dialled.
  bool listed_here = false;
  std::string restored_from{};  // the backup that the caller was restored from; empty if none

  bool operator==(const PeerHello&) const = default;
  static void fields(auto& self, auto& visit) {
    visit("cluster", self.cluster);
    visit("from", self.from);
    visit("to", self.to);
    visit("founders", self.founders);
    visit("choices", self.choices);
    visit("introduction", self.handshake);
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
  Handshake handshake;
  std::string refusal;         // if not empty, the reason why no messages may follow
  std::uint32_t commands = 3;  // unused, but every release expects `versions` behind it
  PeerVersions versions;
  Bytes proof;  // proves the secret, since messages may come back over this connection
  /// The sender's Redis address and whether it accepts writes. Even a caller that the peer table
  /// refuses gets this report, because that caller must redirect its clients to a replica that
  /// serves.
  std::optional<RespReport> resp{};

  static void fields(auto& self, auto& visit) {
    visit("node", self.node);
    visit("introduction", self.handshake);
    visit("refusal", self.refusal);
    visit("commands", self.commands);
    visit("versions", self.versions);
    visit("proof", self.proof);
    if (!ends_here(self, !self.resp)) {
      visit("resp", self.resp);
    }
  }
};

/// A welcome proves that its sender knows the cluster secret, and this text is mixed into that
/// proof. The text makes the proof differ from the one that a replica gives to any server that it
/// dials. Otherwise an attacker could get a proof by posing as a server, and reuse it in a welcome.
inline constexpr std::string_view welcome_purpose = "welcome ";

/// This text continues a sentence that begins with "node N" or "it".
inline constexpr const char* lacks_secret =
    " does not know this cluster's secret: give all replicas the same --cluster-secret";

/// Each poll and its answer repeat both handshakes, because disks and member lists change while
/// a connection lasts. They also report both sides' clocks and Redis ports, and any problem that
/// keeps the caller from writing.
struct PeerPoll {
  Handshake handshake;
  bool invites = false;  // the caller is adding the called node to its cluster
  NodeId from{};
  ClockReport clock{};
  PeerTrouble trouble = PeerTrouble::none;
  std::optional<RespReport> resp{};

  static void fields(auto& self, auto& visit) {
    visit("introduction", self.handshake);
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
  std::optional<Handshake> handshake;
  Bytes frames;  // messages for the caller, as in `peer.messages`
  std::optional<ClockReport> clock{};
  std::optional<RespReport> resp{};  // sent only together with `clock`

  static void fields(auto& self, auto& visit) {
    visit("introduction", self.handshake);
    visit("frames", self.frames);
    if (!ends_here(self, !self.clock)) {
      visit("clock", self.clock);
    }
    if (!ends_here(self, !self.clock || !self.resp)) {
      visit("resp", self.resp);
    }
  }
};

/// The size limit of one batch of frames. Only a single larger message may exceed it. Pings can
/// only be sent between batches.
inline constexpr std::size_t peer_batch_bytes_usual = 256 * 1024;

/// Returns a refusal of the peer table, followed by advice for the operator.
inline std::string with_remedy(std::string_view refusal) {
  return std::string{refusal} + ": check --node, --peers and --data of both replicas";
}

inline constexpr rpc::Method<PeerHello, PeerWelcome> peer_hello{
    .id = 8, .name = "peer.hello", .safety = rpc::Safety::idempotent};
inline constexpr rpc::Method<PeerPoll, PeerPollAnswer> peer_poll{
    .id = 12, .name = "peer.poll", .safety = rpc::Safety::never};
inline constexpr std::uint16_t peer_messages_method = 9;
inline constexpr std::string_view peer_messages_name = "peer.messages";

}  // namespace kv::server
