// Finds the reason why an answer is wrong. Each reason is a short argument about all operations on
// the key. It is given only if all its premises hold.
#pragma once

#include <cstdint>
#include <vector>

#include "common/checker/operation.h"

namespace kv::checker {

/// A "source" is a write that leaves the key as the wrong answer found it.
struct WrongAnswer {
  enum class Reason : std::uint8_t {
    never_written,  // there is no source
    refused,        // `source` would be one, but was certainly not done; no other began in time
    too_early,      // `source` is the first, and began after the answer
    replaced,       // `witness` changed the key after all sources, and before the call
    lost,           // the same; the key was not found, and no later answer shows `witness`
    seen_newer,     // `witness` found another state after all sources, and before the call
    used_up,        // `rivals` succeeded too, and there are too few sources for all
    lacks_append,   // `witness` appended before the call, and nothing has replaced the value since
    lacks_put,      // the value begins neither with that of `witness`, nor with a later one
    no_order,       // none of these
  };
  Reason reason = Reason::no_order;
  const Operation* source = nullptr;  // the last one; null: none, or the empty store
  const Operation* witness = nullptr;
  std::vector<const Operation*> rivals;
};

/// `operations` are all on the key of `wrong`, with `wrong` itself and the refused ones. A witness
/// from `preferred` comes first.
WrongAnswer why_wrong(const Operation& wrong, const std::vector<const Operation*>& operations,
                      const std::vector<const Operation*>& preferred);

}  // namespace kv::checker
