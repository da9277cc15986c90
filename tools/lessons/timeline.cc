#include "tools/lessons/timeline.h"

#include <algorithm>
#include <map>
#include <set>
#include <tuple>
#include <utility>

#include "tools/lessons/replica_states.h"
#include "tools/logs/steps/scene_text.h"
#include "tools/logs/steps/step_words.h"

namespace kv::lessons {
namespace {

using logs::Fact;

bool is_with_client(Fact fact) {
  return fact == Fact::request || fact == Fact::resend || fact == Fact::answer ||
         fact == Fact::gives_up;
}

/// A scene has only the messages and decisions that belong to it. add_messages() finds all.
bool is_found_in_log(Fact fact) {
  return fact == Fact::message || fact == Fact::decision || fact == Fact::abort;
}

/// Replaces the usual remarks that don't suit a lesson: those about transports, those that assume
/// intact rules, and those that mention a later step.
std::string remark_of(const logs::Claim& claim, const std::string& usual) {
  if (claim.fact == Fact::aborts_at_last) {
    return "drop the write, and unlock the key";
  }
  if (claim.fact == Fact::store || claim.fact == Fact::read) {
    return {};
  }
  if (claim.message == logs::MessageKind::vote_granted) {
    return "a node has one vote in a term";
  }
  if (claim.fact == Fact::truncates) {
    return "in conflict with the leader's log";
  }
  const bool is_about_transport = is_with_client(claim.fact) && claim.fact != Fact::gives_up &&
                                  claim.fate != logs::Fate::abandoned;
  return is_about_transport ? "" : usual;
}

/// The order of steps that have the same time.
int rank_of(Fact fact) {
  switch (fact) {
    case Fact::request:
    case Fact::resend:
    case Fact::silent:
      return 0;
    case Fact::decision:
    case Fact::abort:
      return 1;
    case Fact::message:
      return 3;
    case Fact::answer:
      return 4;
    default:
      return 2;
  }
}

std::string name_of(const logs::Change& change) {
  using enum logs::Change::Kind;
  const std::string role{logs::name_of(change.role)};
  switch (change.kind) {
    case up:
      return "up again";
    case down:
      return "down";
    case paused:
      return "paused";
    case resumed:
      return "resumed";
    case role_stopped:
    case role_died:
      return role + " down";
    case role_born:
      return "new " + role;
    default:
      return {};
  }
}

}  // namespace

bool has_fields(std::string_view line, std::string_view fields) {
  for (logs::Field field; logs::next_field(fields, field);) {
    if (logs::find_field(logs::fields_of(line), field.name) != field.value) {
      return false;
    }
  }
  return true;
}

std::vector<logs::Micros> section_bounds(const Lesson& lesson, const LessonRun& run) {
  std::vector<logs::Micros> bounds;
  for (const Section& section : lesson.sections) {
    const auto cue = std::ranges::find_if(run.lines, [&](const logs::TimedLine& line) {
      return (bounds.empty() || line.at > bounds.back()) && has_fields(line.text, section.cue);
    });
    if (cue == run.lines.end()) {
      break;
    }
    bounds.push_back(cue->at);
  }
  bounds.push_back(INT64_MAX);
  return bounds;
}

Timeline::Timeline(const LessonRun& run, std::uint32_t phase)
    : run_(run), common_{.phase = phase, .title = {}} {
  // In a scene of messages, each row names its slot or index. Phase 3's rows need no such name.
  common_.kind = phase > 3 ? logs::Scene::Kind::messages : logs::Scene::Kind::operation;
  read_scenes(run.lines, logs::SceneReader{/*free_lines=*/SIZE_MAX},
              [this](const logs::Scene& scene) { add_scene(scene); });
  add_messages();
  std::ranges::stable_sort(rows_, {},
                           [](const NamedRow& each) { return std::pair{each.row.at, each.rank}; });
}

void Timeline::add_scene(const logs::Scene& scene) {
  common_.is_leaderless = scene.is_leaderless;
  if (std::string name = scene.change ? name_of(*scene.change) : ""; !name.empty()) {
    rows_.push_back({"fault",
                     rank_of(Fact::failed),
                     {.at = scene.at, .from = {scene.change->node}, .name = name}});
  }
  for (const logs::Claim& claim : scene.has_rows() ? scene.claims : std::vector<logs::Claim>{}) {
    if (!is_found_in_log(claim.fact)) {
      add_claim(claim, scene.kind == logs::Scene::Kind::operation ? &scene : nullptr);
    }
  }
}

/// A leader's decision covers all slots or entries since its last one.
void Timeline::add_decisions(logs::RunLog& log) {
  std::map<std::uint32_t, std::uint64_t> decided;  // by leader
  for (const logs::Step& step : log.take_until(INT64_MAX)) {
    log.observe(step);
    if (step.duty == logs::Duty::leads) {
      decided[step.node] = number_in(step, step.phase == 4 ? "chosen" : "commit");
    } else if (step.duty == logs::Duty::decides) {
      const bool aborts = field_of(step, "decision") == "abort";
      logs::Claim claim = claim_of(aborts ? Fact::abort : Fact::decision, step, logs::Role::leader);
      claim.last = indexes_in(step).last;
      claim.first = std::exchange(decided[step.node], claim.last) + 1;
      add_claim(claim);
    }
  }
}

/// A repeated message gets one row. A lost message gets a row of its own.
void Timeline::add_messages() {
  logs::RunLog log;
  for (const logs::TimedLine& line : run_.lines) {
    log.add(line.text);
  }
  add_decisions(log);
  std::set<
      std::tuple<std::uint32_t, std::uint32_t, logs::MessageKind, std::string_view, std::uint64_t>>
      seen;
  for (const logs::Message& each : messages_in(log.between({0, INT64_MAX}))) {
    logs::Claim claim = claim_of(log.message_with_reason(*each.line).value_or(each));
    claim.fate = each.arrived_at ? logs::Fate::untold : logs::Fate::lost;
    const bool is_news =
        each.topic != logs::StepTopic::idle && each.kind != logs::MessageKind::inquire &&
        (each.round.empty() ||
         !seen.contains({each.from, each.to, each.kind, each.round, each.indexes.last}));
    if (is_news || !each.arrived_at) {
      add_claim(claim);
    }
    if (each.arrived_at) {
      seen.emplace(each.from, each.to, each.kind, each.round, each.indexes.last);
    }
  }
}

/// Operations overlap, so a row of a client, or of phases 1 and 2, names its operation.
void Timeline::add_claim(const logs::Claim& claim, const logs::Scene* operation) {
  logs::Scene scene = common_;
  scene.claims = {claim};
  logs::SceneRow row = rows_of(scene).front();
  if (claim.fact == Fact::decision && claim.first < claim.last) {  // "slot 3" becomes "slot 2 to 3"
    row.facts.insert(row.facts.find(' '), " " + std::to_string(claim.first) + " to");
  }
  row.messages = 0;
  row.is_late = false;
  if (operation != nullptr && (is_with_client(claim.fact) || common_.phase <= 2)) {
    const bool has_id =
        common_.phase == 1 && (claim.fact == Fact::request || claim.fact == Fact::resend);
    const std::string own = has_id                       ? "ID " + operation->op
                            : is_with_client(claim.fact) ? ""
                                                         : row.facts;
    row.facts = (claim.fact == Fact::answer ? "to " : "") + operation->title +
                (own.empty() ? "" : ", " + own);
  }
  row.remark = remark_of(claim, row.remark);
  name_values(claim, row);
  std::string name = is_with_client(claim.fact)       ? "client"
                     : claim.fate == logs::Fate::lost ? "lost " + row.name
                                                      : row.name;
  const int rank = rank_of(claim.fact) + (claim.fate == logs::Fate::lost ? 1 : 0);
  rows_.push_back({std::move(name), rank, std::move(row)});
}

/// A log line has no values, but the sender's own log has them. Its own acceptor gets a proposal a
/// moment after the line, and may refuse it. So an accept's value comes from the message.
void Timeline::name_values(const logs::Claim& claim, logs::SceneRow& row) const {
  using enum logs::MessageKind;
  constexpr logs::Micros moment = 1000;
  const auto proposal = run_.proposals.find(claim.number);
  const std::string entries =
      claim.message == accept && proposal != run_.proposals.end()
          ? proposal->second
          : entries_text(run_, claim.from, claim.at + moment, claim.first, claim.last);
  if (claim.message == promise && claim.fate != logs::Fate::lost) {
    const std::string accepted = open_entries_text(run_, claim.from, claim.at);
    row.remark.clear();
    row.facts = accepted.empty() ? "it reports no value" : "it has accepted " + accepted;
  } else if ((claim.message == append_entries || claim.message == accept ||
              claim.fact == Fact::adopts) &&
             claim.fate != logs::Fate::lost && !entries.empty()) {
    row.remark.clear();
    row.facts = row.facts.substr(0, row.facts.find(',')) + ": " + entries;
  }
}

std::string Timeline::text_of(logs::Micros begin, logs::Micros end,
                              const std::vector<std::string>& names) const {
  std::vector<logs::SceneRow> rows;
  std::set<std::tuple<std::string_view, logs::NodeSet, logs::NodeSet>> lost;  // each stands once
  std::vector<logs::SceneRow> last;  // a step joins no earlier row, since that would reorder them
  for (const auto& [name, rank, row] : rows_) {
    if (row.at >= begin && row.at < end && std::ranges::contains(names, name) &&
        (!name.starts_with("lost ") || lost.emplace(name, row.from, row.to).second)) {
      add_row(last, row);
    }
    if (last.size() > 1) {
      rows.push_back(std::move(last.front()));
      last.erase(last.begin());
    }
  }
  rows.append_range(last);
  return logs::rows_text(rows, common_.phase, columns_max);
}

}  // namespace kv::lessons
