// A fast parser for the two most common requests of the line protocol.
//
// It handles plain lines only: `GET key` and `PUT key value`, with or without an ID, the verb in
// capitals. It reads each byte once and copies nothing. parse_line() handles all lines.
#pragma once

#include <cstddef>
#include <span>

#include "common/core/bytes.h"
#include "common/kv/plain_request.h"

namespace kv::wire {

/// Fills `requests` with the lines at the front of `lines`, until one is incomplete or not plain.
/// Returns their number. It sets every field except `lives_ms` and `flags`.
std::size_t read_plain_lines(ByteView lines, std::span<PlainRequest> requests);

}  // namespace kv::wire
