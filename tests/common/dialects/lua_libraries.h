// For tests of scripts that use `cjson` or `bit`, which a build may lack.
#pragma once

#include <cstdlib>
#include <string_view>

#include "tests/common/dialects/command_world.h"
#include "tests/skip.h"

namespace kv::dialects {

inline bool has_lua_libraries() {
  Server server;
  WorldStore store{false};
  return RespTalk{store, server}.ask("EVAL \"return cjson and 1\" 0\n") == ":1\r\n";
}

/// In CI the test runs anyway, and fails without them.
inline boost::unit_test::precondition needs_lua_libraries() {
  const auto runs = [] {
    const char* const ci = std::getenv("CI");
    return (ci != nullptr && std::string_view{ci} == "true") || has_lua_libraries();
  };
  return skipped_unless(runs, "this build has no cjson (package lua-cjson-dev lua-bitop-dev)");
}

}  // namespace kv::dialects
