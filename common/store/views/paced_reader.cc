#include "common/store/views/paced_reader.h"

#include <utility>

#include "common/kv/command_group.h"

namespace kv {

bool PacedReader::read(Instant now, Instant deadline, StateMachine& machine, const Command& command,
                       Reply& reply) {
  if (!is_group(command.verb)) {
    return read_one(now, deadline, machine, command, reply);
  }
  GroupReader reader{command, grouped_};
  for (std::size_t number = 0; replies_.size() < group_reply_bytes_max && reader.next(); ++number) {
    if (number < done_) {
      continue;
    }
    if (!read_one(now, deadline, machine, grouped_, grouped_reply_)) {
      return false;
    }
    append_reply(replies_, grouped_reply_);
    ++done_;
  }
  free_if_long(grouped_reply_);
  done_ = 0;
  reply = {.value = std::exchange(replies_, {})};
  return true;
}

bool PacedReader::read_one(Instant now, Instant deadline, StateMachine& machine,
                           const Command& command, Reply& reply) {
  if (now >= deadline) {
    reply = Reply::failure(Status::unavailable, FailureReason::reads_are_late);
    return true;
  }
  if (!budget_.has_left()) {
    return false;
  }
  const std::uint64_t before = machine.store().read_work();
  machine.read(command, reply);
  budget_.spend(now, machine.store().read_work() - before, reply.value.size());
  return true;
}

}  // namespace kv
