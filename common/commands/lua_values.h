// Converts between Redis's answers and Lua's values, by Redis's rules.
#pragma once

#include <lua.hpp>

#include "common/core/bytes.h"
#include "common/wire/resp.h"

namespace kv::commands {

/// Removes one complete RESP2 answer from the front of `answer` and pushes it onto the stack: a
/// status as {ok=…}, an error as {err=…}, null as false. Returns whether it was an error.
bool push_answer(lua_State* lua, ByteView& answer);

/// Answers with the value at the top of the stack: numbers lose their fraction, false is null.
void write_value(lua_State* lua, wire::RespWriter& out);

}  // namespace kv::commands
