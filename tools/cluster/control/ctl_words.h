// The commands of `quintet ctl` and their arguments.
#pragma once

#include <string>
#include <vector>

#include "common/core/result.h"

namespace kv::tools {

/// Checks a command like `cut 1 to 2` or `for 2s slow 1 2 delay=20ms`. Whether the node exists is
/// for the cluster to check.
Result<> check_ctl_words(const std::vector<std::string>& words);

/// Whether a command can begin with this word.
bool is_ctl_verb(const std::string& word);

/// All commands with their arguments, for --help.
std::string list_of_verbs();

}  // namespace kv::tools
