#include "common/store/views/paced_reader.h"

#include <utility>

#include "common/kv/command_group.h"
#include "common/store/table/value_memory.h"

namespace kv {
namespace {

/// An answer is copied several times on its way. Without spare memory it counts eight times, so
/// that each turn answers fewer reads.
std::size_t weight_of(ByteView answer) {
  return is_memory_tight() ? 8 * answer.size() : answer.size();
}

}  // namespace

bool PacedReader::read(Instant now, Instant deadline, StateMachine& machine, const Command& command,
                       Reply& reply) {
  if (!is_group(command.verb)) {
    return read_one(now, deadline, machine, command, reply);
  }
  GroupReader reader{command, grouped_};
  for (std::size_t number = 0; weight_of(replies_) < group_reply_bytes_max && reader.next();
       ++number) {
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
  budget_.spend(now, machine.store().read_work() - before, weight_of(reply.value));
  return true;
}

}  // namespace kv
