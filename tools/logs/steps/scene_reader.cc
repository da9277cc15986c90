#include "tools/logs/steps/scene_reader.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <utility>

#include "tools/logs/files/log_lines.h"
#include "tools/logs/files/seen_lines.h"
#include "tools/logs/model/clock_steps.h"
#include "tools/logs/steps/claim_finder.h"
#include "tools/logs/steps/step_words.h"

namespace kv::logs {
namespace {

/// After a server's answer, the reader waits this long for the client to log that answer. The
/// client's line may never come, for example if the client now logs to another file.
constexpr Micros client_answer_timeout = 1'000'000;
/// An operation is not shown if a node's log has a gap this soon after it, because the gap may hide
/// late answers to the operation.
constexpr Micros late_answer_time = 20'000;
constexpr Micros reading_step = 100'000;

/// Returns "1111" for "tcp 127.0.0.1:1111" and for "127.0.0.1:1111,127.0.0.1:1112".
std::string_view first_port_in(std::string_view addresses) {
  addresses = addresses.substr(0, addresses.find(','));
  addresses.remove_prefix(addresses.rfind(':') + 1);
  return addresses.substr(0, addresses.find_first_not_of("0123456789"));
}

Scene notice_at(Micros at, std::string title) {
  return {.kind = Scene::Kind::notice, .at = at, .title = std::move(title)};
}

/// A rate limit that allows `burst` events at once, and then one in each `operation_interval`.
/// Returns whether an event at `at` is allowed. `until` is the limit's state: each allowed event
/// advances it by one interval.
bool passes_rate_limit(Micros& until, Micros at, std::int64_t burst) {
  until = std::max(until, at - burst * SceneReader::operation_interval);
  const bool fits = until + SceneReader::operation_interval <= at;
  until += fits ? SceneReader::operation_interval : 0;
  return fits;
}

}  // namespace

std::vector<Scene> SceneReader::take(Micros now) {
  const Micros until = now - delay;
  is_under_load_ =
      std::ranges::count(log_.waiting(), Event::request, &Step::id) > waiting_requests_max;
  for (const Step& step : log_.take_until(until)) {
    read(step);
  }
  close_due(until);
  take_side_scene(until);
  if (hidden_ + hidden_drops_ > 0 && until - noticed_at_ >= notice_interval) {
    noticed_at_ = until;
    const bool has_operations = hidden_ > 0;
    add_scene(notice_at(std::min(until, has_operations ? operations_ran_until_ : read_until_),
                        fmt::format("this is a sample: {} more {} are not shown",
                                    std::exchange(has_operations ? hidden_ : hidden_drops_, 0),
                                    has_operations ? "logged operations" : "dropped packets")));
  }
  Micros oldest = until;
  for (const auto& [id, each] : open_) {
    oldest = std::min(oldest, each.operation.when.begin);
  }
  log_.forget_before(oldest - operation_lead);
  for (Scene& scene : scenes_) {
    if (scene.catches_up) {
      put_below_its_writes(scene, until);
    }
  }
  std::ranges::stable_sort(scenes_, {}, &Scene::at);
  const auto held =
      std::ranges::lower_bound(scenes_, std::min(side_.open_since(), until + 1), {}, &Scene::at);
  std::vector<Scene> scenes{std::make_move_iterator(scenes_.begin()),
                            std::make_move_iterator(held)};
  scenes_.erase(scenes_.begin(), held);
  return scenes;
}

std::vector<Scene> SceneReader::finish() {
  Micros end = std::max(noticed_at_, read_until_);
  for (const Step& step : log_.waiting()) {
    end = std::max(end, step.at);
  }
  std::vector<Scene> scenes = take(end + std::max(answer_timeout, notice_interval) + delay);
  for (Scene& summary : faults_.sum_up(INT64_MAX)) {
    summary.at = end;
    scenes.push_back(std::move(summary));
  }
  return scenes;
}

// --- steps ---------------------------------------------------------------------------------------

void SceneReader::read(const Step& step) {
  read_until_ = step.at;
  take_side_scene(step.at);
  if (step.author == Author::client) {
    return read_client(step);
  }
  if (step.author == Author::server && !log_.cluster().is_stopping()) {
    // In Paxos without a leader, an `adopt` line at a node with a waiting client gets no side
    // scene, because the scene of that client's operation shows it.
    if (step.id != Event::adopt || !log_.facts().is_leaderless || !is_asked(step.node)) {
      side_.add(step, log_, operation_runs(step.at));
    }
  }
  report_changes(step);
  if (step.author == Author::server) {
    read_server(step);
  }
}

void SceneReader::read_client(const Step& step) {
  if (step.id == Event::start || step.id == Event::moved) {
    const auto node = nodes_by_port_.find(
        first_port_in(field_of(step, step.id == Event::start ? "server" : "to")));
    if (node != nodes_by_port_.end() && targets_.size() < open_max) {
      targets_[step.who] = node->second;
    }
  } else if (step.id == Event::stop) {
    targets_.erase(step.who);
  }
  const auto target = targets_.find(step.who);
  if (target == targets_.end() && !log_.facts().is_simulated && step.duty != Duty::answer) {
    // We don't know this client's node: the client either talks to another cluster, or started
    // before this run. Keep its request until a line of one of our servers names the same ID.
    if (step.duty == Duty::request && unassigned_requests_.size() < open_max) {
      unassigned_requests_.emplace(step.op, step);
    }
    return;
  }
  if (Open* const opened = step.duty == Duty::request ? open(step) : nullptr) {
    opened->has_client = true;
    opened->operation.target = target == targets_.end() ? 0 : target->second;
  } else if (step.duty == Duty::answer) {
    unassigned_requests_.erase(step.op);
    const auto found = open_.find(step.op);
    if (found != open_.end() && found->second.asked == 0 && step.id == Event::answer) {
      // No server of this run has logged the request, so there are no steps to show.
      open_.erase(found);
    }
    close(step.op, step.at);
    if (const auto known = known_.find(step.op); known != known_.end()) {
      known->second.has_ended = true;
    }
  } else if (step.id == Event::malformed || step.id == Event::unsolicited) {
    report_dropped(step);
  }
}

void SceneReader::read_server(const Step& step) {
  if (const std::string note = note_of(step); !note.empty()) {
    add_scene({.kind = Scene::Kind::warning,
               .at = step.at,
               .title = fmt::format("node {} {}", step.node, note)});
  }
  if (step.duty == Duty::request) {
    read_request(step);
  } else if (step.duty == Duty::answer || step.duty == Duty::applies) {
    read_execution(step);
  } else if (step.id == Event::send) {
    read_message(step);
  } else if (step.id == Event::malformed ||
             (step.id == Event::rpc_dropped && field_of(step, "malformed") == "yes")) {
    report_dropped(step);
  } else {
    read_addresses(step);
  }
  if (const auto found = open_.find(step.op); step.duty == Duty::answer && found != open_.end()) {
    found->second.operation.when.end = step.at;
    found->second.due = step.at + client_answer_timeout;
    found->second.has_result = is_stores_answer(step);
    if (!found->second.has_client) {
      close(step.op, step.at);
    }
  } else if (step.id == Event::skips_lines) {
    announce_sample(step.at);
  }
}

void SceneReader::read_request(const Step& step) {
  if (const auto asked = unassigned_requests_.extract(step.op);
      asked && targets_.size() < open_max) {
    targets_[asked.mapped().who] = step.node;
    read_client(asked.mapped());
  }
  const std::string_view verb = field_of(step, "verb");
  Open* const opened =
      verb.empty() || verb == "watch" ? nullptr : open(step);  // a watch has no steps to show
  if (opened == nullptr) {
    return;
  }
  if (opened->asked == 0 && is_write_verb(verb) && writers_.size() < open_max) {
    opened->key = field_of(step, "key");
    Writers& writers = writers_[opened->key];
    writers.overlap = writers.count++ > 0;
  }
  opened->asked = step.node;
  opened->due = step.at + answer_timeout;
  opened->operation.when.end = opened->operation.when.begin;
}

/// Reports a write that takes effect although its scene has already shown that its client got no
/// OK. In phases 1 and 2, only the server's `answer` line shows that a write was executed.
void SceneReader::read_execution(const Step& step) {
  const auto found = known_.find(step.op);
  const bool executes = step.phase <= 2
                            ? field_of(step, "result") == "ok"
                            : step.duty == Duty::applies && field_of(step, "skipped").empty();
  if (found == known_.end() || !executes || std::exchange(found->second.is_executed, true)) {
    return;
  }
  if (const Known& known = found->second; known.is_uncertain && !open_.contains(step.op)) {
    const std::string_view result = field_of(step, "result");
    Claim claim = claim_of(Fact::takes_effect, step, Role::replica);
    claim.name = step.op;
    claim.text = known.title;
    claim.fate =
        (result.empty() ? known.is_conditional : result != "ok") ? Fate::conditional : Fate::untold;
    report(Scene::Kind::notice, claim);
  }
}

void SceneReader::read_message(const Step& step) {
  const std::optional<Message> message = log_.message_with_reason(step);
  // Two kinds of messages get no side scene: the election messages of Paxos without a leader, and
  // the messages by which a replica catches up while a client waits for it. If an operation depends
  // on such messages, its own scene shows them.
  if (message && !log_.cluster().is_stopping() &&
      (message->fetcher() == 0 || !is_asked(message->fetcher())) &&
      !(log_.facts().is_leaderless && message->topic == StepTopic::election)) {
    side_.add(*message, operation_runs(step.at));
  }
}

void SceneReader::read_addresses(const Step& step) {
  if (step.id == Event::stopped) {
    std::erase_if(nodes_by_port_, [&step](const auto& each) { return each.second == step.node; });
  } else if (step.id == Event::listening || step.id == Event::ready) {
    const std::string addresses = step.id == Event::ready ? text_in(step.rest, "at") : step.rest;
    for (const std::string_view door : {"tcp", "udp", "rpc"}) {
      if (const auto port = first_port_in(find_field(addresses, door).value_or(""));
          !port.empty()) {
        nodes_by_port_[std::string{port}] = step.node;
      }
    }
  }
}

bool SceneReader::operation_runs(Micros at) const {
  return !open_.empty() || at <= operations_ran_until_ + delay || log_.has_gap(0, {at - delay, at});
}

bool SceneReader::is_asked(std::uint32_t node) const {
  return std::ranges::any_of(open_, [node](const auto& each) {
    const Interval& when = each.second.operation.when;
    return each.second.asked == node && when.end == when.begin;
  });
}

// --- sentences -----------------------------------------------------------------------------------

void SceneReader::report_changes(const Step& step) {
  const bool is_quiet = step.id == Event::send || !step.op.empty();
  const NodeSet leaders = is_quiet ? NodeSet{} : log_.cluster().leaders();
  const std::vector<Change> changes = log_.observe(step);
  // A restarted replica can begin to catch up before it is ready for clients. If the open side
  // scene has begun after the replica's start, it stays open, and "is up" goes above it.
  const Micros side_at = std::min(side_.open_since(), step.at);
  const bool goes_above =
      step.id == Event::replica_ready &&
      !std::ranges::contains(log_.between({side_at, step.at}), Event::started, &Step::id);
  for (Scene& scene : is_quiet ? std::vector<Scene>{} : faults_.describe(step, changes, log_)) {
    // A fault ends the open side scene, so that later messages appear below the fault. Single roles
    // fail too often for that, so only a role's restart ends the scene.
    if (scene.kind == Scene::Kind::fault || (scene.change && step.id == Event::role_born)) {
      take_side_scene(goes_above ? step.at : INT64_MAX);
      side_.forget();
    }
    scene.at = goes_above ? side_at : scene.at;
    scene.leaders = leaders;
    add_scene(std::move(scene));
  }
  if (step.duty == Duty::leads && !log_.cluster().is_stopping() && !log_.facts().is_leaderless) {
    // Two nodes can win at nearly the same time, and the one with the lower ballot may log it last.
    // strverscmp() compares the numbers in a ballot by their values.
    if (step.node != named_leader_ && leaders.contains(named_leader_) &&
        ::strverscmp(step.round.c_str(), named_round_.c_str()) < 0) {
      return;
    }
    named_leader_ = step.node;
    named_round_ = step.round;
    report(Scene::Kind::leader, claim_of(Fact::leads, step, Role::leader));
    scenes_.back().lead = step.node;
    scenes_.back().postscript =
        fmt::format(", in {} {}", step.phase == 4 ? "ballot" : "term", step.round);
    if (number_in(step, "adopted") > 0) {
      scenes_.back().postscript += ", and first finishes the slots of earlier ballots";
    }
    side_.forget();
  }
}

void SceneReader::report_dropped(const Step& step) {
  if (free_lines_ == 0 && !passes_rate_limit(dropped_until_, step.at, burst_operations_max)) {
    ++hidden_drops_;
    return;
  }
  Claim claim = claim_of(step.id == Event::unsolicited ? Fact::ignores : Fact::malformed, step,
                         Role::replica);
  claim.count = static_cast<std::uint32_t>(number_in(step, "bytes"));
  claim.text = text_in(step.rest, "why");
  report(Scene::Kind::notice, claim);
}

void SceneReader::report(Scene::Kind kind, const Claim& claim) {
  add_scene({.kind = kind, .at = claim.at, .title = sentence_of(claim), .claims = {claim}});
}

// --- operations ----------------------------------------------------------------------------------

SceneReader::Open* SceneReader::open(const Step& request) {
  const std::string& id = request.op;
  if (id.empty() || (open_.size() >= open_max && !open_.contains(id))) {
    return nullptr;
  }
  if (const auto old = open_.find(id); request.author == Author::client && old != open_.end() &&
                                       old->second.operation.is_abandoned) {
    close(id, request.at - 1);  // the client reuses the ID by mistake
  }
  const auto [known, is_new] = known_.try_emplace(id);
  if (is_new) {
    known_ids_.push_back(id);
  }
  if (is_new || request.author == Author::client) {
    const std::string_view verb = field_of(request, "verb");
    known->second = {.title = title_of(request),
                     .is_conditional = verb != "put" && verb != "delete",
                     .is_reused = !is_new && known->second.has_ended};
  }
  const Open first{.operation = {.id = id,
                                 .when = {request.at, request.at},
                                 .title = known->second.title,
                                 .is_reused = known->second.is_reused,
                                 .was_answered = known->second.was_answered,
                                 .is_abandoned = known->second.has_ended},
                   .due = request.at + answer_timeout};
  if (known_ids_.size() > 2 * open_max) {
    known_.erase(known_ids_.front());
    known_ids_.pop_front();
  }
  return &open_.try_emplace(id, first).first->second;
}

void SceneReader::close(const std::string& id, Micros at) {
  auto closed = open_.extract(id);
  if (closed.empty()) {
    return;
  }
  LoggedOperation& operation = closed.mapped().operation;
  Known forgotten;
  const auto found = known_.find(id);
  Known& known = found == known_.end() ? forgotten : found->second;
  known.was_answered = known.was_answered || operation.when.end > operation.when.begin;
  operation.when.end = at;
  operation.lines_until = at + delay;
  operation.run = log_.facts();
  const auto writers = writers_.find(closed.mapped().key);
  operation.is_alone = writers != writers_.end() && !writers->second.overlap;
  const Interval before{operation.when.begin - pause_min, operation.when.begin};
  if (operations_ran_until_ < before.begin && !log_.has_gap(0, before)) {
    shown_until_ = 0;
  }
  operations_ran_until_ = std::max(operations_ran_until_, at);
  if (!show(closed.mapped(), known)) {
    announce_sample(at);
    ++hidden_;
  }
  if (writers != writers_.end() && closed.mapped().has_result && --writers->second.count == 0) {
    writers_.erase(writers);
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

/// Adds the operation's scene. Returns false instead if the rate limit is reached, or if some of
/// the operation's lines may be missing.
bool SceneReader::show(Open& closed, Known& known) {
  const Interval& when = closed.operation.when;
  const Interval with_late{when.begin, when.end + late_answer_time};
  const std::int64_t burst = is_under_load_ ? load_operations_max : burst_operations_max;
  if ((closed.asked != 0 && log_.has_gap(closed.asked, with_late)) ||
      (free_lines_ == 0 && !passes_rate_limit(shown_until_, when.end, burst))) {
    return false;
  }
  free_lines_ -= std::min(free_lines_, log_.between({when.begin, when.end + delay}).size());
  Scene scene = scene_of(closed.operation, log_);
  const bool needs_others = scene.phase > 2 && (scene.lead != 0 || !scene.has_cost);
  if (needs_others && log_.has_gap(scene.lead, with_late)) {
    return false;
  }
  scene.leaders = log_.cluster().leaders();
  known.is_uncertain = scene.writes && !scene.has_succeeded && !known.is_reused;
  add_scene(std::move(scene));
  return true;
}

void SceneReader::announce_sample(Micros at) {
  if (hidden_ == 0 && at - noticed_at_ >= 2 * notice_interval) {
    noticed_at_ = at;
    add_scene(notice_at(at, "many operations: from here on you see a sample of them"));
  }
}

void SceneReader::take_side_scene(Micros now) {
  if (std::optional<Scene> side = side_.take(now)) {
    side->phase = log_.facts().phase;
    find_roles(log_.cluster(), *side);
    add_scene(std::move(*side));
  }
}

/// Moves a catch-up scene below each write that began before the scene's last message, because such
/// a write can be the reason for the catch-up. While such a write is unanswered, the scene gets a
/// time after `now`, so that take() does not return it yet.
void SceneReader::put_below_its_writes(Scene& catch_up, Micros now) const {
  const Micros last_at = catch_up.claims.back().at;
  for (const Scene& each : scenes_) {
    if (each.writes && !each.claims.empty() && each.claims.front().at <= last_at) {
      catch_up.at = std::max(catch_up.at, each.at + 1);
    }
  }
  for (const auto& [id, each] : open_) {
    if (!each.key.empty() && each.operation.when.begin <= last_at) {
      catch_up.at = std::max(catch_up.at, now + 1);
    }
  }
}

void SceneReader::add_scene(Scene scene) {
  scene.phase = log_.facts().phase;
  scene.is_leaderless = log_.facts().is_leaderless;
  scenes_.push_back(std::move(scene));
}

Result<std::vector<TimedLine>> lines_in(const std::vector<std::string>& files, Micros until) {
  std::vector<TimedLine> lines;
  SeenLines seen;  // a client's lines are also in the run's client.log, and users keep copies
  std::size_t bytes = 0;
  Micros previous = INT64_MIN;
  ClockSteps clock;
  const auto take = [&](Micros at, std::string_view line) {
    if (std::min(at, std::exchange(previous, at)) <= until && bytes <= finished_log_bytes_max &&
        !seen.again(line)) {
      bytes += line.size();
      lines.push_back({at, std::string{line}});
      clock.add(at, line, head_of(fields_of(line)));
    }
  };
  for (const std::string& file : files) {
    clock.begin_file();
    if (const Result<> read = read_timed_lines({file}, take); !read) {
      return read.error();
    }
  }
  if (bytes > finished_log_bytes_max) {
    return Error{
        fmt::format("the logs have more than {} MiB, the limit for showing a whole run: "
                    "name a folder with smaller logs",
                    finished_log_bytes_max >> 20)};
  }
  std::ranges::stable_sort(lines, {}, &TimedLine::at);
  for (const Interval& twice : clock.times_of_servers()) {
    std::ranges::lower_bound(lines, twice.begin, {}, &TimedLine::at)->set_back =
        twice.end - twice.begin;
  }
  return lines;
}

std::vector<RunLines> split_into_runs(std::span<const TimedLine> lines) {
  std::vector<RunLines> runs{{lines}};
  NodeSet running;  // 0 stands for a cluster
  for (std::size_t i = 0; i < lines.size(); ++i) {
    const LineHead head = head_of(fields_of(lines[i].text));
    const bool starts = head.id == Event::started || head.id == Event::cluster_started;
    if (starts || head.id == Event::stopped || head.id == Event::cluster_stopped) {
      running.erase(head.node);
    }
    if (starts && (running.empty() || head.node == 0) && runs.back().facts.phase != 0) {
      runs.back().lines = {runs.back().lines.begin(), lines.subspan(i).begin()};
      runs.push_back({lines.subspan(i)});
      running.clear();
    }
    if (starts) {
      running.insert(head.node);
    }
    runs.back().facts.observe(head, head.rest);
  }
  return runs;
}

void read_scenes(std::span<const TimedLine> lines, SceneReader reader,
                 const std::function<void(const Scene&)>& take) {
  Micros taken_at = 0;
  for (const TimedLine& line : lines) {
    if (line.at - taken_at >= reading_step) {
      std::ranges::for_each(reader.take(line.at), take);
      taken_at = line.at;
    }
    reader.add(line.text);
  }
  std::ranges::for_each(reader.finish(), take);
}

}  // namespace kv::logs
