// The log lines by which `quintet trace` follows an operation from one replica to another.
#pragma once

#include <string>
#include <string_view>
#include <utility>

#include "common/core/ids.h"
#include "common/kv/command.h"
#include "common/kv/replica.h"
#include "common/wire/dialects/line.h"
#include "common/wire/logfmt.h"

namespace kv::wire {

/// False for the reads that a replica makes itself, to check its health and to find expired keys.
inline bool is_clients_read(const Command& command) {
  return !command.origin.client.empty() ||
         (command.verb == Verb::get && command.key != health_probe_key);
}

/// "event=forwarded op=c.7 to=3". `side` is "to" or "from". Without an ID there is no `op`.
inline std::string hop_fields(std::string_view event, const Origin& origin, std::string_view side,
                              NodeId peer) {
  Bytes op;
  append_origin(op, origin);
  LogFields fields;
  fields.add("event", event);
  if (!op.empty()) {
    fields.add("op", op);
  }
  fields.add(side, peer.value);
  return std::move(fields).text();
}

}  // namespace kv::wire
