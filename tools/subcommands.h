// The subcommands of `quintet`: their list, and the choice of one by the command line.
//
// `quintet` links them all. quintet_run, quintet_logs, quintet_load and quintet_lessonN link a few
// each, so that `make run`, `make compare`, `make demo` and `make lesson` compile less.
#pragma once

#include <initializer_list>
#include <string_view>

namespace kv::tools {

struct LinkedSubcommand {
  std::string_view name;
  int (*run)(int argc, const char* const* argv);  // argv[0] is the subcommand's name
};

/// For main(): runs the subcommand that argv[1] names, and returns the exit status. --help lists
/// all subcommands. One that is not in `linked` fails, and says how to build it.
int run_subcommand(std::initializer_list<LinkedSubcommand> linked, int argc, char** argv);

}  // namespace kv::tools
