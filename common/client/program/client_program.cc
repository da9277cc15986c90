#include "common/client/program/client_program.h"

#include <fmt/chrono.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include <algorithm>
#include <clocale>
#include <csignal>
#include <cstring>
#include <ctime>
#include <thread>

#include "common/client/console.h"
#include "common/client/end_signal.h"
#include "common/client/program/blocked_call_breaker.h"
#include "common/client/standard_terminal.h"
#include "common/core/random.h"
#include "common/os/clock.h"
#include "common/os/log.h"
#include "common/os/process/server_process.h"
#include "common/os/process/standard_output.h"
#include "common/os/process/start_failure.h"
#include "common/wire/logfmt.h"

namespace kv::client {
namespace {

/// People read the log beside the answers, and a client may be killed while it waits. So this
/// writes each line at once.
class LogEvents final : public EventSink {
 public:
  LogEvents(host::Log& log, std::string program) : writer_(log), program_(std::move(program)) {}
  void event(Level level, std::string_view fields) override {
    writer_.write(level, fields);
    if (!holds_answers_ || !fields.starts_with(wire::event_field(wire::Event::answer))) {
      writer_.flush();
    }
  }
  /// Writes to standard error, so that a script still reads one line for each operation.
  void report(std::string_view text) override { host::print_message(program_, text); }

 private:
  host::LogWriter writer_;
  std::string program_;
  /// If input and output are files, nothing waits between an answer and the log's next line. So
  /// these two share one write. A pipe, a socket and a terminal can't seek.
  const bool holds_answers_ =
      lseek(STDIN_FILENO, 0, SEEK_CUR) >= 0 && lseek(STDOUT_FILENO, 0, SEEK_CUR) >= 0;
};

/// Names this run. The time (UTC, as in the log) helps people to find it, and a random part keeps
/// its IDs apart from those of other runs.
std::string draw_run() {
  static constexpr char letters[] = "abcdefghijklmnopqrstuvwxyz234567";
  std::string run = fmt::format("{:%H%M%S}-", fmt::gmtime(std::time(nullptr)));
  Random random{host::seed_or_drawn({})};
  for (int i = 0; i < 5; ++i) {
    run += letters[random.below(sizeof letters - 1)];
  }
  return run;
}

struct ClientFlags {
  Console::Options console;
  std::string log;
  bool no_demo = false;
  bool ping = false;
};

void add_client_flags(host::Flags& flags, ClientFlags& target) {
  flags.add_value(
      "--name", "NAME", "differs each time",
      [&target](std::string_view text) -> Result<> {
        if (!is_client_name(text)) {
          return Error{"'" + std::string{text} + "' is not a valid name: it must have 1 to " +
                       std::to_string(name_bytes_max) + " characters from A-Z a-z 0-9 _ -"};
        }
        target.console.name = text;
        return {};
      },
      "the client's name in the IDs of its operations and in the logs");
  flags.add("--timeout", target.console.timeout, "how long to wait for each answer");
  flags.add("--log", target.log, "where its log goes; - is standard error", "FILE");
  flags.add_switch("--no-demo", target.no_demo, "begins with the prompt");
  flags.add_switch("--ping", target.ping, "sends one PING and ends: 0 if it was answered OK");
  flags.show_first({"--no-demo", "--log", "--timeout"});
  flags.finally([&target] {
    return target.console.timeout > Duration::zero() ? Result<>{}
                                                     : Error{"--timeout: must be above 0"};
  });
}

int fail(const ClientProgram& program, std::string_view why) {
  host::print_message(program.name, why);
  return 1;
}

int run_console(const ClientProgram& program, const ClientFlags& flags, EventSink& events,
                int stop) {
  const auto opened = program.open_transport(events, {.time = flags.console.timeout, .stop = stop});
  if (!opened) {
    const std::string& why = opened.error().message;
    events.event(Level::error,
                 wire::LogFields{}.add(wire::Event::start_failed).add("why", why).text());
    return fail(program, why);
  }
  Transport& transport = **opened;
  StandardTerminal terminal{flags.ping ? -1 : STDIN_FILENO, STDOUT_FILENO, stop};
  Console console{flags.console, transport, terminal, events, host::run_now};
  if (flags.ping) {
    return console.ping() ? 0 : 1;
  }
  terminal.print(host::fitted_for(
      STDOUT_FILENO, flags.console.name + " talks to " + transport.server() +
                         "; its log: " + (flags.log == "-" ? "standard error" : flags.log) + "\n"));
  const bool succeeded = console.run();
  if (terminal.output_error() != 0) {
    return fail(program, host::why_output_lost(terminal.output_error()));
  }
  if (terminal.input_error() != 0) {
    return fail(program, fmt::format("cannot read standard input: {}",
                                     std::strerror(terminal.input_error())));
  }
  return succeeded ? 0 : 1;
}

}  // namespace

Result<std::vector<ServerAddresses>> look_up(const std::vector<host::Endpoint>& servers,
                                             int socket_type, const SetupLimit& limit) {
  std::vector<ServerAddresses> found;
  found.reserve(servers.size());
  for (const host::Endpoint& server : servers) {
    found.emplace_back(server, socket_type);
  }
  const Instant deadline = host::run_now() + limit.time;
  for (ServerAddresses& addresses : found) {
    addresses.await_first(deadline, limit.stop);
  }
  if (std::ranges::all_of(found, &ServerAddresses::has_failed)) {
    return Error{found.empty() ? "no server is named" : found.back().why()};
  }
  return found;
}

void report_failed_look_up(const std::vector<ServerAddresses>& servers, EventSink& events) {
  const auto last =
      std::find_if(servers.rbegin(), servers.rend(), std::mem_fn(&ServerAddresses::has_failed));
  if (last != servers.rend()) {
    events.report(last->why() + "; the other servers are used");
  }
}

std::unique_ptr<Transport> as_one_transport(std::vector<std::unique_ptr<Transport>> transports,
                                            std::string name, bool waits_for_start,
                                            EventSink& events, int stop) {
  if (transports.size() == 1) {
    return std::move(transports.front());
  }
  Failover::Options options{
      .name = std::move(name), .now = host::run_now, .pause = {}, .should_end = [stop] {
        return is_signalled(stop);
      }};
  if (waits_for_start) {
    options.pause = [](Duration time) { std::this_thread::sleep_for(time); };
  }
  return std::make_unique<Failover>(std::move(transports), std::move(options), events);
}

int run_client(const ClientProgram& program, int argc, char** argv) {
  host::exit_when_resources_lack(program.name);
  host::open_standard_descriptors();  // otherwise a log could receive the printed text
  if (std::setlocale(LC_CTYPE, "") == nullptr ||
      std::strcmp(std::setlocale(LC_CTYPE, nullptr), "C") == 0) {
    std::setlocale(LC_CTYPE, "C.UTF-8");  // for the widths of typed characters
  }
  ClientFlags flags;
  flags.log = program.log;
  flags.console.name = program.name_prefix + "-" + std::to_string(getpid());
  flags.console.run = draw_run();
  flags.console.logs_method = program.logs_method;
  if (isatty(STDOUT_FILENO) != 0) {
    flags.console.window_columns = [] { return host::window_columns(STDOUT_FILENO); };
  }
  host::Flags parser{program.name, program.purpose};
  program.add_arguments(parser);
  add_client_flags(parser, flags);
  if (const auto exit_code = parser.parse(argc, argv)) {
    return *exit_code;
  }
  flags.console.demo = !flags.no_demo;
  std::signal(SIGXFSZ, SIG_IGN);  // a log beyond `ulimit -f` must not end the client
  const host::EndSignals ends;
  const host::Descriptor stop{signalfd(-1, &ends.set(), SFD_CLOEXEC | SFD_NONBLOCK)};
  const BlockedCallBreaker breaker{stop.number()};
  host::Log::Options options{.path = flags.log,
                             .context = program.context + " client=" + flags.console.name,
                             .for_owner_alone = true,
                             .writes_at_once = true};
  auto log = host::Log::open(options);
  if (!log && flags.log == program.log) {  // it is only the default log
    host::print_message(program.name, log.error().message + "; this run has no log");
    options.path = flags.log = "/dev/null";
    log = host::Log::open(options);
  }
  if (!log) {
    return fail(program, log.error().message);
  }
  LogEvents events{**log, program.name};
  return run_console(program, flags, events, stop.number());
}

}  // namespace kv::client
