// What must be told: the events that students come for.
#include <fmt/format.h>

#include <algorithm>

#include "common/core/text/wrapping.h"
#include "tests/claims/claim_checks.h"
#include "tools/logs/files/log_lines.h"
#include "tools/logs/steps/scene_text.h"
#include "tools/logs/steps/side_scenes.h"

namespace kv::claims {
namespace {

using logs::Claim;
using logs::Fact;
using logs::MessageKind;
using logs::Scene;

class Demands {
 public:
  Demands(std::span<const Scene> scenes, const Truth& truth) : scenes_(scenes), truth_(truth) {}

  void of_nodes();
  void of_adoptions();
  void of_terms();
  void of_damaged_frames();
  void of_write(const Scene& scene);
  void of_fetches(const Scene& scene);
  void of_election(const Scene& scene);
  void of_lost_majority(const Scene& scene);
  void of_text();

  std::optional<Untruth> first;

 private:
  template <typename Fits>
  bool is_told(Fact fact, Fits fits) const {
    return std::ranges::any_of(scenes_, [&](const Scene& scene) {
      return std::ranges::any_of(
          scene.claims, [&](const Claim& each) { return each.fact == fact && fits(each); });
    });
  }
  void demand(bool holds, const char* rule, std::uint32_t node, Micros at,
              const Scene* scene = nullptr) {
    if (!holds && !first) {
      first = {rule, fmt::format("node {}, at {} us", node, at - run_start), scene};
    }
  }
  void of_change(std::uint32_t node, Micros at, const NodeState& before, const NodeState& now);

  std::span<const Scene> scenes_;
  const Truth& truth_;
};

void Demands::of_change(std::uint32_t node, Micros at, const NodeState& before,
                        const NodeState& now) {
  const auto is_here = [&](const Claim& claim) { return claim.from == node && claim.at == at; };
  const bool goes_on = before.is_up && now.is_up && before.dead_roles == now.dead_roles;
  const bool has_snapshot = now.applied > before.applied && now.applied == now.log_end.second;
  const bool has_new_ballot = truth_.phase == 4 && before.round != now.round;
  if (now.leads && (!before.leads || before.round != now.round) && !truth_.is_leaderless) {
    demand(is_told(Fact::leads, is_here), "a_new_leader_is_told", node, at);
  }
  if (goes_on && before.leads && !now.leads && !truth_.is_leaderless && !has_new_ballot) {
    demand(is_told(Fact::steps_down, is_here), "a_step_down_is_told", node, at);
  }
  if (goes_on && now.truncations > before.truncations && !has_snapshot) {
    demand(is_told(Fact::truncates, is_here), "a_deleted_entry_is_told", node, at);
  }
  if (goes_on && now.in_doubt > before.in_doubt) {
    demand(is_told(Fact::blocked,
                   [&](const Claim& claim) { return claim.from == node && claim.at <= at; }),
           "a_blocked_participant_is_told", node, at);
  }
  if (goes_on && now.in_doubt < before.in_doubt) {
    demand(is_told(Fact::aborts_at_last, is_here) || is_told(Fact::commits_at_last, is_here),
           "the_end_of_a_blocked_transaction_is_told", node, at);
  }
  if (before.is_up != now.is_up) {
    const auto kind = now.is_up ? logs::Change::Kind::up : logs::Change::Kind::down;
    demand(std::ranges::any_of(scenes_,
                               [&](const Scene& scene) {
                                 return scene.at == at && scene.change &&
                                        scene.change->kind == kind && scene.change->node == node;
                               }),
           "a_crash_and_a_restart_are_told", node, at);
  }
}

void Demands::of_nodes() {
  for (const auto& [node, states] : truth_.states) {
    for (std::size_t i = 1; i < states.size(); ++i) {
      of_change(node, states[i].first, states[i - 1].second, states[i].second);
    }
  }
}

/// A promise has reported the slot, and the proposer sends the same bytes as an earlier ballot.
void Demands::of_adoptions() {
  std::map<std::pair<std::uint64_t, Bytes>, Micros> firsts;
  for (const auto& [position, proposal] : truth_.proposals) {
    Micros& at = firsts.try_emplace({position.first, proposal.bytes}, proposal.at).first->second;
    at = std::min(at, proposal.at);
  }
  for (const auto& each : truth_.proposals) {
    const auto& [position, proposal] = each;
    const auto reports = [&each](const auto& numbered) {
      const Sent& sent = numbered.second;
      return sent.arrived_at.value_or(INT64_MAX) < each.second.at && !sent.items.empty() &&
             sent.items.front().kind == MessageKind::promise &&
             sent.items.front().round == each.first.second &&
             sent.items.front().has(each.first.first);
    };
    if (firsts.at({position.first, proposal.bytes}) < proposal.at && !proposal.bytes.empty() &&
        std::ranges::any_of(truth_.sent, reports)) {
      demand(is_told(Fact::adopts,
                     [&each](const Claim& claim) {
                       return LogPosition{claim.last, claim.round} == each.first;
                     }),
             "an_adopted_value_is_told", 0, proposal.at);
    }
  }
}

void Demands::of_terms() {
  std::map<std::uint64_t, std::map<std::uint32_t, Micros>> candidates;
  std::set<std::uint64_t> won;
  for (const auto& [node, states] : truth_.states) {
    for (const auto& [at, state] : states) {
      if (state.is_candidate) {
        candidates[std::stoull(state.round)].emplace(node, at);
      } else if (state.leads) {
        won.insert(std::stoull(state.round));
      }
    }
  }
  for (const auto& [term, nodes] : candidates) {
    const auto next = candidates.upper_bound(term);
    const Micros next_at = next == candidates.end()
                               ? 0
                               : std::ranges::min_element(next->second, {}, [](const auto& each) {
                                   return each.second;
                                 })->second;
    const auto count =
        std::ranges::count_if(nodes, [next_at](const auto& each) { return each.second < next_at; });
    if (count > 1 && !won.contains(term)) {
      demand(is_told(Fact::split_vote, [round = std::to_string(term)](
                                           const Claim& claim) { return claim.round == round; }),
             "a_split_vote_is_told", 0, next_at);
    }
  }
}

void Demands::of_damaged_frames() {
  const auto told = std::ranges::count_if(scenes_, [](const Scene& scene) {
    return !scene.claims.empty() && scene.claims.front().fact == Fact::malformed;
  });
  demand(static_cast<std::uint64_t>(told) == truth_.damaged_frames, "a_malformed_packet_is_told", 0,
         run_start);
}

/// What a majority has accepted is called chosen, and a group is called a group.
void Demands::of_write(const Scene& scene) {
  const auto has = [&scene](std::initializer_list<Fact> facts, const Claim& same) {
    return std::ranges::any_of(scene.claims, [&](const Claim& each) {
      return std::ranges::contains(facts, each.fact) && each.last == same.last &&
             (each.round == same.round || each.fact == Fact::shares);
    });
  };
  for (const Claim& claim : scene.claims) {
    if (claim.fact == Fact::decision && truth_.phase != 3) {
      const Proposal& proposal =
          truth_.proposals.at(truth_.position_decided(claim.last, claim.round));
      demand(proposal.operations.size() == 1 || has({Fact::shares}, claim), "a_group_is_told",
             claim.from, claim.at, &scene);
    } else if (claim.fact == Fact::message && claim.message == MessageKind::accept) {
      logs::NodeSet keepers;
      for (const Claim& each : scene.claims) {
        if (each.message == MessageKind::accepted && each.last == claim.last &&
            each.round == claim.round) {
          keepers.insert(each.from);
        }
      }
      demand(!truth_.is_majority(keepers, claim) || has({Fact::decision, Fact::unnoticed}, claim),
             "what_a_majority_accepted_is_called_chosen", claim.from, claim.at, &scene);
    }
  }
}

/// What brings a write's value to the replica that answers it is a row of that write, with a cost.
void Demands::of_fetches(const Scene& scene) {
  const auto request = std::ranges::find(scene.claims, Fact::request, &Claim::fact);
  const auto decision = std::ranges::find(scene.claims, Fact::decision, &Claim::fact);
  const auto answer = std::ranges::find(scene.claims, Fact::answer, &Claim::fact);
  if (std::max({request, decision, answer}) == scene.claims.end() || request->to != answer->from) {
    return;
  }
  for (const auto& [number, sent] : truth_.sent) {
    const bool brings_it = !sent.items.empty() && sent.items.front().has(decision->last) &&
                           (sent.items.front().kind == MessageKind::learned ||
                            (sent.items.front().kind == MessageKind::append_entries &&
                             sent.items.front().round == decision->round));
    if (brings_it && sent.to == answer->from && sent.at > request->at &&
        sent.arrived_at.value_or(INT64_MAX) <= answer->at) {
      const auto row = std::ranges::find(scene.claims, number, &Claim::number);
      demand(row < answer && row->cost == 1, "a_fetch_is_a_row_of_its_write", sent.to, sent.at,
             &scene);
    }
  }
}

/// A leader that has lost its majority stands below the voters that are dead.
void Demands::of_lost_majority(const Scene& scene) {
  const logs::Role role = truth_.phase == 4 ? logs::Role::acceptor : logs::Role::raft;
  for (const Claim& claim : scene.claims) {
    if (claim.fact != Fact::steps_down || claim.reason != logs::Reason::no_majority) {
      continue;
    }
    const auto may_answer = [role](const NodeState& state) {
      return state.is_up && (state.is_waiting || !state.dead_roles.contains(role));
    };
    for (std::uint32_t node = 1; node <= truth_.nodes; ++node) {
      const bool votes =
          !truth_.was(claim.from, {claim.at - 1, claim.at}, [node](const NodeState& state) {
            return std::ranges::any_of(state.voters,
                                       [node](const auto& list) { return !list.contains(node); });
          });
      const bool is_named = std::ranges::any_of(scene.claims, [node](const Claim& each) {
        return each.fact == Fact::failed && each.from == node;
      });
      demand(is_named || !votes || truth_.was(node, {claim.at - 1, claim.at}, may_answer),
             "the_dead_voters_of_a_lost_majority_are_named", node, claim.at, &scene);
    }
  }
}

/// It has each request and each vote of its time, except copies.
void Demands::of_election(const Scene& scene) {
  std::set<std::uint64_t> told;
  for (const Claim& claim : scene.claims) {
    told.insert(claim.number);
  }
  std::set<std::tuple<std::uint32_t, std::uint32_t, MessageKind, std::string>> seen;
  const Micros end = std::min(scene.at + logs::SideScenes::silence_min, scene.claims.back().at + 1);
  for (const auto& [number, sent] : truth_.sent) {
    for (const Item& item : sent.items) {
      const bool elects = item.kind == MessageKind::prepare || item.kind == MessageKind::promise ||
                          item.kind == MessageKind::request_vote ||
                          item.kind == MessageKind::vote_granted;
      if (elects && seen.emplace(sent.from, sent.to, item.kind, item.round).second &&
          sent.at > scene.at && sent.at < end - 1) {
        demand(told.contains(number), "an_election_is_told_whole", sent.from, sent.at, &scene);
      }
    }
  }
}

/// The words keep what the claims say about the leader, and fit the narrowest terminal.
void Demands::of_text() {
  logs::StepsText steps;
  for (const Scene& scene : scenes_) {
    const std::string text = steps.of(scene);
    for (std::string_view rest = text; !rest.empty();) {
      const std::string_view line = logs::take_item(rest, '\n');
      demand(line.find(": append_entries") == line.npos || line.starts_with("  leader") ||
                 line.starts_with("    "),
             "only_a_leader_sends_entries", 0, scene.at, &scene);
    }
    const std::string shown = terminal_text(scene, logs::terminal_columns_min);
    for (std::string_view rest = shown; !rest.empty();) {
      demand(columns_of(logs::take_item(rest, '\n')) <= logs::terminal_columns_min,
             "each_line_fits_the_terminal", 0, scene.at, &scene);
    }
  }
}

}  // namespace

std::optional<Untruth> find_untold_event(std::span<const Scene> scenes, const Truth& truth) {
  Demands demands{scenes, truth};
  demands.of_nodes();
  demands.of_damaged_frames();
  if (truth.phase == 4) {
    demands.of_adoptions();
  } else if (truth.phase == 5) {
    demands.of_terms();
  }
  for (const Scene& scene : scenes) {
    if (scene.kind == Scene::Kind::operation) {
      demands.of_write(scene);
      demands.of_fetches(scene);
    } else if (scene.kind == Scene::Kind::messages && !truth.is_leaderless) {
      demands.of_election(scene);
      demands.of_lost_majority(scene);
    }
  }
  demands.of_text();
  return demands.first;
}

}  // namespace kv::claims
