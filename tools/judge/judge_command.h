// `quintet judge`: plays load and faults on a program that speaks Maelstrom's JSON, and judges its
// answers. docs/JUDGE.md is the manual.
#pragma once

namespace kv::tools {

/// Exit status: 0 if it is linearizable, 1 if not, 2 if it can't tell or a flag is wrong.
/// With --grade: 0 if no test has failed, 1 if one has, 2 if the grade is incomplete.
int judge_command(int argc, const char* const* argv);

}  // namespace kv::tools
