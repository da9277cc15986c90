#include "phase4_paxos/requests/operation_notes.h"

#include "common/core/check.h"
#include "common/core/joined.h"
#include "common/core/slow_wait.h"
#include "common/core/transformed.h"
#include "common/core/varint.h"
#include "common/kv/command_group.h"
#include "common/wire/hop_fields.h"
#include "common/wire/logfmt.h"
#include "common/wire/text/line.h"
#include "phase4_paxos/requests/command_batch.h"

namespace kv::paxos {
namespace {

template <typename Take>
void for_each_in_batch(ByteView batch, Take take) {
  if (unpack_change(batch) || !read_batch_id(batch)) {
    return;
  }
  for (Command command; read_command(batch, command);) {
    for_each_command(command, take);
  }
}

template <typename Take>
void for_each_in_value(ByteView value, Take take) {
  if (value.empty() || !read_time(value)) {
    return;
  }
  while (const auto batch = read_string(value)) {
    for_each_in_batch(*batch, take);
  }
}

}  // namespace

wire::LogFields event_of(std::string_view role, wire::Event event) {
  wire::LogFields fields;
  fields.add("role", role).add(event);
  return fields;
}

void add_slots(wire::LogFields& fields, const Accepted& accepted) {
  if (accepted.slots.size() > 1) {
    const auto text_of = [](const SlotRange& range) {
      return std::to_string(range.first.value) + "-" + std::to_string(range.last.value);
    };
    fields.add("slots", joined(transformed(accepted.slots, text_of), ","));
  }
}

void log_forwarded(ByteView batch, NodeId self, NodeId leader, RoleOutput& output) {
  if (!output.logs(Level::debug) || leader == self) {
    return;
  }
  for_each_in_batch(batch, [&](const Command& command) {
    output.log_event(Level::debug, wire::hop_fields(wire::Event::forwarded, command, "to", leader));
  });
}

void log_adopted(const Proposal& adopted, const Ballot& ballot, RoleOutput& output) {
  if (output.logs(Level::debug)) {
    output.log_event(Level::debug, event_of("proposer", wire::Event::adopt)
                                       .add("slot", adopted.slot.value)
                                       .add("ballot", to_text(ballot))
                                       .add("accepted_in", to_text(adopted.ballot))
                                       .text());
  }
}

void log_proposed(ByteView value, Slot slot, const Ballot& ballot, RoleOutput& output) {
  if (!output.logs(Level::debug)) {
    return;
  }
  const auto add_slot_and_ballot = [&](wire::LogFields& fields) -> wire::LogFields& {
    return fields.add("slot", slot.value).add("ballot", to_text(ballot));
  };
  std::size_t commands = 0;
  for_each_in_value(value, [&commands](const Command&) { ++commands; });
  wire::LogFields fields = event_of("proposer", wire::Event::propose);
  output.log_event(Level::debug, add_slot_and_ballot(fields).add("bytes", value.size()).text());
  for_each_in_value(value, [&](const Command& command) {
    if (!command.origin.client.empty() || !command.key.empty()) {
      fields = event_of("proposer", wire::Event::in_slot);
      wire::add_operation(fields, command);
      add_slot_and_ballot(fields).add("commands", commands);
      if (command.origin.client.empty()) {
        fields.add("verb", name_of(command.verb));
      }
      output.log_event(Level::debug, std::move(fields).text());
    }
  });
}

void log_accepted(const Accepted& accepted, NodeId from, RoleOutput& output) {
  if (!accepted.slots.empty() && output.logs(Level::debug)) {
    wire::LogFields fields = event_of("proposer", wire::Event::accepted);
    fields.add("slot", accepted.slots.back().last.value).add("from", from.value);
    fields.add("first", accepted.slots.front().first.value);
    add_slots(fields, accepted);
    output.log_event(Level::debug, fields.add("ballot", to_text(accepted.ballot)).text());
  }
}

void log_chosen(Slot slot, const Ballot& ballot, NodeId from, Duration took, RoleOutput& output) {
  if (const Level level = level_of_wait(took); output.logs(level)) {
    output.log_event(level, event_of("proposer", wire::Event::chosen)
                                .add("slot", slot.value)
                                .add("ballot", to_text(ballot))
                                .add("from", from.value)
                                .add("us", took.count())
                                .text());
  }
}

void log_applied(const Command& command, const Reply& reply, Slot slot, const StateMachine& machine,
                 RoleOutput& output) {
  ByteView replies = reply.value;
  std::size_t number = 0;
  for_each_command(command, [&](const Command& each) {
    Reply own{.status = reply.status};
    check(!is_group(command.verb) || take_reply(replies, own));
    wire::LogFields fields = event_of("learner", wire::Event::apply);
    fields.add("op", wire::id_of(each)).add("slot", slot.value).add("verb", name_of(each.verb));
    fields.add("key", each.key).add("result", name_of(own.status));
    if (const char* const why = machine.why_skipped(number++)) {
      fields.add("skipped", why);
    }
    output.log_event(Level::debug, std::move(fields).text());
  });
}

}  // namespace kv::paxos
