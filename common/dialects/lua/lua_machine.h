// Runs scripts in a Lua state that it keeps, with their compiled code, from one to the next.
//
// A script can't change what the next one finds: global variables and libraries are read-only. The
// state is replaced after a script that changed a library's settings, was refused, or left much
// memory behind. Used from one thread.
#pragma once

#include <cstddef>
#include <memory>

#include "common/dialects/lua/lua_context.h"

namespace kv::dialects {

struct Script {
  ByteView name;  // its SHA-1
  ByteView body;
  std::size_t key_count = 0;  // the words of the call from the fourth on are its keys, then ARGV
  bool may_write = false;
};

class LuaMachine {
 public:
  /// A state that has more memory after a script is not kept.
  static constexpr std::size_t kept_bytes_max = 4 * 1024 * 1024;

  LuaMachine() = default;
  LuaMachine(const LuaMachine&) = delete;
  LuaMachine& operator=(const LuaMachine&) = delete;

  /// False: it has answered with an error, or the run does not count (LuaContext::is_stopped()).
  bool compiles(DoorCall& call, const Script& script);
  /// Answers with the script's result. It must have compiled before.
  void run(DoorCall& call, const Script& script);

 private:
  void open();
  bool enter(DoorCall& call, const Script& script, lua_CFunction function);

  LuaContext context_;
  std::unique_ptr<lua_State, decltype(&lua_close)> lua_{nullptr, lua_close};
};

}  // namespace kv::dialects
