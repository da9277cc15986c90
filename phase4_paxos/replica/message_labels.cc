// The messages of Paxos in the log: `name=accept slot=2 ballot=2.5.1 chosen=1`.
#include <algorithm>
#include <string>
#include <utility>

#include "common/core/varint.h"
#include "common/wire/logfmt.h"
#include "phase4_paxos/catalogue/labels.h"
#include "phase4_paxos/messages.h"
#include "phase4_paxos/replica/paxos_replica.h"
#include "phase4_paxos/requests/command_batch.h"
#include "phase4_paxos/requests/operation_notes.h"

namespace kv::paxos {
namespace {

/// The messages whose content does not change their label.
constexpr std::pair<Kind, MessageLabel> fixed_labels[] = {
    {Kind::forward, labels::forward},
    {Kind::accepted, labels::accepted},
    {Kind::prepare, labels::prepare},
    {Kind::promise, labels::promise},
    {Kind::refused, labels::refused},
    {Kind::learn, labels::learn},
    {Kind::learned, labels::learned},
    {Kind::snapshot_ask, labels::snapshot_ask},
    {Kind::snapshot_chunk, labels::snapshot_chunk},
    {Kind::recover_ask, labels::recover_ask},
    {Kind::recover_tell, labels::recover_tell},
    {Kind::join_request, labels::join_request},
    {Kind::long_promise, labels::long_promise},
    {Kind::offer, labels::offer},
    {Kind::willing, labels::willing},
    {Kind::stopping, labels::stopping},
    {Kind::hand_over, labels::hand_over},
};

/// False for a no-op, and for a change of the members, whose batch has the node 0.
bool has_commands(ByteView value) {
  const auto batch = !value.empty() && read_time(value) ? read_string(value) : std::nullopt;
  return batch && !batch->starts_with('\0');
}

MessageLabel label_of_accept(ByteView message) {
  const auto accept = unpack_with_body<Accept>(message);
  const bool writes = accept && has_commands(accept->second);
  return {labels::accept.name, writes ? MessagePurpose::write : MessagePurpose::control};
}

/// A heartbeat that needs no reply tells a waiting replica that its slot is chosen.
MessageLabel label_of_heartbeat(ByteView message) {
  const std::uint64_t round = unpack<Heartbeat>(message).value_or(Heartbeat{}).round;
  return {.name = labels::heartbeat.name,
          .purpose = round == 0 ? MessagePurpose::answer : MessagePurpose::idle,
          .round = round};
}

}  // namespace

MessageLabel PaxosReplica::label_of_message(ByteView message) {
  const Kind kind = kind_of(message).value_or(Kind{});
  switch (kind) {
    case Kind::accept:
      return label_of_accept(message);
    case Kind::heartbeat:
      return label_of_heartbeat(message);
    case Kind::confirmed:
      return {.name = labels::confirmed.name,
              .purpose = labels::confirmed.purpose,
              .round = unpack<Confirmed>(message).value_or(Confirmed{}).round};
    case Kind::read_ask:
      return {labels::read_query.name, MessagePurpose::read_query,
              unpack<ReadAsk>(message).value_or(ReadAsk{}).number};
    case Kind::read_at:
      return {labels::read_grant.name, MessagePurpose::read_grant,
              unpack<ReadAt>(message).value_or(ReadAt{}).number};
    default:
      break;
  }
  const auto* const fixed =
      std::ranges::find(fixed_labels, kind, &std::pair<Kind, MessageLabel>::first);
  return fixed == std::end(fixed_labels) ? MessageLabel{"malformed", MessagePurpose::control}
                                         : fixed->second;
}

std::string PaxosReplica::log_fields_of(ByteView message) const {
  wire::LogFields fields;
  if (const auto accept = unpack_with_body<Accept>(message)) {
    fields.add("slot", accept->first.slot.value).add("ballot", to_text(accept->first.ballot));
    fields.add("chosen", accept->first.chosen.value);
  } else if (const auto accepted = unpack<Accepted>(message);
             accepted && !accepted->slots.empty()) {
    fields.add("first", accepted->slots.front().first.value);
    fields.add("last", accepted->slots.back().last.value).add("ballot", to_text(accepted->ballot));
    add_slots(fields, *accepted);
  } else if (const auto heartbeat = unpack<Heartbeat>(message)) {
    fields.add("ballot", to_text(heartbeat->ballot)).add("chosen", heartbeat->chosen.value);
    fields.add("round", heartbeat->round);
  } else if (const auto confirmed = unpack<Confirmed>(message)) {
    fields.add("ballot", to_text(confirmed->ballot)).add("round", confirmed->round);
  } else if (const auto prepare = unpack<Prepare>(message)) {
    fields.add("ballot", to_text(prepare->ballot)).add("from_slot", prepare->from.value);
  } else if (const auto promise = unpack<Promise>(message)) {
    fields.add("ballot", to_text(promise->ballot)).add("accepted", promise->accepted.size());
  } else if (const auto refused = unpack<Refused>(message)) {
    fields.add("ballot", to_text(refused->ballot)).add("promised", to_text(refused->promised));
  } else if (const auto grant = unpack<ReadAt>(message)) {
    fields.add("slot", grant->slot.value);
  }
  return std::move(fields).text();
}

}  // namespace kv::paxos
