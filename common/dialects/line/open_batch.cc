#include "common/dialects/line/open_batch.h"

#include <utility>

namespace kv::dialects {

Result<> OpenBatch::add(wire::LineRequest& request) {
  using Kind = wire::LineRequest::Kind;
  Command& part = request.command;
  const bool guards = request.kind == Kind::guard || request.kind == Kind::guard_absent;
  const bool writes =
      request.kind == Kind::command && (part.verb == Verb::put || part.verb == Verb::erase);
  if (!guards && !writes) {
    return Error{"only PUT, DELETE, IF and IFNOT are allowed between MULTI and EXEC"};
  }
  if (part.lives_ms != 0) {
    return Error{"PUTFOR is not allowed between MULTI and EXEC"};
  }
  if (part.wants_revision) {
    return Error{"a batch has one revision: ask for it with REV EXEC"};
  }
  if (!fits(part)) {
    return Error{
        "the batch is too large: it may have at most 1024 lines, and 4 MiB of keys and values"};
  }
  if (has_failed_) {
    return {};  // this line is valid, but a failed batch keeps nothing
  }
  if (guards) {
    batch_.guards.push_back({.key = std::move(part.key),
                             .value = std::move(part.value),
                             .absent = request.kind == Kind::guard_absent,
                             .revision = request.revision});
  } else {
    batch_.writes.push_back({.key = std::move(part.key),
                             .value = std::move(part.value),
                             .erase = part.verb == Verb::erase});
  }
  return {};
}

bool OpenBatch::fits(const Command& part) {
  bytes_ += part.key.size() + part.value.size();
  return bytes_ <= batch_bytes_max && batch_.guards.size() + batch_.writes.size() < batch_parts_max;
}

void OpenBatch::mark_failed() {
  has_failed_ = true;
  batch_ = {.verb = Verb::batch};
  bytes_ = 0;
}

Result<> OpenBatch::take(Command& command) {
  if (has_failed_) {
    return Error{"nothing was done: a line of the batch was refused"};
  }
  batch_.origin = std::move(command.origin);
  batch_.wants_revision = command.wants_revision;
  command = std::move(batch_);
  return {};
}

}  // namespace kv::dialects
