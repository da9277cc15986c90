#include "tools/cluster/by_hand.h"

#include <fmt/format.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <fstream>
#include <span>

#include "common/core/text/shell_word.h"
#include "common/os/process/standard_output.h"
#include "common/os/sockets/certificate_check.h"
#include "common/wire/log_events.h"
#include "tools/cluster/control/acceptor_failures.h"
#include "tools/cluster/control/control_server.h"
#include "tools/cluster/own_folder.h"
#include "tools/cluster/run_files.h"
#include "tools/logs/files/log_files.h"
#include "tools/logs/files/log_lines.h"

namespace kv::cluster {
namespace {

using Path = std::filesystem::path;

/// The opening lists so many nodes.
constexpr std::size_t node_rows_max = 5;

bool is_marked(const Path& folder) {
  std::error_code unreadable;
  return std::filesystem::exists(folder / by_hand_mark, unreadable);
}

Result<> put_mark(const Path& folder, std::string_view mark) {
  if (!std::ofstream{folder / mark}) {
    return Error{(folder / mark).string() + ": " + std::generic_category().message(errno)};
  }
  return {};
}

Path before_of(const Path& folder, std::string_view ending = "") {
  return folder.parent_path() / logs::before_folder / folder.filename().concat(ending);
}

/// Diskless acceptors that have all stopped can't recover.
bool has_lasting_data(const Plan& plan) {
  bool has_data = false;
  for (std::uint32_t node = 1; node <= replicas_max; ++node) {
    std::string choices;
    std::getline(std::ifstream{data_folder(plan, {node}) + "/choices"}, choices);
    if (choices == "--acceptor diskless") {
      return false;
    }
    has_data = has_data || std::filesystem::exists(data_folder(plan, {node}));
  }
  return has_data && has_peers(plan.phase);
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

/// Whether no client has used the run in the folder. The mark alone is no proof, because it is
/// removed only a moment after the first request.
bool is_idle_run(const Path& folder) {
  if (!std::filesystem::exists(folder / idle_mark)) {
    return false;
  }
  std::vector<std::string> files;
  for (const Path& name : run_files_in(folder)) {
    files.push_back(folder / name);
  }
  bool is_idle = true;
  const auto take = [&is_idle](std::int64_t /*at*/, std::string_view line) {
    is_idle = is_idle && logs::find_field(logs::fields_of(line), "event") !=
                             wire::event_name(wire::Event::request);
  };
  return logs::read_timed_lines(logs::logs_among(files), take) && is_idle;
}

/// A link in the place of an earlier run leads to a user's files, so only the link goes.
void remove_if_link(const Path& folder) {
  if (std::filesystem::is_symlink(folder)) {
    std::filesystem::remove(folder);
  }
}

/// Throws std::filesystem::filesystem_error.
void remove_earlier_run(const Path& folder) {
  remove_if_link(folder);
  remove_run_files(folder);
  remove_if_empty(folder);
}

Error error_of(const std::filesystem::filesystem_error& failure) {
  return {failure.path1().string() + ": " + failure.code().message(), failure.code()};
}

/// Returns where the files are now. Throws std::filesystem::filesystem_error.
std::string move_earlier_run(const Plan& plan) {
  const Path folder = plan.dir;
  if (run_files_in(folder).empty()) {
    return {};
  }
  const bool is_idle = is_idle_run(folder);
  const Path before = before_of(folder, is_idle ? "-idle" : "");
  remove_earlier_run(is_idle ? before : before_of(folder, "-older"));
  if (!is_idle) {
    remove_if_link(before);
    move_run_files(before, before_of(folder, "-older"));
  }
  move_run_files(folder, before);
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

/// A terminal that is too narrow for the purpose gets only the command.
std::string command_line(const std::string& command, std::string_view purpose) {
  const std::string line = fmt::format("  {:<40} # {}", command, purpose);
  const std::size_t columns = host::window_columns(STDOUT_FILENO);
  return (columns == 0 || line.size() <= columns ? line : "  " + command) + "\n";
}

/// Returns the --tls-name for a client that dials 127.0.0.1, or nothing if the client needs none.
std::string tls_name_for_clients(const host::TlsFiles& files) {
  const auto context = host::open_tls(files, host::TlsSide::server);
  if (!files.name.empty() || !context) {
    return files.name;
  }
  const host::CertificateCheck certificate{**context, files};
  const bool fits = certificate.is_for("127.0.0.1") || certificate.is_for("localhost");
  return fits || certificate.names().empty() ? "" : certificate.names().front();
}

/// Returns the flags with which a client gets in at this door. The client uses the servers' own
/// certificate.
std::string access_flags(const Plan& plan, Door door) {
  const host::TlsFiles tls =
      door == Door::rpc || has_tls_at_tcp(plan) ? tls_files_of(plan) : host::TlsFiles{};
  const auto flag = [](const std::string& name, const std::string& value) {
    return value.empty() ? "" : " " + name + " " + shell_word(value);
  };
  return flag("--password-file", server_flag_of(plan, "--password-file")) +
         flag("--tls-cert", tls.certificate) + flag("--tls-key", tls.key) +
         flag("--tls-ca", tls.authority) + flag("--tls-name", tls_name_for_clients(tls));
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
    const FolderState folder{.moved_to = move_earlier_run(plan)};
    if (const Result<> marked = put_mark(plan.dir, by_hand_mark); !marked) {
      return marked.error();
    }
    // At these levels the servers log no requests, so each start counts as used.
    const std::string level = server_flag_of(plan, "--log-level");
    const Result<> marked =
        level == "warn" || level == "error" ? Result<>{} : put_mark(plan.dir, idle_mark);
    return marked ? Result<FolderState>{folder} : marked.error();
  } catch (const std::filesystem::filesystem_error& failure) {
    return error_of(failure);
  }
}

Result<> mark_as_used(const std::string& dir) {
  try {
    std::filesystem::remove(Path{dir} / idle_mark);
    remove_earlier_run(before_of(dir, "-older"));
    remove_earlier_run(before_of(dir, "-idle"));
    return {};
  } catch (const std::filesystem::filesystem_error& failure) {
    return error_of(failure);
  }
}

Result<> restore_folder(const Plan& plan, const FolderState& folder) {
  if (folder.continues) {
    return {};
  }
  try {
    remove_run_files(plan.dir);
    if (!folder.moved_to.empty()) {
      move_run_files(folder.moved_to, plan.dir);
      remove_if_empty(folder.moved_to);
    }
    if (folder.moved_to == before_of(plan.dir)) {
      const Path older = before_of(plan.dir, "-older");
      move_run_files(older, folder.moved_to);
      remove_if_empty(older);
    }
    return {};
  } catch (const std::filesystem::filesystem_error& failure) {
    return error_of(failure);
  }
}

std::string course_ports_text(const Plan& plan, const std::vector<NodeId>& members) {
  const std::size_t shown = members.size() > node_rows_max ? node_rows_max - 1 : members.size();
  std::string text;
  for (const NodeId node : std::span{members}.first(shown)) {
    text += fmt::format("node {} tcp=127.0.0.1:{}", node.value, port_of(plan, Door::tcp, node));
    text += guards_keys(plan) ? " udp=off"
                              : fmt::format(" udp=127.0.0.1:{}", port_of(plan, Door::udp, node));
    text += plan.phase == host::Phase::sockets
                ? "\n"
                : fmt::format(" rpc=127.0.0.1:{}\n", port_of(plan, Door::rpc, node));
  }
  if (shown < members.size()) {
    text += fmt::format("and {} more nodes, which `quintet ctl status` lists\n",
                        members.size() - shown);
  }
  return host::fitted_for(STDOUT_FILENO, text);
}

std::string what_to_type_next(const Plan& plan, const FolderState& folder) {
  const auto client = [&](std::string_view program, Door door) {
    return fmt::format("{} 127.0.0.1 {}{}", as_typed(program), port_of(plan, door, NodeId{1}),
                       access_flags(plan, door));
  };
  const std::string ctl = as_typed("quintet") + " ctl ";
  const std::string victim = has_peers(plan.phase) && plan.replicas > 1 ? "2" : "1";
  const std::string gap = host::window_columns(STDOUT_FILENO) == 0 ? "\n" : "";
  std::string text = what_runs(plan, folder) + "In another terminal, type:\n" + gap;
  constexpr std::string_view first_purpose = "a few operations, then a prompt";
  const bool teaches_rpc = plan.phase == host::Phase::rpc;
  if (teaches_rpc) {
    text += command_line(client("rpc_client", Door::rpc), first_purpose);
  }
  text += command_line(client("tcp_client", Door::tcp),
                       teaches_rpc ? "the same over TCP" : first_purpose);
  if (!guards_keys(plan)) {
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
  text += gap;
  if (has_peers(plan.phase) && plan.replicas > 1) {
    text += "ctl also cuts the network with `partition`, and mends it with `heal`.\n";
  }
  text += "The steps of your operations are kept in " + plan.dir + "/steps.txt.\n";
  text += fmt::format("The lines of your clients are kept in {}/{}.\n", plan.dir, client_log_name);
  return host::fitted_for(STDOUT_FILENO,
                          text + "Ctrl-C stops it. Until then, you see here what happens to it.\n");
}

}  // namespace kv::cluster
