#include "tests/checks/folder_rules.h"

#include <algorithm>
#include <string>

namespace kv::tools {
namespace {

/// What the files of a folder may include besides their own folder; names are separated by spaces.
/// These lists leave out "common/".
struct FolderRule {
  std::string_view folder;
  std::string_view includes;
  std::string_view wiring_includes = {};  // only where a protocol meets threads, disks or faults
  bool is_pure = false;                   // may not touch clocks, threads, files or sockets
};

constexpr FolderRule folder_rules[] = {
    {"common/core", "", "", true},
    {"common/kv", "core", "", true},
    {"common/wire", "core kv", "", true},
    {"common/client", "core kv wire"},
    {"common/client/program", "core kv wire client os"},
    {"common/store", "core kv wire", "", true},
    {"common/dialects", "core kv wire store"},
    {"common/dialects/line", "core kv wire store", "", true},
    {"common/storage", "core kv wire store", "", true},
    {"common/os", "core kv wire"},
    {"common/replica", "core kv wire", "", true},
    {"common/replica/loop", "core kv wire store storage replica", "", true},
    {"common/replica/threads", "core kv wire store storage os replica replica/loop"},
    {"common/checker", "core kv wire", "", true},
    {"common/sim", "core kv wire store storage replica replica/loop checker", "os", true},
    {"common/sim/dialects", "core kv wire store dialects dialects/line replica replica/loop sim",
     "", true},
    {"common/sim/program", "os sim sim/dialects"},
    {"phase1_sockets", "core kv wire client client/program store server/store dialects/line os"},
    {"phase2_rpc", "core kv wire client store os", "client/program server/store"},
    {"phase2_rpc/server/program", "core kv wire store os phase2_rpc server"},
    {"server", "core kv wire store dialects dialects/line os phase1_sockets server/store"},
    {"server/store", "core kv wire store os replica"},
    {"server/replica",
     "core kv wire store os replica replica/threads phase2_rpc server server/store"},
    {"phase3_2pc", "core kv wire store replica", "os sim sim/program", true},
    {"phase4_paxos", "core kv wire store replica", "os replica/threads sim sim/program", true},
    {"phase5_raft", "core kv wire store replica", "os sim sim/program", true},
    {"phase3_2pc/server", "core kv os server/replica phase3_2pc"},
    {"phase4_paxos/server", "core kv os server/replica phase4_paxos"},
    {"phase5_raft/server", "core kv os server/replica phase5_raft"},
    {"phase5_raft/cs3700", "core kv wire phase5_raft", "os", true},
    {"tools/playground",
     "core kv wire replica replica/loop sim phase3_2pc phase4_paxos phase5_raft", "", true},
    {"quintet",
     "core kv wire store os replica server/replica phase3_2pc/server phase4_paxos/server "
     "phase5_raft/server"},
    {"tools", "os sim",
     "tools/lessons tools/gateway tools/backup tools/cluster tools/copy tools/watch tools/load "
     "tools/logs tools/judge"},
    {"tools/lessons",
     "core wire client server/store os checker sim phase1_sockets phase2_rpc server "
     "phase2_rpc/server/program client/program tools/playground tools/logs",
     "tools"},
    {"tools/gateway", "core kv wire store os phase2_rpc/server/program"},
    {"tools/remote", "core kv wire os replica phase2_rpc server/replica"},
    {"tools/backup",
     "core kv wire store storage os replica replica/loop phase2_rpc server/replica phase3_2pc "
     "phase4_paxos phase5_raft tools/remote"},
    {"tools/cluster",
     "core kv wire client os replica/threads sim phase1_sockets phase2_rpc server/replica "
     "tools/remote tools/logs"},
    {"tools/copy", "core kv wire store os"},
    {"tools/watch", "core kv wire store os phase2_rpc tools/remote"},
    {"tools/load", "core kv wire client client/program os checker sim phase1_sockets phase2_rpc"},
    {"tools/logs", "core kv wire os checker sim tools/load"},
    {"tools/maelstrom", "core kv", "os phase4_paxos/server phase5_raft/server"},
    {"tools/judge", "core wire os checker sim tools/cluster tools/logs tools/maelstrom"},
    {"tools/bench", "core kv wire os sim tools/watch tools/load", "store replica/threads"},
    {"tests/checks", "os sim"},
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
  folder.remove_prefix(is_in(folder, "common") ? folder.find('/') + 1 : 0);
  return (" " + std::string{folders} + " ").contains(" " + std::string{folder} + " ");
}

/// Where a protocol meets threads, disks or faults: programs, the threads of Paxos's roles, and the
/// runner of seeds.
bool is_wiring(std::string_view path) {
  return path.ends_with("_main.cc") || is_in(path, "phase4_paxos/threads") ||
         path.starts_with("common/sim/runner.");
}

/// Files of pure folders that are not pure themselves.
constexpr std::string_view impure_files[] = {
    "common/core/mutex.",              // only for impure code
    "common/core/progress_mark.",      // one thread counts its commands, and another reads that
    "common/replica/loop/busy_time.",  // the same
    "common/store/sharded_store.",     // has a lock for each shard
    "common/store/views/",             // a script reads them on another thread
    "common/store/changes/awaited_reply.",
    "common/store/changes/change_feed.",  // where the store's thread meets those of the watchers
    "common/store/changes/watch.",
    "common/store/changes/subscriber_counts.",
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
  if (is_in(path, "tools/logs") && target.ends_with("/catalogue/labels.h")) {
    return true;
  }
  if (path.ends_with("/server_main.cc") && to != nullptr && to->folder == "server") {
    return true;
  }
  if (path.ends_with("/server_main.cc") && to != nullptr && to->folder.contains("/server")) {
    return is_in(target, path.substr(0, path.find('/')));  // only the phase's own program
  }
  if (path.ends_with("/server_main.cc") && target == "server/replica/replica_server.h") {
    return !is_in(path, "phase1_sockets") && !is_in(path, "phase2_rpc");
  }
  const FolderRule* const from = rule_of(path);
  return from != nullptr && to != nullptr &&
         (from == to || has_folder(from->includes, to->folder) ||
          (is_wiring(path) && has_folder(from->wiring_includes, to->folder)) ||
          (path.contains("/sim_protocol.") && to->folder == "common/sim"));
}

bool is_pure(std::string_view path) {
  const FolderRule* const rule = rule_of(path);
  return rule != nullptr && rule->is_pure && !is_wiring(path) &&
         std::ranges::none_of(impure_files, [path](auto file) { return path.starts_with(file); });
}

}  // namespace kv::tools
