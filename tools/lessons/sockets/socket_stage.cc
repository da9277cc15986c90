#include "tools/lessons/sockets/socket_stage.h"

#include <fmt/format.h>
#include <netinet/in.h>
#include <sys/mman.h>

#include <algorithm>
#include <cerrno>
#include <system_error>
#include <thread>
#include <utility>

#include "common/client/console.h"
#include "common/os/clock.h"
#include "common/wire/logfmt.h"
#include "tools/lessons/timeline.h"

namespace kv::lessons {
namespace {

std::string path_of(const host::Descriptor& file) {
  return fmt::format("/proc/self/fd/{}", file.number());
}

/// A person who types one line.
class OneLine final : public client::Terminal {
 public:
  explicit OneLine(std::string line) : line_(std::move(line)) {}

  std::optional<std::string> read_line(std::string_view) override {
    return std::exchange(line_, std::nullopt);
  }
  void print(std::string_view) override {}
  std::optional<std::string_view> ended() const override { return std::nullopt; }

 private:
  std::optional<std::string> line_;
};

}  // namespace

/// Keeps the lines and the operation of one console. Its transport logs on the same thread.
class SocketStage::Client final : public client::EventSink, public client::Transport {
 public:
  Client(std::uint64_t number, const Connect& connect)
      : number_(number), transport_(connect(*this)) {}

  std::string name() const { return fmt::format("c{}", number_); }
  const LessonRun& run() const { return run_; }

  void event(Level level, std::string_view fields) override {
    std::string line = fmt::format("{} {} client={} {}", host::TimeStamp{}.of(host::wall_now()),
                                   name_of(level), name(), fields);
    run_.lines.push_back({logs::TimeReader{}.read(line).value_or(0), std::move(line)});
  }

  client::CallResult call(const Command& command, Duration timeout) override {
    const checker::HistoryTime called = host::run_now();
    client::CallResult result = transport_->call(command, timeout);
    const bool is_answered = result.outcome == client::Outcome::answered;
    run_.history.push_back({.client = number_,
                            .verb = command.verb,
                            .key = command.key,
                            .value = command.verb == Verb::get ? result.reply.value : command.value,
                            .expected = {},
                            .call = called,
                            .returned = host::run_now(),
                            .result = is_answered ? result.reply.status : Status::unknown});
    return result;
  }
  std::string server() const override { return transport_->server(); }

 private:
  std::uint64_t number_;
  LessonRun run_;
  std::unique_ptr<client::Transport> transport_;
};

SocketStage::SocketStage(host::Descriptor file, std::unique_ptr<host::Log> log)
    : file_(std::move(file)), log_(std::move(log)) {}

Result<std::unique_ptr<SocketStage>> SocketStage::open(std::uint32_t phase) {
  host::Descriptor file{::memfd_create("lesson.log", MFD_CLOEXEC)};
  if (const Result<> created = succeeded(file.number(), "memfd_create"); !created) {
    return created.error();
  }
  auto log = host::Log::open(
      {.path = path_of(file), .context = fmt::format("phase={}", phase), .level = Level::debug});
  if (!log) {
    return log.error();
  }
  host::LogWriter{**log}.write(
      Level::info, wire::LogFields{}.add(wire::Event::started).add("steps", "yes").text());
  return std::unique_ptr<SocketStage>{new SocketStage{std::move(file), std::move(*log)}};
}

void SocketStage::ask(const Connect& connect, const std::string& request, Duration timeout) {
  const auto next_number = [this] {
    const MutexLock lock{mutex_};
    return ++clients_;
  };
  Client client{next_number(), connect};
  OneLine terminal{request};
  client::Console{{.name = client.name(), .run = "1", .timeout = timeout, .demo = false},
                  client,
                  terminal,
                  client,
                  host::run_now}
      .run();
  const MutexLock lock{mutex_};
  std::ranges::copy(client.run().lines, std::back_inserter(run_.lines));
  std::ranges::copy(client.run().history, std::back_inserter(run_.history));
}

Result<std::vector<logs::TimedLine>> SocketStage::server_lines() const {
  std::vector<logs::TimedLine> lines;
  logs::TimeReader time;
  logs::FileTally tally;
  const auto keep = [&](std::string_view line) {
    lines.push_back({time.read(line).value_or(0), std::string{line}});
  };
  if (const Result<> read = logs::read_lines(path_of(file_), keep, tally); !read) {
    return read.error();
  }
  return lines;
}

Result<> SocketStage::await(std::string_view fields, std::size_t count) const {
  const auto fits = [fields](const logs::TimedLine& line) { return has_fields(line.text, fields); };
  for (const Instant deadline = host::run_now() + step_timeout; host::run_now() < deadline;) {
    const auto lines = server_lines();
    if (!lines) {
      return lines.error();
    }
    if (std::cmp_greater_equal(std::ranges::count_if(*lines, fits), count)) {
      return {};
    }
    std::this_thread::sleep_for(std::chrono::milliseconds{2});
  }
  return Error{fmt::format("the server has not logged {} lines with {}", count, fields)};
}

Result<LessonRun> SocketStage::finish() {
  log_->close();
  const auto lines = server_lines();
  if (!lines) {
    return lines.error();
  }
  const MutexLock lock{mutex_};
  std::ranges::copy(*lines, std::back_inserter(run_.lines));
  std::ranges::stable_sort(run_.lines, {}, &logs::TimedLine::at);
  return std::move(run_);
}

Result<> succeeded(std::int64_t returned, std::string_view call) {
  if (returned < 0) {
    return Error{fmt::format("{}: {}", call, std::generic_category().message(errno))};
  }
  return {};
}

Result<host::Descriptor> relay_socket(int socket_type) {
  host::Descriptor relay{::socket(AF_INET, socket_type | SOCK_CLOEXEC, 0)};
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  const timeval timeout{std::chrono::floor<std::chrono::seconds>(step_timeout).count(), 0};
  if (!relay.open() ||
      ::setsockopt(relay.number(), SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout) != 0 ||
      ::bind(relay.number(), reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0) {
    return succeeded(-1, "a socket for the relay").error();
  }
  return relay;
}

}  // namespace kv::lessons
