#include "tools/logs/steps/side_scenes.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace kv::logs {
namespace {

std::string title_of_topic(StepTopic topic) {
  return topic == StepTopic::election   ? "an election"
         : topic == StepTopic::members  ? "the replicas agree on who is a member"
         : topic == StepTopic::catch_up ? "a replica catches up"
                                        : "between the replicas";
}

}  // namespace

bool SideScenes::is_copy(const LoggedMessage& message) {
  std::string content;
  for (const std::string_view name : {"txns", "slot", "first", "match", "ballot", "term", "pre"}) {
    content += field_of(message.line, name);
    content += ' ';
  }
  if (content.find_first_not_of(' ') == std::string::npos) {
    return false;  // its line does not tell
  }
  if (sent_.size() >= remembered_max) {
    sent_.clear();
  }
  const auto [known, is_new] = sent_.try_emplace(
      fmt::format("{} {} {} {}", message.from, message.to, message.name, content), 0);
  const Micros before = std::exchange(known->second, message.sent_at());
  return !is_new && message.sent_at() - before < copy_within;
}

void SideScenes::add(const LoggedMessage& message, bool operation_runs) {
  const StepTopic topic = words_for(message.line.phase, message.name).topic;
  if (topic == StepTopic::idle || is_copy(message) ||
      (topic == StepTopic::operation && operation_runs)) {
    return;
  }
  if (!open_) {
    if (message.name == "appended") {  // the reply to a heartbeat has this name too
      return;
    }
    open_ = {.kind = Scene::Kind::messages,
             .at = message.sent_at(),
             .phase = message.line.phase,
             .title = {}};
    topic_ = StepTopic::other;
  }
  last_at_ = message.sent_at();
  topic_ = topic == StepTopic::operation ? topic_ : std::min(topic_, topic);
  SceneRow row = row_for(message);
  row.round.clear();
  row.messages = 0;  // it has no cost, and no copies
  if (message.name == "accepted") {
    row.facts = "slot " + std::string{field_of(message.line, "last")};
  } else if (message.name == "appended" && row.name == message.name) {
    row.facts = "index " + std::string{field_of(message.line, "match")};
  }
  if (open_->rows.size() < rows_max) {
    add_row(open_->rows, std::move(row));
  }
}

std::optional<Scene> SideScenes::take(Micros now) {
  if (!open_ || (now - last_at_ < silence_least && now - open_->at < length_max)) {
    return std::nullopt;
  }
  std::optional<Scene> scene = std::exchange(open_, std::nullopt);
  scene->title = title_of_topic(topic_);
  if (topic_ == StepTopic::election) {  // candidates of Paxos also catch up
    std::erase_if(scene->rows, [&scene](const SceneRow& row) {
      return words_for(scene->phase, row.name).topic == StepTopic::catch_up;
    });
  }
  if (topic_ == StepTopic::other && scene->at - shown_at_ >= repetition_interval) {
    forget();
  }
  const std::size_t known = names_shown_.size();
  for (const SceneRow& row : scene->rows) {
    names_shown_.insert(row.name);
  }
  if (names_shown_.size() == known) {
    return std::nullopt;
  }
  shown_at_ = scene->at;
  return scene;
}

}  // namespace kv::logs
