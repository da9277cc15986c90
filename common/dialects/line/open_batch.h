// Collects the lines between MULTI and EXEC: conditions and writes that happen together or not at
// all.
//
// After an invalid line the batch keeps nothing, and refuses EXEC. So the store never executes a
// part of a batch.
#pragma once

#include <cstddef>

#include "common/core/result.h"
#include "common/kv/command.h"
#include "common/wire/text/line.h"

namespace kv::dialects {

class OpenBatch {
 public:
  /// Adds a line. Fails if it can't be part of a batch.
  Result<> add(wire::LineRequest& request);
  /// Makes EXEC fail. Call it when the client has sent a line that can't be part of a batch.
  void mark_failed();
  std::size_t bytes() const { return bytes_; }

  /// Handles EXEC: it moves the batch into `command`, and keeps its origin. Fails after
  /// mark_failed().
  Result<> take(Command& command);

 private:
  bool fits(const Command& part);

  Command batch_{.verb = Verb::batch};
  std::size_t bytes_ = 0;  // of keys and values
  bool has_failed_ = false;
};

}  // namespace kv::dialects
