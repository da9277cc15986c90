// One request of a program (program.h), in either dialect. `words` is a buffer of the caller.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "common/core/bytes.h"
#include "common/kv/command.h"
#include "common/kv/program.h"
#include "common/store/commands/workspace.h"

namespace kv::commands {

/// `answer` is empty before.
void run_request(const Request& request, Workspace& items, std::vector<ByteView>& words,
                 Bytes& answer);

/// Adds the stored keys that it may use; the empty key for all.
void add_keys(const Request& request, std::vector<ByteView>& words, std::vector<std::string>& keys);

/// Calls `visit` with the same keys, without copying them. For Redis's requests, a key that is not
/// marked (stored_key.h) points into the request. Any other key is valid only during its call.
void visit_keys(const Request& request, std::vector<ByteView>& words,
                const std::function<void(ByteView)>& visit);

/// The error for a request that failed, as its client expects it.
void append_failure(const Request& request, const ReplyView& reply, Bytes& out);
/// For a request whose whole program has failed. If the service lacked space, and memcached's
/// client could now read a value that it has silently replaced or deleted, this appends a request
/// that erases the key, with its length. That request has no answer. Returns whether it has
/// appended one.
bool append_erasure_after(const Request& request, const ReplyView& reply, bool was_alone,
                          Bytes& requests);
void append_resp_error(const ReplyView& reply, Bytes& out);
void append_memcache_error(const ReplyView& reply, Bytes& out);

}  // namespace kv::commands
