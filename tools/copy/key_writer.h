// Writes keys to the target, so that each appears at one moment: whole, and with its expiry.
//
// HSET and SADD have no NX. So a collection is filled under another name and then renamed, by
// RENAMENX unless it replaces a key.
#pragma once

#include <optional>
#include <span>
#include <vector>

#include "common/core/result.h"
#include "tools/copy/key_reader.h"
#include "tools/copy/route.h"

namespace kv::copy {

struct KeyWrite {
  const KeyState* key = nullptr;  // of the source
  bool replaces = false;          // else a key that the target has got meanwhile stays
};

/// Writes keys whose content is read, in one MULTI. Returns an outcome for each.
Result<std::vector<Outcome>> write_keys(const Route& route, std::span<const KeyWrite> writes);

// The steps of that, for collections that are written in parts.

void add_fields(Requests& requests, const Collection& collection, ByteView key,
                std::span<const Fields::value_type> fields);
void add_expiry(Requests& requests, ByteView key, std::optional<std::int64_t> expires_ms);
/// Gives `staging` the expiry and the name of `write`, or else deletes it. The answer of the last
/// request but one tells which.
void add_rename(Requests& requests, const Route& route, ByteView staging, const KeyWrite& write);
/// By the answer to its SET or RENAME, or by the error of its whole MULTI.
Outcome outcome_of(const KeyWrite& write, const RespAnswer& answer);

/// Sends requests that begin with MULTI, and then EXEC. Returns an answer for each request after
/// MULTI, or the error that refused them all, or null after a WATCH.
Result<RespAnswer> commit(Side& target, Requests& requests);

}  // namespace kv::copy
