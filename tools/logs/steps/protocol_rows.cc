#include "tools/logs/steps/protocol_rows.h"

#include <algorithm>
#include <iterator>
#include <set>
#include <string>
#include <utility>

#include "tools/logs/steps/step_words.h"

namespace kv::logs {
namespace {

bool is_in(const Interval& when, Micros at) {
  return at >= when.begin && at <= when.end;
}

/// Whether a message of Paxos or Raft carries this slot or index, or confirms it.
bool covers_place(const LoggedMessage& message, std::uint64_t place) {
  const auto number = [&message](std::string_view name) { return number_in(message.line, name); };
  return number("slot") == place || number("match") >= place ||
         (number("first") <= place && place <= number("last"));
}

class ProtocolRows {
 public:
  ProtocolRows(const OperationLines& lines, Scene& scene) : lines_(lines), scene_(scene) {}

  void add_write();
  void add_read();

 private:
  template <typename Fits>
  const LoggedMessage* first_message(Fits fits) const {
    const auto found = std::ranges::find_if(lines_.host.messages, fits);
    return found == lines_.host.messages.end() ? nullptr : &*found;
  }
  const Step* first_step(Duty duty, const Step& of_round) const;
  const LoggedMessage* add_hops(std::string_view event, std::string_view name);
  const LoggedMessage* add_arrival(std::string_view event, std::string_view name);
  void add_local(std::string_view key, Micros at, NodeSet nodes);
  void add_silent(NodeSet asked, const NodeSet& answered, Micros at, bool was_enough);

  void find_syncs();
  void add_sync(std::uint32_t node, const Interval& when);
  bool has_synced(std::uint32_t node, const Interval& when) const;

  void add_transaction(const Step& begin);
  void add_inquiries(const Step& begin);
  void add_round(const Step& begin, std::uint64_t place);
  SceneRow row_of_reply(const LoggedMessage& reply, const Step* decision) const;
  void add_decision(const Step& decision);
  void add_learners(std::uint64_t place);
  void add_confirmation(const Interval& when);

  const OperationLines& lines_;
  Scene& scene_;
  std::set<const Step*> syncs_;
};

/// By the same node, in the same ballot, term or transaction.
const Step* ProtocolRows::first_step(Duty duty, const Step& of_round) const {
  const auto found = std::ranges::find_if(lines_.steps, [&](const Step& step) {
    return type_of(step).duty == duty && step.node == of_round.node &&
           step.round == of_round.round && step.at >= of_round.at;
  });
  return found == lines_.steps.end() ? nullptr : &*found;
}

/// A node logs `event` just before it sends a message of this name. Returns the last one.
const LoggedMessage* ProtocolRows::add_hops(std::string_view event, std::string_view name) {
  const LoggedMessage* last = nullptr;
  for (const Step& step : lines_.steps) {
    const LoggedMessage* const hop =
        step.event != event ? nullptr : first_message([&](const LoggedMessage& each) {
          return each.name == name && each.from == step.node && each.sent_at() >= step.at &&
                 each.to == node_at(OtherEnd::to, step.rest);
        });
    if (hop != nullptr) {
      SceneRow& row = scene_.rows.emplace_back(row_for(*hop));
      row.messages = std::max(1U, static_cast<std::uint32_t>(number_in(step, "times")));
      row.resent = row.messages - 1;
      last = hop;
    }
  }
  return last;
}

/// A node logs `event` just after a message of this name has arrived. Returns the last one.
const LoggedMessage* ProtocolRows::add_arrival(std::string_view event, std::string_view name) {
  const LoggedMessage* last = nullptr;
  for (const Step& step : lines_.steps) {
    if (step.event != event) {
      continue;
    }
    const std::vector<LoggedMessage>& messages = lines_.host.messages;
    const auto found = std::find_if(messages.rbegin(), messages.rend(), [&](const auto& each) {
      return each.name == name && each.to == step.node && each.from == step.from &&
             each.arrived_at.value_or(INT64_MAX) <= step.at;
    });
    if (found != messages.rend()) {
      last = &*found;
      scene_.rows.emplace_back(row_for(*last)).at = step.at;
    }
  }
  return last;
}

void ProtocolRows::add_local(std::string_view key, Micros at, NodeSet nodes) {
  SceneRow& row = scene_.rows.emplace_back(row_for(scene_.phase, key));
  row.at = at;
  row.from = std::move(nodes);
}

void ProtocolRows::add_silent(NodeSet asked, const NodeSet& answered, Micros at, bool was_enough) {
  std::erase_if(asked, [&answered](std::uint32_t node) { return answered.contains(node); });
  if (asked.empty()) {
    return;
  }
  scene_.is_usual = false;
  add_local(scene_.phase == 3 || was_enough ? "silent" : "silent majority", at, std::move(asked));
  scene_.rows.back().role = scene_.writes ? scene_.rows.back().role : "";
}

// --- syncs ---------------------------------------------------------------------------------------

/// A step that makes a record causes its node's next sync.
void ProtocolRows::find_syncs() {
  for (const Step& step : lines_.steps) {
    const EventType& type = type_of(step);
    const bool records =
        type.kind == EventKind::sync || (scene_.phase == 3 && type.duty == Duty::applies);
    if (records && !concerns_all(type.duty)) {
      add_sync(step.node, {step.at, INT64_MAX});
    }
  }
}

/// The node's first one in that time, if it has one.
void ProtocolRows::add_sync(std::uint32_t node, const Interval& when) {
  const auto first = std::ranges::find_if(lines_.host.syncs, [&](const Step& sync) {
    return sync.node == node && is_in(when, sync.at);
  });
  if (first != lines_.host.syncs.end()) {
    syncs_.insert(&*first);
  }
}

bool ProtocolRows::has_synced(std::uint32_t node, const Interval& when) const {
  return std::ranges::any_of(
      syncs_, [&](const Step* sync) { return sync->node == node && is_in(when, sync->at); });
}

void say_on_disk(SceneRow& row) {
  row.remark = "on disk; " + row.remark;
}

// --- two-phase commit ----------------------------------------------------------------------------

void ProtocolRows::add_transaction(const Step& begin) {
  const Step* const decision = first_step(Duty::decides, begin);
  const Micros decided_at = decision == nullptr ? lines_.at_server.end : decision->at;
  NodeSet asked;
  NodeSet voters;
  Micros prepared_at = decided_at;
  for (const LoggedMessage& message : lines_.host.messages) {
    if (!is_about(message, begin.round) || message.name == "inquire") {
      continue;
    }
    SceneRow& row = scene_.rows.emplace_back(row_for(message, begin.round));
    if (message.name == "prepare") {
      asked.insert(message.to);
      prepared_at = std::min(prepared_at, row.at);
    } else if (message.name == "vote") {
      voters.insert(message.from);
    }
    if (message.name == "ack" && !has_synced(message.from, {decided_at, row.at})) {
      add_sync(message.from, {decided_at, row.at});  // of an abort that must be certain
    }
    const Micros since = message.name == "ack" ? decided_at : begin.at;
    if (message.to == begin.node && has_synced(message.from, {since, row.at})) {
      say_on_disk(row);
    }
  }
  if (!asked.empty()) {  // --presumed commit has a record before Prepare
    add_sync(begin.node, {begin.at, prepared_at});
  }
  add_inquiries(begin);
  add_silent(asked, voters, decided_at, false);
  if (decision != nullptr) {
    add_local("decision " + std::string{field_of(*decision, "decision")}, decided_at, {begin.node});
    if (has_synced(begin.node, {decided_at, INT64_MAX})) {
      say_on_disk(scene_.rows.back());
    }
  }
}

/// Each participant asks each other one, so they are one row.
void ProtocolRows::add_inquiries(const Step& begin) {
  std::vector<SceneRow> rows;
  for (const LoggedMessage& message : lines_.host.messages) {
    if (message.name == "inquire" && is_about(message, begin.round)) {
      SceneRow row = row_for(message);
      row.to.clear();
      add_row(rows, std::move(row));
    }
  }
  std::ranges::move(rows, std::back_inserter(scene_.rows));
}

// --- Paxos and Raft ------------------------------------------------------------------------------

/// The messages of one leader about the entry. Copies after the decision are catching up.
void ProtocolRows::add_round(const Step& begin, std::uint64_t place) {
  const Step* const decision = first_step(Duty::decides, begin);
  const Micros until = decision == nullptr ? lines_.at_server.end : decision->at;
  NodeSet asked;
  NodeSet answered;
  for (const LoggedMessage& message : lines_.host.messages) {
    if (message.line.round != begin.round || !covers_place(message, place)) {
      continue;
    }
    const bool asks = message.name == "accept" || message.name == "append_entries";
    const bool replies = message.name == "accepted" || message.name == "appended";
    if (asks && (asked.insert(message.to).second || message.sent_at() <= until)) {
      scene_.rows.push_back(row_for(message));
    } else if (replies && answered.insert(message.from).second) {
      scene_.rows.push_back(row_of_reply(message, decision));
    }
  }
  add_silent(asked, answered, until, decision != nullptr);
  if (decision != nullptr) {
    add_decision(*decision);
  }
}

/// Replies that the decision did not wait for stand after the client's answer.
SceneRow ProtocolRows::row_of_reply(const LoggedMessage& reply, const Step* decision) const {
  SceneRow row = row_for(reply);
  if (has_synced(reply.from, {INT64_MIN, row.at})) {
    say_on_disk(row);
  }
  if (decision == nullptr) {
    return row;
  }
  const auto heard = std::ranges::find_if(lines_.steps, [&reply](const Step& step) {
    return type_of(step).duty == Duty::agrees && step.from == reply.from && step.node == reply.to;
  });
  const bool is_late = heard == lines_.steps.end()
                           ? reply.arrived_at.value_or(INT64_MAX) > decision->at
                           : &*heard > decision;
  if (is_late) {
    row.facts = late_facts;
    row.at = std::max(row.at, lines_.at_server.end + 1);
  }
  return row;
}

void ProtocolRows::add_decision(const Step& decision) {
  add_local("decision", decision.at, {decision.node});
  NodeSet agreed;
  for (const Step* step = lines_.steps.data(); step != &decision; ++step) {
    if (type_of(*step).duty == Duty::agrees && step->node == decision.node) {
      agreed.insert(step->from);
    }
  }
  SceneRow& row = scene_.rows.back();
  if (!agreed.empty() && agreed.size() <= lines_.nodes) {
    row.facts = std::to_string(agreed.size()) + " of " + std::to_string(lines_.nodes) +
                (agreed.contains(decision.node) ? ", with itself" : "");
  }
}

/// A leader of Paxos tells the waiting replica at once. All others learn it with a message that
/// the leader sends anyway.
void ProtocolRows::add_learners(std::uint64_t place) {
  const bool waits = scene_.phase == 4 && scene_.asked != scene_.lead;
  const LoggedMessage* const news = first_message([&](const LoggedMessage& each) {
    return waits && each.to == scene_.asked && number_in(each.line, "chosen") >= place &&
           each.arrived_at.value_or(INT64_MAX) <= lines_.at_server.end;
  });
  if (news != nullptr) {
    add_local("news", news->sent_at(), {news->from});
    SceneRow& row = scene_.rows.back();
    row.to = {news->to};
    row.facts = "slot " + std::to_string(place);
    row.remark = news->name == "accept" ? "in the next accept" : row.remark;
    row.messages = field_of(news->line, "round") == "0" ? 1 : 0;
  }
  NodeSet learners;
  for (const Step& step : lines_.steps) {
    const bool knows = step.node == scene_.lead || (news != nullptr && step.node == news->to);
    if (type_of(step).duty == Duty::applies && !knows) {
      learners.insert(step.node);
    }
  }
  if (!learners.empty()) {
    add_local("apply", INT64_MAX, std::move(learners));
  }
}

void ProtocolRows::add_write() {
  find_syncs();
  add_hops("forwarded", "forward");
  std::uint64_t place = 0;
  std::set<std::pair<std::string, std::uint64_t>> rounds;
  for (const Step& step : lines_.steps) {
    const EventType& type = type_of(step);
    if (type.duty == Duty::begins) {
      place = place_in(type, step.rest).value_or(0);
    } else if (type.duty != Duty::decides || place == 0) {  // a new leader of Raft only decides
      continue;
    }
    if (!rounds.emplace(step.round, place).second) {
      continue;
    }
    scene_.lead = step.node;
    scene_.phase == 3 ? add_transaction(step) : add_round(step, place);
  }
  add_arrival("forward_reply", "forward_reply");
  if (place != 0) {
    add_learners(place);
  }
  scene_.is_usual = scene_.is_usual && rounds.size() == 1;
  scene_.has_cost = !rounds.empty();
  scene_.syncs = static_cast<std::uint32_t>(syncs_.size());
}

// --- reads ---------------------------------------------------------------------------------------

/// The leader's first round of heartbeats in that time. With a lease it needs none.
void ProtocolRows::add_confirmation(const Interval& when) {
  const auto round_of = [](const LoggedMessage& each) { return number_in(each.line, "round"); };
  const LoggedMessage* const first = first_message([&](const LoggedMessage& each) {
    return each.name == "heartbeat" && each.from == scene_.lead && round_of(each) != 0 &&
           is_in(when, each.sent_at());
  });
  if (first == nullptr) {
    return;
  }
  NodeSet asked;
  NodeSet answered;
  std::size_t in_time = 1;  // the leader counts too
  for (const LoggedMessage& message : lines_.host.messages) {
    if (round_of(message) != round_of(*first) || message.line.round != first->line.round) {
      continue;
    }
    if (message.name == "heartbeat" && asked.insert(message.to).second) {
      scene_.rows.push_back(row_for(message));
    } else if (message.to == scene_.lead && answered.insert(message.from).second) {
      const bool is_late = message.arrived_at.value_or(INT64_MAX) > when.end;
      add_local("confirmed", is_late ? lines_.at_server.end + 1 : message.sent_at(),
                {message.from});
      scene_.rows.back().to = {message.to};
      scene_.rows.back().facts = is_late ? late_facts : "";
      scene_.rows.back().messages = 1;
      in_time += is_late ? 0 : 1;
    }
  }
  const bool is_confirmed = 2 * in_time > lines_.nodes;
  add_silent(asked, answered, when.end, is_confirmed);
  if (is_confirmed) {
    add_local("confirmation", when.end, {scene_.lead});
  }
}

void ProtocolRows::add_read() {
  scene_.has_cost = scene_.phase == 3;
  if (scene_.phase == 3) {
    return;
  }
  const LoggedMessage* const query = add_hops("read_query", "read_query");
  if (query == nullptr) {
    const bool leads = first_message([&](const LoggedMessage& each) {
                         return each.name == "heartbeat" && each.from == scene_.asked;
                       }) != nullptr;
    scene_.lead = leads ? scene_.asked : 0;
    add_confirmation(lines_.at_server);
  } else {
    scene_.lead = query->to;
    const LoggedMessage* const grant = add_arrival("read_grant", "read_grant");
    add_confirmation({query->arrived_at.value_or(INT64_MAX),
                      grant == nullptr ? lines_.at_server.end : grant->sent_at()});
  }
  scene_.has_cost = scene_.lead != 0;
}

}  // namespace

void add_protocol_rows(const OperationLines& lines, Scene& scene) {
  ProtocolRows rows{lines, scene};
  scene.writes ? rows.add_write() : rows.add_read();
}

}  // namespace kv::logs
