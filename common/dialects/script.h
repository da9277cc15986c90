// Scripts in Lua 5.1, as Redis's clients send them: EVAL, EVALSHA, SCRIPT.
//
// A script stays out of the replicas' logs, so that a bad one can't stop them all. It is a job of
// the front door's Runner, and only its writes are replicated. A script that raises an error keeps
// its earlier writes, as in Redis. One that exceeds a limit writes nothing.
#pragma once

#include <cstddef>
#include <optional>
#include <string>

#include "common/core/bytes.h"
#include "common/store/commands/workspace.h"

namespace kv::dialects {

/// The limits of a run, besides those of every request (budget.h).
inline constexpr int script_steps_max = 20'000'000;  // of Lua's machine: about 0.2 s
inline constexpr std::size_t script_bytes_max = 32 * 1024 * 1024;

/// 40 digits, in small letters.
std::string sha1_of(ByteView text);

// The store keeps scripts by their SHA-1, so every replica knows them. Each is in one of 256 lists
// of its ScriptSource, which drops its oldest ones beyond these limits. A script of more than
// value_bytes_max is not kept.
inline constexpr std::size_t list_scripts_max = 32;
inline constexpr std::size_t list_bytes_max = 256 * 1024;

/// Valid during this run of the request.
std::optional<ByteView> find_script(commands::Workspace& items, ByteView name);
/// Drops other scripts to stay within Basis::script_bytes_max, the texts of EVAL first. A text of
/// EVAL that is loaded later becomes a loaded script.
void keep_script(commands::Workspace& items, ScriptSource source, ByteView name, ByteView text);

}  // namespace kv::dialects
