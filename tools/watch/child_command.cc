#include "tools/watch/child_command.h"

#include <fcntl.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <map>
#include <sstream>
#include <utility>

#include "common/core/transformed.h"
#include "common/os/clock.h"
#include "common/os/process/descriptor.h"
#include "common/os/process/standard_output.h"

namespace kv::tools {
namespace {

constexpr int exit_not_executable = 126;
constexpr int exit_not_found = 127;
constexpr int exit_by_signal = 128;
constexpr std::array signals_passed_on{SIGINT, SIGTERM, SIGHUP, SIGQUIT, SIGUSR1, SIGUSR2};
/// No signal tells that a process has left the group, or that another one's child has ended.
constexpr Duration group_look_interval = std::chrono::milliseconds{50};

struct InheritedSignals {
  InheritedSignals() noexcept {
    sigprocmask(SIG_BLOCK, nullptr, &blocked);
    sigemptyset(&ignored);
    for (const int signal : signals_passed_on) {
      struct sigaction action{};
      if (::sigaction(signal, nullptr, &action) == 0 && action.sa_handler == SIG_IGN) {
        sigaddset(&ignored, signal);
      }
    }
  }

  sigset_t blocked{};
  sigset_t ignored{};
};

/// It is made before main(), which handles and unblocks some signals for all subcommands.
const InheritedSignals inherited_signals;

/// The entries whose names are numbers, sorted. None if the folder can't be read.
std::vector<int> numbers_in_folder(const char* folder) {
  std::vector<int> numbers;
  std::error_code error;
  for (std::filesystem::directory_iterator entry{folder, error}, end; !error && entry != end;
       entry.increment(error)) {
    if (const long number = std::strtol(entry->path().filename().c_str(), nullptr, 10);
        number > 0) {
      numbers.push_back(static_cast<int>(number));
    }
  }
  std::ranges::sort(numbers);
  return numbers;
}

struct Kinship {
  pid_t parent = 0;
  pid_t group = 0;
  pid_t session = 0;

  /// For a descendant. The command itself may begin a session.
  bool belongs_to(pid_t command) const {
    return parent != 0 && (session == ::getsid(0) || session == command);
  }
};

/// All 0 if the process has ended, also if nobody has reaped it.
Kinship kinship_of(pid_t pid) {
  std::ostringstream text;
  text << std::ifstream{"/proc/" + std::to_string(pid) + "/stat"}.rdbuf();
  const std::string stat = text.str();
  std::istringstream fields{stat.substr(stat.rfind(')') + 1)};
  char state = 'Z';
  Kinship kinship;
  fields >> state >> kinship.parent >> kinship.group >> kinship.session;
  // A process whose first thread has ended looks like a zombie too.
  const bool has_ended =
      state == 'Z' &&
      numbers_in_folder(("/proc/" + std::to_string(pid) + "/task").c_str()).size() < 2;
  return has_ended ? Kinship{} : kinship;
}

/// Empty if /proc is missing, or belongs to another namespace of process IDs.
std::map<pid_t, Kinship> living_processes() {
  std::map<pid_t, Kinship> all;
  std::error_code error;
  if (std::filesystem::read_symlink("/proc/self", error) == std::to_string(::getpid())) {
    for (const pid_t pid : numbers_in_folder("/proc")) {
      if (const Kinship kinship = kinship_of(pid); kinship.parent != 0) {
        all.emplace(pid, kinship);
      }
    }
  }
  return all;
}

/// With P_PGID, in that group.
bool has_child(idtype_t kind, pid_t group = 0) {
  siginfo_t info{};
  return ::waitid(kind, static_cast<id_t>(group), &info, WEXITED | WNOHANG | WNOWAIT) == 0;
}

/// The ID of a child that has made a group and ended. Others can join that until it is reaped.
/// Negative after a failure.
pid_t found_group() {
  const pid_t founder = ::fork();
  if (founder == 0) {
    ::setpgid(0, 0);
    ::_exit(0);
  }
  siginfo_t info{};
  return founder < 0 || ::waitid(P_PID, static_cast<id_t>(founder), &info, WEXITED | WNOWAIT) < 0
             ? -1
             : founder;
}

}  // namespace

ChildCommand::ChildCommand() : descriptors_(numbers_in_folder("/proc/self/fd")) {
  std::erase_if(descriptors_, [](int number) {  // the folder's own one is closed by now
    return number <= STDERR_FILENO || ::fcntl(number, F_GETFD) < 0;
  });
  sigemptyset(&signals_);
  sigaddset(&signals_, SIGCHLD);
  std::signal(SIGCHLD, SIG_DFL);  // if it were ignored, the kernel would drop the exit status
  for (const int signal : signals_passed_on) {
    if (sigismember(&inherited_signals.ignored, signal) == 1) {
      std::signal(signal, SIG_IGN);
    } else {
      sigaddset(&signals_, signal);
    }
  }
  sigprocmask(SIG_BLOCK, &signals_, nullptr);
}

Result<> ChildCommand::start_guard() {
  auto guard = host::ProcessGuard::start();
  if (!guard) {
    return guard.error();
  }
  guard_ = std::move(*guard);
  return {};
}

bool ChildCommand::has_signal() const {
  sigset_t pending;
  sigpending(&pending);
  return std::ranges::any_of(signals_passed_on, [&](int signal) {
    return sigismember(&pending, signal) == 1 && sigismember(&signals_, signal) == 1;
  });
}

void ChildCommand::end_by_signal() const {
  // A session's leader has no shell at its terminal.
  if (has_seen_ctrl_c_ && status_ == exit_by_signal + SIGINT && ::getsid(0) != ::getpid()) {
    ::raise(SIGINT);
  } else if (pid_ != 0) {
    return;
  }
  sigprocmask(SIG_UNBLOCK, &signals_, nullptr);
}

Result<> ChildCommand::start(std::vector<std::string> words) {
  const pid_t parent = ::getpid();
  for (const auto& [pid, kinship] : living_processes()) {
    if (kinship.parent == parent && pid != guard_->pid()) {
      strangers_.push_back(pid);
    }
  }
  ::prctl(PR_SET_CHILD_SUBREAPER, 1);  // the command's orphans stay descendants, and get reaped
  has_group_ = !host::Descriptor{::open("/dev/tty", O_RDONLY | O_CLOEXEC)}.open();
  // The command must not lead the group: setsid would fork, and its parent would end at once.
  group_ = has_group_ ? found_group() : ::getpgrp();
  if (has_group_ && group_ > 0) {
    guard_->watch(group_);
  }
  pid_ = group_ < 0 ? -1 : ::fork();
  if (pid_ < 0) {
    return Error{std::string{"can't start a process: "} + std::strerror(errno)};
  }
  if (has_group_) {
    ::setpgid(pid_, group_);  // by both, so that it holds whichever runs first
  }
  if (pid_ == 0) {
    become(words, parent);
  }
  return {};
}

void ChildCommand::become(std::vector<std::string>& words, pid_t parent) const {
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (::getppid() != parent) {
    ::_exit(exit_by_signal + SIGKILL);
  }
  guard_->watch_own_descendants();
  for (const int signal : signals_passed_on) {
    std::signal(signal, sigismember(&signals_, signal) == 1 ? SIG_DFL : SIG_IGN);
  }
  sigprocmask(SIG_SETMASK, &inherited_signals.blocked, nullptr);
  unsigned from = STDERR_FILENO + 1;
  for (const int kept : descriptors_) {
    ::close_range(from, static_cast<unsigned>(kept) - 1, 0);  // it refuses an empty range
    from = static_cast<unsigned>(kept) + 1;
  }
  ::close_range(from, ~0U, 0);
  std::vector<char*> arguments = transformed(words, [](std::string& word) { return word.data(); });
  arguments.push_back(nullptr);
  ::execvp(arguments.front(), arguments.data());
  const int error = errno;
  host::print_error({"quintet lock: ", words.front(), ": ", std::strerror(error)});
  ::_exit(error == ENOENT ? exit_not_found : exit_not_executable);
}

std::optional<int> ChildCommand::wait(Instant until) {
  for (;;) {
    has_ended_ = has_ended_ || has_ended();
    forget_empty_groups();
    const Duration longest = status_ ? group_look_interval : std::chrono::hours{1};
    const Duration left =
        has_ended_ ? Duration{} : std::clamp(until - host::run_now(), Duration{}, longest);
    const timespec span = host::timespec_of(left);
    siginfo_t info{};
    const int signal = ::sigtimedwait(&signals_, &info, &span);
    // The terminal's Ctrl-C and Ctrl-\ reach this group by themselves, but no other.
    if (!has_group_ && (signal == SIGINT || signal == SIGQUIT) && info.si_code == SI_KERNEL) {
      has_seen_ctrl_c_ = has_seen_ctrl_c_ || signal == SIGINT;
      if (targets().contains(-pid_)) {
        ::kill(-pid_, signal);
      }
    } else if (signal > 0 && signal != SIGCHLD) {
      send(signal);
    } else if (signal < 0 && left == Duration{}) {
      return has_ended_ ? status_ : std::nullopt;
    }
  }
}

/// Returns whether a child has ended.
bool ChildCommand::reap() {
  bool has_reaped = false;
  int status = 0;
  for (pid_t ended = 0; (ended = ::waitpid(-1, &status, WNOHANG)) > 0; has_reaped = true) {
    std::erase(strangers_, ended);
    if (ended == pid_ && !status_) {
      status_ = WIFEXITED(status) ? WEXITSTATUS(status) : exit_by_signal + WTERMSIG(status);
    }
  }
  return has_reaped;
}

bool ChildCommand::has_ended() {
  reap();
  // A process that ends while /proc is read may leave a child that the list lacks.
  do {
    if (!status_ || ((has_group_ || strangers_.empty()) && has_child(P_PGID, group_)) ||
        has_child(P_PGID, pid_) || (survivor_ != 0 && kinship_of(survivor_).belongs_to(pid_))) {
      return false;
    }
    const auto living = members();
    survivor_ = living.empty() ? 0 : living.begin()->first;
  } while (survivor_ != 0 || reap());
  return true;
}

/// The guard must not kill a group whose ID another program may have got.
void ChildCommand::forget_empty_groups() {
  if (has_group_ && !has_child(P_PGID, group_)) {
    guard_->forget(group_);
  }
  if (status_ && !has_child(P_PGID, pid_)) {
    guard_->forget(pid_);
  }
}

/// The living descendants of the command, without daemons, each with its group.
std::map<pid_t, pid_t> ChildCommand::members() const {
  const std::map<pid_t, Kinship> all = living_processes();
  const pid_t self = ::getpid();
  std::map<pid_t, pid_t> found;
  for (const auto& [pid, kinship] : all) {
    auto ancestor = all.find(pid);
    // The limit ends a circle, which reused IDs can make.
    for (std::size_t steps = 0;
         ancestor != all.end() && ancestor->second.parent != self && steps < all.size(); ++steps) {
      ancestor = all.find(ancestor->second.parent);
    }
    if (kinship.belongs_to(pid_) && ancestor != all.end() && ancestor->second.parent == self &&
        !std::ranges::contains(strangers_, ancestor->first)) {
      found.emplace(pid, kinship.group);
    }
  }
  return found;
}

/// As kill() takes them. A group needs a known member: the ID of an empty one can be reused.
std::set<pid_t> ChildCommand::targets() const {
  std::set<pid_t> found;
  if (has_ended_) {
    return found;
  }
  const auto is_shared = [](pid_t group) { return group == ::getpgrp(); };
  for (const auto& [pid, group] : members()) {
    found.insert(is_shared(group) ? pid : -group);
  }
  for (const pid_t group : {group_, pid_}) {  // these need no /proc
    if (!is_shared(group) && has_child(P_PGID, group)) {
      found.insert(-group);
    }
  }
  if (!status_ && !found.contains(-::getpgid(pid_))) {
    found.insert(pid_);
  }
  return found;
}

void ChildCommand::send(int signal) const {
  for (const pid_t target : targets()) {
    ::kill(target, signal);
  }
}

}  // namespace kv::tools
