#include "tools/logs/steps/operation_scene.h"

#include <algorithm>
#include <cctype>
#include <utility>
#include <vector>

#include "tools/logs/log_lines.h"
#include "tools/logs/steps/protocol_rows.h"
#include "tools/logs/steps/step_words.h"
#include "tools/logs/trace/trace.h"

namespace kv::logs {
namespace {

constexpr std::size_t shown_text_bytes_max = 32;

std::string in_capitals(std::string_view word) {
  std::string text{word};
  std::ranges::transform(text, text.begin(),
                         [](unsigned char each) { return static_cast<char>(std::toupper(each)); });
  return text;
}

/// A key or value as it was typed. One with unprintable bytes keeps its quotes and escapes.
std::string as_typed(std::string_view field) {
  if (field.size() > 2 && field.starts_with('"') && field.find('\\') == std::string_view::npos) {
    field = field.substr(1, field.size() - 2);
  }
  if (field.size() <= shown_text_bytes_max) {
    return std::string{field};
  }
  std::size_t end = shown_text_bytes_max;
  while (end > 0 && (static_cast<unsigned char>(field[end]) & 0xc0) == 0x80) {  // within a letter
    --end;
  }
  return std::string{field.substr(0, end)} + "…";
}

/// Whether the store has executed the operation.
bool has_found(std::string_view result) {
  return result == "ok" || result == "not_found" || result == "conflict";
}

bool is_step_of(const Step& step, Author author, Duty duty) {
  return step.author == author && type_of(step).duty == duty;
}

/// A request without an ID has a name only in its `request` and `answer`.
bool lacks_id(const TimedLine& line) {
  const std::string_view fields = fields_of(line.text);
  const LineHead head = head_of(fields);
  const EventType* const type = declared_event(head.author, head.phase, head.event, fields);
  if (head.author != Author::server || type == nullptr) {
    return false;
  }
  const bool is_hop = type->kind == EventKind::message && type->duty == Duty::none &&
                      (type->sender == OtherEnd::from || type->receiver == OtherEnd::to);
  return (type->duty == Duty::begins || is_hop) && !find_field(fields, "op");
}

std::vector<Step> traced(const LoggedOperation& operation,
                         const std::vector<std::string_view>& lines) {
  Traces traces{{operation.id}, operation.run.phase};
  traces.take(lines);
  std::vector<Step> steps = traces.steps_of(operation.id);
  std::erase_if(steps, [&operation](const Step& step) {  // of an earlier request with this ID
    const bool can_precede = step.node == 0 && type_of(step).duty != Duty::answer;
    return !can_precede && step.at < operation.when.begin;
  });
  return steps;
}

/// The steps of a request without an ID are those without one, if no other request ran meanwhile.
std::vector<Step> steps_in(const LoggedOperation& operation, LogWindow window) {
  std::vector<std::string_view> lines(window.size());
  std::ranges::transform(window, lines.begin(), &TimedLine::text);
  std::vector<Step> steps = traced(operation, lines);
  const bool has_id = std::ranges::any_of(steps, [](const Step& step) {
    const Duty duty = type_of(step).duty;
    return step.node == 0 ? step.author == Author::client
                          : duty != Duty::request && duty != Duty::answer && !concerns_all(duty);
  });
  const LogWindow meanwhile = part_of(window, operation.when);
  const auto ends = std::ranges::count_if(meanwhile, [](const TimedLine& line) {
    const std::string_view event = head_of(fields_of(line.text)).event;
    return event == "request" || event == "answer";
  });
  if (has_id || ends > 2) {
    return steps;
  }
  std::vector<std::string> adopted;
  adopted.reserve(meanwhile.size());
  for (const TimedLine& line : meanwhile) {
    if (lacks_id(line)) {
      const auto place = static_cast<std::size_t>(&line - window.data());
      lines[place] = adopted.emplace_back(line.text + " op=" + operation.id);
    }
  }
  return adopted.empty() ? steps : traced(operation, lines);
}

class OperationScene {
 public:
  OperationScene(const LoggedOperation& operation, LogWindow window)
      : lines_{.id = operation.id,
               .steps = steps_in(operation, window),
               .host = host_lines_in(window),
               .at_server = operation.when,
               .run = operation.run},
        scene_{.at = operation.when.end,
               .phase = operation.run.phase,
               .title = {},
               .asked = operation.target} {}

  Scene make() &&;

 private:
  const Step* last_step(Author author, Duty duty) const;
  void read_request();
  SceneRow& add(std::string_view key, const Step& step, NodeSet from, NodeSet to = {});
  void add_request(const Step& request);
  void add_connection(const Step& request);
  void add_answer(const Step& answer, const Step* at_client);
  void add_step(const Step& step);

  OperationLines lines_;
  Scene scene_;
  std::string verb_;
  std::uint32_t requests_ = 0;
};

const Step* OperationScene::last_step(Author author, Duty duty) const {
  const auto found = std::find_if(lines_.steps.rbegin(), lines_.steps.rend(),
                                  [&](const Step& step) { return is_step_of(step, author, duty); });
  return found == lines_.steps.rend() ? nullptr : &*found;
}

void OperationScene::read_request() {
  const Step* const at_server = last_step(Author::server, Duty::request);
  const Step* const at_client = last_step(Author::client, Duty::request);
  const Step* const request = at_client != nullptr ? at_client : at_server;
  if (request == nullptr) {
    return;
  }
  verb_ = field_of(*request, field_of(*request, "verb").empty() ? "method" : "verb");
  scene_.writes = is_write_verb(verb_);
  scene_.title = in_capitals(verb_);
  for (const std::string_view name : {"key", "old", "value"}) {
    if (const std::string_view text = field_of(*request, name); !text.empty()) {
      scene_.title += " " + as_typed(text);
    }
  }
  if ((verb_ == "put" || verb_ == "cas") && field_of(*request, "value").empty()) {
    scene_.title += " …";
  }
  if (at_server != nullptr) {
    scene_.asked = at_server->node;
    scene_.transport = in_capitals(field_of(*at_server, "transport"));
  }
}

SceneRow& OperationScene::add(std::string_view key, const Step& step, NodeSet from, NodeSet to) {
  SceneRow& row = scene_.rows.emplace_back(row_for(scene_.phase, key));
  row.at = step.at;
  row.from = std::move(from);
  row.to = std::move(to);
  return row;
}

/// Phases 3 to 5 show a request only if it is a retry: their lesson is behind it.
void OperationScene::add_request(const Step& request) {
  const std::string transport{field_of(request, "transport")};
  if (++requests_ > 1) {
    scene_.is_usual = false;
    add("resend", request, {0}, {request.node});
    return;
  }
  if (scene_.phase > 2) {
    return;
  }
  if (transport == "rpc") {
    add("stub", request, {0}).facts = field_of(request, "method");
  } else {
    add_connection(request);
  }
  add(transport + "_request", request, {0}, {request.node}).facts = field_of(request, "thread");
}

/// Only for the first request of a connection.
void OperationScene::add_connection(const Step& request) {
  const Step* before = nullptr;
  for (const Step& step : lines_.host.connections) {
    if (field_of(step, "from") == field_of(request, "from") &&
        (step.at < request.at || (step.at == request.at && step.event == "connected"))) {
      before = &step;
    }
  }
  if (before != nullptr && before->event == "connected") {
    add("connect", *before, {0}, {request.node});
  }
}

void OperationScene::add_answer(const Step& answer, const Step* at_client) {
  const std::string_view result = field_of(answer, "result");
  const bool has_changed = scene_.writes && result == "ok";
  if (has_found(result) && (scene_.writes ? scene_.phase <= 2 : verb_ == "get")) {
    add(!has_changed ? "read" : verb_ == "delete" ? "erase" : "store", answer, {answer.node});
  }
  const std::string key = std::string{field_of(answer, "transport")} + "_answer";
  SceneRow& row = add(scene_.phase <= 2 ? key : "answer", answer, {answer.node}, {0});
  row.name = verb_ == "get" && result == "ok" ? "VALUE" : in_capitals(result);
  if (at_client == nullptr || field_of(*at_client, "result") != result) {
    row.name += row.name == "VALUE" ? " …" : "";
    return;
  }
  if (const std::string_view value = field_of(*at_client, "value"); !value.empty()) {
    row.name += " " + as_typed(value);
  }
  if (const std::string_view why = field_of(*at_client, "why"); !why.empty()) {
    row.remark = unquoted(why);
  }
}

void OperationScene::add_step(const Step& step) {
  const Step* const at_client = last_step(Author::client, Duty::answer);
  if (is_step_of(step, Author::server, Duty::request)) {
    add_request(step);
  } else if (is_step_of(step, Author::server, Duty::answer)) {
    add_answer(step, at_client);
  } else if (&step == at_client && type_of(step).kind != EventKind::message) {
    scene_.is_usual = false;
    SceneRow& row = add(step.event, step, {0});
    row.name = step.event == "not_sent" ? "not done" : row.name;
    row.remark = unquoted(field_of(step, "why"));
  } else if (step.event == "work") {
    add("work", step, {step.node}).facts = field_of(step, "thread");
  } else if (step.event == "lock") {
    add("lock", step, {step.node}).facts = "shard " + std::string{field_of(step, "shard")} +
                                           " of " + std::string{field_of(step, "shards")};
  }
}

Scene OperationScene::make() && {
  read_request();
  const Step* const answer = last_step(Author::server, Duty::answer);
  scene_.is_usual = answer != nullptr && has_found(field_of(*answer, "result"));
  scene_.has_succeeded = scene_.is_usual;
  scene_.is_leaderless = lines_.run.is_leaderless;
  scene_.has_cost = scene_.phase <= 2 && answer != nullptr;
  const auto request = std::ranges::find_if(lines_.steps, [](const Step& step) {
    return is_step_of(step, Author::server, Duty::request);
  });
  scene_.first_asked = request == lines_.steps.end() ? 0 : request->node;
  if (scene_.phase > 2 && scene_.first_asked != 0 && (scene_.writes || verb_ == "get")) {
    lines_.at_server = {request->at, answer == nullptr ? lines_.at_server.end : answer->at};
    add_protocol_rows(lines_, scene_);
  }
  for (const Step& step : lines_.steps) {
    add_step(step);
  }
  std::ranges::stable_sort(scene_.rows, {}, &SceneRow::at);
  for (SceneRow& row : std::exchange(scene_.rows, {})) {
    scene_.messages += row.messages;
    add_row(scene_.rows, std::move(row));
  }
  scene_.is_usual = scene_.is_usual && scene_.has_cost &&
                    std::ranges::none_of(scene_.rows, [](const auto& row) { return row.resent; });
  return std::move(scene_);
}

}  // namespace

bool is_write_verb(std::string_view verb) {
  return verb == "put" || verb == "delete" || verb == "cas" || verb == "batch" || verb == "update";
}

Scene scene_of(const LoggedOperation& operation, LogWindow lines) {
  return OperationScene{operation, lines}.make();
}

}  // namespace kv::logs
