#include "tests/checks/folder_rules.h"

#include <algorithm>
#include <string>

namespace kv::tools {
namespace {

/// What the files of a folder may include besides their own folder; names are separated by spaces.
struct FolderRule {
  std::string_view folder;
  std::string_view includes;
  std::string_view wiring_includes = {};  // only where a protocol meets threads, disks or faults
  bool is_pure = false;                   // may not touch clocks, threads, files or sockets
};

constexpr FolderRule folder_rules[] = {
    {"common/core", "", "", true},
    {"common/kv", "common/core", "", true},
    {"common/wire", "common/core common/kv", "", true},
    {"common/storage", "common/core common/wire", "", true},
    {"common/host_core", "common/core common/kv common/wire common/storage", "", true},
    {"common/host", "common/core common/kv common/wire common/storage common/host_core"},
    {"common/sim", "common/core common/kv common/wire common/storage common/host_core", "", true},
    {"common/client", "common/core common/kv common/wire"},
    {"common/commands", "common/core common/kv common/wire"},
    {"common/commands_sim", "common/core common/kv common/host_core common/sim common/commands", "",
     true},
    {"common/net", "common/core common/host"},
    {"common/service", "common/core common/kv common/host common/net"},
    {"phase1_sockets",
     "common/core common/kv common/wire common/host common/net common/service common/client "
     "common/commands"},
    {"phase2_rpc", "common/core common/kv common/wire common/host common/net common/client",
     "common/service phase1_sockets"},
    {"replica_server",
     "common/core common/kv common/wire common/host common/net phase1_sockets phase2_rpc"},
    {"phase3_2pc", "common/core common/kv common/wire",
     "common/host common/sim common/commands_sim", true},
    {"phase4_paxos", "common/core common/kv common/wire",
     "common/host common/sim common/commands_sim", true},
    {"phase5_raft", "common/core common/kv common/wire",
     "common/host common/sim common/commands_sim", true},
    {"phase3_2pc/server", "common/core common/kv common/host replica_server phase3_2pc"},
    {"phase4_paxos/server", "common/core common/kv common/host replica_server phase4_paxos"},
    {"phase5_raft/server", "common/core common/kv common/host replica_server phase5_raft"},
    {"phase5_raft/cs3700", "common/core common/kv common/wire phase5_raft", "common/host", true},
    {"tools/playground",
     "common/core common/kv common/wire common/sim phase3_2pc phase4_paxos phase5_raft", "", true},
    {"quintet",
     "common/core common/kv common/wire common/host replica_server phase3_2pc/server "
     "phase4_paxos/server phase5_raft/server"},
    {"tools", "common/host common/sim",
     "tools/backup tools/cluster tools/copy tools/gateway tools/judge tools/lessons tools/load "
     "tools/logs tools/watch"},
    {"tools/lessons", "common/core common/wire common/host common/sim tools/logs", "tools"},
    {"tools/lessons/simulated", "common/sim tools/lessons tools/playground"},
    {"tools/lessons/sockets",
     "common/core common/wire common/host common/client common/service phase1_sockets phase2_rpc "
     "tools/lessons"},
    {"tools/gateway", "common/core common/kv common/wire common/host phase2_rpc"},
    {"tools/remote", "common/core common/kv common/wire common/host phase2_rpc replica_server"},
    {"tools/backup",
     "common/core common/kv common/wire common/storage common/host phase2_rpc replica_server "
     "phase3_2pc phase4_paxos phase5_raft tools/remote common/host_core"},
    {"tools/cluster",
     "common/core common/kv common/wire common/host common/net common/sim phase1_sockets "
     "phase2_rpc replica_server tools/logs tools/remote"},
    {"tools/copy", "common/core common/kv common/wire common/host"},
    {"tools/watch", "common/core common/kv common/wire common/host phase2_rpc tools/remote"},
    {"tools/load",
     "common/core common/kv common/wire common/host common/sim common/client phase1_sockets "
     "phase2_rpc"},
    {"tools/logs", "common/core common/kv common/wire common/host common/sim tools/load"},
    {"tools/maelstrom", "common/core common/kv",
     "common/host phase4_paxos/server phase5_raft/server"},
    {"tools/judge",
     "common/core common/wire common/host common/net common/sim tools/cluster tools/logs "
     "tools/maelstrom"},
    {"tools/bench",
     "common/core common/kv common/wire common/host common/sim tools/load tools/watch"},
    {"tests/checks", "common/host common/sim"},
};

/// The rule of the innermost folder around `path` that has one; null if none has.
const FolderRule* rule_of(std::string_view path) {
  const FolderRule* innermost = nullptr;
  for (const FolderRule& rule : folder_rules) {
    if (is_in(path, rule.folder) &&
        (innermost == nullptr || rule.folder.size() > innermost->folder.size())) {
      innermost = &rule;
    }
  }
  return innermost;
}

bool has_folder(std::string_view folders, std::string_view folder) {
  return (" " + std::string{folders} + " ").find(" " + std::string{folder} + " ") !=
         std::string::npos;
}

/// Where a protocol meets threads, disks or faults: programs, and the threads of Paxos's roles.
bool is_wiring(std::string_view path) {
  return path.ends_with("_main.cc") || path.starts_with("phase4_paxos/roles/role_threads.") ||
         path == "phase2_rpc/service_program.cc";
}

/// Files of pure folders that are not pure themselves.
constexpr std::string_view impure_files[] = {
    "common/core/mutex.",           // only for impure code
    "common/core/progress_mark.",   // one thread counts its commands, and another reads that
    "common/host_core/busy_time.",  // the same
    "common/kv/sharded_store.",     // has a lock for each shard
    "common/kv/views/",             // a script reads them on another thread
    "common/kv/changes/awaited_reply.",
    "common/kv/changes/change_feed.",  // where the store's thread meets those of the watchers
    "common/kv/changes/watch.",
    "common/kv/changes/subscriber_counts.",
    "common/sim/runner.",      // runs worlds in processes
    "common/sim/interrupts.",  // takes their signals
    "common/sim/note_files.",  // writes notes
};

}  // namespace

bool is_in(std::string_view path, std::string_view folder) {
  return path.starts_with(folder) && path.substr(folder.size()).starts_with('/');
}

bool has_rule(std::string_view path) {
  return rule_of(path) != nullptr;
}

bool may_include(std::string_view path, std::string_view target) {
  const FolderRule* const to = rule_of(target);
  if (is_in(path, "tests") && (!is_in(path, "tests/checks") || path.ends_with("_test.cc"))) {
    return to != nullptr || target.starts_with("tests/") || target.starts_with("examples/");
  }
  if (is_in(path, "phase2_rpc") && target == "phase1_sockets/listen.h") {
    return true;  // all ports listen in the same way
  }
  if (is_in(path, "common/commands_sim") && target == "phase1_sockets/line_conversation.h") {
    return true;  // it has no socket
  }
  if (path.ends_with("/server_main.cc") && to != nullptr && to->folder.ends_with("/server")) {
    return is_in(target, path.substr(0, path.find('/')));  // only the phase's own program
  }
  if (path.ends_with("/server_main.cc") && target == "replica_server/replica_server.h") {
    return !is_in(path, "phase1_sockets") && !is_in(path, "phase2_rpc");
  }
  const FolderRule* const from = rule_of(path);
  return from != nullptr && to != nullptr &&
         (from == to || has_folder(from->includes, to->folder) ||
          (is_wiring(path) && has_folder(from->wiring_includes, to->folder)) ||
          (path.find("/sim_protocol.") != std::string_view::npos && to->folder == "common/sim"));
}

bool is_pure(std::string_view path) {
  const FolderRule* const rule = rule_of(path);
  return rule != nullptr && rule->is_pure && !is_wiring(path) &&
         std::ranges::none_of(impure_files, [path](auto file) { return path.starts_with(file); });
}

}  // namespace kv::tools
