#include "tools/judge/grade/test_player.h"

#include <fmt/format.h>

#include <algorithm>

#include "tools/judge/names.h"
#include "tools/judge/verdict.h"

namespace kv::judge {
namespace {

/// Some bugs show only by chance. So a fast program repeats the test's rounds, as long as less than
/// this time has passed since the first round began.
constexpr Duration passes_begin_within = std::chrono::seconds{3};
constexpr Duration slow_election = std::chrono::milliseconds{600};
/// If only one node has a log that is complete enough to win an election, a correct Raft without
/// pre-votes may need this many elections.
constexpr int elections_allowed = 20;

}  // namespace

TestPlayer::TestPlayer(TestRun run, Nodes nodes, Duration progress_within, Router& router,
                       RoundPlayer& rounds, Clients& clients, Record& record,
                       RoundPlayer::Actions actions)
    : run_(std::move(run)),
      nodes_(std::move(nodes)),
      progress_within_(progress_within),
      router_(router),
      rounds_(rounds),
      clients_(clients),
      record_(record),
      actions_(std::move(actions)),
      steps_(run_.warm_up) {}

bool TestPlayer::tick(Instant now, Duration stall) {
  if (began_ == never) {
    begin_step(now);
    return true;
  }
  return play_step(now, stall) || (!record_.standstill && !is_refuted(clients_) && next_step());
}

bool TestPlayer::next_step() {
  check_.reset();
  began_ = never;
  if (++step_ == run_.warm_up.size() && run_.steps) {
    steps_ = joined(steps_, run_.steps(router_.leader_first(nodes_)));
  }
  if (step_ == steps_.size()) {
    return false;
  }
  const Stage& stage = steps_[step_].stage;
  if (!stage.keeps_faults || !stage.faults.empty()) {
    unchanged_since_ = never;
  }
  actions_.strike(stage);
  return true;
}

void TestPlayer::begin_step(Instant now) {
  const auto& [goal, stage, demand] = steps_[step_];
  const Duration time = now - record_.began;
  began_ = now;
  unchanged_since_ = std::min(unchanged_since_, now);
  writes_ = 0;
  clients_.avoid(goal == TestStep::Goal::load_all ? Nodes{} : stage.apart);
  if (goal == TestStep::Goal::progress) {
    const auto elections =
        std::chrono::ceil<std::chrono::seconds>(elections_allowed * rounds_.election());
    check_.emplace(
        clients_, without(nodes_, stage.apart), demand,
        demand.few_can_win && elections > progress_within_ ? elections : progress_within_, time);
  } else if (goal == TestStep::Goal::load_all) {
    for (const NodeId node : stage.apart) {
      actions_.send({clients_.begin_read(time, node)});
      actions_.send(clients_.begin_burst(time, node, 1));
    }
  }
}

bool TestPlayer::play_step(Instant now, Duration stall) {
  if (check_) {
    check_->record_stall(stall);
    if (Request* const request = check_->tick(now - record_.began)) {
      actions_.send({request});
    }
    record_.standstill = check_->standstill();
    return !check_->is_met() && !record_.standstill;
  }
  if (steps_[step_].goal == TestStep::Goal::rounds) {
    return play_rounds(now);
  }
  const Stage& stage = steps_[step_].stage;
  return now - began_ < (writes_ < stage.writes ? stage.wait_max : stage.linger);
}

bool TestPlayer::play_rounds(Instant now) {
  if (rounds_.waits_in_vain(now, progress_within_)) {
    return end_stalled_round();
  }
  rounds_.tick(now, /*nodes_are_ready=*/true);
  if (rounds_.is_in_round()) {
    return true;
  }
  const std::vector<Rounds::Kind> plan = run_.plan();
  const bool is_slow = rounds_.election() >= slow_election;
  // If the program's first write was slow, the judge already knows how long an election takes, and
  // skips the round that measures it.
  if (rounds_begun_ == 0 && plan.front() == Rounds::Kind::election && is_slow) {
    rounds_.skip_round();
    ++rounds_begun_;
  }
  const Rounds::Kind latest = rounds_begun_ > 0 ? plan[rounds_begun_ - 1] : Rounds::Kind::election;
  record_.has_chosen_leader |= latest == Rounds::Kind::choice && rounds_.has_set_up();
  if (rounds_begun_ > run_.preparation.size()) {
    const std::size_t played = rounds_begun_ - run_.preparation.size();
    record_played_round();
    const bool is_late =
        played % run_.rounds.size() == 0 && (is_slow || now - began_ > passes_begin_within);
    if (is_late || rounds_begun_ == plan.size() || is_refuted(clients_)) {
      return end_rounds(
          "the judge could not get the nodes elected in the order that this test needs");
    }
  } else if (plan[rounds_begun_] != Rounds::Kind::election) {
    const bool has_leader = !rounds_.is_leaderless();
    if (run_.needs == (has_leader ? TestRun::Needs::no_leader : TestRun::Needs::leader)) {
      return end_rounds(has_leader ? "this test applies only to a program without a leader"
                                   : "this test applies only to a program with a leader");
    }
  }
  ++rounds_begun_;
  rounds_.begin_round(now);
  return true;
}

/// Ends a round that has waited for writes without success. That is no failure yet, because a
/// correct program may stall while the judge drops or holds its messages. So this function inserts
/// a step that keeps only the partition, and demands progress of the majority.
bool TestPlayer::end_stalled_round() {
  record_played_round();
  const Nodes apart = rounds_.apart();
  const Nodes others = without(nodes_, apart);
  Stage stage{.words = "too few writes succeeded in time during this round: end all faults",
              .apart = apart};
  if (!apart.empty()) {
    stage.words += ", but keep " + names_of(apart) + " cut off";
    stage.faults = {partition_into({apart, others})};
  }
  router_.deliver_held(joined(links_of(apart, apart), links_of(others, others)));
  steps_.insert(steps_.begin() + static_cast<std::ptrdiff_t>(step_) + 1,
                {TestStep::Goal::progress, std::move(stage), {.few_can_win = true}});
  return end_rounds("too few writes succeeded in time during this test's faults");
}

/// Records the latest round as played, if the nodes got into the situation that the round tests.
/// Preparatory rounds and plain elections don't count.
void TestPlayer::record_played_round() {
  has_played_round_ |= rounds_begun_ > run_.preparation.size() &&
                       run_.plan()[rounds_begun_ - 1] != Rounds::Kind::election &&
                       rounds_.has_set_up();
}

/// Stops playing rounds of faults. If no round could be played, `why` is recorded as the reason.
bool TestPlayer::end_rounds(std::string_view why) {
  if (!has_played_round_) {
    record_.why_not_played = why;
  }
  rounds_.stop();
  return false;
}

/// A request that arrived before the partition proves nothing, because its messages may have
/// reached a majority. The test continues after such a write, so that a wrong read or a broken rule
/// can show the cause.
void TestPlayer::record_minority_write(const Request& request) {
  const Nodes& apart = steps_[std::min(step_, steps_.size() - 1)].stage.apart;
  const Instant called = record_.instant_of(request.operation.call);
  if (called < unchanged_since_ || !std::ranges::contains(apart, request.node) ||
      !std::ranges::contains(apart, request.answered_by)) {
    return;
  }
  const std::string_view type = maelstrom::type_of(request.operation.verb);
  record_.minority_write = fmt::format(
      "{0} sent {1}_ok for a {1} of key {2}, which {3} received at {4:.3f} s. All that time, {5} "
      "{6} cut off, so no message could bring the {1} to a majority. Answer only after a majority "
      "has it. Nodes must share nothing but messages.",
      node_name(request.answered_by), type, request.operation.key, node_name(request.node),
      std::chrono::duration<double>{called - record_.began}.count(), names_of(apart),
      apart.size() == 1 ? "was" : "were");
}

void TestPlayer::on_answer(Instant now, const Request& request) {
  if (run_.forbids_minority_writes && request.has_written() && !record_.minority_write) {
    record_minority_write(request);
  }
  if (request.has_written() && ++writes_ == 1 && step_ == 0) {
    rounds_.time_first_election(now - began_);
  }
  if (check_) {
    check_->on_answer(now - record_.began, request);
  }
}

}  // namespace kv::judge
