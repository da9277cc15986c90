#include "tests/claims/claim_checks.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <map>
#include <utility>

#include "tools/logs/files/log_lines.h"
#include "tools/logs/steps/side_scenes.h"
#include "tools/logs/steps/step_words.h"

namespace kv::claims {
namespace {

using logs::Claim;
using logs::Fact;
using logs::Fate;
using logs::MessageKind;
using logs::Reason;
using logs::Role;
using logs::Scene;

/// The name of the broken rule; null if the claim is true.
using Broken = const char*;

Broken unless(bool holds, const char* rule) {
  return holds ? nullptr : rule;
}

std::uint64_t term_of(const std::string& round) {
  return logs::number_of(round).value_or(0);
}

std::string in_upper_case(std::string_view word) {
  std::string text{word};
  std::ranges::transform(text, text.begin(), [](unsigned char each) { return std::toupper(each); });
  return text;
}

/// The items of all messages, by sender and round. A duel has too many to search for each claim.
using ItemsByRound =
    std::multimap<std::pair<std::uint32_t, std::string>, std::pair<const Sent*, const Item*>>;

ItemsByRound items_by_round(const Truth& truth) {
  ItemsByRound items;
  for (const auto& [number, sent] : truth.sent) {
    for (const Item& item : sent.items) {
      items.insert({{sent.from, item.round}, {&sent, &item}});
    }
  }
  return items;
}

/// Checks the claims of one scene.
class SceneCheck {
 public:
  SceneCheck(const Scene& scene, const Truth& truth, const ItemsByRound& items)
      : scene_(scene), truth_(truth), items_(items) {}

  Broken check_title() const;
  Broken check(const Claim& claim) const;
  Broken check_change(const logs::Change& change, Micros at) const;

 private:
  const Call* call() const;
  bool has_led(std::uint32_t node, const std::string& round, Micros by) const;
  bool is_proposed(const LogPosition& position) const;
  bool is_kept(std::uint32_t node, const LogPosition& position, Micros at) const;
  const Item* item_of(const Claim& claim) const;
  template <typename Fits>
  bool has_sent(std::uint32_t from, Fits fits) const {
    return std::ranges::any_of(truth_.sent, [&](const auto& each) {
      const Sent& sent = each.second;
      return sent.from == from &&
             std::ranges::any_of(sent.items, [&](const Item& item) { return fits(sent, item); });
    });
  }
  template <typename Fits>
  bool has_sent(std::uint32_t from, const std::string& round, Fits fits) const {
    const auto [first, end] = items_.equal_range({from, round});
    return std::any_of(first, end, [&](const auto& each) {
      return fits(*each.second.first, *each.second.second);
    });
  }

  Broken check_role(std::uint32_t node, Role role, const Claim& claim) const;
  Broken check_message(const Claim& claim) const;
  bool has_reason(const Claim& refusal) const;
  Broken check_fate(const Claim& claim) const;
  Broken check_disk(const Claim& claim) const;
  Broken check_answer(const Claim& claim) const;
  Broken check_decision(const Claim& claim) const;
  Broken check_silence(const Claim& claim) const;
  Broken check_execution(const Claim& claim) const;
  Broken check_transaction(const Claim& claim) const;
  Broken check_election(const Claim& claim) const;

  const Scene& scene_;
  const Truth& truth_;
  const ItemsByRound& items_;
};

/// The latest one with the scene's ID.
const Call* SceneCheck::call() const {
  const Call* latest = nullptr;
  for (auto [each, end] = truth_.calls.equal_range(scene_.op); each != end; ++each) {
    const Call& call = truth_.history[each->second];
    latest = call.when.begin <= scene_.at ? &call : latest;
  }
  return latest;
}

/// An empty `round`: any.
bool SceneCheck::has_led(std::uint32_t node, const std::string& round, Micros by) const {
  const auto leads = [&round](const NodeState& state) {
    return state.leads && (round.empty() || state.round == round);
  };
  return truth_.was(node, {0, by}, leads) || truth_.won_while_leaving(node, round, by);
}

/// Whether that position has the scene's operation, or one without an ID.
bool SceneCheck::is_proposed(const LogPosition& position) const {
  const auto found = truth_.proposals.find(position);
  return scene_.op.empty() ||
         (found != truth_.proposals.end() &&
          std::ranges::any_of(found->second.operations, [this](const std::string& id) {
            return id == scene_.op || id.empty();
          }));
}

/// A replica that has applied the position may have it only in a snapshot.
bool SceneCheck::is_kept(std::uint32_t node, const LogPosition& position, Micros at) const {
  if (truth_.has_written(node, Record::entry, position, at)) {
    return truth_.is_diskless || truth_.has_on_disk(node, Record::entry, position, at);
  }
  return truth_.was(node, {0, at}, [&position](const NodeState& state) {
    return state.applied >= position.first;
  });
}

Broken SceneCheck::check_title() const {
  const Call* const asked = call();
  if (asked == nullptr || scene_.title.starts_with("BATCH") || scene_.title.starts_with("SCAN")) {
    return nullptr;
  }
  const checker::Operation& operation = asked->operation;
  const std::string head = in_upper_case(name_of(operation.verb)) + " " + operation.key;
  const bool has_value = operation.verb == Verb::put || operation.verb == Verb::compare_and_set;
  return unless(scene_.title.starts_with(head) &&
                    (!has_value || scene_.title.ends_with(" " + logs::as_typed(operation.value)) ||
                     (operation.value.size() > 256 && scene_.title.ends_with("…"))),
                "the_title_is_what_the_client_asked");
}

// --- messages ------------------------------------------------------------------------------------

/// A message is addressed to whom its sender takes for the leader. It may leave after a sync, so
/// its sender has the role of the message's round.
Broken SceneCheck::check_role(std::uint32_t node, Role role, const Claim& claim) const {
  if (node == 0 || truth_.phase == 3 || truth_.is_leaderless ||
      (role != Role::leader && role != Role::follower)) {
    return nullptr;
  }
  const bool is_now =
      claim.fact == Fact::request || claim.fact == Fact::resend || claim.fact == Fact::answer ||
      claim.fact == Fact::read || claim.fact == Fact::silent || claim.fact == Fact::apply ||
      claim.fact == Fact::repetition || claim.fact == Fact::skips ||
      (claim.message >= MessageKind::pre_vote && claim.message <= MessageKind::vote_refused) ||
      (claim.message == MessageKind::append_refused && node == claim.from);
  if (is_now) {
    return unless(truth_.was(node, {claim.at, claim.at},
                             [role](const NodeState& state) {
                               return state.leads == (role == Role::leader);
                             }),
                  "a_node_has_the_role_that_it_is_called");
  }
  const bool is_others_round = claim.fact == Fact::steps_down || claim.round.empty() ||
                               claim.message == MessageKind::append_refused;
  return role == Role::leader
             ? unless(has_led(node, is_others_round ? "" : claim.round, claim.at) ||
                          (claim.round.empty() && node != claim.from),
                      "who_is_called_leader_has_led")
             : unless(is_others_round || !has_led(node, claim.round, claim.at),
                      "who_is_called_follower_does_not_lead");
}

/// Raft's reads are also confirmed by the messages of a write.
const Item* SceneCheck::item_of(const Claim& claim) const {
  const auto sent = truth_.sent.find(claim.number);
  if (sent == truth_.sent.end() || sent->second.from != claim.from || sent->second.at > claim.at ||
      sent->second.to != claim.to.value_or(sent->second.to)) {
    return nullptr;
  }
  const auto found = std::ranges::find_if(sent->second.items, [&claim](const Item& item) {
    const bool confirms =
        (claim.message == MessageKind::heartbeat && item.kind == MessageKind::append_entries) ||
        (claim.message == MessageKind::confirmed &&
         (item.kind == MessageKind::appended || item.kind == MessageKind::append_refused));
    return (item.kind == claim.message || confirms) && item.round == claim.round;
  });
  return found == sent->second.items.end() ? nullptr : &*found;
}

/// A refusal of Raft answers a request that has arrived, and has the refuser's term.
bool SceneCheck::has_reason(const Claim& refusal) const {
  const std::uint64_t term = term_of(refusal.round);
  const bool is_pre = refusal.message == MessageKind::pre_vote_refused;
  return has_sent(refusal.to.value_or(0), [&](const Sent& sent, const Item& request) {
    const bool asks =
        refusal.message == MessageKind::append_refused
            ? (request.kind == MessageKind::append_entries ||
               request.kind == MessageKind::heartbeat) &&
                  request.log_end.second == refusal.last
            : request.kind == (is_pre ? MessageKind::pre_vote : MessageKind::request_vote);
    const bool is_old = term_of(request.round) < term + (is_pre ? 1 : 0);
    if (!asks || sent.to != refusal.from || sent.arrived_at.value_or(INT64_MAX) > refusal.at ||
        is_old != (refusal.reason == Reason::old_term)) {
      return false;
    }
    bool has_other = false;
    for (std::uint32_t node = 1; node <= truth_.nodes; ++node) {
      has_other |= refusal.reason == Reason::has_leader
                       ? has_led(node, refusal.round, refusal.at)
                       : node != sent.from && truth_.has_written(refusal.from, Record::vote,
                                                                 {node, refusal.round}, refusal.at);
    }
    const auto is_newer = [&](const NodeState& state) { return state.log_end > request.log_end; };
    return refusal.reason == Reason::old_log
               ? truth_.was(refusal.from, {*sent.arrived_at, refusal.at}, is_newer)
               : has_other || is_old || refusal.reason == Reason::mismatch;
  });
}

Broken SceneCheck::check_message(const Claim& claim) const {
  if (claim.message == MessageKind::other) {
    return unless(truth_.sent.contains(claim.number), "each_message_was_sent");
  }
  const Item* const item = item_of(claim);
  if (item == nullptr) {
    return "each_message_was_sent";
  }
  if (claim.fact == Fact::news) {
    return unless(item->chosen >= claim.last, "the_news_has_the_slot");
  }
  const bool confirms =
      claim.message == MessageKind::heartbeat || claim.message == MessageKind::confirmed;
  if (claim.last != 0 && !confirms && !item->has(claim.last)) {
    return "a_message_has_its_place";
  }
  if (claim.reason != Reason::unknown &&
      !(truth_.phase == 5 ? has_reason(claim) : claim.reason == item->reason)) {
    return "a_refusal_has_its_real_reason";
  }
  const bool proposes =
      claim.message == MessageKind::accept || claim.message == MessageKind::vote_request;
  if (proposes && !is_proposed({claim.last, claim.round})) {
    return "a_proposal_has_its_operation";
  }
  const Broken fate = check_fate(claim);
  return fate != nullptr ? fate : check_disk(claim);
}

/// A reply is late if the decision has not waited for any of its sender's.
Broken SceneCheck::check_fate(const Claim& claim) const {
  const Sent& sent = truth_.sent.at(claim.number);
  if (claim.fate == Fate::lost) {
    return unless(sent.arrived_at.value_or(INT64_MAX) > scene_.at, "what_is_lost_has_not_arrived");
  }
  const auto decision = std::ranges::find_if(scene_.claims, [&claim](const Claim& each) {
    return (each.fact == Fact::decision || each.fact == Fact::abort) && each.round == claim.round &&
           each.last == claim.last;
  });
  if (claim.fate != Fate::late || decision == scene_.claims.end()) {
    return nullptr;
  }
  const bool was_heard = has_sent(claim.from, claim.round, [&](const Sent& copy, const Item& item) {
    return item.kind == claim.message && item.counts && (claim.last == 0 || item.has(claim.last)) &&
           copy.arrived_at.value_or(INT64_MAX) < decision->at;
  });
  const bool needs_all = truth_.phase == 3 && decision->fact == Fact::decision;
  return unless(!was_heard && !needs_all, "the_decision_has_not_waited_for_what_is_late");
}

Broken SceneCheck::check_disk(const Claim& claim) const {
  if (!claim.on_disk || truth_.is_diskless) {
    return unless(!claim.on_disk, "a_diskless_acceptor_has_nothing_on_disk");
  }
  const Record kind = claim.message == MessageKind::vote_yes ? Record::prepared : Record::committed;
  return unless(
      truth_.phase == 3
          ? truth_.has_on_disk(claim.from, kind, {0, claim.round}, claim.at)
          : is_kept(claim.from, truth_.position_decided(claim.last, claim.round), claim.at),
      "what_is_on_disk_was_synced");
}

// --- operations ----------------------------------------------------------------------------------

Broken SceneCheck::check_answer(const Claim& claim) const {
  const Call* const asked = call();
  if (asked == nullptr || scene_.title.starts_with("BATCH")) {
    return nullptr;
  }
  const checker::Operation& operation = asked->operation;
  if (claim.fact == Fact::gives_up) {
    return unless(operation.result == Status::unknown, "who_gives_up_has_no_answer");
  }
  if (claim.fate == Fate::abandoned) {
    return unless(asked->when.end <= claim.at || asked->when.end == INT64_MAX,
                  "an_abandoned_answer_is_not_awaited");
  }
  const bool has_read = operation.verb == Verb::get && operation.result == Status::ok;
  const std::string result = has_read ? "VALUE" : in_upper_case(name_of(operation.result));
  return unless(
      claim.fate != Fate::received ||
          (claim.name == result && (!claim.value || !has_read || *claim.value == operation.value)),
      "the_client_got_this_answer");
}

Broken SceneCheck::check_decision(const Claim& claim) const {
  const LogPosition position = truth_.position_decided(claim.last, claim.round);
  if (!is_proposed(position)) {
    return "what_is_decided_has_the_operation";
  }
  if (claim.fact == Fact::shares) {
    return unless(truth_.proposals.at(position).operations.size() == claim.count,
                  "a_group_has_its_size");
  }
  const logs::NodeSet keepers =
      truth_.nodes_that([&](std::uint32_t node) { return is_kept(node, position, claim.at); });
  return unless(truth_.is_majority(keepers, claim) && std::ranges::includes(keepers, claim.nodes) &&
                    claim.count == claim.nodes.size(),
                "a_majority_has_what_is_decided");
}

/// The scene's requests of that round say what it is about.
Broken SceneCheck::check_silence(const Claim& claim) const {
  const auto request = std::ranges::find_if(scene_.claims, [&claim](const Claim& each) {
    return each.fact == Fact::message && each.to == claim.from && each.round == claim.round &&
           (claim.last == 0 || (each.first <= claim.last && claim.last <= each.last));
  });
  if (request == scene_.claims.end()) {
    return "who_is_silent_was_asked";
  }
  const auto has_answered = [&](std::uint32_t node) {
    return has_sent(node, claim.round, [&](const Sent& sent, const Item& item) {
      const bool agrees = item.kind == MessageKind::accepted || item.kind == MessageKind::appended;
      const bool votes = item.kind == MessageKind::vote_yes || item.kind == MessageKind::vote_no;
      return sent.to == request->from &&
             (agrees ? claim.last != 0 && item.has(claim.last) && sent.at <= claim.at
                     : votes && sent.arrived_at.value_or(INT64_MAX) < claim.at);
    });
  };
  if (claim.fate == Fate::too_few &&
      truth_.is_majority(truth_.nodes_that(has_answered),
                         {.at = claim.at, .from = request->from, .last = claim.last})) {
    return "too_few_are_no_majority";
  }
  return unless(!has_answered(claim.from), "who_is_silent_has_not_answered");
}

/// Of `apply`, `repetition` and `takes_effect`.
Broken SceneCheck::check_execution(const Claim& claim) const {
  const std::string& id = claim.fact == Fact::takes_effect ? claim.name : scene_.op;
  std::map<std::pair<std::uint64_t, Micros>, std::ptrdiff_t> copies;  // in what is decided
  for (const auto& [position, proposal] : truth_.proposals) {
    if (truth_.is_decided(position, claim.at)) {
      copies[{position.first, proposal.at}] += std::ranges::count(proposal.operations, id);
    }
  }
  std::set<std::uint64_t> positions;
  bool is_twice_in_one = false;
  for (const auto& [proposed, count] : copies) {  // the last proposal of a slot or index counts
    if (count > 0) {
      positions.insert(proposed.first);
    } else if (truth_.phase != 3) {
      positions.erase(proposed.first);
    }
    is_twice_in_one = is_twice_in_one || count > 1;
  }
  if (claim.fact == Fact::repetition) {
    return unless(!positions.empty() &&
                      (truth_.phase == 3 || is_twice_in_one || *positions.begin() < claim.last),
                  "a_repetition_was_executed_earlier");
  }
  if (claim.fact == Fact::takes_effect) {
    return unless(!positions.empty(), "what_takes_effect_was_decided");
  }
  if (!positions.empty() && *positions.begin() < claim.last) {
    return "a_write_is_applied_only_in_its_first_place";
  }
  return unless(
      truth_.was(claim.from, {claim.at, claim.at},
                 [&claim](const NodeState& state) { return state.applied >= claim.last; }),
      "who_applies_has_applied");
}

Broken SceneCheck::check_transaction(const Claim& claim) const {
  const LogPosition position{0, claim.round};
  const auto has = [&](Record kind) {
    return truth_.has_written(claim.from, kind, position, claim.at);
  };
  const auto coordinator = static_cast<std::uint32_t>(std::stoul(claim.round));
  const bool commits = truth_.has_written(coordinator, Record::decided, position, INT64_MAX);
  const bool is_commit_sent = has_sent(coordinator, [&claim](const Sent&, const Item& item) {
    return item.kind == MessageKind::commit && item.round == claim.round;
  });
  switch (claim.fact) {
    case Fact::decision:
      if (!truth_.has_all_votes(claim)) {
        return "a_commit_has_all_votes";
      }
      return unless(commits && is_proposed(position) &&
                        (!claim.on_disk ||
                         truth_.has_on_disk(claim.from, Record::decided, position, INT64_MAX)),
                    "a_commit_has_its_record");
    case Fact::abort:
      return unless(!commits, "what_is_aborted_never_commits");
    case Fact::blocked:
      return unless(has(Record::prepared), "who_is_blocked_has_voted_yes");
    case Fact::commits_at_last:
      return unless((commits || truth_.changes_members(claim)) && has(Record::prepared),
                    "a_blocked_transaction_ends_as_told");
    default:
      return unless(!is_commit_sent && has(Record::prepared), "a_blocked_transaction_ends_as_told");
  }
}

// --- elections -----------------------------------------------------------------------------------

Broken SceneCheck::check_election(const Claim& claim) const {
  const auto is_now = [&](auto fits) { return truth_.was(claim.from, {claim.at, claim.at}, fits); };
  switch (claim.fact) {
    case Fact::steps_down:
      return unless(
          is_now([](const NodeState& state) { return !state.leads; }) &&
              (truth_.is_leaderless || is_now([](const NodeState& state) { return state.leads; })),
          "who_steps_down_has_led");
    case Fact::split_vote:
      for (std::uint32_t node = 1; node <= truth_.nodes; ++node) {
        if (has_led(node, claim.round, claim.at - 1) ||
            (claim.nodes.contains(node) &&
             !truth_.has_written(node, Record::vote, {node, claim.round}, claim.at))) {
          return "a_split_vote_has_candidates_and_no_leader";
        }
      }
      return unless(claim.nodes.size() > 1, "a_split_vote_has_candidates_and_no_leader");
    case Fact::adopts: {
      const auto earlier = truth_.proposals.find({claim.last, claim.text});
      const auto again = truth_.proposals.find({claim.last, claim.round});
      return unless(
          earlier != truth_.proposals.end() &&
              (again == truth_.proposals.end() || again->second.bytes == earlier->second.bytes),
          "what_is_adopted_was_proposed_earlier");
    }
    case Fact::truncates:
      return unless(
          is_now([&claim](const NodeState& state) { return state.log_end.second == claim.last; }),
          "what_is_deleted_was_the_end_of_the_log");
    default:
      return unless(has_led(claim.from, claim.round, claim.at), "who_wins_leads");
  }
}

Broken SceneCheck::check(const Claim& claim) const {
  if (claim.fact == Fact::steps_down &&
      truth_.won_while_leaving(claim.from, claim.round, claim.at)) {
    return nullptr;
  }
  for (const Broken role : {check_role(claim.from, claim.sender, claim),
                            check_role(claim.to.value_or(0), claim.receiver, claim)}) {
    if (role != nullptr && claim.fact != Fact::split_vote) {
      return role;
    }
  }
  switch (claim.fact) {
    case Fact::message:
    case Fact::news:
    case Fact::inquires:
      return check_message(claim);
    case Fact::answer:
    case Fact::gives_up:
      return check_answer(claim);
    case Fact::own_copy:
      return check_disk(claim);
    case Fact::silent:
      return check_silence(claim);
    case Fact::decision:
    case Fact::unnoticed:
    case Fact::shares:
      return truth_.phase == 3 ? check_transaction(claim) : check_decision(claim);
    case Fact::abort:
    case Fact::blocked:
    case Fact::commits_at_last:
    case Fact::aborts_at_last:
      return check_transaction(claim);
    case Fact::apply:
    case Fact::repetition:
    case Fact::takes_effect:
      return check_execution(claim);
    case Fact::wins:
    case Fact::leads:
    case Fact::steps_down:
    case Fact::split_vote:
    case Fact::adopts:
    case Fact::truncates:
      return check_election(claim);
    case Fact::failed:
      return check_change(
          {.kind = logs::Change::Kind::role_died, .node = claim.from, .role = claim.sender},
          claim.at);
    case Fact::confirmation:
      return unless(
          truth_.can_confirm(claim.nodes, claim.from, {scene_.claims.front().at, claim.at}),
          "a_majority_confirms_a_read");
    default:
      return nullptr;  // it only repeats a line of a server or client
  }
}

// --- faults --------------------------------------------------------------------------------------

Broken SceneCheck::check_change(const logs::Change& change, Micros at) const {
  using enum logs::Change::Kind;
  // A leader that steps down may have missed a voter that is back by now.
  const Micros missed_for = scene_.kind == Scene::Kind::messages ? logs::SideScenes::missed_for : 0;
  const logs::Interval when =
      missed_for > 0
          ? logs::Interval{at - missed_for, at}
          : logs::Interval{scene_.claims.empty() ? at : scene_.claims.front().at, scene_.at};
  const auto was = [&](auto fits) { return truth_.was(change.node, when, fits); };
  if (change.kind == up || change.kind == down) {
    return unless(was([&](const NodeState& state) { return state.is_up == (change.kind == up); }),
                  "a_node_is_up_or_down_as_told");
  }
  if (change.kind == role_died || change.kind == role_born) {
    return unless(
        was([&](const NodeState& state) {
          const bool is_dead = change.role == Role::all ? !state.dead_roles.empty()
                                                        : state.dead_roles.contains(change.role);
          return !state.is_up || state.is_waiting || is_dead == (change.kind == role_died);
        }),
        "a_role_is_dead_or_alive_as_told");
  }
  const bool are_links_so = std::ranges::all_of(change.links, [&](const auto& link) {
    const auto found = truth_.cuts.find({scene_.at, link});
    return found != truth_.cuts.end() && (change.kind == healed || found->second);
  });
  return unless((change.kind != cut && change.kind != healed) || are_links_so,
                "links_are_cut_as_told");
}

/// After "writes stop", no write begins and succeeds under the same faults. One that lasts from one
/// fault to the next may collect a part of its votes under each.
bool has_write_within(const logs::Interval& when, const Truth& truth) {
  return std::ranges::any_of(truth.history, [&when](const Call& call) {
    return call.operation.verb == Verb::put && call.operation.result == Status::ok &&
           call.when.begin > when.begin && call.when.end < when.end;
  });
}

}  // namespace

std::optional<Untruth> find_false_claim(std::span<const Scene> scenes, const Truth& truth) {
  const Scene* stop = nullptr;
  Micros changed_at = 0;
  const ItemsByRound items = items_by_round(truth);
  for (const Scene& scene : scenes) {
    const SceneCheck check{scene, truth, items};
    if (const Broken rule =
            scene.change ? check.check_change(*scene.change, scene.at) : check.check_title()) {
      return Untruth{rule, "its title", &scene};
    }
    for (const Claim& claim : scene.claims) {
      if (const Broken rule = check.check(claim)) {
        Scene alone = scene;
        alone.claims = {claim};
        return Untruth{rule,
                       fmt::format("node {}: {}, at {} us", claim.from,
                                   scene.has_rows() ? rows_of(alone).front().name : scene.title,
                                   claim.at - run_start),
                       &scene};
      }
    }
    if (scene.change || scene.availability || &scene == &scenes.back()) {
      if (stop != nullptr && has_write_within({changed_at, scene.at}, truth)) {
        return Untruth{"no_write_succeeds_while_writes_stop", "a later PUT got OK", stop};
      }
      changed_at = scene.at;
    }
    if (scene.availability) {
      stop = scene.availability->stops_all_writes() ? &scene : nullptr;
    }
  }
  return std::nullopt;
}

}  // namespace kv::claims
