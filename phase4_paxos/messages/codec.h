// Turns messages and records into bytes, and back. docs/STORAGE.md defines the records.
//
// A message is its kind (one byte) and its fields. A message that carries a value, a command batch
// or a chunk has the length of its fields first, and this body at the end, so that large data is
// copied unchanged. An acceptor records the Accept message that it received, so the same code
// decodes records and messages.
#pragma once

#include <cstdint>
#include <optional>
#include <utility>

#include "common/core/bytes.h"
#include "common/core/check.h"
#include "common/core/varint.h"
#include "common/wire/fields.h"

namespace kv::paxos {

enum class Kind : std::uint8_t {
  prepare = 1,
  promise,
  accept,
  accepted,
  refused,
  heartbeat,
  confirmed,
  forward,
  read_ask,
  read_at,
  learn,
  learned,
  snapshot_ask,
  snapshot_chunk,
  recover_ask,
  recover_tell,
  // Records, chunks of snapshots, and messages to the replica itself:
  disk_record = 19,
  booted,
  promised,
  head,
  machine,
  stored,
  founded,
  applied,
  join_request,  // between replicas
  long_promise,  // between replicas, like the following ones
  offer,
  willing,
  stopping,
  hand_over,
  // Between the parts of one replica: local_messages.h.
  ask = 64,
  progress,
  catch_up_to,
  replied,
  learner_reset,
  read_now,
  read_done,
  voters_changed,
  answer_for,
  set_incarnation,
  change_ask,
  change_told,
  written,
  complete,
  verdict,
  // The disks of replicas and members, in all protocols: common/replica/members/handshake.h.
  handshake = 0xff,
  // The state of a link, in all protocols: common/wire/link_signal.h.
  link_signal = 0xfe,
};

template <typename M>
concept WithBody = requires { requires M::has_body; };

template <typename M>
Bytes pack(const M& message) {
  Bytes out;
  out.push_back(static_cast<char>(M::kind));
  wire::encode_to(message, out);
  return out;
}

/// As `pack(message)`, with a body. The fields take less than 128 bytes, since all are numbers.
template <WithBody M>
Bytes pack(const M& message, ByteView body) {
  Bytes out;
  out.reserve(64 + body.size());
  out.push_back(static_cast<char>(M::kind));
  out.push_back(0);
  wire::encode_to(message, out);
  check(out.size() < 2 + 128);
  out[1] = static_cast<char>(out.size() - 2);
  out.append(body);
  return out;
}

inline std::optional<Kind> kind_of(ByteView message) {
  if (message.empty()) {
    return std::nullopt;
  }
  const auto kind = static_cast<Kind>(message[0]);
  const bool known = (kind >= Kind::prepare && kind <= Kind::hand_over) ||
                     (kind >= Kind::ask && kind <= Kind::verdict) || kind >= Kind::link_signal;
  return known ? std::optional{kind} : std::nullopt;
}

/// Nothing if the bytes are not a valid M.
template <typename M>
std::optional<M> unpack(ByteView message) {
  if (kind_of(message) != M::kind) {
    return std::nullopt;
  }
  return wire::decode<M>(message.substr(1));
}

/// The fields, and the body as a view into `message`.
template <WithBody M>
std::optional<std::pair<M, ByteView>> unpack_with_body(ByteView message) {
  if (kind_of(message) != M::kind) {
    return std::nullopt;
  }
  message.remove_prefix(1);
  const std::optional<ByteView> header = read_string(message);
  auto fields = header ? wire::decode<M>(*header) : std::nullopt;
  if (!fields) {
    return std::nullopt;
  }
  return std::pair{std::move(*fields), message};
}

}  // namespace kv::paxos
