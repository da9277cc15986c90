#include "tools/logs/steps/operation_scene.h"

#include <algorithm>
#include <set>
#include <utility>

#include "common/core/text/capitals.h"
#include "common/core/utf8.h"
#include "common/kv/names.h"
#include "tools/logs/files/log_lines.h"
#include "tools/logs/steps/claim_finder.h"
#include "tools/logs/steps/step_words.h"

namespace kv::logs {
namespace {

constexpr std::size_t value_bytes_max = 256;  // clients log values up to the same length

class OperationScene {
 public:
  OperationScene(const LoggedOperation& operation, const RunLog& log);

  Scene make() &&;

 private:
  Claim& add(Fact fact, const Step& step);
  void add_request(const Step& request);
  void add_connection(const Step& request);
  void add_execution(const Step& answer);
  bool is_overwritten(const Step& answer) const;
  void add_answer(const Step& answer);
  void add_work(const Step& step);
  void add_end();

  const LoggedOperation& operation_;
  const OperationSteps steps_;
  Scene scene_;
  std::string_view verb_;
  // How many of the last answers were for retries that the store recognized and did not execute
  // again.
  std::ptrdiff_t repetitions_ = 0;
};

OperationScene::OperationScene(const LoggedOperation& operation, const RunLog& log)
    : operation_(operation),
      steps_(steps_of(operation, log)),
      scene_{.at = operation.when.end,
             .phase = operation.run.phase,
             .is_leaderless = operation.run.is_leaderless,
             .title = operation.title,
             .op = operation.id,
             .asked = operation.target} {
  repetitions_ = std::ranges::count(steps_.own, Event::repetition, &Step::id);
  const Step* const request =
      steps_.call != nullptr || steps_.requests.empty() ? steps_.call : steps_.requests.front();
  if (request != nullptr) {
    verb_ = field_of(*request, "verb");
    scene_.writes = is_write_verb(verb_);
    scene_.title = scene_.title.empty() ? title_of(*request) : scene_.title;
  }
}

Claim& OperationScene::add(Fact fact, const Step& step) {
  Claim& claim = scene_.claims.emplace_back(claim_of(fact, step, Role::replica));
  claim.transport = field_of(step, "transport");
  return claim;
}

void OperationScene::add_request(const Step& request) {
  const bool is_first = &request == steps_.requests.front();
  if (is_first && scene_.phase <= 2 && field_of(request, "transport") == "rpc") {
    Claim& stub = add(Fact::stub, request);
    stub.from = 0;
    stub.text = field_of(request, "method");
  } else if (is_first && scene_.phase <= 2) {
    add_connection(request);
  }
  Claim& claim = add(is_first ? Fact::request : Fact::resend, request);
  claim.to = std::exchange(claim.from, 0);
  claim.text = field_of(request, "thread");
}

/// Adds the opening of the connection, but only if this is the connection's first request.
void OperationScene::add_connection(const Step& request) {
  const Step* before = nullptr;
  for (const Step& step : steps_.log.between({request.at - operation_lead, request.at})) {
    if (step.node == request.node &&
        (step.id == Event::connected || (step.id == Event::request && step.at < request.at)) &&
        field_of(step, "from") == field_of(request, "from")) {
      before = &step;
    }
  }
  if (before != nullptr && before->id == Event::connected) {
    Claim& claim = add(Fact::connect, *before);
    claim.to = std::exchange(claim.from, 0);
  }
}

/// Adds the step in which the server of phase 1 or 2 executed a write. If the server does not log
/// its steps, a later answer may be for a retry that was not executed, so only the first answer
/// gets this step.
void OperationScene::add_execution(const Step& answer) {
  const auto results = [this](const auto& is_counted) {
    return std::ranges::count_if(steps_.answers, [&](const Step* each) {
      return is_counted(each) && is_stores_answer(*each);
    });
  };
  const bool is_first = results([&answer](const Step* each) { return each < &answer; }) == 0;
  if (results([&answer](const Step* each) { return each >= &answer; }) <= repetitions_) {
    add(Fact::repetition, answer);
  } else if (operation_.run.logs_steps || (is_first && !operation_.was_answered)) {
    const bool has_changed = field_of(answer, "result") == "ok";
    add(!has_changed        ? Fact::read
        : verb_ == "delete" ? Fact::erase
                            : Fact::store,
        answer)
        .fate = is_overwritten(answer) ? Fate::overwritten : Fate::untold;
  }
}

/// Whether another write of the key succeeded before the client had this answer. The scene of that
/// other write then appears before this one.
bool OperationScene::is_overwritten(const Step& answer) const {
  std::set<std::string_view> later;
  const StepWindow after_answer = part_of(steps_.window, {answer.at + 1, operation_.when.end});
  for (const Step& step : after_answer) {
    if (step.node != 0 && step.id == Event::request && step.op != operation_.id &&
        is_write_verb(field_of(step, "verb")) &&
        field_of(step, "key") == field_of(*steps_.requests.front(), "key")) {
      later.insert(step.op);
    } else if (step.id == Event::repetition) {
      later.erase(step.op);
    } else if (step.node != 0 && later.contains(step.op) && field_of(step, "result") == "ok") {
      return true;
    }
  }
  return false;
}

/// Adds a server's answer. The answer is marked as received by the client only if it is the only
/// answer with the result that the client logged. If several have that result, the logs don't say
/// which of them the client got.
void OperationScene::add_answer(const Step& answer) {
  if (is_stores_answer(answer) && names_read_of_key(verb_)) {
    add(Fact::read, answer);
  } else if (is_stores_answer(answer) && scene_.writes && scene_.phase <= 2) {
    add_execution(answer);
  }
  const std::string_view result = field_of(answer, "result");
  const auto has_result = [result](const Step* step) {
    return field_of(*step, "result") == result;
  };
  Claim& claim = add(Fact::answer, answer);
  claim.to = 0;
  claim.name = names_read_of_key(verb_) && result == "ok" ? "VALUE" : in_capitals(escaped(result));
  // A client that has sent a write twice takes a refusal as UNKNOWN, and waits no longer.
  const bool is_overruled =
      steps_.end != nullptr && steps_.end->id == Event::answer && !has_result(steps_.end) &&
      field_of(*steps_.end, "result") == "unknown" && answer.node == steps_.answers.back()->node;
  claim.fate = operation_.is_abandoned || (is_overruled && is_stores_answer(answer))
                   ? Fate::abandoned
                   : Fate::untold;
  if (is_overruled && !is_stores_answer(answer)) {
    claim.text = "one copy of the write got " + std::exchange(claim.name, "UNKNOWN") +
                 ", but the client has sent another, which may take effect";
  } else if (steps_.end != nullptr && type_of(*steps_.end).kind == EventKind::message &&
             has_result(steps_.end) && std::ranges::count_if(steps_.answers, has_result) == 1 &&
             !operation_.was_answered) {
    claim.fate = Fate::received;
    claim.text = text_in(steps_.end->rest, "why");
    if (const auto value = find_field(steps_.end->rest, "value");
        value && unquoted(*value).size() <= value_bytes_max) {
      claim.value = unquoted(*value);
    }
  }
}

void OperationScene::add_work(const Step& step) {
  if (step.id == Event::work) {
    add(Fact::work, step).text = field_of(step, "thread");
  } else if (step.id == Event::lock) {
    Claim& claim = add(Fact::lock, step);
    claim.text = "shard " + text_in(step.rest, "shard") + " of " + text_in(step.rest, "shards");
    claim.fate = field_of(step, "waited") == "yes" ? Fate::waited : Fate::untold;
  }
}

/// Adds a step if the client gave up without an answer. A simulated client that gives up logs
/// `answered` with the result `unknown`, although no server said so.
void OperationScene::add_end() {
  const bool is_unknown =
      steps_.end->id == Event::answered && field_of(*steps_.end, "result") == "unknown";
  const bool was_told = std::ranges::any_of(
      steps_.answers, [](const Step* answer) { return field_of(*answer, "result") == "unknown"; });
  if (type_of(*steps_.end).kind != EventKind::message || (is_unknown && !was_told)) {
    scene_.is_usual = false;
    Claim& claim = add(Fact::gives_up, *steps_.end);
    claim.name = is_unknown                          ? "gives up"
                 : steps_.end->id == Event::not_sent ? "not done"
                                                     : steps_.end->event;
    claim.text = text_in(steps_.end->rest, "why");
  }
}

Scene OperationScene::make() && {
  scene_.has_succeeded = !steps_.answers.empty() && is_stores_answer(*steps_.answers.back());
  scene_.is_usual = scene_.has_succeeded && steps_.requests.size() == 1 &&
                    steps_.answers.back()->node == steps_.requests.front()->node;
  scene_.has_cost = scene_.phase <= 2 && !steps_.answers.empty();
  std::ranges::for_each(steps_.requests, [this](const Step* request) { add_request(*request); });
  if (!steps_.requests.empty()) {
    const Step& last = *steps_.requests.back();
    scene_.asked = last.node;
    scene_.transport = in_capitals(escaped(field_of(last, "transport")));
    std::ranges::for_each(steps_.own, [this](const Step* step) { add_work(*step); });
  }
  if (scene_.phase > 2 && !steps_.requests.empty()) {
    ClaimFinder{steps_, scene_}.add_claims();
  }
  std::ranges::for_each(steps_.answers, [this](const Step* answer) { add_answer(*answer); });
  if (steps_.end != nullptr) {
    add_end();
  }
  std::ranges::stable_sort(scene_.claims, {},
                           [](const Claim& each) { return each.shown_at.value_or(each.at); });
  find_roles(steps_.log.cluster(), scene_);
  for (const SceneRow& row : rows_of(scene_)) {
    scene_.messages += row.messages;
    scene_.resent += row.resent;
  }
  scene_.is_usual = scene_.is_usual && scene_.has_cost && scene_.resent == 0;
  return std::move(scene_);
}

}  // namespace

std::string title_of(const Step& request) {
  const std::string_view verb = field_of(request, "verb");
  std::string title = in_capitals(escaped(verb));
  for (const std::string_view name : {"key", "old", "value"}) {
    const auto field = find_field(request.rest, name);
    if (field && (name != "key" || *field != "\"\"")) {
      title += " " + as_typed(unquoted(*field));
    } else if (name == "value" ? takes_value(named<Verb>(verb).value_or(Verb::ping))
                               : name == "old" && find_field(request.rest, "old_bytes")) {
      title += " …";
    }
  }
  return title;
}

Scene scene_of(const LoggedOperation& operation, const RunLog& log) {
  return OperationScene{operation, log}.make();
}

}  // namespace kv::logs
