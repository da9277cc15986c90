// The history of a run: the operations, their times and their results. One line of JSON for each
// operation, as `quintet check` reads it. docs/CHECKER.md is normative.
//
//   {"client":7,"op":"put","key":"a","value":"1","call":12,"return":34,"result":"ok"}
#pragma once

#include "common/checker/operation.h"
#include "common/core/bytes.h"
#include "common/core/result.h"

namespace kv::checker {

/// Appends `operation` as one line with its LF.
void append_json(Bytes& out, const Operation& operation);

/// Parses one line into `operation`, whose memory it reuses. An error names the wrong field and
/// what would be right.
Result<> read_operation(ByteView line, Operation& operation);

}  // namespace kv::checker
