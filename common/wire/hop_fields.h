// The log lines by which `quintet trace` follows an operation from one replica to another.
#pragma once

#include <string>
#include <string_view>
#include <utility>

#include "common/core/ids.h"
#include "common/kv/command.h"
#include "common/kv/replica.h"
#include "common/wire/logfmt.h"
#include "common/wire/text/line.h"

namespace kv::wire {

/// False for the reads that a replica makes itself, to check its health and to find expired keys.
inline bool is_clients_read(const Command& command) {
  return !command.origin.client.empty() ||
         (reads_one_key(command.verb) && command.key != health_probe_key);
}

/// Returns the ID as the client wrote it. It is empty for a request without an ID.
inline Bytes id_of(const Command& command) {
  Bytes id;
  append_origin(id, command.origin);
  return id;
}

/// Names a command by its ID as `op`. A command without an ID has only its `key`.
inline void add_operation(LogFields& fields, const Command& command) {
  if (const Bytes op = id_of(command); !op.empty()) {
    fields.add("op", op);
  } else if (!command.key.empty()) {
    fields.add("key", command.key);
  }
}

/// For a request that is not executed, because its ID has a result.
inline std::string repetition_fields(const Origin& origin) {
  LogFields fields;
  add_operation(fields.add(Event::repetition), Command{.origin = origin});
  return std::move(fields).text();
}

/// "event=forwarded op=c.7 to=3". `side` is "to" or "from".
inline std::string hop_fields(Event event, const Command& command, std::string_view side,
                              NodeId peer) {
  LogFields fields;
  add_operation(fields.add(event), command);
  return std::move(fields.add(side, peer.value)).text();
}

}  // namespace kv::wire
