#include "tools/cluster/by_hand.h"

#include <fmt/format.h>

#include <cerrno>
#include <filesystem>
#include <fstream>

#include "tools/cluster/control/acceptor_failures.h"
#include "tools/cluster/control/control_server.h"
#include "tools/cluster/own_folder.h"
#include "tools/logs/steps/wrapping.h"

namespace kv::cluster {
namespace {

using Path = std::filesystem::path;

/// An empty file. `make demo` uses the same folders, and its runs lack it.
constexpr std::string_view by_hand_mark = "by_hand";

bool is_marked(const Path& folder) {
  std::error_code unreadable;
  return std::filesystem::exists(folder / by_hand_mark, unreadable);
}

/// Diskless acceptors that have all stopped can't recover.
bool has_lasting_data(const Plan& plan) {
  for (std::uint32_t node = 1; node <= replicas_max; ++node) {
    std::string choices;
    std::getline(std::ifstream{data_folder(plan, {node}) + "/choices"}, choices);
    if (choices == "--acceptor diskless") {
      return false;
    }
  }
  return std::filesystem::exists(plan.dir + "/data");
}

std::vector<std::string> running_under(const Path& root) {
  std::vector<std::string> folders;
  for (const host::Phase phase : {host::Phase::sockets, host::Phase::rpc, host::Phase::two_phase,
                                  host::Phase::paxos, host::Phase::raft}) {
    const Path folder = root / by_hand_folder(phase);
    if (is_marked(folder) && connect_control(folder)) {
      folders.push_back(folder);
    }
  }
  return folders;
}

/// Clients log into the folders of phases 1 and 2, whichever phase they talk to. A replica that was
/// started directly logs into its phase's folder, and has its data elsewhere. These logs stay.
bool belongs_to_the_run(const Plan& plan, const std::string& name) {
  if (has_peers(plan.phase) && name.starts_with("server-")) {
    return false;
  }
  if (!has_peers(plan.phase) && name.find("_client.log") != std::string::npos) {
    return false;
  }
  return name != by_hand_mark && name != control_socket_name;
}

std::vector<Path> files_of_the_run(const Plan& plan, const Path& folder) {
  std::vector<Path> files;
  for (const auto& entry : std::filesystem::directory_iterator{folder}) {
    if (belongs_to_the_run(plan, entry.path().filename())) {
      files.push_back(entry.path());
    }
  }
  return files;
}

Error error_of(const std::filesystem::filesystem_error& failure) {
  return {failure.path1().string() + ": " + failure.code().message(), failure.code()};
}

/// Returns where the files are now. Throws std::filesystem::filesystem_error.
std::string move_earlier_run(const Plan& plan) {
  const Path folder = plan.dir;
  const std::vector<Path> files = files_of_the_run(plan, folder);
  if (files.empty()) {
    return {};
  }
  const Path before = folder.parent_path() / "before" / folder.filename();
  std::filesystem::remove_all(before);
  std::filesystem::create_directories(before);
  for (const Path& file : files) {
    std::filesystem::rename(file, before / file.filename());
  }
  return before;
}

/// The name of a program as the person would type it: in the same way as ours.
std::string as_typed(std::string_view program) {
  return Path{program_invocation_name}.replace_filename(program);
}

bool has_makefile() {
  std::error_code unreadable;
  return std::filesystem::exists("Makefile", unreadable);
}

/// In a narrow terminal, the purpose gets a line of its own.
std::string command_line(const std::string& command, std::string_view purpose) {
  const std::string line = fmt::format("  {:<40} # {}", command, purpose);
  const std::size_t columns = logs::terminal_columns();
  return columns == 0 || line.size() <= columns ? line + "\n"
                                                : fmt::format("  # {}\n  {}\n", purpose, command);
}

std::string what_runs(const Plan& plan, const FolderState& folder) {
  std::string text =
      fmt::format("\nPhase {} runs. Its logs are in {}.\n", static_cast<int>(plan.phase), plan.dir);
  if (folder.continues) {
    text += fmt::format(
        "The replicas have the data of the last run. {}--fresh starts them empty.\n",
        has_makefile() ? fmt::format("make run PHASE={} FLAGS=", static_cast<int>(plan.phase))
                       : "");
  }
  if (!folder.moved_to.empty()) {
    text += "The run before it is in " + folder.moved_to + " now.\n";
  }
  if (is_diskless_without_fail(plan)) {
    text += plan.replicas < AcceptorFailures::replicas_min
                ? "No acceptor fails at random: a diskless one needs two others to recover.\n"
                : "Diskless acceptors fail one at a time, and only while nothing else is down.\n";
  }
  return text;
}

}  // namespace

bool is_diskless_without_fail(const Plan& plan) {
  return server_flag_of(plan, "--acceptor") == "diskless" && server_flag_of(plan, "--fail").empty();
}

std::string by_hand_folder(host::Phase phase) {
  return "logs/" + std::string{host::folder_of(phase)};
}

std::vector<std::string> running_by_hand() {
  const std::vector<std::string> here = running_under({});
  return here.empty() ? running_under(Path{tools::beside_us("../..")}.lexically_normal()) : here;
}

Result<FolderState> prepare_folder(const Plan& plan, bool fresh) {
  try {
    if (!fresh && is_marked(plan.dir) && has_lasting_data(plan)) {
      return FolderState{.continues = true};
    }
    const bool was_by_hand = is_marked(plan.dir);
    const std::string moved_to = move_earlier_run(plan);
    const Path mark = Path{plan.dir} / by_hand_mark;
    if (!std::ofstream{mark}) {
      return Error{mark.string() + ": " + std::generic_category().message(errno)};
    }
    return FolderState{.was_by_hand = was_by_hand, .moved_to = moved_to};
  } catch (const std::filesystem::filesystem_error& failure) {
    return error_of(failure);
  }
}

Result<> restore_folder(const Plan& plan, const FolderState& folder) {
  if (folder.continues) {
    return {};
  }
  try {
    for (const Path& file : files_of_the_run(plan, plan.dir)) {
      std::filesystem::remove_all(file);
    }
    if (!folder.was_by_hand) {
      std::filesystem::remove(Path{plan.dir} / by_hand_mark);
    }
    if (!folder.moved_to.empty()) {
      for (const Path& file : files_of_the_run(plan, folder.moved_to)) {
        std::filesystem::rename(file, plan.dir / file.filename());
      }
    }
    return {};
  } catch (const std::filesystem::filesystem_error& failure) {
    return error_of(failure);
  }
}

std::string what_to_type_next(const Plan& plan, const FolderState& folder) {
  const std::string password = server_flag_of(plan, "--password-file");
  const auto client = [&](std::string_view program, Door door) {
    return fmt::format("{} 127.0.0.1 {}{}", as_typed(program), port_of(plan, door, NodeId{1}),
                       password.empty() ? "" : " --password-file " + password);
  };
  const std::string ctl = as_typed("quintet") + " ctl ";
  const std::string victim = has_peers(plan.phase) && plan.replicas > 1 ? "2" : "1";
  std::string text = logs::fitted(what_runs(plan, folder)) + "In another terminal, type:\n\n";
  constexpr std::string_view first_purpose = "a few operations, then a prompt";
  const bool teaches_rpc = plan.phase == host::Phase::rpc;
  if (teaches_rpc) {
    text += command_line(client("rpc_client", Door::rpc), first_purpose);
  }
  text += command_line(client("tcp_client", Door::tcp),
                       teaches_rpc ? "the same over TCP" : first_purpose);
  if (password.empty()) {
    text += command_line(client("udp_client", Door::udp), "the same over UDP");
  }
  if (plan.phase > host::Phase::rpc) {
    text += command_line(client("rpc_client", Door::rpc), "the same by RPC");
  }
  text += command_line(ctl + "kill " + victim, "a crash; also: pause, resume, status");
  text += command_line(ctl + "restart " + victim, "start it again");
  if (plan.phase == host::Phase::paxos) {
    text += command_line(ctl + "kill " + victim + " acceptor",
                         "one role alone; also: proposer, learner");
    text += command_line(ctl + "restart " + victim + " acceptor", "start that role again");
  }
  text += command_line(has_makefile() ? "make compare" : as_typed("quintet") + " compare logs",
                       "a row for each phase that you ran");
  std::string hints = "\n";
  if (has_peers(plan.phase) && plan.replicas > 1) {
    hints += "ctl also cuts the network with `partition`, and mends it with `heal`.\n";
  }
  hints += "The steps of your operations are kept in " + plan.dir + "/steps.txt.\n";
  return text +
         logs::fitted(hints + "Ctrl-C stops it. Until then, you see here what happens to it.\n");
}

}  // namespace kv::cluster
