// `quintet bench`: puts load on a server, Quintet's or another one, and prints the results as one
// JSON object.
#pragma once

#include <string>

#include "tools/load/clients/load_run.h"

namespace kv::tools {

/// The printed object, with the settings and results. One line without its line end.
std::string to_json(const load::Plan& plan, const load::Outcome& outcome);

/// Exit status: 0 if at least one operation or connection succeeded; 1 if none did, or the run
/// could not take place; 2 for a wrong flag.
int bench_command(int argc, const char* const* argv);

}  // namespace kv::tools
