// `quintet judge`: plays load and faults on a program that speaks Maelstrom's JSON, and judges its
// answers. docs/JUDGE.md is the manual.
#pragma once

namespace kv::tools {

/// Returns the exit status: 0 if the answers are linearizable, 1 if not, and 2 if the judge can't
/// tell or a flag is wrong. With --grade: 0 if no test has failed, 1 if one has, and 2 if the grade
/// is incomplete.
int judge_command(int argc, const char* const* argv);

}  // namespace kv::tools
