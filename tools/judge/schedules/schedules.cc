#include "tools/judge/schedules/schedules.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "common/core/quorum.h"
#include "tools/judge/clients.h"
#include "tools/judge/names.h"

namespace kv::judge {
namespace {

using sim::FaultKind;
using std::chrono::milliseconds;

/// A program that recovers from a fault faster than this is assumed to have no leader. It gets only
/// short bursts of writes, because many writes to one key may livelock it.
constexpr Duration election_min = milliseconds{100};
/// The number of keys that are read back after the leader has been deposed. It is small, because a
/// program may append each read to its log. The deposed leader's log must stay the longest: a later
/// round tests that its uncommitted entries are replaced all the same.
constexpr std::uint64_t keys_read_after_deposing = 14;
constexpr int shuffle_stages = 6;

}  // namespace

Schedules::Schedules(Nodes order, Duration election)
    : order_(std::move(order)),
      leader_(order_.front()),
      minority_(order_.size() - majority(static_cast<std::uint32_t>(order_.size()))),
      election_(election),
      round_trip_(std::clamp<Duration>(election / 10, milliseconds{40}, milliseconds{200})),
      tolerated_silence_(std::clamp<Duration>(election / 3, milliseconds{200}, milliseconds{900})),
      timeout_max_(2 * election + milliseconds{200}),
      long_burst_(election < election_min ? short_burst : std::uint32_t{Clients::burst_writes}) {}

// --- parts of rounds -----------------------------------------------------------------------------

Nodes Schedules::first(std::size_t count) const {
  return {order_.begin(), order_.begin() + static_cast<std::ptrdiff_t>(count)};
}

Nodes Schedules::all_but(const Nodes& nodes) const {
  return without(order_, nodes);
}

/// Cuts off the group, until the other nodes have acknowledged a write.
Stage Schedules::cut_off(const Nodes& group) const {
  Stage stage{.words = "cut off " + names_of(group), .writes = 1, .apart = group, .linger = {}};
  stage.words += group.size() > 1 ? " (which hear each other)" : "";
  if (!group.empty() && group.size() < order_.size()) {
    stage.faults.push_back(partition_into({group, all_but(group)}));
  }
  return stage;
}

/// Makes the stage last for one round trip, without load.
Stage Schedules::quiet(Stage stage) const {
  stage.is_quiet = true;
  stage.waits = false;
  stage.linger = round_trip_;
  return stage;
}

/// Returns a stage without load, in which the followers catch up.
Stage Schedules::settle() const {
  Stage stage = quiet({});
  stage.linger = 2 * round_trip_;
  return stage;
}

Stage Schedules::await_campaign(const Nodes& candidates) const {
  Stage stage = quiet({});
  stage.words = "hold the messages of " + names_of(candidates) + ", and wait for a campaign";
  stage.faults.push_back(partition_into({all_but(candidates)}));
  stage.held = links_of(candidates, order_);
  stage.broadcasters = candidates;
  stage.broadcasts = static_cast<std::uint32_t>(candidates.size());
  stage.wait_max = timeout_max_;
  stage.linger = delivery_time;
  stage.awaits_campaign = true;
  return stage;
}

Stage Schedules::await_acknowledgement(Stage stage) const {
  stage.waits = false;
  stage.acknowledger = leader_;
  stage.wait_max = tolerated_silence_;
  stage.linger = {};
  return stage;
}

/// Call this when the leader is cut off in a minority, and has just been sent a write. A correct
/// program does not acknowledge that write, and the round ends without an election. If the leader
/// does acknowledge it, the majority gets the time to show that the write is lost.
Stages Schedules::check_minority(Stage stage) const {
  Stage await_ack = await_acknowledgement(quiet(std::move(stage)));
  await_ack.skips = 2;
  return {await_ack,
          {.keeps_faults = true, .writes = 1, .apart = await_ack.apart, .linger = {}},
          Stage::review()};
}

/// The leader acknowledges a write, and is cut off before its followers learn of the commit. It
/// then gets writes that are never committed. Only one node of the new majority was in the old
/// majority, so the acknowledged write survives only through that node.
Stages Schedules::depose(Stage before, Stage after, std::uint32_t writes) const {
  after.reads_at_broadcasts = true;
  after.recalled = leader_;
  Stage review = Stage::review();
  review.keys = keys_read_after_deposing;
  review.apart = after.apart;
  return {await_acknowledgement(with_burst(leader_, 1, std::move(before))),
          with_burst(leader_, writes, std::move(after)), review};
}

/// Old messages reach the node after later writes of the same keys. The old messages arrive while
/// the node waits for its peers' answers to a read.
Stages Schedules::overtake(NodeId node, Duration time) const {
  const Links links = links_of(order_, {node});
  return {{.words = "hold the messages to " + node_name(node),
           .held = links,
           .keeps_keys = true,
           .waits = false,
           .linger = tolerated_silence_},
          {.words = "let later messages overtake them",
           .keeps_keys = true,
           .waits = false,
           .linger = time},
          settle(),
          quiet({.held = links, .gets_read = node}),
          quiet({.words = "deliver the held messages", .delivered = links_of(order_, order_)}),
          Stage::review()};
}

// --- majorities ----------------------------------------------------------------------------------

Stages Schedules::election() const {
  Stage alone = cut_off({leader_});
  alone.times_election = true;
  Stage review = Stage::review();
  review.apart = alone.apart;
  return {alone, review};
}

/// Cuts off the leader in a minority, and sends it a write. With an even number of nodes, exactly
/// half are cut off, because half is not a majority either.
Stages Schedules::minority() const {
  Stage stage = cut_off(first(order_.size() / 2));
  stage.words += ", and write to the leader " + node_name(leader_);
  stage.apart = first(minority_);
  return check_minority(with_burst(leader_, 1, stage));
}

/// A minority misses writes. Then the leader is cut off, and the first campaign comes from that
/// minority.
Stages Schedules::laggards() const {
  const Nodes behind = all_but(first(order_.size() - minority_));
  Stage lag = cut_off(behind);
  lag.writes = 3;
  Stage campaign = await_campaign(behind);
  // The lagging nodes stay connected to each other, and may vote for each other.
  campaign.faults = lag.faults;
  campaign.held = links_of(behind, all_but(behind));
  campaign.broadcasts = 1;
  campaign.awaits_campaign = false;  // the lagging nodes are meant to lose
  campaign.linger = round_trip_;
  Stage after = delivering(campaign.held, cut_off(first(minority_)));
  after.words = "deliver that campaign, and " + after.words + " instead";
  // Delay all messages, so that the reads reach the next leader before its first entry commits,
  // even on a busy machine.
  after.faults.push_back(
      {.kind = FaultKind::storm, .weather = {.delay = {delivery_time / 2, delivery_time}}});
  // The old leader gets only a few uncommitted writes. A buggy node that keeps a few stale entries
  // can still lead later, and give a wrong answer. With many stale entries it may just get stuck,
  // which proves nothing.
  return joined({lag, campaign}, depose(quiet(worded("", lag)), after, short_burst));
}

/// Cuts off the leader's minority, and reconnects the nodes of `apart`. Those nodes include an old
/// leader, and have entries that must be replaced.
Stages Schedules::shift(const Nodes& apart) const {
  Stage after = cut_off(first(minority_));
  after.words += " instead";
  return depose(worded("", cut_off(apart)), after, long_burst_);
}

// --- late messages -------------------------------------------------------------------------------

/// A paused leader resumes while it is cut off. Its input holds a read that began after another
/// leader's writes. Then the old leader receives the answers to its last messages from before the
/// pause.
Stages Schedules::pause_leader() const {
  const std::string leader = node_name(leader_);
  const Links answers = links_of(order_, {leader_});
  Stage paused = cut_off({leader_});
  paused.words = "pause the leader " + leader + ", and cut it off";
  paused.faults.push_back(faults_for(FaultKind::pause, {leader_}).front());
  paused.writes = 3;
  paused.times_election = true;
  paused.linger = milliseconds{250};
  return {with_burst(leader_, 1,
                     {.words = "hold the messages to the leader " + leader,
                      .held = answers,
                      .waits = false,
                      .linger = 2 * round_trip_}),
          paused,
          {.keeps_faults = true, .gets_read = leader_, .waits = false, .linger = delivery_time},
          {.words = "resume " + leader,
           .keeps_faults = true,
           .resumed = {leader_},
           .gets_read = leader_,
           .waits = false,
           .linger = round_trip_},
          {.words = "deliver the held messages to " + leader,
           .keeps_faults = true,
           .delivered = answers,
           .waits = false,
           .linger = 2 * round_trip_}};
}

/// The followers get an old append after a newer append, whose write the leader has already
/// acknowledged. A buggy follower truncates its log, and loses that write. So the next leader gets
/// only reads at first, and no new write can hide the loss.
Stages Schedules::late_appends() const {
  const std::string leader = node_name(leader_);
  const Links appends = links_of({leader_}, order_);
  Stage hold = quiet({.words = "hold the messages of the leader " + leader,
                      .held = appends,
                      .gets_burst = leader_,
                      .broadcasters = {leader_},
                      .broadcasts = 1,
                      .wait_max = tolerated_silence_});
  hold.linger = round_trip_ / 2;
  Stage overtake = await_acknowledgement(
      quiet({.words = "let its later messages overtake them", .gets_burst = leader_}));
  overtake.wait_max = 2 * tolerated_silence_;
  Stage late = quiet(delivering(appends, cut_off({leader_})));
  late.words += ", and deliver its held messages";
  late.recalled = leader_;
  Stage read = Stage::review();
  read.faults = {
      {.kind = FaultKind::storm, .weather = {.delay = {round_trip_ / 8, round_trip_ / 4}}}};
  read.words = "slow down all messages, and only read";
  read.keys = 1;
  read.reads_at_broadcasts = true;
  read.apart = {leader_};
  read.wait_max = std::min(timeout_max_, pause_max);
  return {settle(), hold, overtake, late, read, cut_off({leader_}), Stage::review()};
}

/// The leader has a write that no follower has, and receives the followers' late acknowledgements
/// of an earlier write. It must not count them for the new write.
Stages Schedules::late_acknowledgements() const {
  const std::string leader = node_name(leader_);
  const Links answers = links_of(order_, {leader_});
  Stage late = delivering(answers, cut_off({leader_}));
  late.words = "deliver the held messages to " + leader;
  return joined({quiet({.words = "hold the messages to the leader " + leader,
                        .held = answers,
                        .gets_burst = leader_}),
                 quiet({.held = answers, .gets_burst = leader_}),
                 with_burst(leader_, 1, quiet(cut_off({leader_})))},
                check_minority(late));
}

/// The votes for a campaign reach the candidate only during a later campaign, after another leader
/// has committed writes. A candidate that counts those old votes becomes the leader without these
/// writes.
Stages Schedules::late_votes() const {
  const NodeId candidate = order_.back();
  const std::string name = node_name(candidate);
  const Links votes = links_of(order_, {candidate});
  Stage vote = quiet(delivering(links_of({candidate}, order_), cut_off({candidate})));
  vote.words = "deliver the campaign of " + name + ", and hold the answers";
  vote.held = votes;
  Stage others = cut_off({candidate});
  others.writes = 3;
  // After two more campaigns, the candidate's term or ballot is above that of the new leader.
  const Stage last = worded("", await_campaign({candidate}));
  Stage again = worded("wait for two more campaigns of " + name, last);
  again.linger = election_ / 2;
  Stage returns = Stage::calm();
  returns.waits = false;
  returns.linger = tolerated_silence_;
  Stage late = quiet(delivering(votes, cut_off({candidate})));
  late.words = "deliver the held answers to " + name;
  return {settle(), await_campaign({candidate}), vote, others, again, last, late, returns};
}

/// Forwarded requests arrive after their senders have repeated them or given up, and after later
/// writes of the same keys.
Stages Schedules::late_forwards() const {
  return overtake(leader_, std::clamp<Duration>(election_, milliseconds{1500}, milliseconds{2500}));
}

// --- chance --------------------------------------------------------------------------------------

/// Holds and delivers the messages of random links, while the clients keep writing the same keys. A
/// program without a leader starts a ballot for each request, so its bugs show with many requests
/// for one key, and need no exact timing.
Stages Schedules::shuffle(Random& random) const {
  const Links all = links_of(order_, order_);
  Stages stages;
  for (int i = 0; i < shuffle_stages; ++i) {
    Stage stage{.keeps_keys = true,
                .waits = false,
                .linger = random.between(milliseconds{30}, milliseconds{400})};
    for (const sim::Link& link : all) {
      if (random.chance(0.4)) {
        stage.held.push_back(link);
      }
      if (random.chance(0.4)) {
        stage.delivered.push_back(link);
      }
    }
    stages.push_back(std::move(stage));
  }
  stages.front().words = "hold and deliver the messages of random links";
  return joined(stages, overtake(order_.back(), milliseconds{800}));
}

/// Loses, delays and reorders messages, and then also cuts off the leader. So some messages from
/// and to the old leader arrive long after the next election.
Stages Schedules::storm() const {
  const sim::NetworkConfig weather{.delay = {milliseconds{1}, milliseconds{30}},
                                   .loss = sim::percent(15),
                                   .late = sim::percent(5),
                                   .late_by = milliseconds{1500}};
  Stage alone = worded("cut off the leader " + node_name(leader_) + " too", cut_off({leader_}));
  alone.keeps_faults = true;
  alone.writes = Stage::writes_enough;
  return {{.words = "lose, delay and reorder messages",
           .faults = {{.kind = FaultKind::storm, .weather = weather}},
           .linger = milliseconds{800}},
          alone};
}

/// A correct program may make no progress in these partitions, so the stage does not wait for
/// writes.
Stages Schedules::odd_partition(std::uint64_t shape_index) const {
  const std::string leader = node_name(leader_);
  const std::pair<sim::Shape, std::string> shapes[] = {
      {sim::Shape::ring, "let each node reach only two neighbours"},
      {sim::Shape::bridge, "cut the others into halves that only " + leader + " connects"},
      {sim::Shape::one_way, "let the leader " + leader + " send, but not receive"}};
  const auto& [shape, words] = shapes[shape_index % std::size(shapes)];
  return {{.words = words,
           .faults = {{.kind = FaultKind::partition,
                       .who = std::to_string(leader_.value),
                       .shape = shape}},
           .waits = false,
           .linger = milliseconds{1500}}};
}

// --- kills ---------------------------------------------------------------------------------------

Stages Schedules::kill_leader() const {
  return {{.words = "kill the leader " + node_name(leader_),
           .faults = faults_for(FaultKind::crash, {leader_}),
           .apart = {leader_}}};
}

Stages Schedules::kill_all() const {
  return {
      {.words = "kill all nodes", .faults = faults_for(FaultKind::crash, order_), .waits = false}};
}

}  // namespace kv::judge
