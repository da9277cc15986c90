// `quintet ctl --servers`: shows and changes a cluster that runs anywhere.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "common/core/result.h"
#include "common/core/time.h"
#include "tools/remote/change_checks.h"
#include "tools/remote/remote_flags.h"

namespace kv::tools {

struct RemoteCtl {
  remote::RemoteFlags access;
  std::optional<remote::ChangeRequest> change;  // nothing: status
  bool json = false;
  std::optional<Duration> timeout;
};

/// The change that the words ask for; nothing for `status`. Fails for any other words.
Result<std::optional<remote::ChangeRequest>> read_remote_words(
    const std::vector<std::string>& words);

/// All commands with their arguments, for --help.
std::string list_of_remote_verbs();

/// Prints to standard output. A status fails if the cluster takes no writes.
Result<> run_remote_ctl(const RemoteCtl& ctl);

}  // namespace kv::tools
