#include "tools/judge/programs.h"

#include <event2/buffer.h>
#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <utility>

#include "common/os/clock.h"
#include "common/wire/logfmt.h"
#include "tools/judge/diagnosis/json_break.h"
#include "tools/judge/excerpt.h"
#include "tools/judge/names.h"

namespace kv::judge {
namespace {

namespace fs = std::filesystem;
using cluster::ReplicaProcess;
using maelstrom::byte_order_mark;

std::int64_t seconds_of(Duration duration) {
  return std::chrono::duration_cast<std::chrono::seconds>(duration).count();
}

/// Turns "signal 11" into "signal 11 (Segmentation fault)".
std::string with_signal_name(const std::string& how) {
  const auto signal = how.starts_with(wire::words::signal_prefix)
                          ? wire::integer_of<int>(std::string_view{how}.substr(how.find(' ') + 1))
                          : std::nullopt;
  return signal ? fmt::format("{} ({})", how, ::strsignal(*signal)) : how;
}

}  // namespace

Programs::Programs(host::EventLoop& loop, host::ProcessGuard& guard, host::Log& log,
                   cluster::FaultyLinks& links, Options options, Events events)
    : loop_(loop),
      log_(log),
      links_(links),
      options_(std::move(options)),
      events_(std::move(events)),
      nodes_(options_.nodes),
      rules_(options_.nodes) {
  for (const NodeId id : Programs::members()) {
    Node& node = of(id);
    node.id = id;
    node.errors = {options_.dir + "/" + node_name(id) + ".err", error_bytes_max};
    node.process = std::make_unique<ReplicaProcess>(
        loop, guard,
        ReplicaProcess::Events{
            .ready = {},
            .ended = [this, &node](const ReplicaProcess::End& end) { on_end(node, end); },
            .output = [this, &node](std::string_view bytes) { on_output(node, bytes); }});
  }
}

Programs::~Programs() = default;

std::vector<NodeId> Programs::members() const {
  return first_nodes(options_.nodes);
}

std::string Programs::data_folder(NodeId node) const {
  return options_.dir + "/data/" + node_name(node);
}

void Programs::log_event(Level level, std::string_view fields) {
  log_.write(level, fields);
}

void Programs::fail(std::string why) {
  if (!std::exchange(has_failed_, true)) {
    events_.failed({std::move(why)});
  }
}

// --- starts and ends -----------------------------------------------------------------------------

void Programs::restart(NodeId id, Done done) {
  Node& node = of(id);
  node.when_ready = std::move(done);
  node.starts_again = node.process->state() != ReplicaProcess::State::down;
  if (node.starts_again) {
    node.process->kill();
  } else {
    start(node);
  }
}

void Programs::start(Node& node) {
  node.starts_again = node.is_ready = false;
  node.partial.clear();
  node.lines = 0;
  node.errors.restart();
  if (const Result<> launched = launch(node); !launched) {
    has_failed_to_launch_ = true;
    return fail(node_name(node.id) + " did not start: " + launched.error().message);
  }
  events_.started(node.id);
  boost::json::array names;
  for (const NodeId each : members()) {
    names.emplace_back(node_name(each));
  }
  give(node.id, maelstrom::format_message({.src = client_name(0),
                                           .dest = node_name(node.id),
                                           .body = {{"type", "init"},
                                                    {"msg_id", 1},
                                                    {"node_id", node_name(node.id)},
                                                    {"node_ids", std::move(names)}}})
                    .insert(1, R"("id":0,)"));
  node.waits_since = host::run_now();
}

Result<> Programs::launch(Node& node) {
  std::error_code failure;
  fs::create_directories(data_folder(node.id), failure);
  if (failure) {
    return Error{data_folder(node.id) + ": " + failure.message()};
  }
  int ends[2];
  if (::pipe2(ends, O_CLOEXEC) != 0) {
    return Error{std::string{"cannot make a pipe for its standard input: "} + std::strerror(errno)};
  }
  const host::Descriptor its_end{ends[0]};
  evutil_make_socket_nonblocking(ends[1]);
  node.input.reset(bufferevent_socket_new(loop_.base(), ends[1], BEV_OPT_CLOSE_ON_FREE));
  check(node.input != nullptr);
  return node.process->start(
      {.program = options_.program,
       .arguments = options_.arguments,
       .error_file = node.errors.path(),
       .input = its_end.number(),
       .environment = {"QUINTET_DATA=" + fs::absolute(data_folder(node.id), failure).string()}});
}

void Programs::on_ready(Node& node) {
  node.is_ready = true;
  log_event(Level::info,
            wire::LogFields{}.add(wire::Event::replica_ready).add("on", node.id.value).text());
  if (const Done done = std::exchange(node.when_ready, {})) {
    done({});
  }
}

bool Programs::are_ready() const {
  return std::ranges::all_of(nodes_, [](const Node& node) {
    return node.process->is_ending() ? !node.starts_again : node.is_ready;
  });
}

void Programs::on_end(Node& node, const ReplicaProcess::End& end) {
  node.input.reset();
  log_event(end.was_asked ? Level::info : Level::error,
            wire::LogFields{}
                .add(wire::Event::replica_ended)
                .add("on", node.id.value)
                .add("how", end.how)
                .add("asked", end.was_asked ? "yes" : "no")
                .text());
  if (!end.was_asked) {
    if (has_failed_) {
      return;  // remarks() will report this node's stack traces
    }
    const std::string traces = node.errors.traces_text(node_name(node.id), reported_reasons_);
    return fail(fmt::format("{} has crashed with {}. {}{}{}", node_name(node.id),
                            with_signal_name(end.how), output_so_far(node), traces,
                            node.errors.last_words_text()));
  }
  if (node.starts_again) {
    start(node);
  }
}

Result<> Programs::kill(NodeId id) {
  Node& node = of(id);
  node.starts_again = false;
  if (const Done done = std::exchange(node.when_ready, {})) {
    done(Error{node_name(id) + " was killed"});
  }
  return node.process->kill()
             ? Result<>{}
             : Error{node_name(id) + " can't be killed, because it is down already"};
}

Result<> Programs::pause(NodeId id) {
  return of(id).process->pause() ? Result<>{} : Error{node_name(id) + " does not run"};
}

Result<> Programs::resume(NodeId id) {
  Node& node = of(id);
  if (!node.process->resume()) {
    return Error{node_name(id) + " is not paused"};
  }
  node.waits_since = node.is_ready ? never : host::run_now();
  return {};
}

Result<> Programs::wipe(NodeId node) {
  events_.wiped();
  std::error_code failure;
  fs::remove_all(data_folder(node), failure);
  return failure ? Error{data_folder(node) + ": " + failure.message()} : Result<>{};
}

// --- input and output ----------------------------------------------------------------------------

bool Programs::give(NodeId id, std::string_view line) {
  Node& node = of(id);
  if (node.process->is_ending() ||
      evbuffer_get_length(bufferevent_get_output(node.input.get())) > input_bytes_max) {
    return false;
  }
  node.waits_since = std::min(node.waits_since, host::run_now());
  return bufferevent_write(node.input.get(), line.data(), line.size()) == 0 &&
         bufferevent_write(node.input.get(), "\n", 1) == 0;
}

void Programs::on_output(Node& node, std::string_view bytes) {
  if (const Instant now = host::run_now(); now - node.second_began >= std::chrono::seconds{1}) {
    node.second_began = now;
    node.lines_in_second = node.bytes_in_second = 0;
  }
  node.bytes_in_second += bytes.size();
  while (!has_failed_ && !bytes.empty()) {
    const std::size_t end = bytes.find('\n');
    node.partial.append(bytes.substr(0, end));
    if (node.partial.size() > line_bytes_max) {
      return fail(
          fmt::format("{} floods: line {} of its output has more than {} MiB, which is the limit "
                      "for one message: {}{}",
                      node_name(node.id), node.lines + 1, line_bytes_max >> 20,
                      excerpt_of(node.partial), keep_bad_line(node.partial)));
    }
    if (end == std::string_view::npos) {
      return;
    }
    bytes.remove_prefix(end + 1);
    const std::string line = std::exchange(node.partial, {});
    node.last_line = excerpt_of(line);
    ++node.lines;
    if (const Result<> taken = take_line(node, line); !taken) {
      return fail(fmt::format("line {} of {}'s output {}: {}{}{}", node.lines, node_name(node.id),
                              taken.error().message, node.last_line, json_break_text(line),
                              keep_bad_line(line)));
    }
  }
}

Result<> Programs::take_line(Node& node, std::string_view line) {
  if (++node.lines_in_second > lines_a_second_max || node.bytes_in_second > bytes_a_second_max) {
    return Error{fmt::format("is part of a flood (more than {} lines or {} MiB in a second)",
                             lines_a_second_max, bytes_a_second_max >> 20)};
  }
  const MaelstromRules::Line printed{node.id, node.lines, line};
  line.remove_prefix(line.starts_with(byte_order_mark) ? byte_order_mark.size() : 0);
  const std::size_t begin = line.find_first_not_of(" \t\r");
  if (begin == std::string_view::npos) {
    rules_.check_line(printed, nullptr);
    return {};
  }
  line = line.substr(begin, line.find_last_not_of(" \t\r") + 1 - begin);
  const Result<maelstrom::Message> message = maelstrom::parse_message(line);
  if (!message) {
    return Error{message.error().message +
                 (line.starts_with('{') ? "" : " (logs belong on standard error)")};
  }
  if (!node.is_ready && message->dest == client_name(0)) {
    if (message->type() != "init_ok") {
      return Error{"should be init_ok, the answer to the judge's init message"};
    }
    on_ready(node);
  }
  node.waits_since = node.is_ready ? never : node.waits_since;
  Result<> taken = events_.printed(node.id, *message, line);
  if (taken) {
    rules_.check_line(printed, &*message);
  }
  return taken;
}

void Programs::watch(Instant now) {
  for (Node& node : nodes_) {
    node.errors.watch();
    if (node.is_ready && options_.may_be_silent) {
      continue;
    }
    const Duration limit = node.is_ready ? silence_max : init_timeout;
    if (!has_failed_ && node.process->state() == ReplicaProcess::State::ready &&
        node.waits_since < now - limit) {
      fail(fmt::format("{} hangs: it has {} for {} s. {}", node_name(node.id),
                       node.is_ready
                           ? "received messages, but written no message to standard output,"
                           : "not answered init",
                       seconds_of(limit), output_so_far(node)));
    }
  }
}

std::string Programs::remarks() {
  std::string traces;
  for (Node& node : nodes_) {
    traces += node.errors.traces_text(node_name(node.id), reported_reasons_);
  }
  return (traces.empty() ? "" : traces.substr(1) + "\n") + rules_.report();
}

/// Saves the line in bad_line_file. Returns '\n' and a sentence that names the file.
std::string Programs::keep_bad_line(std::string_view line) const {
  const std::string path = fmt::format("{}/{}", options_.dir, bad_line_file);
  std::ofstream file{path, std::ios::binary};
  file << line << '\n' << std::flush;
  return file ? "\nThe whole line is in " + path : "\n" + path + " cannot be written.";
}

void Programs::excuse_silence(Duration time) {
  for (Node& node : nodes_) {
    if (node.is_ready && node.waits_since != never) {
      node.waits_since += time;
    }
  }
}

void Programs::excuse_stall(Duration time) {
  for (Node& node : nodes_) {
    if (node.waits_since != never) {
      node.waits_since += time;
    }
  }
}

std::string Programs::output_so_far(const Node& node) const {
  if (!node.partial.empty()) {
    return fmt::format("Line {} of its output has no line end: {}{}", node.lines + 1,
                       excerpt_of(node.partial), keep_bad_line(node.partial));
  }
  if (node.lines > 0) {
    return fmt::format("Its output ends with line {}: {}", node.lines, node.last_line);
  }
  return node.process->is_ending() ? "It ended before it printed anything to standard output."
                                   : "Line 1 of its output is missing: either the program starts "
                                     "too slowly, or it does not flush after each line.";
}

}  // namespace kv::judge
