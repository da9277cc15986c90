#include "tools/watch/child_command.h"

#include <fcntl.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>

#include "common/host/clock.h"
#include "common/host/process/descriptor.h"
#include "common/host/process/standard_output.h"

namespace kv::tools {
namespace {

constexpr int exit_not_executable = 126;
constexpr int exit_not_found = 127;
constexpr int exit_by_signal = 128;

}  // namespace

Result<> ChildCommand::start(std::vector<std::string> words) {
  sigemptyset(&signals_);
  for (const int signal : {SIGCHLD, SIGINT, SIGTERM, SIGHUP}) {
    sigaddset(&signals_, signal);
  }
  std::signal(SIGCHLD, SIG_DFL);  // if it were ignored, the kernel would drop the exit status
  sigprocmask(SIG_BLOCK, &signals_, nullptr);
  has_group_ = !host::Descriptor{::open("/dev/tty", O_RDONLY | O_CLOEXEC)}.open();
  const pid_t parent = ::getpid();
  pid_ = ::fork();
  if (pid_ < 0) {
    return Error{std::string{"can't start a process: "} + std::strerror(errno)};
  }
  if (has_group_) {
    ::setpgid(pid_, pid_);  // by both, so that it holds whichever runs first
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
  for (const int signal : {SIGINT, SIGTERM, SIGPIPE}) {
    std::signal(signal, SIG_DFL);
  }
  sigprocmask(SIG_UNBLOCK, &signals_, nullptr);
  ::close_range(STDERR_FILENO + 1, ~0U, 0);
  std::vector<char*> arguments;
  arguments.reserve(words.size() + 1);
  for (std::string& word : words) {
    arguments.push_back(word.data());
  }
  arguments.push_back(nullptr);
  ::execvp(arguments.front(), arguments.data());
  const int error = errno;
  host::print_error({"quintet lock: ", words.front(), ": ", std::strerror(error)});
  ::_exit(error == ENOENT ? exit_not_found : exit_not_executable);
}

std::optional<int> ChildCommand::wait(Instant until) {
  while (!status_) {
    if (int status = 0; ::waitpid(pid_, &status, WNOHANG) == pid_) {
      status_ = WIFEXITED(status) ? WEXITSTATUS(status) : exit_by_signal + WTERMSIG(status);
      break;
    }
    const Duration left = std::min<Duration>(until - host::run_now(), std::chrono::hours{1});
    if (left <= Duration{}) {
      break;
    }
    const timespec span = host::timespec_of(left);
    siginfo_t info{};
    const int signal = ::sigtimedwait(&signals_, &info, &span);
    // The terminal's Ctrl-C has reached the whole group already.
    if (signal > 0 && signal != SIGCHLD &&
        (has_group_ || signal != SIGINT || info.si_code != SI_KERNEL)) {
      send(signal);
    }
  }
  return status_;
}

void ChildCommand::send(int signal) const {
  if (has_group_ || !status_) {
    ::kill(has_group_ ? -pid_ : pid_, signal);
  }
}

}  // namespace kv::tools
