// `quintet replay`: repeats the input of a recorded replica.
#pragma once

namespace kv::tools {

/// Becomes the recorded server, with its flags and --replay. Exit status: 0 if every call had the
/// same effects, 1 if one had not or if the file is no recording, 2 for a wrong flag.
int replay_command(int argc, const char* const* argv);

}  // namespace kv::tools
