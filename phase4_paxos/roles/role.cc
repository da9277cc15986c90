#include "phase4_paxos/roles/role.h"

#include "phase4_paxos/messages.h"

namespace kv::paxos {
namespace {

/// Whether only the parts of one replica send this kind to each other.
bool is_local(Kind kind) {
  return kind == Kind::booted || kind == Kind::stored || kind == Kind::applied ||
         (kind >= Kind::ask && kind <= Kind::verdict);
}

Parts row_of(Kind kind) {
  switch (kind) {
    case Kind::accept:  // the acceptor passes it to the learner when it is recorded
      return {.host_part = true, .proposer = true, .acceptor = true};
    case Kind::heartbeat:
    case Kind::link_signal:
      return {.host_part = true, .proposer = true, .acceptor = true, .learner = true};
    case Kind::applied:
    case Kind::prepare:
    case Kind::recover_ask:
    case Kind::recover_tell:
    case Kind::set_incarnation:
      return {.acceptor = true};
    case Kind::promise:
    case Kind::long_promise:
    case Kind::accepted:
    case Kind::refused:
    case Kind::confirmed:
    case Kind::forward:
    case Kind::read_ask:
    case Kind::change_ask:
    case Kind::complete:
    case Kind::offer:
    case Kind::willing:
    case Kind::stopping:
      return {.proposer = true};
    case Kind::hand_over:
      return {.proposer = true, .acceptor = true};
    case Kind::learn:
    case Kind::learned:
    case Kind::snapshot_ask:
    case Kind::snapshot_chunk:
    case Kind::ask:
    case Kind::catch_up_to:
    case Kind::read_now:
    case Kind::answer_for:
    case Kind::written:
    case Kind::verdict:
      return {.learner = true};
    case Kind::voters_changed:
      return {.host_part = true, .proposer = true};
    case Kind::read_at:
    case Kind::handshake:
    case Kind::join_request:
    case Kind::stored:
    case Kind::replied:
    case Kind::learner_reset:
    case Kind::read_done:
    case Kind::change_told:
      return {.host_part = true};
    case Kind::booted:
    case Kind::progress:
      return {.host_part = true, .proposer = true, .acceptor = true};
    case Kind::disk_record:
    case Kind::promised:
    case Kind::head:
    case Kind::machine:
    case Kind::founded:
      return {};  // records, which are never sent
  }
  return {};
}

}  // namespace

Parts receivers_of(ByteView message, bool own) {
  const auto kind = kind_of(message);
  return kind && (own || !is_local(*kind)) ? row_of(*kind) : Parts{};
}

}  // namespace kv::paxos
