// A command as the payload of a log entry: the proposer's time stamp, then the command's fields.
#pragma once

#include "common/core/bytes.h"
#include "common/core/hash.h"
#include "common/store/state_machine.h"
#include "common/wire/fields.h"

namespace kv::raft {

/// The command's fields come last and without a length. So a forwarded command is copied unchanged
/// after the leader's time stamp.
inline void append_stamp(Bytes& out, LogTime time) {
  wire::FieldWriter writer{out};
  writer("time", time);
}

inline void append_command(Bytes& out, const Command& command) {
  wire::encode_to(command, out);
}

/// Returns false if the payload is not such an entry. The strings of `entry` keep their capacity.
inline bool read_log_command(ByteView payload, Entry& entry) {
  entry.time = {};
  reset(entry.command);
  wire::FieldReader reader{payload};
  reader("time", entry.time);
  Command::fields(entry.command, reader);
  return reader.good() && !payload.empty();
}

/// Returns whether the payload has this command, with any stamp: a retry has a later one.
inline bool is_logged_in(ByteView payload, const Command& command, Entry& scratch) {
  const bool is_read = read_log_command(payload, scratch);
  scratch.command.stamp = command.stamp;
  return is_read && scratch.command == command;
}

inline std::uint64_t hash_of_origin(const Origin& origin) {
  return kv::hash_of(origin.client, origin.sequence);
}

}  // namespace kv::raft
