#include "tools/cluster/narrator.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <poll.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <climits>
#include <filesystem>
#include <utility>

#include "common/os/clock.h"
#include "common/os/disk/private_file.h"
#include "common/os/process/standard_output.h"
#include "tools/cluster/by_hand.h"
#include "tools/cluster/run_advice.h"
#include "tools/cluster/run_files.h"
#include "tools/logs/files/log_files.h"
#include "tools/logs/model/clock_steps.h"
#include "tools/logs/steps/server_text.h"

namespace kv::cluster {
namespace {

constexpr std::size_t warnings_max = 100;

logs::Micros wall_micros() {
  return host::wall_now().time_since_epoch().count();
}

std::uintmax_t size_or_zero(const std::string& path) {
  std::error_code missing;
  const std::uintmax_t size = std::filesystem::file_size(path, missing);
  return missing ? 0 : size;
}

struct NewLines {
  std::string text;
  bool skips = false;  // older ones
};

/// The whole lines that follow `seen_bytes`, which moves behind them.
NewLines new_lines_of(const std::string& path, std::uintmax_t& seen_bytes) {
  const std::uintmax_t size = size_or_zero(path);
  if (size < seen_bytes) {  // it was rotated
    seen_bytes = 0;
  }
  if (size == seen_bytes) {
    return {};
  }
  const bool skips = size - seen_bytes > Narrator::read_bytes_max;
  seen_bytes = skips ? size - Narrator::read_bytes_max : seen_bytes;
  std::string text(size - seen_bytes, '\0');
  // Not a stream: a replica that starts meanwhile would inherit its descriptor.
  const host::Descriptor file{::open(path.c_str(), O_RDONLY | O_CLOEXEC)};
  const ssize_t bytes =
      ::pread(file.number(), text.data(), text.size(), static_cast<off_t>(seen_bytes));
  text.resize(static_cast<std::size_t>(std::max<ssize_t>(bytes, 0)));  // the next poll tries again
  text.resize(text.rfind('\n') + 1);                                   // 0 if there is no line end
  seen_bytes += text.size();
  return {skips ? text.substr(text.find('\n') + 1) : std::move(text), skips};
}

/// A terminal or pipe that nobody reads must not keep the cluster from stopping. A pipe that polls
/// as writable takes PIPE_BUF bytes at once.
void print_if_writable(std::string_view text) {
  while (!text.empty()) {
    const std::string_view line = text.substr(0, text.find('\n') + 1);
    text.remove_prefix(line.size());
    pollfd output{.fd = STDOUT_FILENO, .events = POLLOUT};
    if (::poll(&output, 1, 0) != 1 ||
        ::write(STDOUT_FILENO, line.data(), std::min<std::size_t>(line.size(), PIPE_BUF)) < 0) {
      return;
    }
  }
}

/// The logs of the cluster and its servers, with their rotated parts. The run's folder can also
/// have the logs of other servers, and those that a person has kept from earlier runs.
std::vector<std::string> server_logs_of(const Plan& plan) {
  namespace fs = std::filesystem;
  std::vector<std::string> own{cluster_log_file(plan)};
  for (std::uint32_t node = 1; node <= replicas_max; ++node) {
    own.push_back(log_file(plan, {node}));
  }
  std::error_code unknown;
  const auto began = fs::last_write_time(fs::path{plan.dir} / by_hand_mark, unknown);
  std::vector<std::string> files = logs::logs_in(fs::path{own.front()}.parent_path());
  std::erase_if(files, [&](const std::string& file) {
    return !std::ranges::contains(own, file) && fs::last_write_time(file, unknown) < began;
  });
  return files;
}

}  // namespace

Narrator::Narrator(const Plan& plan)
    : dir_(plan.dir),
      clients_(plan),
      steps_{fmt::format("{}/{}", dir_, logs::steps_file_name)},
      client_log_{fmt::format("{}/{}", dir_, client_log_name)} {
  read_at_ = wall_micros();
  for (std::uint32_t node = 1; node <= replicas_max; ++node) {
    follow(log_file(plan, {node}));
    follow(error_file(plan, {node})).error_output_of = {node};
  }
  follow(cluster_log_file(plan));
  for (const std::string_view path : logs::default_client_logs) {
    follow(fmt::format("logs/{}", path)).is_of_clients = true;
  }
}

Narrator::~Narrator() {
  {
    const MutexLock lock{mutex_};
    is_ending_ = true;
  }
  ends_.notify_all();
  if (thread_.joinable()) {
    thread_.join();
  }
}

void Narrator::start() {
  thread_ = std::thread{[this] { run(); }};
}

Narrator::File& Narrator::follow(const std::string& path) {
  return files_[path] = {.seen_bytes = size_or_zero(path)};
}

void Narrator::run() {
  open(steps_);
  open(client_log_);
  keep(steps_, size_or_zero(steps_.path) > 0 ? "\n" : "");  // a run that continues
  for (bool is_last = false; !is_last;) {
    {
      MutexLock lock{mutex_};
      is_last = ends_.wait_for(lock, poll_interval,
                               [this]() QUINTET_REQUIRES(mutex_) { return is_ending_; });
    }
    read_files();
    for (const logs::Scene& scene : is_last ? reader_.finish() : reader_.take(read_at_)) {
      print(scene);
      keep(steps_, steps_text_.of(scene));
    }
    keep_clients_lines(read_at_ + (is_last ? OwnClients::first_line_timeout : 0));
    if (!is_last) {
      print_warnings(read_at_ - logs::SceneReader::delay);
    }
  }
  print_end();
}

void Narrator::print_end() {
  std::string text = "\nThe run has ended.";
  text += size_or_zero(steps_.path) == 0 ? "\n" : " Its steps are in " + steps_.path + ".\n";
  if (size_or_zero(client_log_.path) > 0) {
    text += "The lines of its clients are in " + client_log_.path + ".\n";
  }
  if (missing_clients_ > missing_clients_named_max) {
    text += fmt::format("{} clients have logged elsewhere.\n", missing_clients_);
  }
  print_if_writable(host::fitted_for(STDOUT_FILENO, text));
}

void Narrator::read_files() {
  const logs::Micros before = std::exchange(read_at_, wall_micros());
  if (read_at_ < before) {
    const std::string sentence = logs::set_back_text({read_at_, before});
    warn(sentence + ", so steps may be out of order or missing");
    keep(steps_, "Warning: " + sentence + ",\nso steps may be out of order or missing.\n\n");
  }
  for (auto& [path, file] : files_) {
    const NewLines lines = new_lines_of(path, file.seen_bytes);
    if (lines.skips) {
      reader_.miss({before - logs::SceneReader::delay, read_at_});
    }
    for (std::string_view rest = lines.text; !rest.empty();) {
      const std::string_view line = rest.substr(0, rest.find('\n'));
      rest.remove_prefix(line.size() + 1);
      if (file.error_output_of == NodeId{}) {
        reader_.add(line);
        file.is_of_clients ? clients_.add_client_line(line)
                           : clients_.add_server_line(line, read_at_);
      } else if (warnings_.size() < warnings_max) {
        warnings_.push_back({read_at_, file.error_output_of, std::string{line}});
      }
    }
  }
}

void Narrator::keep_clients_lines(logs::Micros until) {
  keep(client_log_, clients_.take_lines());
  for (const std::string& name : clients_.take_missing(until)) {
    if (++missing_clients_ <= missing_clients_named_max) {
      warn(
          fmt::format("client {} logs elsewhere, so {} lacks its lines. Start clients in the "
                      "folder of this run's terminal, with their default log",
                      name, client_log_.path));
    }
  }
  if (clients_.has_operation() && !std::exchange(is_used_, true)) {
    if (const Result<> marked = mark_as_used(dir_); !marked) {
      warn(marked.error().message);
    }
  }
}

void Narrator::print_warnings(logs::Micros until) {
  for (; !warnings_.empty() && warnings_.front().at <= until; warnings_.pop_front()) {
    const Warning& warning = warnings_.front();
    std::string sentence = reader_.faults().describe_warning(warning.node.value, warning.line);
    if (!sentence.empty()) {
      print({.kind = logs::Scene::Kind::warning, .at = warning.at, .title = std::move(sentence)});
    }
  }
}

/// An empty line stands around each scene with rows.
void Narrator::print(logs::Scene scene) {
  if (scene.kind == logs::Scene::Kind::warning) {
    scene.title = without_operators_advice(scene.title);
  }
  const bool has_rows = scene.has_rows();
  const bool needs_gap = std::exchange(last_had_rows_, has_rows) || has_rows;
  print_if_writable((needs_gap ? "\n" : "") +
                    terminal_text(scene, host::window_columns(STDOUT_FILENO)));
}

void Narrator::warn(std::string sentence) {
  print({.kind = logs::Scene::Kind::warning, .at = wall_micros(), .title = std::move(sentence)});
}

void Narrator::open(Output& output) {
  if (Result<host::Descriptor> file = host::open_private_file(output.path)) {
    output.file = std::move(*file);
  } else {
    warn(file.error().message);
  }
}

void Narrator::keep(Output& output, const std::string& text) {
  if (output.file.open() && !text.empty() &&
      ::write(output.file.number(), text.data(), text.size()) != std::ssize(text)) {
    output.file.close();
    warn(output.path + " cannot be written, so it ends here");
  }
}

Result<> remove_server_text(const Plan& plan) {
  const std::string path = fmt::format("{}/{}", plan.dir, logs::server_file_name);
  std::error_code failure;
  std::filesystem::remove(path, failure);
  return failure ? Error{path + " is outdated, but stays: " + failure.message()} : Result<>{};
}

Result<> leave_server_text(const Plan& plan) {
  std::vector<std::string> files = server_logs_of(plan);
  if (std::string clients = fmt::format("{}/{}", plan.dir, client_log_name);
      size_or_zero(clients) > 0) {
    files.push_back(std::move(clients));
  }
  const std::string path = fmt::format("{}/{}", plan.dir, logs::server_file_name);
  const auto lines = logs::lines_in(files);
  if (!lines) {
    return Error{path + " is not written: " + lines.error().message};
  }
  std::string text;
  make_server_text(*lines, [&text](const std::string& line) { text += line; });
  Result<> written = host::write_private_file(path, text);
  if (written) {
    print_if_writable(
        host::fitted_for(STDOUT_FILENO, "What its servers did is in " + path + ".\n"));
  }
  return written;
}

}  // namespace kv::cluster
