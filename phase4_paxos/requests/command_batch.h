// The value of a slot: the log's time, and command batches. A command batch has commands of one
// replica's clients.
//
// The frontend that receives the commands creates the batch. It travels unchanged: to the leader,
// into a slot's value, and onto every disk. Only learners decode it. Its ID names the replica that
// sent it, so that replica answers its clients when it applies the batch. A batch takes effect
// once, however often it was sent or proposed.
//
// A value: time (varint), then each batch with its length in front. An empty value is a no-op
// (Paxos Made Simple, 3). A batch: node, boot, number (varints), then each command as its fields,
// with its length in front. If the node is 0, it is a change of the members instead: 0, then its
// fields.
//
// From feature level 3 on, a batch that leaves before the previous one is answered has a byte 0
// after its number. It takes effect only after that batch. Learners skip it if it comes too early.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <vector>

#include "common/core/bytes.h"
#include "common/core/ids.h"
#include "common/core/time.h"
#include "common/kv/command.h"
#include "phase4_paxos/members/configuration.h"

namespace kv::paxos {

struct BatchId {
  NodeId node;
  std::uint64_t boot = 0;    // of the replica
  std::uint64_t number = 0;  // 1, 2, 3 … in that boot
  bool follows_previous = false;

  bool operator==(const BatchId&) const = default;
};

/// Returns an empty batch. Add commands with append_command().
Bytes begin_batch(const BatchId& id);
/// Returns the same batch without BatchId::follows_previous. The batch must be valid.
Bytes independent_copy(ByteView batch);
/// `scratch` is a buffer of the caller; it keeps its capacity.
void append_command(Bytes& batch, const Command& command, Bytes& scratch);
/// Removes the ID from the front of `batch`, so that the commands remain. Nothing if there is no
/// ID.
std::optional<BatchId> read_batch_id(ByteView& batch);
/// Removes the next command. False at the end, or if the rest is invalid. Sets every field of
/// `command`.
bool read_command(ByteView& batch, Command& command);
/// How many commands are left, according to their lengths.
std::uint64_t count_commands(ByteView batch);

Bytes pack_change(const Reconfigure& change);
/// Decodes a change of members. Returns nothing for a command batch, or for no bytes.
std::optional<Reconfigure> unpack_change(ByteView batch);

/// The value that changes nothing.
inline constexpr ByteView no_op{};

Bytes begin_value(LogTime time);
void append_batch(Bytes& value, ByteView batch);
/// Removes the time from the front of a value. The value must not be a no-op.
std::optional<LogTime> read_time(ByteView& value);

/// Remembers which batches have taken effect, for the newest known boot of each replica. Older
/// batches, and those of earlier boots, count as executed, since nobody waits for them. (A sender
/// has fewer than `window` open batches, so nothing useful is lost.)
class BatchWindows {
 public:
  static constexpr std::uint64_t window = 1024;

  /// Whether this batch must take effect now. The next call for it returns false.
  bool take(const BatchId& id);
  bool taken(const BatchId& id) const;
  /// Whether it must follow a batch that has not taken effect.
  bool is_early(const BatchId& id) const {
    return id.follows_previous && !taken(id) && !taken({id.node, id.boot, id.number - 1});
  }
  /// The batch with the highest number of that node's newest boot; boot 0 if there is none.
  BatchId newest(NodeId node) const;

  void encode_to(Bytes& out) const;
  /// Returns false, and leaves the windows empty, if the bytes are damaged.
  bool decode(ByteView bytes);

  bool operator==(const BatchWindows&) const = default;

 private:
  struct NodeWindow {
    NodeId node;
    std::uint64_t boot = 0;
    std::uint64_t highest = 0;
    std::array<std::uint64_t, window / 64> bits{};  // index: the number modulo the window

    bool operator==(const NodeWindow&) const = default;
    bool bit(std::uint64_t number) const {
      return (bits[number % window / 64] >> (number % 64) & 1) != 0;
    }
    void set(std::uint64_t number, bool to) {
      const std::uint64_t mask = std::uint64_t{1} << (number % 64);
      std::uint64_t& word = bits[number % window / 64];
      word = to ? word | mask : word & ~mask;
    }
  };

  const NodeWindow* find(NodeId node) const;

  std::vector<NodeWindow> windows_;  // sorted by node
};

}  // namespace kv::paxos
