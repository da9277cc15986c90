// The answer to a write whose ID a full store has refused before.
#pragma once

#include <string_view>

namespace kv {

/// The sessions keep the refusal, because a late copy of the write could otherwise be executed.
/// Its code is FailureReason::store_is_full. Release 0.8.0 does not find that code in this
/// sentence, so it goes only to clients, and never to another replica.
inline constexpr std::string_view why_refusal_is_repeated =
    "the store is full (--memory-max): this write would make it larger. This ID keeps that "
    "answer, even if there is space now: send the write with a new ID";

}  // namespace kv
