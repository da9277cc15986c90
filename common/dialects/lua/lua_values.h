// Converts between Redis's answers and Lua's values, by Redis's rules.
#pragma once

#include "common/core/bytes.h"
#include "common/dialects/lua/lua_context.h"
#include "common/dialects/parsers/resp.h"

namespace kv::dialects {

/// Removes one complete answer from the front of `answer` and pushes it onto the stack: a status as
/// {ok=…}, an error as {err=…}, a map as {map=…}. Null is false in RESP2, and nil in RESP3. Returns
/// whether it was an error.
bool push_answer(lua_State* lua, ByteView& answer);

/// Answers with the value at the top of the stack: numbers lose their fraction, false is null.
void write_value(lua_State* lua, wire::RespWriter& out);

/// Pushes {name=text}.
void push_named(lua_State* lua, const char* name, ByteView text);
/// Whether the table at the top has such a field that is a string: then that is at the top.
bool push_text_field(lua_State* lua, const char* name);

}  // namespace kv::dialects
