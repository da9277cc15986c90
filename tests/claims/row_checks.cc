// Checks the rows that a student reads: their order, their counts, and the cost below them.
#include <fmt/format.h>

#include <algorithm>
#include <tuple>

#include "common/core/quorum.h"
#include "tests/claims/claim_checks.h"
#include "tools/logs/steps/step_words.h"

namespace kv::claims {
namespace {

using logs::Claim;
using logs::Fact;
using logs::MessageKind;
using logs::Scene;
using logs::SceneRow;

bool is_reply(const Claim& reply, const Claim& request) {
  using enum MessageKind;
  const bool has_round = reply.round == request.round;
  switch (reply.message) {
    case vote_yes:
    case vote_no:
      return request.message == vote_request && has_round;
    case ack:
      return (request.message == commit || request.message == abort) && has_round;
    case promise:
      return request.message == prepare && has_round;
    case refused:
      return (request.message == prepare || request.message == accept) && has_round;
    case accepted:
    case appended:
      return (request.message == accept || request.message == append_entries) && has_round &&
             request.first <= reply.last && reply.last <= request.last;
    case append_refused:
      return request.message == append_entries && request.first == reply.last + 1;
    case append_entries:  // a repair
      return request.message == append_refused && has_round && reply.first <= request.last;
    case vote_granted:
    case vote_refused:
      return request.message == request_vote && has_round;
    case pre_vote_granted:
    case pre_vote_refused:
      return request.message == pre_vote;
    case confirmed:
      return request.message == heartbeat && has_round;
    default:
      return (reply.message == learned && request.message == learn) ||
             (reply.message == recover_tell && request.message == recover_ask) ||
             (reply.message == read_grant && request.message == read_query) ||
             (reply.message == forward_reply && request.message == forward);
  }
}

/// A step that changes what its node sends from then on.
bool is_turn(const Claim& claim) {
  constexpr Fact turns[] = {Fact::decision,        Fact::abort,          Fact::wins,
                            Fact::adopts,          Fact::truncates,      Fact::steps_down,
                            Fact::commits_at_last, Fact::aborts_at_last, Fact::confirmation};
  return std::ranges::contains(turns, claim.fact);
}

bool is_cause(const Claim& cause, const Claim& effect, const Truth& truth) {
  if (cause.fact == Fact::message && cause.to == effect.from) {
    const Micros arrived_at = truth.sent.at(cause.number).arrived_at.value_or(INT64_MAX);
    if (effect.fact == Fact::message) {
      return effect.to == cause.from && arrived_at <= truth.sent.at(effect.number).at &&
             is_reply(effect, cause);
    }
    const bool has_counted = effect.nodes.contains(cause.from) && effect.round == cause.round &&
                             effect.last == cause.last && arrived_at <= effect.at;
    const bool has_woken =
        arrived_at == effect.at && truth.arrivals.count({effect.at, effect.from}) == 1;
    return is_turn(effect) && cause.fate != logs::Fate::late && (has_counted || has_woken);
  }
  if (cause.fact == Fact::apply) {
    return effect.fact == Fact::answer && cause.from == effect.from && cause.at < effect.at;
  }
  const bool follows =
      is_turn(effect) || effect.fact == Fact::message || effect.fact == Fact::answer;
  return is_turn(cause) && follows && cause.from == effect.from && cause.at < effect.at;
}

/// A row says "sent again" for a copy, so only the first one has a position.
std::vector<std::pair<const SceneRow*, const Claim*>> first_claims(
    const std::vector<SceneRow>& rows) {
  std::vector<std::pair<const SceneRow*, const Claim*>> firsts;
  for (const SceneRow& row : rows) {
    std::set<std::tuple<std::uint32_t, std::uint32_t, std::string, std::uint64_t, std::uint64_t>>
        seen;
    for (const Claim& each : row.claims) {
      if (seen.emplace(each.from, each.to.value_or(0), each.round, each.first, each.last).second) {
        firsts.emplace_back(&row, &each);
      }
    }
  }
  return firsts;
}

std::optional<Untruth> find_early_row(const std::vector<SceneRow>& rows, const Truth& truth) {
  const auto firsts = first_claims(rows);
  for (std::size_t i = 0; i < firsts.size(); ++i) {
    const auto [row, claim] = firsts[i];
    for (const auto& [later_row, later] : std::span{firsts}.subspan(i)) {
      if (later_row != row && is_cause(*later, *claim, truth)) {
        return Untruth{"no_row_stands_above_its_cause",
                       fmt::format("node {}: {} at {} us is above {} of node {}", claim->from,
                                   row->name, claim->at - run_start, later_row->name, later->from)};
      }
    }
  }
  return std::nullopt;
}

/// "3 of 5"
bool has_true_count(const SceneRow& row, const Claim& claim, const Truth& truth) {
  if ((claim.fact != Fact::decision && claim.fact != Fact::unnoticed) ||
      !row.facts.contains(" of ")) {
    return true;
  }
  return std::ranges::any_of(truth.voters_for(claim), [&](const Voters& voters) {
    const std::string count = fmt::format("{} of {}", claim.nodes.size(), voters.front().size());
    return voters.size() == 1 && std::ranges::includes(voters.front(), claim.nodes) &&
           row.facts.contains(count);
  });
}

/// "first 2 of": with the node's own vote or without it, these replies are a majority.
bool has_true_quorum(const Claim& claim, const Truth& truth) {
  return claim.replies_needed == 0 || claim.fact != Fact::decision ||
         std::ranges::any_of(truth.voters_for(claim), [&claim](const Voters& voters) {
           const std::size_t own = voters.front().count(claim.from);
           const std::size_t all = majority(voters.front().size());
           return voters.size() == 1 && voters.front().size() == claim.voters &&
                  claim.replies_needed + own >= all && claim.replies_needed <= all;
         });
}

/// Without a lease, only the single voter of a cluster confirms a read alone.
bool has_true_cost(const Scene& scene, const Truth& truth) {
  if (truth.phase == 3 || truth.has_leases || !scene.title.starts_with("GET") ||
      !scene.has_succeeded || !scene.has_cost ||
      std::ranges::contains(scene.claims, Fact::confirmation, &Claim::fact)) {
    return true;
  }
  return truth.can_confirm({scene.lead}, scene.lead, {scene.claims.front().at, scene.at});
}

std::optional<Untruth> find_in(const Scene& scene, const Truth& truth) {
  const std::vector<SceneRow> rows = rows_of(scene);
  for (const SceneRow& row : rows) {
    for (const Claim& claim : row.claims) {
      if (!has_true_count(row, claim, truth) || !has_true_quorum(claim, truth)) {
        return Untruth{"a_count_fits_the_members", row.name + " " + row.facts};
      }
    }
  }
  if (!has_true_cost(scene, truth)) {
    return Untruth{"the_cost_of_a_read_has_its_confirmation",
                   fmt::format("at {} us", scene.at - run_start)};
  }
  const std::optional<Untruth> at_terminal = find_early_row(rows, truth);
  return at_terminal ? at_terminal : find_early_row(rows_without_facts(scene), truth);
}

/// Whether this message of a replica that is behind follows from that row of a write: it brings the
/// write's value, or refuses the write's entry.
bool fetches(const Claim& fetch, const Claim& of_write, const Truth& truth) {
  if (fetch.message == MessageKind::learned && of_write.fact == Fact::decision) {
    return of_write.at <= fetch.at && truth.sent.at(fetch.number).items.front().has(of_write.last);
  }
  return fetch.reason == logs::Reason::mismatch && is_cause(of_write, fetch, truth);
}

/// An election stays above the writes that wait for it, even if a replica catches up during it.
bool shows_only_catching_up(const Scene& scene) {
  return scene.kind == Scene::Kind::messages &&
         std::ranges::none_of(scene.claims, [](const Claim& each) {
           using enum MessageKind;
           constexpr MessageKind of_elections[] = {prepare,          promise,      refused,
                                                   long_promise,     pre_vote,     pre_vote_granted,
                                                   pre_vote_refused, request_vote, vote_granted,
                                                   vote_refused,     timeout_now};
           return (each.fact != Fact::message && each.fact != Fact::truncates) ||
                  std::ranges::contains(of_elections, each.message);
         });
}

std::optional<Untruth> find_early_scene(std::span<const Scene> scenes, const Truth& truth) {
  for (std::size_t i = 0; i < scenes.size(); ++i) {
    for (const Claim& fetch :
         shows_only_catching_up(scenes[i]) ? scenes[i].claims : std::vector<Claim>{}) {
      const auto is_fetched = [&](const Claim& each) { return fetches(fetch, each, truth); };
      for (const Scene& later : scenes.subspan(i)) {
        if (later.writes && std::ranges::any_of(later.claims, is_fetched)) {
          return Untruth{"no_scene_stands_above_its_cause",
                         fmt::format("node {}: {} at {} us is above {}", fetch.from, fetch.name,
                                     fetch.at - run_start, later.op),
                         &scenes[i]};
        }
      }
    }
  }
  return std::nullopt;
}

}  // namespace

std::optional<Untruth> find_false_row(std::span<const Scene> scenes, const Truth& truth) {
  for (const Scene& scene : scenes) {
    if (std::optional<Untruth> found = scene.has_rows() ? find_in(scene, truth) : std::nullopt) {
      found->scene = &scene;
      return found;
    }
  }
  return find_early_scene(scenes, truth);
}

}  // namespace kv::claims
