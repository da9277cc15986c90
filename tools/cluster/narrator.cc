#include "tools/cluster/narrator.h"

#include <fmt/format.h>
#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <climits>
#include <ctime>
#include <filesystem>
#include <fstream>

#include "tools/logs/log_lines.h"

namespace kv::cluster {
namespace {

/// For fields without quotes that stand before any text of a client.
std::string_view bare_field(std::string_view line, std::string_view key) {
  const std::size_t at = line.find(key);
  if (at == std::string_view::npos) {
    return {};
  }
  line.remove_prefix(at + key.size());
  return line.substr(0, line.find(' '));
}

std::uintmax_t size_or_zero(const std::string& path) {
  std::error_code missing;
  const std::uintmax_t size = std::filesystem::file_size(path, missing);
  return missing ? 0 : size;
}

/// The whole lines that follow `seen_bytes`, which moves behind them.
std::string new_lines_of(const std::string& path, std::uintmax_t& seen_bytes) {
  const std::uintmax_t size = size_or_zero(path);
  if (size < seen_bytes) {  // it was rotated
    seen_bytes = 0;
  }
  if (size == seen_bytes) {
    return {};
  }
  std::string text(std::min<std::uintmax_t>(size - seen_bytes, Narrator::read_bytes_max), '\0');
  std::ifstream file{path, std::ios::binary};
  file.seekg(static_cast<std::streamoff>(seen_bytes));
  file.read(text.data(), static_cast<std::streamsize>(text.size()));
  text.resize(static_cast<std::size_t>(file.gcount()));
  const std::size_t whole_bytes = text.rfind('\n') + 1;  // 0 if there is no line end
  const bool too_long = whole_bytes == 0 && text.size() == Narrator::read_bytes_max;
  seen_bytes += too_long ? text.size() : whole_bytes;
  text.resize(whole_bytes);
  return text;
}

/// The links between the replicas run on this thread, so a pipe that nobody reads must not stop it.
/// A pipe that polls as writable takes PIPE_BUF bytes at once.
void tell_if_there_is_room(const std::string& sentence) {
  const std::time_t now = std::time(nullptr);
  std::tm local{};
  ::localtime_r(&now, &local);
  const std::string line = fmt::format("{:02}:{:02}:{:02} {:.{}}\n", local.tm_hour, local.tm_min,
                                       local.tm_sec, sentence, PIPE_BUF / 8);
  pollfd output{.fd = STDOUT_FILENO, .events = POLLOUT};
  if (::poll(&output, 1, 0) == 1) {
    [[maybe_unused]] const ssize_t told = ::write(STDOUT_FILENO, line.data(), line.size());
  }
}

}  // namespace

std::string sentence_for(std::string_view log_line) {
  const auto field = [log_line](std::string_view key) { return bare_field(log_line, key); };
  const std::string_view event = field(" event=");
  if (event == "leader") {
    const std::string_view ballot = field(" ballot=");
    return fmt::format("node {} is the leader, in {} {}", field(" node="),
                       ballot.empty() ? "term" : "ballot",
                       ballot.empty() ? field(" term=") : ballot);
  }
  return {};
}

Narrator::Narrator(sockets::EventLoop& loop, const Plan& plan) : poll_(loop, [this] { poll(); }) {
  follow(cluster_log_file(plan));
  for (std::uint32_t node = 1; node <= replicas_max; ++node) {
    follow(log_file(plan, {node}));
    follow(error_file(plan, {node}), {node});
  }
}

void Narrator::start() {
  poll_.arm(poll_interval);
}

void Narrator::follow(const std::string& path, NodeId error_output_of) {
  files_[path] = {.seen_bytes = size_or_zero(path), .error_output_of = error_output_of};
}

void Narrator::poll() {
  std::vector<logs::Step> steps;
  std::vector<std::pair<NodeId, std::string>> warnings;
  logs::TimeReader time;
  for (auto& [path, file] : files_) {
    const std::string text = new_lines_of(path, file.seen_bytes);
    for (std::string_view rest = text; !rest.empty();) {
      const std::string_view line = rest.substr(0, rest.find('\n'));
      rest.remove_prefix(line.size() + 1);
      if (file.error_output_of != NodeId{}) {
        warnings.emplace_back(file.error_output_of, line);
      } else if (const auto at = time.read(line); at && bare_field(line, " op=").empty()) {
        steps.push_back(logs::step_of(*at, logs::fields_of(line)));
        if (const std::string sentence = sentence_for(line); !sentence.empty()) {
          tell_if_there_is_room(sentence);
        }
      }
    }
  }
  std::ranges::stable_sort(steps, {}, &logs::Step::at);
  for (const logs::Step& step : steps) {
    for (const auto& [fact, advice] : faults_.tell(step)) {
      tell_if_there_is_room(advice.empty() ? fact : fmt::format("{}: {}", fact, advice));
    }
  }
  for (const auto& [node, line] : warnings) {
    if (const std::string sentence = faults_.tell_warning(node.value, line); !sentence.empty()) {
      tell_if_there_is_room(sentence);
    }
  }
  poll_.arm(poll_interval);
}

}  // namespace kv::cluster
