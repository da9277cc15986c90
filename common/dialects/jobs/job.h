// A request that runs at the front door: see common/dialects/runner.h.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

#include "common/core/bytes.h"
#include "common/core/time.h"
#include "common/kv/service.h"
#include "common/store/commands/workspace.h"

namespace kv::dialects {

struct Job {
  /// Writes the answer. It may be called again; only the last run counts.
  std::function<void(commands::Workspace& items, Bytes& answer)> run;
  unsigned database = 0;
  std::uint64_t seed = 0;  // of its random numbers
  /// It is a script. It succeeds even if the store can't keep its text.
  bool is_eval = false;
  std::uint64_t script = 0;  // a hash of the script's text or name
  /// Called if it ends after Runner::run() has returned.
  Service::Done on_end{};

  Bytes answer{};
  std::optional<Reply> failure{};  // then there is no answer
  Instant began{};

  /// It may run behind other jobs, whose writes have no revisions yet.
  bool may_share = false;
  std::vector<Bytes> keys{};  // the stored keys that it most likely changes
  /// The next job of its pipeline, which runs right behind it and ends with it. The Runner may cut
  /// this list anywhere. The jobs that it cuts off have had no effect.
  Job* next = nullptr;
  /// The store can execute it too, and without conflicts. So a conflict cuts it off.
  bool is_builtin = false;
  /// It is one builtin command, which is too long for a program.
  bool is_long_command = false;
  /// It is one PUBLISH, which uses no item. `keys` has its channel.
  bool only_publishes = false;
};

}  // namespace kv::dialects
