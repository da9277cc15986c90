// What the operations of Lua's machine cost, in the units of Budget.
//
// Most take a few nanoseconds. But one can compare two long strings, or walk a long chain of keys
// with the same hash, and Lua's interface shows neither. So these functions read the structures of
// Lua 5.1 itself. They change nothing, and raise no error.
#pragma once

#include <cstddef>

#include <lua.hpp>

namespace kv::dialects {

/// To turn a number into text, or a short text into a number.
inline constexpr std::size_t work_of_a_conversion = 64;
/// So many bytes of a string are copied or compared for one unit. They are mostly in the cache.
inline constexpr std::size_t string_bytes_in_work = 64;

/// Whether the linked library has the structures that these functions expect.
bool has_known_layout(lua_State* lua);

/// In a count hook: what the step at hand costs beyond an ordinary one.
std::size_t work_of_this_step(lua_State* lua);

// An `index` into the stack is positive or negative.

/// To make the value at `index`, if it is a string: Lua compares it with all of the same hash.
std::size_t work_of_making(lua_State* lua, int index);
/// To find out which of two values is less.
std::size_t work_of_comparing(lua_State* lua, int left, int right);
/// To find a key, if the value at `table` is a table.
std::size_t work_of_finding(lua_State* lua, int table, int key);
/// To get from a key of a table to the next one, over the empty slots between them.
std::size_t work_of_next(lua_State* lua, int table, int key);
/// To visit all slots of a table, also the empty ones.
std::size_t work_of_walking(lua_State* lua, int table);

}  // namespace kv::dialects
