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
  void add_ballots();
  void count_syncs() { scene_.syncs = static_cast<std::uint32_t>(syncs_.size()); }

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
  void add_outcome(const Step& decision, const NodeSet& asked);
  void add_inquiries(const Step& begin);
  void add_round(const Step& begin, std::uint64_t place);
  SceneRow row_of_reply(const LoggedMessage& reply, const Step* decision) const;
  void add_own_copy(const Step& begin);
  void add_decision(const Step& decision);
  void add_learners(std::uint64_t place);
  void add_confirmation(const Interval& when);

  const OperationLines& lines_;
  Scene& scene_;
  std::set<const Step*> syncs_;
  std::string round_;  // of the rows that are added now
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
  row.round = round_;
}

void ProtocolRows::add_silent(NodeSet asked, const NodeSet& answered, Micros at, bool was_enough) {
  std::erase_if(asked, [&answered](std::uint32_t node) { return answered.contains(node); });
  if (asked.empty()) {
    return;
  }
  scene_.is_usual = false;
  add_local(scene_.phase == 3 || was_enough ? "silent" : "silent majority", at, std::move(asked));
  scene_.rows.back().sender = scene_.writes ? scene_.rows.back().sender : "";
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

/// A reply that its receiver has not logged. Returns whether it has.
bool say_if_lost(const LoggedMessage& reply, SceneRow& row) {
  if (!reply.arrived_at) {
    row.remark = "it has not arrived";
    row.source = {};
  }
  return reply.arrived_at.has_value();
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
    } else if (message.name == "vote" && say_if_lost(message, row) &&
               *message.arrived_at <= decided_at) {
      voters.insert(message.from);
    } else if (message.name == "vote" && message.arrived_at) {
      row.facts = late_facts;
      row.at = *message.arrived_at;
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
  const bool has_no = std::ranges::any_of(scene_.rows, [&begin](const SceneRow& row) {
    return row.round == begin.round && row.name == "vote no";
  });
  if (!has_no) {  // the coordinator waits for no vote after that
    add_silent(asked, voters, decided_at, false);
  }
  if (decision != nullptr) {
    add_outcome(*decision, asked);
  }
}

/// An abort needs no record at the coordinator. It is certain once all others have one.
void ProtocolRows::add_outcome(const Step& decision, const NodeSet& asked) {
  const std::string outcome{field_of(decision, "decision")};
  add_local("decision " + outcome, decision.at, {decision.node});
  if (outcome == "commit" && has_synced(decision.node, {decision.at, INT64_MAX})) {
    say_on_disk(scene_.rows.back());
  }
  const bool is_unknown = std::ranges::any_of(lines_.steps, [](const Step& step) {
    return step.event == "answer" && field_of(step, "result") == "unknown";
  });
  NodeSet unsure = asked;
  for (const LoggedMessage& message : lines_.host.messages) {
    if (message.name == "ack" && message.arrived_at && is_about(message, decision.round)) {
      unsure.erase(message.from);
    }
  }
  if (outcome == "abort" && is_unknown && !unsure.empty()) {
    add_local("no ack", std::max(decision.at, lines_.at_server.end), std::move(unsure));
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
  Micros last_at = begin.at;
  bool is_refused = false;
  for (const LoggedMessage& message : lines_.host.messages) {
    if (message.line.round != begin.round ||
        (message.name == "refused" && message.sent_at() < begin.at)) {
      continue;
    }
    is_refused = is_refused || message.name == "refused";
    const bool covers = covers_place(message, place);
    const bool asks = covers && (message.name == "accept" || message.name == "append_entries");
    const bool replies = covers && (message.name == "accepted" || message.name == "appended");
    if (asks && (asked.insert(message.to).second || message.sent_at() <= until)) {
      scene_.rows.push_back(row_for(message));
    } else if (replies && answered.insert(message.from).second) {
      scene_.rows.push_back(row_of_reply(message, decision));
    } else {
      continue;
    }
    last_at = std::min(message.sent_at(), until);
  }
  add_own_copy(begin);
  if (decision != nullptr) {
    add_silent(asked, answered, decision->at, true);
    add_decision(*decision);
  } else if (is_refused) {
    add_local("overtaken", last_at, {begin.node});
  } else {
    const bool has_own = scene_.phase == 5 || first_step(Duty::stores, begin) != nullptr;
    add_silent(asked, answered, last_at,
               2 * (answered.size() + (has_own ? 1 : 0)) > lines_.run.nodes);
  }
}

/// It stands after the messages that leave with it.
void ProtocolRows::add_own_copy(const Step& begin) {
  if (type_of(begin).duty != Duty::begins || !has_synced(begin.node, {begin.at, INT64_MAX})) {
    return;
  }
  Micros at = begin.at;
  for (const SceneRow& row : scene_.rows) {
    if (row.round == begin.round && row.from == NodeSet{begin.node} && at == begin.at) {
      at = std::max(at, row.at);
    }
  }
  add_local("own copy", at, {begin.node});
}

/// Without a leader, a proposer asks for promises when its own clients need them.
void ProtocolRows::add_ballots() {
  std::set<std::string> ballots;
  for (const LoggedMessage& message : lines_.host.messages) {
    const bool asks = message.name == "prepare" && message.from == scene_.asked &&
                      is_in(lines_.at_server, message.sent_at());
    const bool replies = message.name == "promise" || message.name == "refused";
    if (asks && ballots.insert(message.line.round).second) {
      add_sync(message.from, {message.sent_at(), lines_.at_server.end});
    } else if (replies && ballots.contains(message.line.round)) {
      add_sync(message.from, {lines_.at_server.begin, message.sent_at()});
    } else if (!asks) {
      continue;
    }
    scene_.rows.push_back(row_for(message));
  }
}

/// Replies that the decision did not wait for stand after the client's answer.
SceneRow ProtocolRows::row_of_reply(const LoggedMessage& reply, const Step* decision) const {
  SceneRow row = row_for(reply);
  if (has_synced(reply.from, {INT64_MIN, row.at})) {
    say_on_disk(row);
  }
  if (!say_if_lost(reply, row) || decision == nullptr) {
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
    if (type_of(*step).duty == Duty::agrees && step->node == decision.node &&
        (step->round.empty() || step->round == decision.round)) {
      agreed.insert(step->from);
    }
  }
  SceneRow& row = scene_.rows.back();
  if (!agreed.empty() && agreed.size() <= lines_.run.nodes) {
    row.facts = std::to_string(agreed.size()) + " of " + std::to_string(lines_.run.nodes) +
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
  for (const LoggedMessage& message : lines_.host.messages) {  // 2PC logs no step for a copy
    if (forwards_operation(message, lines_.id) && message.sent_at() >= lines_.at_server.begin) {
      scene_.rows.push_back(row_for(message));
    }
  }
  if (scene_.rows.empty()) {
    add_hops("forwarded", "forward");
  }
  std::uint64_t place = 0;
  std::set<std::pair<std::string, std::uint64_t>> rounds;
  for (const Step& step : lines_.steps) {
    const EventType& type = type_of(step);
    if (type.duty == Duty::begins) {
      place = place_in(type, step.rest).value_or(0);
    } else if (type.duty != Duty::decides || place == 0) {  // a new leader of Raft only decides
      continue;
    }
    if ((type.duty == Duty::begins && step.at > lines_.at_server.end) ||
        !rounds.emplace(step.round, place).second) {
      continue;  // an attempt after the answer is none of its steps
    }
    round_ = step.round;
    scene_.lead = step.node;
    scene_.phase == 3 ? add_transaction(step) : add_round(step, place);
  }
  add_arrival("forward_reply", "forward_reply");
  if (place != 0) {
    add_learners(place);
  }
  scene_.is_usual = scene_.is_usual && rounds.size() == 1;
  scene_.has_cost = lines_.run.logs_steps && !rounds.empty();
}

// --- reads ---------------------------------------------------------------------------------------

/// The leader's first round of heartbeats in that time. With a lease it needs none. The reply to a
/// later round confirms this one too.
void ProtocolRows::add_confirmation(const Interval& when) {
  const auto round_of = [](const LoggedMessage& each) { return number_in(each.line, "round"); };
  const LoggedMessage* const first = first_message([&](const LoggedMessage& each) {
    const bool can_ask = each.name == "heartbeat" || each.name == "append_entries";
    return can_ask && each.from == scene_.lead && round_of(each) != 0 &&
           is_in(when, each.sent_at());
  });
  if (first == nullptr) {
    return;
  }
  NodeSet asked;
  NodeSet answered;
  std::size_t in_time = 1;  // the leader counts too
  for (const LoggedMessage& message : lines_.host.messages) {
    if (round_of(message) < round_of(*first) || message.line.round != first->line.round) {
      continue;
    }
    const bool is_own = first->name == "heartbeat";  // or else a write has caused them
    if (message.from == scene_.lead && round_of(message) == round_of(*first) &&
        asked.insert(message.to).second) {
      add_local(lines_.run.is_leaderless ? "heartbeat alone" : "heartbeat", message.sent_at(),
                {message.from});
      scene_.rows.back().facts = is_own ? "" : "in an append_entries";
    } else if (message.to == scene_.lead && answered.insert(message.from).second) {
      const bool is_late = message.arrived_at.value_or(INT64_MAX) > when.end;
      add_local("confirmed", is_late ? lines_.at_server.end + 1 : message.sent_at(),
                {message.from});
      scene_.rows.back().facts = is_late ? late_facts : "";
      in_time += is_late ? 0 : 1;
    } else {
      continue;
    }
    scene_.rows.back().to = {message.to};
    scene_.rows.back().messages = is_own ? 1 : 0;
  }
  const bool is_confirmed = 2 * in_time > lines_.run.nodes;
  add_silent(asked, answered, when.end, is_confirmed);
  if (is_confirmed) {
    add_local(lines_.run.is_leaderless ? "confirmation alone" : "confirmation", when.end,
              {scene_.lead});
  }
}

void ProtocolRows::add_read() {
  scene_.has_cost = scene_.phase == 3;
  if (scene_.phase == 3) {
    return;
  }
  const LoggedMessage* const query = add_hops("read_query", "read_query");
  if (query == nullptr) {
    const auto has_sent = [this](std::string_view name) {
      return first_message([&](const LoggedMessage& each) {
               return each.name == name && each.from == scene_.asked &&
                      is_in(lines_.at_server, each.sent_at());
             }) != nullptr;
    };
    // Only a leader answers a read without a query.
    const bool leads = has_sent("heartbeat") ||
                       (scene_.is_usual && lines_.run.logs_steps && !has_sent("read_query"));
    scene_.lead = leads ? scene_.asked : 0;
    add_confirmation(lines_.at_server);
  } else {
    scene_.lead = query->to;
    const LoggedMessage* const grant = add_arrival("read_grant", "read_grant");
    add_confirmation({query->arrived_at.value_or(INT64_MAX),
                      grant == nullptr ? lines_.at_server.end : grant->sent_at()});
  }
  scene_.has_cost = lines_.run.logs_steps && scene_.lead != 0;
}

}  // namespace

void add_protocol_rows(const OperationLines& lines, Scene& scene) {
  ProtocolRows rows{lines, scene};
  scene.writes ? rows.add_write() : rows.add_read();
  if (lines.run.is_leaderless) {
    rows.add_ballots();
  }
  rows.count_syncs();
}

}  // namespace kv::logs
