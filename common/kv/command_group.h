// Packs short commands that arrive together into one command, and their replies into one reply.
//
// A replica's host makes the groups (loop/input_queue.h). The protocol treats a group as any
// read or write: it is one request, one forward and one entry, with one stamp. StateMachine then
// executes its commands in order. Each keeps its own ID, revision and outcome, so a group is not a
// transaction. Groups belong to feature level 2. docs/STORAGE.md has the bytes.
//
// Either all writes of a group have an ID, or none has. The group has the ID of the first one. So a
// protocol sends a group again only if the sessions prevent a second execution.
#pragma once

#include <cstddef>
#include <cstdint>

#include "common/core/bytes.h"
#include "common/kv/command.h"

namespace kv {

inline constexpr std::size_t group_commands_max = 255;
/// A group that has reached this length takes no further command.
inline constexpr std::size_t group_bytes_max = std::size_t{64} * 1024;
/// The limit for the key and the values of one command. A longer command travels alone.
inline constexpr std::size_t grouped_command_bytes_max = 4096;

constexpr bool is_group(Verb verb) {
  return verb == Verb::read_group || verb == Verb::write_group;
}

/// Returns how many of the clients' commands `command` stands for.
inline std::size_t commands_in(const Command& command) {
  return is_group(command.verb) && !command.value.empty()
             ? static_cast<std::uint8_t>(command.value.front())
             : 1;
}

bool may_be_grouped(const Command& command);
/// True if `next` can follow `last` in a group. `last` may be a group. may_be_grouped(next) must be
/// true.
bool may_join(const Command& last, const Command& next);
/// Returns a group with one command. may_be_grouped(first) must be true.
Command begin_group(const Command& first);
void add_to_group(Command& group, const Command& next);

/// Reads the commands of a group. It is safe for any bytes.
class GroupReader {
 public:
  /// Each command is read into `command`, which keeps its capacity and gets the group's stamp. Both
  /// must outlive the reader.
  GroupReader(const Command& group, Command& command);
  GroupReader(Command&&, Command&) = delete;

  /// False at the end, or if the rest is invalid.
  bool next();

 private:
  ByteView rest_;
  const bool writes_;
  Command& command_;
};

/// Calls `visit` with each command of a group, or with `command` if it is no group.
template <typename Visit>
void for_each_command(const Command& command, Visit visit) {
  if (!is_group(command.verb)) {
    return visit(command);
  }
  Command each;
  for (GroupReader reader{command, each}; reader.next();) {
    visit(each);
  }
}

// The reply to a group is ok, and its value has the commands' replies. Any other status applies to
// all its commands. The reply to a group of reads may end early: see PacedReader.

void append_reply(Bytes& replies, const Reply& reply);
/// Removes the next reply, and sets every field of `reply`. False if there is no valid one.
bool take_reply(ByteView& replies, Reply& reply);
/// Frees the memory of a reused reply if it has grown large. Call it after each use.
inline void free_if_long(Reply& reply) {
  if (reply.value.capacity() > group_bytes_max) {
    free_bytes(reply.value);
  }
}

}  // namespace kv
