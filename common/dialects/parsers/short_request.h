// A fast parser for gets and sets in the form that nearly all clients send, in Redis's and
// memcached's protocols. It only reads complete requests. The protocol's own reader handles
// everything else.
#pragma once

#include <cstddef>

#include "common/core/bytes.h"
#include "common/kv/plain_request.h"

namespace kv::dialects {

// These set every field except the ID. False: it is another request, or incomplete.

/// `GET KEY` or `SET KEY VALUE [EX|PX NUMBER]`, as arrays of words. A life has up to 49 days.
bool read_short_resp(ByteView bytes, PlainRequest& request);
/// `get KEY`, or `set KEY FLAGS SECONDS BYTES` and its data, unless the seconds are a date.
bool read_short_memcache(ByteView bytes, PlainRequest& request);

/// Reads a short header: `kind`, up to six digits, CR LF. Returns its length; 0 if it is something
/// else, or incomplete.
std::size_t short_head_bytes(ByteView bytes, char kind, std::size_t& number);

}  // namespace kv::dialects
