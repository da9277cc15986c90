#include "tools/cluster/replica_process.h"

#include <fcntl.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstring>
#include <fstream>
#include <sstream>

#include "common/core/check.h"
#include "common/core/transformed.h"
#include "common/wire/log_events.h"

namespace kv::cluster {
namespace {

constexpr std::size_t line_bytes_max = 4096;
constexpr std::size_t pipe_bytes = 64 * 1024;
constexpr int exit_no_program = 127;

host::Descriptor open_for_append(const std::string& path) {
  return host::Descriptor{::open(path.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0644)};
}

// execve() takes strings that are not const, but does not change them.
char* as_c_string(const std::string& text) {
  return const_cast<char*>(text.c_str());
}

std::vector<char*> environment_of(const ReplicaProcess::Launch& launch) {
  std::vector<char*> all = transformed(launch.environment, as_c_string);
  for (char** own = environ; *own != nullptr; ++own) {
    const std::string_view name{*own, std::strcspn(*own, "=") + 1};
    if (std::ranges::none_of(launch.environment,
                             [name](const std::string& each) { return each.starts_with(name); })) {
      all.push_back(*own);
    }
  }
  all.push_back(nullptr);
  return all;
}

std::vector<char*> argv_of(const ReplicaProcess::Launch& launch) {
  std::vector<char*> argv = transformed(launch.arguments, as_c_string);
  argv.insert(argv.begin(), as_c_string(launch.program));
  argv.push_back(nullptr);
  return argv;
}

/// In the child, between fork and exec. Only async-signal-safe calls are allowed.
[[noreturn]] void become(char* const* argv, char* const* environment, pid_t parent, int input,
                         int output, int errors) {
  // In its own process group, so that Ctrl-C only reaches us. Then we stop the replicas.
  ::setpgid(0, 0);
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (::getppid() != parent) {  // the parent died before the previous line
    ::_exit(exit_no_program);
  }
  sigset_t none;
  sigemptyset(&none);
  ::sigprocmask(SIG_SETMASK, &none, nullptr);
  ::signal(SIGPIPE, SIG_DFL);
  ::dup2(output, STDOUT_FILENO);
  ::dup2(errors, STDERR_FILENO);
  if (const int source = input >= 0 ? input : ::open("/dev/null", O_RDONLY); source >= 0) {
    ::dup2(source, STDIN_FILENO);
    ::execve(argv[0], argv, environment);
  }
  const char* const why = ::strerrordesc_np(errno);
  for (const char* const part : {static_cast<const char*>(argv[0]), ": ", why, "\n"}) {
    [[maybe_unused]] const ssize_t said = ::write(STDERR_FILENO, part, std::strlen(part));
  }
  ::_exit(exit_no_program);
}

}  // namespace

std::string_view name_of(ReplicaProcess::State state) {
  switch (state) {
    case ReplicaProcess::State::down:
      return "down";
    case ReplicaProcess::State::starting:
      return "starting";
    case ReplicaProcess::State::ready:
      return "running";
    case ReplicaProcess::State::paused:
      return "paused";
    case ReplicaProcess::State::stopping:
      return "stopping";
  }
  return "?";
}

ReplicaProcess::ReplicaProcess(host::EventLoop& loop, host::ProcessGuard& guard, Events events)
    : loop_(loop), guard_(guard), events_(std::move(events)) {}

ReplicaProcess::~ReplicaProcess() {
  end_at_once();
}

void ReplicaProcess::end_at_once() {
  if (pid_ != 0) {
    signal_group(SIGKILL);
    ::waitpid(pid_, nullptr, 0);
    guard_.forget(pid_);
    pid_ = 0;
  }
}

Result<> ReplicaProcess::start(const Launch& launch) {
  check(state_ == State::down);
  int ends[2];
  host::Descriptor errors = open_for_append(launch.error_file);
  if (!errors.open() || ::pipe2(ends, O_CLOEXEC | O_NONBLOCK) != 0) {
    return Error{launch.error_file + ": " + std::strerror(errno)};
  }
  output_ = host::Descriptor{ends[0]};
  host::Descriptor output_end{ends[1]};
  ::fcntl(output_end.number(), F_SETFL,
          0);  // the replica may wait for us, but we never wait for it
  error_file_ = launch.error_file;
  error_begin_ = ::lseek(errors.number(), 0, SEEK_END);
  const std::vector<char*> argv = argv_of(launch);
  const std::vector<char*> environment = environment_of(launch);
  const pid_t parent = ::getpid();
  pid_ = ::fork();
  if (pid_ == 0) {
    become(argv.data(), environment.data(), parent, launch.input, output_end.number(),
           errors.number());
  }
  if (pid_ < 0) {
    pid_ = 0;
    return Error{std::string{"cannot fork: "} + std::strerror(errno)};
  }
  ::setpgid(pid_, pid_);  // the child may not have come so far
  guard_.watch(pid_);
  process_ = host::open_process(pid_);
  if (!process_.open()) {
    Error error{std::string{"cannot watch the process: "} + std::strerror(errno)};
    end_at_once();
    return error;
  }
  was_ready_ = events_.output != nullptr;
  state_ = was_ready_ ? State::ready : State::starting;
  was_asked_ = false;
  line_.clear();
  process_event_ = loop_.watch<&ReplicaProcess::on_exit>(process_, *this);
  output_event_ = loop_.watch<&ReplicaProcess::on_output>(output_, *this);
  return {};
}

bool ReplicaProcess::signal(int number) {
  return pid_ != 0 && ::kill(pid_, number) == 0;
}

bool ReplicaProcess::signal_group(int number) {
  if (pid_ != 0) {
    ::kill(-pid_, number);
  }
  return signal(number);  // it may have left its group
}

bool ReplicaProcess::stop() {
  if (state_ == State::down) {
    return false;
  }
  was_asked_ = true;
  const bool sent = signal(SIGTERM);
  if (state_ == State::paused) {
    signal_group(SIGCONT);
  }
  state_ = State::stopping;
  return sent;
}

bool ReplicaProcess::kill() {
  if (state_ == State::down) {
    return false;
  }
  was_asked_ = true;
  state_ = State::stopping;
  return signal_group(SIGKILL);
}

bool ReplicaProcess::reopen_log() {
  return state_ == State::ready && signal(SIGHUP);
}

bool ReplicaProcess::pause() {
  if (state_ != State::ready || !signal_group(SIGSTOP)) {
    return false;
  }
  state_ = State::paused;
  return true;
}

bool ReplicaProcess::resume() {
  if (state_ != State::paused || !signal_group(SIGCONT)) {
    return false;
  }
  state_ = State::ready;
  return true;
}

/// Reads all output, so that the replica never blocks.
void ReplicaProcess::on_output() {
  char buffer[pipe_bytes];
  const ssize_t got = ::read(output_.number(), buffer, sizeof buffer);
  if (got <= 0) {
    if (got == 0 || (errno != EAGAIN && errno != EINTR)) {
      output_event_.reset();
    }
    return;
  }
  const std::string_view bytes{buffer, static_cast<std::size_t>(got)};
  if (events_.output) {
    return events_.output(bytes);
  }
  for (const char byte : bytes) {
    if (byte == '\n') {
      on_line(line_);
      line_.clear();
    } else if (line_.size() < line_bytes_max) {
      line_ += byte;
    }
  }
}

void ReplicaProcess::on_line(std::string_view line) {
  if (state_ != State::starting || (line != "ready" && !line.starts_with("ready "))) {
    return;
  }
  addresses_.clear();
  std::istringstream words{std::string{line}};
  for (std::string word; words >> word;) {
    if (const std::size_t equals = word.find('='); equals != std::string::npos) {
      addresses_.emplace(word.substr(0, equals), word.substr(equals + 1));
    }
  }
  state_ = State::ready;
  was_ready_ = true;
  events_.ready();
}

void ReplicaProcess::on_exit() {
  int status = 0;
  ::kill(-pid_, SIGKILL);  // before waitpid(), while no other group can have this number
  check(::waitpid(pid_, &status, 0) == pid_);
  guard_.forget(pid_);
  if (output_event_) {
    on_output();  // there may be a last line in the pipe
  }
  End end{.was_ready = was_ready_, .was_asked = was_asked_, .last_words = last_words()};
  if (WIFEXITED(status)) {
    end.exit_status = WEXITSTATUS(status);
    end.how = wire::words::by_exit(end.exit_status);
  } else {
    end.how = wire::words::by_signal(WTERMSIG(status));
  }
  if (was_ready_ &&
      (end.exit_status == 0 || (WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL))) {
    end.last_words.clear();  // somebody ended it, and its last line is about its peers
  }
  process_event_.reset();
  output_event_.reset();
  process_.close();
  output_.close();
  pid_ = 0;
  state_ = State::down;
  events_.ended(end);
}

std::string ReplicaProcess::last_words() const {
  std::ifstream file{error_file_, std::ios::ate};
  const off_t end = file.tellg();
  // The file may be huge, or may have been emptied.
  file.seekg(std::max(error_begin_ <= end ? error_begin_ : 0, end - off_t{line_bytes_max}));
  std::string last;
  for (std::string line; std::getline(file, line);) {
    const bool ends_a_trace = line.find_first_of(" \t}") == 0 || line.starts_with("Node.js v");
    if (!line.empty() && !ends_a_trace) {
      last = line;
    }
  }
  return last;
}

}  // namespace kv::cluster
