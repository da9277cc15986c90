// A message of Paxos as a line for people: `prepare 1.1.1 from=1`, `accept 1.1.1 slot=1 put k=v`.
#pragma once

#include <string>

#include "phase4_paxos/messages.h"
#include "phase4_paxos/requests/command_batch.h"

namespace kv::paxos {

/// The commands of a batch, without its ID: ` put k=v`.
inline std::string described_commands(ByteView batch) {
  std::string text;
  Command command;
  while (read_command(batch, command)) {
    text += " " + std::string{name_of(command.verb)} + " " + command.key;
    text += command.value.empty() ? "" : "=" + command.value;
  }
  return text;
}

inline std::string described_value(ByteView value) {
  if (value.empty()) {
    return " no-op";
  }
  std::string text;
  read_time(value);
  while (auto batch = read_string(value)) {
    if (unpack_change(*batch)) {
      text += " members";
    } else if (read_batch_id(*batch)) {
      text += described_commands(*batch);
    }
  }
  return text;
}

inline std::string described_slots(const Accepted& accepted) {
  std::string text;
  for (const SlotRange& range : accepted.slots) {
    text += " slot=" + std::to_string(range.first.value);
    text += range.last > range.first ? "-" + std::to_string(range.last.value) : "";
  }
  return text;
}

inline std::string described_promise(const Promise& promise) {
  std::string text = "promise " + to_text(promise.ballot);
  for (const Proposal& each : promise.accepted) {
    text += " accepted=" + std::to_string(each.slot.value) + "@" + to_text(each.ballot) +
            described_value(each.value);
  }
  return text;
}

/// Empty for heartbeats and their confirmations, and for messages about disks and members.
inline std::string described(ByteView message) {
  if (const auto prepare = unpack<Prepare>(message)) {
    return "prepare " + to_text(prepare->ballot) + " from=" + std::to_string(prepare->from.value);
  }
  if (const auto promise = unpack<Promise>(message)) {
    return described_promise(*promise);
  }
  if (const auto accept = unpack_with_body<Accept>(message)) {
    return "accept " + to_text(accept->first.ballot) +
           " slot=" + std::to_string(accept->first.slot.value) +
           " chosen=" + std::to_string(accept->first.chosen.value) +
           described_value(accept->second);
  }
  if (const auto accepted = unpack<Accepted>(message)) {
    return "accepted " + to_text(accepted->ballot) + described_slots(*accepted);
  }
  if (const auto refused = unpack<Refused>(message)) {
    return "refused " + to_text(refused->ballot);
  }
  if (auto forward = unpack_with_body<Forward>(message)) {
    return read_batch_id(forward->second) ? "forward" + described_commands(forward->second) : "";
  }
  if (unpack<ReadAsk>(message)) {
    return "read_ask";
  }
  if (const auto read_at = unpack<ReadAt>(message)) {
    return "read_at slot=" + std::to_string(read_at->slot.value);
  }
  return {};
}

}  // namespace kv::paxos
