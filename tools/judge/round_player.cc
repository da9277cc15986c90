#include "tools/judge/round_player.h"

#include <algorithm>
#include <utility>

#include "common/core/quorum.h"
#include "tools/judge/names.h"

namespace kv::judge {
namespace {

using std::chrono::seconds;

/// How long the judge plays rounds of faults on a program whose elections take at most `election`.
struct Pace {
  Duration election;
  Duration least;  // the rounds repeat until the run has lasted this long
  Duration most;   // no round begins after this time, so that the run ends within 1 or 3 minutes
};
constexpr Pace paces[] = {{std::chrono::milliseconds{1200}, seconds{40}, seconds{52}},
                          {std::chrono::milliseconds{1800}, seconds{40}, seconds{150}},
                          {seconds{5}, seconds{130}, seconds{150}},
                          {Duration::max(), seconds{130}, Duration::max()}};

constexpr Duration review_min = seconds{1};
constexpr Duration leaderless_pause_max = seconds{1};
/// is_leaderless() ignores a link if the link's message count, multiplied by this ratio, is below
/// the count of the busiest link. Followers may send to each other too, but far less often than
/// their leader sends to them.
constexpr std::size_t busy_link_ratio_max = 6;
constexpr Duration probe_pause_min = std::chrono::milliseconds{60};
constexpr int trickles_per_election = 3;
constexpr std::uint32_t reads_at_broadcasts_max = 12;
/// A stage counts as stalled if its writes take longer than stall_min, and also longer than
/// elections_per_stall elections.
constexpr Duration stall_min = seconds{3};
constexpr int elections_per_stall = 6;
/// After this many stalled rounds without any election, the program probably has a fixed leader.
constexpr std::size_t stalls_of_a_fixed_leader = 2;
constexpr Duration fixed_leader_wait = seconds{1};

bool is_calm(const Stage& stage) {
  return stage.waits && !stage.keeps_faults && stage.faults.empty();
}

std::uint32_t broadcasts_of(const std::map<NodeId, std::set<NodeId>>& reached) {
  return static_cast<std::uint32_t>(
      std::ranges::count_if(reached, [](const auto& each) { return each.second.size() > 1; }));
}

}  // namespace

RoundPlayer::RoundPlayer(Rounds rounds, std::uint32_t nodes, Router& router, Clients& clients,
                         Record& record, Actions actions)
    : rounds_(std::move(rounds)),
      nodes_(nodes),
      router_(router),
      clients_(clients),
      record_(record),
      actions_(std::move(actions)) {}

void RoundPlayer::time_first_election(Duration time) {
  elections_ = {time};
  recovery_ = time;
  clients_.adapt_to(recovery_);
}

/// Returns the median of the measured election times. If there are two middle values, it returns
/// the longer one. The first measurement is taken at the program's start, and is too short if the
/// program begins with a fixed leader.
Duration RoundPlayer::election() const {
  return elections_.empty() ? Duration{} : elections_[elections_.size() / 2];
}

bool RoundPlayer::has_played_enough(Instant now) const {
  const Pace* const slowest = std::end(paces) - 1;
  const Pace& pace = *std::ranges::lower_bound(paces, slowest, election(), {}, &Pace::election);
  return now - record_.began > (left_out() == 0 ? pace.least : pace.most);
}

/// In a program without a leader, a majority of the nodes send to several peers even without
/// faults, and the loss of one node causes no long pause.
bool RoundPlayer::is_leaderless() const {
  std::size_t most = 0;
  for (const auto& [link, count] : sent_at_first_) {
    most = std::max(most, count);
  }
  std::map<NodeId, std::set<NodeId>> reached;
  for (const auto& [link, count] : sent_at_first_) {
    if (count * busy_link_ratio_max >= most) {
      reached[link.from].insert(link.to);
    }
  }
  return broadcasts_of(reached) >= majority(nodes_) && election() < leaderless_pause_max;
}

std::size_t RoundPlayer::left_out() const {
  return rounds_.kinds() - std::min(rounds_.kinds(), played_);
}

bool RoundPlayer::may_stop(Instant now) const {
  return played_ > 0 || (is_in_round() && now - progress_.began > stages_.front().wait_max);
}

bool RoundPlayer::stands_still(Instant now) const {
  return is_in_round() && is_calm(stages_.front()) && now - progress_.began > recovery_max;
}

bool RoundPlayer::waits_in_vain(Instant now, Duration limit) const {
  return is_in_round() && stages_.front().waits && !has_waited() &&
         now - progress_.began > std::min(limit, wait_max());
}

void RoundPlayer::record_open_stall(Instant now) {
  if (progress_.writes == 0 &&
      waits_in_vain(now, std::max(stall_min, elections_per_stall * election()))) {
    record_.stalled_rounds.emplace(rounds_.name());
  }
}

// --- stages --------------------------------------------------------------------------------------

void RoundPlayer::begin_round(Instant now) {
  const std::vector<Stage> round =
      rounds_.next(router_.busiest(apart_), election(), is_leaderless());
  stages_.assign(round.begin(), round.end());
  has_set_up_ = true;
  router_.drop_held();
  begin_stage(now);
}

void RoundPlayer::stop() {
  stages_.clear();
  router_.stop_holding();
  clients_.keep_keys(false);
}

void RoundPlayer::tick(Instant now, bool nodes_are_ready) {
  if (!is_in_round()) {
    return;
  }
  trickle(now);
  const Stage& stage = stages_.front();
  if (!has_waited()) {
    return !is_calm(stage) && now - progress_.began > wait_max() ? give_up(now) : probe(now);
  }
  if (nodes_are_ready) {
    progress_.ends = std::min(progress_.ends, now + stage.linger);
  }
  if (now >= progress_.ends) {
    next_stage(now);
  }
}

bool RoundPlayer::has_waited() const {
  const Stage& stage = stages_.front();
  return (!stage.waits || progress_.writes >= stage.writes) &&
         (!stage.reviews || !clients_.is_reviewing()) &&
         broadcasts_of(progress_.reached) >= stage.broadcasts &&
         (stage.acknowledger.value == 0 || burst_has_succeeded_) &&
         (stage.replicator.value == 0 || progress_.copies.size() + 1 >= majority(nodes_));
}

Duration RoundPlayer::wait_max() const {
  const Stage& stage = stages_.front();
  if (stage.reviews) {
    return std::min(stage.wait_max, std::max(review_min, 2 * election()));
  }
  if (!stage.waits) {
    return stage.wait_max;
  }
  if (elections_.size() > 1) {
    return std::min(stage.wait_max,
                    std::max({stall_min, elections_per_stall * election(), 2 * recovery_}));
  }
  return record_.rounds_stalled < stalls_of_a_fixed_leader ? stage.wait_max : fixed_leader_wait;
}

void RoundPlayer::give_up(Instant now) {
  if (stages_.front().waits) {  // heal all faults, because the next round needs a working cluster
    ++record_.rounds_stalled;
    record_.stalled_rounds.emplace(rounds_.name());
    stages_ = {Stage::calm(), Stage::review()};
    return begin_stage(now);
  }
  const Stage& stage = stages_.front();
  if (stage.tests_choice || stage.broadcasts > 0 || stage.replicator.value != 0) {
    has_set_up_ = false;
  }
  if (stage.tests_choice) {
    rounds_.record_failed_choice();
  }
  stages_.erase(stages_.begin(), stages_.begin() + stage.skips);
  next_stage(now);
}

void RoundPlayer::next_stage(Instant now) {
  stages_.pop_front();
  if (is_in_round()) {
    return begin_stage(now);
  }
  ++played_;
  auto tried = std::ranges::find(record_.tried, rounds_.name(), &TriedRound::name);
  if (tried == record_.tried.end()) {
    tried = record_.tried.insert(tried, {std::string{rounds_.name()}});
  }
  ++tried->times;
}

void RoundPlayer::begin_stage(Instant now) {
  const Stage& stage = stages_.front();
  const Duration time = now - record_.began;
  progress_ = {.began = now};
  apart_ = stage.apart;
  actions_.strike(stage);
  router_.recall(stage.recalled);
  router_.stop_holding();
  for (const sim::Link& link : stage.held) {
    router_.hold(link);
  }
  for (const sim::Link& link : stage.dropped) {
    router_.drop_held(link);
  }
  router_.deliver_held(stage.delivered);
  clients_.keep_keys(stage.keeps_keys);
  clients_.begin_review(stage.reviews ? stage.keys : 0);
  if (stage.reviews) {
    clients_.stop_waiting(time);
  }
  if (stage.gets_burst.value != 0) {
    const std::vector<Request*> burst =
        clients_.begin_burst(time, stage.gets_burst, stage.burst_writes);
    burst_began_ = now;
    burst_node_ = stage.gets_burst;
    burst_has_succeeded_ = false;
    burst_values_[stage.gets_burst] = burst.front()->operation.value;
    actions_.send(burst);
  }
  if (stage.gets_read.value != 0) {
    actions_.send({clients_.begin_read(time, stage.gets_read)});
  }
  if (stage.gets_swap.value != 0) {
    actions_.send({clients_.begin_swap(time, stage.gets_swap)});
  }
}

void RoundPlayer::trickle(Instant now) {
  if (now < next_trickle_) {
    return;
  }
  next_trickle_ = now + election() / trickles_per_election;
  for (const sim::Link& link : stages_.front().trickled) {
    router_.deliver_oldest(link);
  }
}

/// Sends an extra request to each node in turn while the stage waits. The pauses between these
/// requests grow, because a program may queue them all.
void RoundPlayer::probe(Instant now) {
  const Stage& stage = stages_.front();
  if (now < progress_.next_probe) {
    return;
  }
  const NodeId node{probed_++ % nodes_ + 1};
  const Duration waited = now - progress_.began;
  // Some programs campaign only when they have a request. So a node whose campaign is overdue gets
  // a request too.
  const bool is_overdue = std::ranges::contains(stage.broadcasters, node) &&
                          waited > election() * 3 / 2 && progress_.reached[node].size() <= 1;
  if (is_overdue || ((stage.waits || stage.reviews) && !std::ranges::contains(stage.apart, node))) {
    progress_.next_probe = now + std::max(probe_pause_min, waited / (is_overdue ? 32 : 8));
    actions_.send({clients_.begin_probe(now - record_.began, node)});
  }
}

// --- what the nodes print ------------------------------------------------------------------------

void RoundPlayer::on_sent(Instant now, sim::Link link, std::string_view line) {
  if (link.from == link.to) {
    return;
  }
  if (!is_in_round()) {
    if (played_ == 0 && !elections_.empty()) {
      ++sent_at_first_[link];
    }
    return;
  }
  const Stage& stage = stages_.front();
  if (std::ranges::contains(stage.broadcasters, link.from)) {
    progress_.reached[link.from].insert(link.to);
  }
  if (link.from == stage.replicator && !std::ranges::contains(stage.apart, link.to) &&
      line.contains(burst_values_[link.from])) {
    progress_.copies.insert(link.to);
    if (stage.stops_replicator) {
      router_.hold(link);
    }
  }
  if (stage.reads_at_broadcasts && !std::ranges::contains(stage.apart, link.from)) {
    read_at_broadcast(now, link);
  }
}

/// Two messages in a row to different nodes count as a broadcast.
void RoundPlayer::read_at_broadcast(Instant now, sim::Link link) {
  NodeId& last = progress_.last_receivers[link.from];
  if (last.value == 0 || last == link.to) {
    last = link.to;
    return;
  }
  last = {};
  if (progress_.reads[link.from]++ < reads_at_broadcasts_max) {
    actions_.send({clients_.begin_read(now - record_.began, link.from)});
  }
}

void RoundPlayer::on_answer(Instant now, const Request& request) {
  if (!is_in_round() || !request.has_written()) {
    return;
  }
  const Stage& stage = stages_.front();
  const Instant called = record_.instant_of(request.operation.call);
  if (request.node == burst_node_ && called >= burst_began_) {
    burst_has_succeeded_ = true;
    if (request.node == stage.acknowledger) {
      if (stages_.size() > 1 && !stages_[1].words.empty()) {
        stages_[1].words += "; " + node_name(request.node) + " has just acknowledged a write";
      }
      return next_stage(now);
    }
  }
  if (called < progress_.began || std::ranges::contains(stage.apart, request.node) ||
      std::ranges::contains(stage.apart, request.answered_by) || ++progress_.writes > 1 ||
      !stage.waits || stage.apart.empty()) {
    return;
  }
  const Duration time = now - progress_.began;
  if (stage.times_election) {
    elections_.insert(std::ranges::upper_bound(elections_, time), time);
  }
  recovery_ = std::max({recovery_ * 9 / 10, time, election()});
  clients_.adapt_to(recovery_);
}

}  // namespace kv::judge
