#include "tools/logs/steps/scene_reader.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <utility>

namespace kv::logs {
namespace {

/// A client logs an answer within this time after its server, unless its log is elsewhere by now.
constexpr Micros client_answer_timeout = 1'000'000;
/// A node that begins to skip lines so soon after an operation may lack its late answers.
constexpr Micros late_answer_time = 20'000;
constexpr Micros reading_step = 100'000;

/// "tcp 127.0.0.1:1111", "127.0.0.1:1111,127.0.0.1:1112"
std::string_view first_port_in(std::string_view addresses) {
  addresses = addresses.substr(0, addresses.find(','));
  addresses.remove_prefix(addresses.rfind(':') + 1);
  return addresses.substr(0, addresses.find_first_not_of("0123456789"));
}

Scene sentence_at(Scene::Kind kind, Micros at, std::string title) {
  return {.kind = kind, .at = at, .title = std::move(title)};
}

}  // namespace

void SceneReader::add(std::string_view line) {
  if (const auto at = time_.read(line)) {
    lines_.push_back({*at, std::string{line}});
  }
}

std::vector<Scene> SceneReader::take(Micros now) {
  const Micros until = now - delay;
  std::ranges::stable_sort(lines_, {}, &TimedLine::at);
  is_under_load_ =
      std::ranges::count_if(lines_, [](const TimedLine& line) {
        return !line.is_taken && line.text.find(" event=request ") != std::string::npos;
      }) > waiting_requests_max;
  for (TimedLine& line : lines_) {
    if (line.at <= until && !std::exchange(line.is_taken, true)) {
      read(line);
    }
  }
  close_due(until);
  if (std::optional<Scene> side = side_.take(until)) {
    add_scene(std::move(*side));
  }
  if (hidden_ > 0 && until - noticed_at_ >= notice_interval) {
    noticed_at_ = until;
    add_scene(sentence_at(Scene::Kind::notice, std::min(until, operations_ran_until_),
                          fmt::format("this is a sample: {} more logged operations are not shown",
                                      std::exchange(hidden_, 0))));
  }
  drop_old(until);
  std::ranges::stable_sort(scenes_, {}, &Scene::at);
  const auto held = std::ranges::lower_bound(scenes_, side_.open_since(), {}, &Scene::at);
  std::vector<Scene> scenes{std::make_move_iterator(scenes_.begin()),
                            std::make_move_iterator(held)};
  scenes_.erase(scenes_.begin(), held);
  return scenes;
}

std::vector<Scene> SceneReader::finish() {
  const auto last = std::ranges::max_element(lines_, {}, &TimedLine::at);
  const Micros end = last == lines_.end() ? std::max(noticed_at_, operations_ran_until_) : last->at;
  return take(end + std::max(answer_timeout, notice_interval) + delay);
}

void SceneReader::drop_old(Micros until) {
  Micros oldest = until;
  for (const auto& [id, each] : open_) {
    oldest = std::min(oldest, each.operation.when.begin);
  }
  oldest -= operation_lead;
  auto kept = std::ranges::lower_bound(lines_, oldest, {}, &TimedLine::at);
  if (static_cast<std::size_t>(lines_.end() - kept) > lines_max) {
    kept = lines_.end() - lines_max;
    miss({oldest, kept->at});
  }
  lines_.erase(lines_.begin(), kept);
  std::erase_if(gaps_, [oldest](const Gap& gap) { return gap.when.end < oldest; });
}

// --- lines ---------------------------------------------------------------------------------------

void SceneReader::read(const TimedLine& line) {
  const std::string_view fields = fields_of(line.text);
  const std::string_view id = find_field(fields, "op").value_or("");
  const LineHead head = head_of(fields);
  if (head.author != Author::client) {
    run_.see(head, fields);
  }
  if (head.event == "receive" || head.event == "sync") {
    return;
  }
  const Step step = step_of(line.at, fields);
  if (std::optional<Scene> side = side_.take(step.at)) {
    add_scene(std::move(*side));
  }
  if (step.author == Author::client) {
    return read_client(step, id);
  }
  if (step.event == "cluster_stopping" || step.event == "cluster_started") {
    is_stopping_ = step.event == "cluster_stopping";
  }
  if (step.author == Author::server) {
    read_server(step, id);
  } else if (step.event == "replica_ended" || field_of(step, "fault") == "pause") {
    // That node logs no end of its gaps.
    end_gaps(static_cast<std::uint32_t>(number_in(step, "on")), {}, step.at);
  }
  if (id.empty() && step.event != "send") {
    tell_news(step);
  }
}

void SceneReader::read_client(const Step& step, std::string_view id) {
  if (step.event == "start" || step.event == "moved") {
    const auto node =
        nodes_by_port_.find(first_port_in(field_of(step, step.event == "start" ? "server" : "to")));
    if (node != nodes_by_port_.end() && targets_.size() < open_max) {
      targets_[step.who] = node->second;
    }
  } else if (step.event == "stop") {
    targets_.erase(step.who);
  }
  const Duty duty = type_of(step).duty;
  const auto target = targets_.find(step.who);
  if (duty == Duty::request && target != targets_.end()) {
    if (Open* const opened = open(id, step.at)) {
      opened->has_client = true;
      opened->operation.target = target->second;
    }
  } else if (duty == Duty::answer) {
    const auto found = open_.find(id);
    if (found != open_.end() && found->second.asked == 0 && step.event == "answer") {
      open_.erase(found);  // its server has skipped its lines, or is of another run
    } else {
      close(std::string{id}, step.at);
    }
  }
}

void SceneReader::read_server(const Step& step, std::string_view id) {
  const std::string_view verb = field_of(step, "verb");
  const Duty duty = type_of(step).duty;
  if (duty == Duty::request && !verb.empty() && verb != "watch") {  // a watch only waits
    if (Open* const opened = open(id, step.at)) {
      opened->asked = step.node;
      opened->due = step.at + answer_timeout;
    }
  } else if (const auto found = open_.find(id); duty == Duty::answer && found != open_.end()) {
    found->second.operation.when.end = step.at;
    found->second.due = step.at + client_answer_timeout;
    if (!found->second.has_client) {
      close(std::string{id}, step.at);
    }
  } else if (const auto failed = uncertain_.find(id);
             duty == Duty::applies && failed != uncertain_.end()) {
    add_scene(sentence_at(Scene::Kind::notice, step.at,
                          failed->second + " takes effect now, although its client has no OK"));
    uncertain_.erase(failed);
  } else if (step.event == "send") {
    const std::optional<LoggedMessage> message = message_of(step);
    const bool operation_runs = !open_.empty() || step.at <= operations_ran_until_ + delay ||
                                has_gap(0, {step.at - delay, step.at});
    // Without a leader, ballots are idle traffic unless an operation waits for them.
    if (message && !is_stopping_ &&
        !(run_.is_leaderless &&
          words_for(step.phase, message->name).topic == StepTopic::election)) {
      side_.add(*message, operation_runs);
    }
  } else {
    read_addresses(step);
    read_gap(step);
  }
}

void SceneReader::read_addresses(const Step& step) {
  if (step.event == "stopped") {
    std::erase_if(nodes_by_port_, [&step](const auto& each) { return each.second == step.node; });
  } else if (step.event == "listening" || step.event == "ready") {
    const std::string addresses =
        step.event == "ready" ? unquoted(field_of(step, "at")) : step.rest;
    for (const std::string_view door : {"tcp", "udp", "rpc"}) {
      if (const auto port = first_port_in(find_field(addresses, door).value_or(""));
          !port.empty()) {
        nodes_by_port_[std::string{port}] = step.node;
      }
    }
  }
}

void SceneReader::read_gap(const Step& step) {
  const std::string level{field_of(step, "of")};
  if (step.event == "skips_lines") {
    gaps_.push_back({{step.at, INT64_MAX}, step.node, level});
    announce_sample(step.at);
  }
  if (step.event == "skipped_lines" || step.event == "started") {
    end_gaps(step.node, level, step.at - static_cast<Micros>(number_in(step, "quiet_us")));
  }
}

/// An empty `level`: of all levels.
void SceneReader::end_gaps(std::uint32_t node, const std::string& level, Micros at) {
  for (Gap& gap : gaps_) {
    if (gap.node == node && gap.when.end == INT64_MAX && (level.empty() || gap.level == level)) {
      gap.when.end = at;
    }
  }
}

void SceneReader::tell_news(const Step& step) {
  for (FaultSentence& sentence : faults_.tell(step)) {
    const bool is_of_role = step.event == "role_died" || step.event == "role_born";
    if (std::optional<Scene> side = is_of_role ? std::nullopt : side_.take(INT64_MAX)) {
      add_scene(std::move(*side));  // what follows the fault is another scene
    }
    Scene scene = sentence_at(is_of_role ? Scene::Kind::role : Scene::Kind::fault, step.at,
                              std::move(sentence.fact));
    scene.postscript = sentence.advice.empty() ? "" : ": " + sentence.advice;
    add_scene(std::move(scene));
    if (!is_of_role) {  // roles fail all the time
      side_.forget();
    }
  }
  if (type_of(step).duty == Duty::leads && !is_stopping_ && !run_.is_leaderless) {
    Scene scene =
        sentence_at(Scene::Kind::leader, step.at, fmt::format("node {} is the leader", step.node));
    scene.postscript = fmt::format(", in {} {}", step.phase == 4 ? "ballot" : "term", step.round);
    scene.lead = step.node;
    side_.forget();
    add_scene(std::move(scene));
  }
}

// --- operations ----------------------------------------------------------------------------------

SceneReader::Open* SceneReader::open(std::string_view id, Micros at) {
  if (id.empty() || (open_.size() >= open_max && !open_.contains(id))) {
    return nullptr;
  }
  const Open first{.operation = {.id = std::string{id}, .when = {at, at}},
                   .due = at + answer_timeout};
  return &open_.try_emplace(std::string{id}, first).first->second;
}

void SceneReader::close(const std::string& id, Micros at) {
  auto closed = open_.extract(id);
  if (closed.empty()) {
    return;
  }
  LoggedOperation& operation = closed.mapped().operation;
  operation.when.end = at;
  operation.run = run_;
  const Interval before{operation.when.begin - pause_least, operation.when.begin};
  if (operations_ran_until_ < before.begin && !has_gap(0, before)) {
    shown_until_ = 0;
  }
  operations_ran_until_ = std::max(operations_ran_until_, at);
  if (!show(closed.mapped())) {
    count_hidden(at);
  }
}

void SceneReader::close_due(Micros now) {
  std::vector<std::pair<Micros, std::string>> due;
  for (const auto& [id, each] : open_) {
    if (each.due <= now) {
      const Interval& when = each.operation.when;
      due.emplace_back(when.end > when.begin ? when.end : each.due, id);
    }
  }
  std::ranges::sort(due);
  for (const auto& [at, id] : due) {
    close(id, at);
  }
}

/// Node 0: any node.
bool SceneReader::has_gap(std::uint32_t node, const Interval& when) const {
  return std::ranges::any_of(gaps_, [&](const Gap& gap) {
    return (node == 0 || gap.node == 0 || gap.node == node) && gap.when.begin <= when.end &&
           gap.when.end >= when.begin;
  });
}

/// False if too many were shown, or if lines of it may be missing.
bool SceneReader::show(const Open& closed) {
  const Interval& when = closed.operation.when;
  const std::int64_t burst = is_under_load_ ? load_operations_max : burst_operations_max;
  shown_until_ = std::max(shown_until_, when.end - burst * operation_interval);
  const Interval with_late{when.begin, when.end + late_answer_time};
  if (shown_until_ + operation_interval > when.end ||
      (closed.asked != 0 && has_gap(closed.asked, with_late))) {
    return false;
  }
  shown_until_ += operation_interval;
  Scene scene =
      scene_of(closed.operation, part_of(lines_, {when.begin - operation_lead, when.end + delay}));
  const bool needs_others = run_.phase > 2 && (scene.lead != 0 || !scene.has_cost);
  if (needs_others && has_gap(scene.lead, with_late)) {
    return false;
  }
  if (scene.writes && !scene.has_succeeded && uncertain_.size() < open_max) {
    uncertain_[closed.operation.id] = scene.title;
  }
  add_scene(std::move(scene));
  return true;
}

void SceneReader::count_hidden(Micros at) {
  announce_sample(at);
  ++hidden_;
}

void SceneReader::announce_sample(Micros at) {
  if (hidden_ == 0 && at - noticed_at_ >= 2 * notice_interval) {
    noticed_at_ = at;
    add_scene(sentence_at(Scene::Kind::notice, at,
                          "many operations: from here on you see a sample of them"));
  }
}

void SceneReader::add_scene(Scene scene) {
  scene.phase = run_.phase;
  scenes_.push_back(std::move(scene));
}

Result<> read_scenes(const std::vector<std::string>& files,
                     const std::function<void(const Scene&)>& take) {
  std::vector<TimedLine> lines;
  TimeReader time;
  FileTally tally;
  const auto keep = [&](std::string_view line) {
    if (const auto at = time.read(line); at && tally.bytes <= finished_log_bytes_max) {
      lines.push_back({*at, std::string{line}});
    }
  };
  for (const std::string& file : files) {
    if (Result<> read = read_log_lines(file, keep, tally); !read) {
      return read;
    }
    if (tally.bytes > finished_log_bytes_max) {
      return Error{fmt::format("the logs have more than {} MiB: name a folder with fewer",
                               finished_log_bytes_max >> 20)};
    }
  }
  std::ranges::stable_sort(lines, {}, &TimedLine::at);
  SceneReader reader;
  Micros taken_at = 0;
  for (const TimedLine& line : lines) {
    if (line.at - taken_at >= reading_step) {
      std::ranges::for_each(reader.take(line.at), take);
      taken_at = line.at;
    }
    reader.add(line.text);
  }
  std::ranges::for_each(reader.finish(), take);
  return {};
}

}  // namespace kv::logs
