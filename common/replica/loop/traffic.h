// Classifies a replica's messages for its log and metrics: by name, and by purpose (whether a
// message serves a write, a read, or no client at all). A logged message looks like this:
//
//   event=send msg=17 to=2 bytes=66 name=accept slot=2 ballot=2.5.1
#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <optional>
#include <set>
#include <string>

#include "common/core/bytes.h"
#include "common/core/ids.h"
#include "common/core/time.h"
#include "common/kv/replica.h"

namespace kv::host {

/// Like Replica::label_of(), but it also knows the messages that all protocols share. For such a
/// message, `replica` may be null, here and in send_line() and receive_line().
MessageLabel label_of(const Replica* replica, ByteView message);
/// Returns the label of a message that all protocols share, and nothing for any other message.
std::optional<MessageLabel> label_of_shared(ByteView message);

std::string send_line(const Replica* replica, std::uint64_t msg, const Send& send);
std::string receive_line(const Replica* replica, std::uint64_t msg, NodeId from, ByteView message);

/// Sees all messages of one replica in order, and decides which are *idle*: routine messages, such
/// as heartbeats, that serve no client and are normally not logged.
///
/// A leader confirms a read with a round of heartbeats. Health probes are reads too, but serve no
/// client. So the messages that confirm a read count as idle, unless a client's read waits for
/// them. Use the class from one thread at a time.
class Traffic {
 public:
  /// A follower asks the leader before it answers a client's read. If the leader has not replied
  /// after this time, that read no longer counts as waiting.
  static constexpr Duration read_timeout = std::chrono::seconds{1};

  struct Message {
    /// Never `answer`: an answer gets the purpose of the message that it answers.
    MessagePurpose purpose = MessagePurpose::idle;
    bool is_idle = false;
    bool asks_for_client = false;  // the message asks the leader about a client's read
  };

  Message send(NodeId to, const MessageLabel& label);
  /// `asks_for_client` is the value that send() returned at the sender.
  Message receive(NodeId from, const MessageLabel& label, bool asks_for_client);

  /// Call these when a client's read begins and ends at this replica. end_read() ignores the IDs of
  /// other requests.
  void begin_read(RequestId id) { reads_.insert(id.value); }
  void end_read(RequestId id) { reads_.erase(id.value); }
  void end_turn(Instant now);

 private:
  /// The most heartbeat replies of one peer that are logged for a client's read. A peer may answer
  /// several heartbeats at once, so its replies are logged until a reply carries the heartbeat
  /// round of the last read. That reply may never come, because a new leader numbers its rounds
  /// from the start again.
  static constexpr std::uint32_t replies_wanted_max = 64;

  struct Direction {
    /// The purpose of the last message in this direction that needs an answer.
    MessagePurpose asked = MessagePurpose::control;
    std::uint64_t confirmed = 0;  // the log position that the last answer confirmed
  };
  struct Peer {
    Direction out;
    Direction in;
    /// True if the peer waits for this leader's permission (the grant) to answer a client's read.
    bool awaits_grant = false;
    /// The number of the read that the peer waits for. The leader may first send the grant for an
    /// earlier health probe, and this number tells the two grants apart.
    std::uint64_t awaited_read = 0;
    std::uint64_t wanted_round = 0;  // the round of the last heartbeat for a client's read
    /// How many more replies may be logged while the reply to `wanted_round` is outstanding.
    std::uint32_t replies_wanted = 0;
  };

  static MessagePurpose purpose_of(const MessageLabel& label, Direction& own,
                                   const Direction& other);
  /// Nodes whose numbers differ by 64 share an entry. That is harmless: it only makes the metrics
  /// less exact.
  Peer& peer(NodeId node) { return peers_[node.value % peers_.size()]; }
  bool serves_read() const { return !reads_.empty() || grants_owed_ > 0; }

  std::array<Peer, 64> peers_{};
  std::set<std::uint64_t> reads_;  // clients' open reads; the host limits their number
  std::uint32_t grants_owed_ = 0;
  Instant grants_due_ = never;
};

}  // namespace kv::host
