#include "common/os/process/process_guard.h"

#include <fcntl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <map>
#include <set>
#include <utility>

namespace kv::host {
namespace {

/// Once a process has died, nothing in /proc leads from it to its descendants. So they carry a
/// mark: a soft limit on file locks that is unique to their guard. Linux has ignored that limit
/// since 2.4.25. Every descendant inherits it, even one that clears its environment.
rlim_t mark_of(pid_t guard) {
  constexpr rlim_t above_every_pid = rlim_t{1} << 30;
  return above_every_pid + static_cast<rlim_t>(guard);
}

std::set<pid_t> marked_processes(const std::set<pid_t>& sessions) {
  std::set<pid_t> marked;
  std::error_code error;
  for (std::filesystem::directory_iterator entry{"/proc", error}, end; !error && entry != end;
       entry.increment(error)) {
    const auto pid = static_cast<pid_t>(std::strtol(entry->path().filename().c_str(), nullptr, 10));
    rlimit limit{};
    if (pid > 0 && sessions.contains(::getsid(pid)) &&
        ::prlimit(pid, RLIMIT_LOCKS, nullptr, &limit) == 0 &&
        limit.rlim_cur == mark_of(::getpid())) {
      marked.insert(pid);
    }
  }
  return marked;
}

/// Searches until it finds no new process, because a process can fork until it is killed.
void kill_marked_processes(const std::set<pid_t>& sessions) {
  std::set<pid_t> killed;
  for (bool has_found = true; has_found;) {
    has_found = false;
    for (const pid_t pid : marked_processes(sessions)) {
      if (killed.insert(pid).second) {
        ::kill(pid, SIGKILL);
        has_found = true;
      }
    }
  }
}

}  // namespace

Descriptor open_process(pid_t pid) {
  // glibc has functions for pidfds only from 2.36 on.
  return Descriptor{static_cast<int>(::syscall(SYS_pidfd_open, pid, 0))};
}

Result<std::unique_ptr<ProcessGuard>> ProcessGuard::start(const std::string& leftover) {
  int ends[2];
  if (::socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0) {
    return Error{std::string{"cannot make a socket: "} + std::strerror(errno)};
  }
  Descriptor reading{ends[0]};
  Descriptor writing{ends[1]};
  const pid_t pid = ::fork();
  if (pid < 0) {
    return Error{std::string{"cannot fork: "} + std::strerror(errno)};
  }
  if (pid == 0) {
    writing.close();
    stand_guard(reading.number(), leftover);
  }
  return std::unique_ptr<ProcessGuard>{new ProcessGuard{pid, std::move(writing)}};
}

ProcessGuard::ProcessGuard(pid_t pid, Descriptor words) : pid_(pid), words_(std::move(words)) {}

ProcessGuard::~ProcessGuard() {
  say(Word::Kind::release, 0);
  words_.close();
  while (::waitpid(pid_, nullptr, 0) < 0 && errno == EINTR) {
  }
}

void ProcessGuard::watch(pid_t pid) {
  say(Word::Kind::watch, pid);
}

void ProcessGuard::forget(pid_t pid) {
  say(Word::Kind::forget, pid);
}

void ProcessGuard::watch_own_descendants() {
  if (rlimit limit{}; ::getrlimit(RLIMIT_LOCKS, &limit) == 0) {
    limit.rlim_cur = mark_of(pid_);
    ::setrlimit(RLIMIT_LOCKS, &limit);  // under a lower hard limit, only watch() has an effect
  }
  watch(::getpid());
  say(Word::Kind::watch_descendants, ::getpid());
}

/// If the guard was killed, continue without it: the kernel still ends the children.
void ProcessGuard::say(Word::Kind kind, pid_t pid) {
  const Word word{kind, pid};
  while (::send(words_.number(), &word, sizeof word, MSG_NOSIGNAL) < 0 && errno == EINTR) {
  }
}

void ProcessGuard::stand_guard(int words, const std::string& leftover) {
  const pid_t guarded_session = ::getsid(0);
  ::setsid();  // so that Ctrl-C does not reach the guard
  for (const int signal : {SIGINT, SIGTERM, SIGHUP, SIGPIPE}) {
    std::signal(signal, SIG_IGN);
  }
  // A program that waits for the end of our output must not wait for the guard.
  const int nowhere = ::open("/dev/null", O_RDWR);
  for (int stream = 0; stream < 3; ++stream) {
    nowhere >= 0 ? ::dup2(nowhere, stream) : ::close(stream);
  }
  std::map<pid_t, Descriptor> watched;  // by descriptor, because a number may be reused
  std::set<pid_t> sessions;             // in which the marked processes must end
  bool released = false;
  Word word{};
  while (true) {
    const ssize_t got = ::read(words, &word, sizeof word);
    if (got < 0 && errno == EINTR) {
      continue;
    }
    if (got != sizeof word) {  // messages are short and arrive whole, so this is the end
      break;
    }
    switch (word.kind) {
      case Word::Kind::watch:
        watched[word.pid] = open_process(word.pid);
        break;
      case Word::Kind::forget:
        watched.erase(word.pid);
        break;
      case Word::Kind::watch_descendants:
        sessions = {guarded_session, word.pid};  // the child itself may begin a session
        break;
      case Word::Kind::release:
        released = true;
        break;
    }
  }
  if (!released) {
    for (const auto& [pid, process] : watched) {
      ::syscall(SYS_pidfd_send_signal, process.number(), SIGKILL, nullptr, 0);
      ::kill(-pid, SIGKILL);  // while a group has members, its number is not reused
    }
    if (!sessions.empty()) {
      kill_marked_processes(sessions);
    }
    ::unlink(leftover.c_str());
  }
  ::_exit(0);
}

}  // namespace kv::host
