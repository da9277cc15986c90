#include "tools/cluster/process_guard.h"

#include <fcntl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <cstring>
#include <map>
#include <utility>

namespace kv::cluster {

host::Descriptor open_process(pid_t pid) {
  // glibc has functions for pidfds only from 2.36 on.
  return host::Descriptor{static_cast<int>(::syscall(SYS_pidfd_open, pid, 0))};
}

Result<std::unique_ptr<ProcessGuard>> ProcessGuard::start(const std::string& leftover) {
  int ends[2];
  if (::pipe2(ends, O_CLOEXEC) != 0) {
    return Error{std::string{"cannot make a pipe: "} + std::strerror(errno)};
  }
  host::Descriptor reading{ends[0]};
  host::Descriptor writing{ends[1]};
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

ProcessGuard::ProcessGuard(pid_t pid, host::Descriptor words)
    : pid_(pid), words_(std::move(words)) {}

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

/// If the guard was killed, continue without it: the kernel still ends the children.
void ProcessGuard::say(Word::Kind kind, pid_t pid) {
  const Word word{kind, pid};
  while (::write(words_.number(), &word, sizeof word) < 0 && errno == EINTR) {
  }
}

void ProcessGuard::stand_guard(int words, const std::string& leftover) {
  ::setsid();  // so that Ctrl-C does not reach the guard
  for (const int signal : {SIGINT, SIGTERM, SIGHUP, SIGPIPE}) {
    std::signal(signal, SIG_IGN);
  }
  // A program that waits for the end of our output must not wait for the guard.
  const int nowhere = ::open("/dev/null", O_RDWR);
  for (int stream = 0; stream < 3; ++stream) {
    ::dup2(nowhere, stream);
  }
  std::map<pid_t, host::Descriptor> watched;  // by descriptor, because a number may be reused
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
    ::unlink(leftover.c_str());
  }
  ::_exit(0);
}

}  // namespace kv::cluster
