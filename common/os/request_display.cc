#include "common/os/request_display.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <map>

#include "common/core/text/capitals.h"
#include "common/core/utf8.h"
#include "common/kv/names.h"
#include "common/os/clock.h"
#include "common/os/process/standard_output.h"
#include "common/wire/log_events.h"
#include "common/wire/logfmt_reader.h"

namespace kv::host {
namespace {

constexpr std::string_view gap_notice = "... some lines are left out here: see the log\n";

using FieldsByName = std::map<std::string_view, std::string_view>;

/// The values stay as the log has them: in quotes and with escapes, if they need them.
FieldsByName fields_by_name(std::string_view line) {
  FieldsByName fields;
  for (wire::Field field; wire::next_field(line, field);) {
    fields.emplace(field.name, field.value);
  }
  return fields;
}

/// Empty for a line about something else.
std::string request_words(std::string_view line) {
  line.remove_prefix(std::min(line.find("event="), line.size()));
  const std::string_view event = line.substr(0, line.find(' '));
  if (event == wire::event_field(wire::Event::request)) {
    FieldsByName fields = fields_by_name(line);
    const bool has_key = fields.contains("key");
    return fmt::format(
        "request from {} over {}: {}{}{}", fields["from"], in_capitals(fields["transport"]),
        fields.contains("verb") ? in_capitals(fields["verb"]) : std::string{fields["method"]},
        has_key ? " " : "", fields["key"]);
  }
  if (event == wire::event_field(wire::Event::answer)) {
    FieldsByName fields = fields_by_name(line);
    const bool has_value = names_read_of_key(fields["verb"]) && fields["result"] == "ok";
    return fmt::format("answer    to {} over {}: {}", fields["to"],
                       in_capitals(fields["transport"]),
                       has_value ? fmt::format("VALUE, {} bytes", fields["bytes"])
                                 : in_capitals(fields["result"]));
  }
  if (event == wire::event_field(wire::Event::malformed)) {
    FieldsByName fields = fields_by_name(line);
    return fmt::format("request from {} over {}: malformed, {} bytes", fields["from"],
                       in_capitals(fields["transport"]), fields["bytes"]);
  }
  if (event == wire::event_field(wire::Event::rpc_dropped) && line.ends_with(" malformed=yes")) {
    return fmt::format("request from {} over RPC: malformed", fields_by_name(line)["from"]);
  }
  return {};
}

/// "19:49:05.876" of "2026-12-31T19:49:05.876921Z …".
std::string_view time_of_day_in(std::string_view line) {
  constexpr std::size_t time_bytes = 12;
  return line.substr(line.find('T') + 1, time_bytes);
}

/// Opens the terminal of standard output anew. O_NONBLOCK on the inherited descriptor would also
/// change it for the shell. After `su`, a user can open the terminal only as /dev/tty.
Descriptor open_own_terminal() {
  constexpr int flags = O_WRONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC;
  const bool controls_us = ::tcgetpgrp(STDOUT_FILENO) >= 0;
  return Descriptor{::open(controls_us ? "/dev/tty" : "/proc/self/fd/1", flags)};
}

bool is_shown_at_terminal(const std::string& log) {
  struct stat file{};
  struct stat terminal{};
  const bool has_file =
      (log == "-" ? ::fstat(STDERR_FILENO, &file) : ::stat(log.c_str(), &file)) == 0;
  return log == "/dev/tty" || (has_file && ::fstat(STDOUT_FILENO, &terminal) == 0 &&
                               S_ISCHR(file.st_mode) && file.st_rdev == terminal.st_rdev);
}

}  // namespace

void RequestScreen::show_log_lines(Instant now, std::string_view lines) {
  const MutexLock lock{mutex_};
  refill(now);
  bool takes_more = flush();
  // In a gap this reads no further line, so that it costs a loaded server next to nothing.
  while (!lines.empty() && (!is_in_gap_ || (takes_more && lines_left_ > 0))) {
    const std::string_view line = lines.substr(0, lines.find('\n'));
    lines.remove_prefix(std::min(line.size() + 1, lines.size()));
    const std::string words = request_words(line);
    if (words.empty()) {
      continue;
    }
    is_in_gap_ = !takes_more || lines_left_ == 0;
    if (is_in_gap_) {
      add(gap_notice);
    } else {
      --lines_left_;
      add(fmt::format("{} {}\n", time_of_day_in(line), escaped(words)));
    }
    takes_more = flush();
  }
}

void RequestScreen::show_text(std::string_view lines) {
  const MutexLock lock{mutex_};
  add(lines);
  flush();
}

void RequestScreen::refill(Instant now) {
  const auto seconds = std::chrono::floor<std::chrono::seconds>(now - refilled_at_);
  refilled_at_ += seconds;
  lines_left_ = std::min(
      burst_lines_max, lines_left_ + static_cast<std::size_t>(seconds.count()) * lines_per_second);
}

void RequestScreen::add(std::string_view lines) {
  unsent_ += fitted_for(terminal_.number(), lines);
}

/// False if the terminal has not taken everything. It may be stopped, full or gone.
bool RequestScreen::flush() {
  if (!unsent_.empty()) {
    const ssize_t written = ::write(terminal_.number(), unsent_.data(), unsent_.size());
    unsent_.erase(0, static_cast<std::size_t>(std::max<ssize_t>(written, 0)));
  }
  return unsent_.empty();
}

RequestDisplay::RequestDisplay(const ServerFlags& flags) {
  if (!flags.has_port_argument || ::isatty(STDOUT_FILENO) == 0 || is_shown_at_terminal(flags.log)) {
    return;
  }
  greeting_ = "The log is " + escaped(flags.log) + ". Ctrl-C stops the server.";
  Descriptor terminal = open_own_terminal();
  if (!terminal.open()) {
    greeting_ += fmt::format(" Requests can't appear here: {}", std::strerror(errno));
    return;
  }
  screen_ = std::make_shared<RequestScreen>(std::move(terminal));
  if (flags.log_level <= Level::info) {
    greeting_ += "\nEach request appears here, with its time in UTC.";
  }
}

std::function<void(std::string_view)> RequestDisplay::log_observer() const {
  if (!screen_) {
    return {};
  }
  return [screen = screen_](std::string_view lines) { screen->show_log_lines(run_now(), lines); };
}

void RequestDisplay::greet() const {
  if (screen_) {
    screen_->show_text(greeting_ + "\n");
  } else if (!greeting_.empty()) {
    print_warning({greeting_});
  }
}

}  // namespace kv::host
