#include "common/store/state_machine.h"

#include <algorithm>

#include "common/core/digest.h"
#include "common/core/hash.h"
#include "common/core/hash_step.h"
#include "common/core/progress_mark.h"
#include "common/core/varint.h"
#include "common/kv/command_group.h"
#include "common/kv/replica.h"
#include "common/kv/session_expiry.h"

namespace kv {
namespace {

// A chunk: version, part, number (varint), body, and a checksum of all that (8 bytes,
// little-endian), seeded with the checksum of the chunk before.
constexpr char snapshot_version = 1;
constexpr std::size_t chunk_body_bytes_max =
    snapshot_chunk_bytes_max - fixed_bytes - varint_bytes_max - 2;

Bytes head_of(std::uint64_t applied, std::uint64_t checksum, LogTime time, std::uint64_t items,
              std::size_t sessions_bytes) {
  Bytes head;
  write_varint(head, applied);
  write_fixed(head, checksum);
  write_varint(head, static_cast<std::uint64_t>(time.time_since_epoch().count()));
  write_varint(head, items);
  write_varint(head, sessions_bytes);
  return head;
}

/// Extends the checksum by a command's result, from feature level 2 on. `changed` is the store's
/// digest.
std::uint64_t checksum_after(std::uint64_t checksum, const Command& command, LogTime time,
                             std::uint64_t changed, const Reply& reply) {
  checksum = hash_step(checksum, static_cast<std::uint64_t>(time.time_since_epoch().count()));
  if (!changes_something(command.verb)) {
    return checksum;  // the step of a backup can succeed at one replica only
  }
  if (const Origin& origin = command.origin; !origin.client.empty()) {
    checksum = hash_of(origin.client, checksum);
    checksum = hash_step(hash_step(checksum, origin.sequence), origin.first_outstanding);
  }
  checksum = hash_step(hash_step(checksum, changed), reply.revision);
  return hash_step(checksum, static_cast<std::uint64_t>(reply.status) + 1);
}

}  // namespace

StateMachine::StateMachine(SessionBounds bounds, std::uint64_t hash_seed)
    : store_{hash_seed}, sessions_{bounds} {}

void StateMachine::apply(const Entry& entry, Reply& reply) {
  if (is_group(entry.command.verb)) {
    return apply(entry, reply, SIZE_MAX);
  }
  skipped_.clear();
  apply_command(entry, 0, reply);
}

void StateMachine::apply_command(const Entry& entry, std::size_t number, Reply& reply) {
  mark_progress();
  ++applied_;
  time_ = std::max(time_, entry.time);
  const Command& command = entry.command;
  std::uint64_t changed = 0;
  if (command.origin.client.empty() || !changes_something(command.verb)) {
    changed = store_.apply_with_digest(command, reply);
  } else if (sessions_.refuses(command, time_, reply)) {
    skipped_.push_back({number, reply.status < Status::bad_request ? "repetition" : "refusal"});
  } else {
    changed = store_.apply_with_digest(command, reply);
    if (reply.status != Status::aborted) {  // the host resubmits an aborted command
      sessions_.save(command, time_, reply.status, reply.revision);
    }
  }
  if (has(command.stamp.feature_level, Feature::checksum_of_changes)) {
    checksum_ = checksum_after(checksum_, command, time_, changed, reply);
  } else {
    encoded_.clear();
    DigestWriter digest{encoded_};
    Entry::fields(entry, digest);
    checksum_ = hash_of(encoded_, checksum_);
  }
}

void StateMachine::read(const Command& command, Reply& reply) {
  if (command.verb == Verb::read_group) {
    return read_group(command, reply);
  }
  mark_progress();
  store_.read(command, reply);
}

// --- groups --------------------------------------------------------------------------------------

void StateMachine::apply(const Entry& entry, Reply& reply, std::size_t reply_bytes_max) {
  if (!is_group(entry.command.verb)) {
    return apply(entry, reply);
  }
  reset(reply);
  skipped_.clear();
  grouped_.time = entry.time;
  std::size_t number = 0;
  for (GroupReader reader{entry.command, grouped_.command}; reader.next();) {
    apply_command(grouped_, number++, grouped_reply_);
    if (reply.value.size() <= reply_bytes_max) {
      append_reply(reply.value, grouped_reply_);
    }
    if (is_session_expired(grouped_reply_)) {
      reply.reason = FailureReason::session_expired;  // for reply_after()
      reply.why = words_of(reply.reason);
    }
  }
  free_if_long(grouped_reply_);
}

void StateMachine::read_group(const Command& group, Reply& reply) {
  reset(reply);
  for (GroupReader reader{group, grouped_.command}; reader.next();) {
    read(grouped_.command, grouped_reply_);
    append_reply(reply.value, grouped_reply_);
  }
  free_if_long(grouped_reply_);
}

// --- a snapshot out: head, sessions in parts, items, end -----------------------------------------

std::uint64_t StateMachine::snapshot_bytes() const {
  constexpr std::uint64_t frames_bytes = 96;  // the head, and the frames of four chunks
  return frames_bytes + sessions_.encoded_bytes() + store_.snapshot_bytes();
}

void StateMachine::begin_snapshot(std::size_t handle) {
  Progress& out = out_[handle];
  out = {.part = Part::head, .items = store_.entries()};
  sessions_.encode_to(out.sessions);
  store_.begin_snapshot(handle);
  // The head is encoded now, because the state may change.
  out.head = head_of(applied_, checksum_, time_, out.items, out.sessions.size());
}

Bytes StateMachine::next_snapshot_piece(std::size_t handle) {
  Progress& out = out_[handle];
  switch (out.part) {
    case Part::head:
      out.part = Part::sessions;
      return sealed(out, Part::head, out.head);
    case Part::sessions: {
      const ByteView rest = ByteView{out.sessions}.substr(out.sessions_done);
      const ByteView body = rest.substr(0, chunk_body_bytes_max);
      out.sessions_done += body.size();
      if (body.size() == rest.size()) {
        out.part = Part::items;
      }
      return sealed(out, Part::sessions, body);
    }
    case Part::items: {
      Bytes items;
      if (store_.next_snapshot_piece(items, chunk_body_bytes_max, handle)) {
        return sealed(out, Part::items, items);
      }
      out.part = Part::end;
      return sealed(out, Part::end, {});
    }
    case Part::end:
      break;
  }
  free_bytes(out.sessions);  // an assignment would keep the memory
  out = {};
  return {};
}

void StateMachine::end_snapshot(std::size_t handle) {
  store_.end_snapshot(handle);
  free_bytes(out_[handle].sessions);
  out_[handle] = {};
}

void StateMachine::write_first_snapshot(const RestoredState& state, const OnChunk& on_chunk) {
  Progress out;
  Sessions{SessionBounds{}}.encode_to(out.sessions);
  on_chunk(sealed(out, Part::head, head_of(0, 0, LogTime{}, state.entries, out.sessions.size())));
  on_chunk(sealed(out, Part::sessions, out.sessions));
  state.write_store([&](ByteView items) { on_chunk(sealed(out, Part::items, items)); });
  on_chunk(sealed(out, Part::end, {}));
}

Bytes StateMachine::sealed(Progress& out, Part part, ByteView body) {
  Bytes chunk;
  chunk.reserve(body.size() + snapshot_chunk_bytes_max - chunk_body_bytes_max);
  chunk.push_back(snapshot_version);
  chunk.push_back(static_cast<char>(part));
  write_varint(chunk, out.number++);
  chunk.append(body);
  out.checksum = hash_of(chunk, out.checksum);
  write_fixed(chunk, out.checksum);
  return chunk;
}

// --- and in --------------------------------------------------------------------------------------

StateMachine::Restored StateMachine::restore(ByteView chunk) {
  const std::optional<Part> part = unseal(chunk);
  if (!part || !restore_body(*part, chunk)) {
    clear();
    return Restored::damaged;
  }
  if (*part != Part::end) {
    return Restored::more;
  }
  in_ = {};
  return Restored::done;
}

/// Returns the chunk's part if the chunk is valid and comes next. `chunk` then becomes its body.
std::optional<StateMachine::Part> StateMachine::unseal(ByteView& chunk) {
  if (chunk.size() < 2 + 1 + fixed_bytes || chunk[0] != snapshot_version) {
    return std::nullopt;
  }
  const ByteView covered = chunk.substr(0, chunk.size() - fixed_bytes);
  const auto part = static_cast<Part>(chunk[1]);
  if (part == Part::head) {
    clear();
  }
  const std::uint64_t checksum = hash_of(covered, in_.checksum);
  ByteView said = chunk.substr(covered.size());
  if (part > Part::end || checksum != read_fixed(said)) {
    return std::nullopt;
  }
  chunk = covered.substr(2);
  const std::optional<std::uint64_t> number = read_varint(chunk);
  // The first chunk must be the head, and no other chunk may be a head.
  if (!number || *number != in_.number || (*number == 0) != (part == Part::head)) {
    return std::nullopt;
  }
  ++in_.number;
  in_.checksum = checksum;
  return part;
}

bool StateMachine::restore_body(Part part, ByteView body) {
  switch (part) {
    case Part::head:
      return restore_head(body);
    case Part::sessions:
      in_.sessions.append(body);
      return in_.sessions.size() < in_.sessions_done ||
             (in_.sessions.size() == in_.sessions_done && sessions_.decode(in_.sessions));
    case Part::items:
      return store_.restore_chunk(body);
    case Part::end:
      return body.empty() && in_.sessions.size() == in_.sessions_done &&
             store_.entries() == in_.items;
  }
  return false;
}

bool StateMachine::restore_head(ByteView body) {
  const auto applied = read_varint(body);
  const auto checksum = applied ? read_fixed(body) : std::nullopt;
  const auto time = checksum ? read_varint(body) : std::nullopt;
  const auto items = time ? read_varint(body) : std::nullopt;
  const auto sessions_bytes = items ? read_varint(body) : std::nullopt;
  if (!sessions_bytes || !body.empty() || *time > INT64_MAX) {
    return false;
  }
  applied_ = *applied;
  checksum_ = *checksum;
  time_ = LogTime{Duration{static_cast<Duration::rep>(*time)}};
  in_.items = *items;
  in_.sessions_done = *sessions_bytes;
  return true;
}

void StateMachine::clear() {
  store_.clear();
  sessions_.clear();
  applied_ = 0;
  checksum_ = 0;
  time_ = {};
  in_ = {};
  out_ = {};
}

}  // namespace kv
