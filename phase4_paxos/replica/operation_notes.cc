#include "phase4_paxos/replica/operation_notes.h"

#include "common/core/check.h"
#include "common/core/slow_wait.h"
#include "common/core/varint.h"
#include "common/kv/groups/command_group.h"
#include "common/wire/dialects/line.h"
#include "common/wire/hop_fields.h"
#include "common/wire/logfmt.h"
#include "phase4_paxos/replica/command_batch.h"

namespace kv::paxos {
namespace {

template <typename Take>
void for_each_origin(ByteView batch, Take take) {
  if (unpack_change(batch) || !read_batch_id(batch)) {
    return;
  }
  for (Command command; read_command(batch, command);) {
    for_each_command(command, [&take](const Command& each) { take(each.origin); });
  }
}

}  // namespace

void note_forwarded(ByteView batch, NodeId self, NodeId leader, RoleOutput& output) {
  if (!output.notes(Level::debug) || leader == self) {
    return;
  }
  for_each_origin(batch, [&](const Origin& origin) {
    output.note(Level::debug, wire::hop_fields("forwarded", origin, "to", leader));
  });
}

void note_proposed(ByteView value, Slot slot, const Ballot& ballot, RoleOutput& output) {
  if (!output.notes(Level::debug)) {
    return;
  }
  output.note(Level::debug, wire::LogFields{}
                                .add("role", "proposer")
                                .add("event", "propose")
                                .add("slot", slot.value)
                                .add("ballot", to_text(ballot))
                                .add("bytes", value.size())
                                .text());
  if (value.empty() || !read_time(value)) {
    return;
  }
  while (const auto batch = read_string(value)) {
    for_each_origin(*batch, [&](const Origin& origin) {
      Bytes op;
      wire::append_origin(op, origin);
      if (!op.empty()) {
        output.note(Level::debug, wire::LogFields{}
                                      .add("role", "proposer")
                                      .add("event", "in_slot")
                                      .add("op", op)
                                      .add("slot", slot.value)
                                      .add("ballot", to_text(ballot))
                                      .text());
      }
    });
  }
}

void note_accepted(const Accepted& accepted, NodeId from, RoleOutput& output) {
  if (!accepted.slots.empty() && output.notes(Level::debug)) {
    output.note(Level::debug, wire::LogFields{}
                                  .add("role", "proposer")
                                  .add("event", "accepted")
                                  .add("slot", accepted.slots.back().last.value)
                                  .add("from", from.value)
                                  .text());
  }
}

void note_chosen(Slot slot, const Ballot& ballot, NodeId from, Duration took, RoleOutput& output) {
  if (const Level level = level_of_wait(took); output.notes(level)) {
    output.note(level, wire::LogFields{}
                           .add("role", "proposer")
                           .add("event", "chosen")
                           .add("slot", slot.value)
                           .add("ballot", to_text(ballot))
                           .add("from", from.value)
                           .add("us", took.count())
                           .text());
  }
}

void note_applied(const Command& command, const Reply& reply, Slot slot, RoleOutput& output) {
  if (is_group(command.verb)) {
    ByteView replies = reply.value;
    return for_each_command(command, [&](const Command& each) {
      Reply own;
      check(take_reply(replies, own));
      note_applied(each, own, slot, output);
    });
  }
  Bytes op;
  wire::append_origin(op, command.origin);
  output.note(Level::debug, wire::LogFields{}
                                .add("role", "learner")
                                .add("event", "apply")
                                .add("op", op)
                                .add("slot", slot.value)
                                .add("verb", name_of(command.verb))
                                .add("key", command.key)
                                .add("result", name_of(reply.status))
                                .text());
}

}  // namespace kv::paxos
