// The schedules in which the judge chooses the next leader.
#include <algorithm>
#include <utility>

#include "tools/judge/schedules/schedules.h"

namespace kv::judge {
namespace {

/// In late_rival(), the lagging voters must not campaign while the judge waits for the candidates.
/// So the leader's messages for this many writes are held, and then delivered slowly like
/// heartbeats. Delivering them all takes a little longer than the longest election timeout.
constexpr std::size_t trickled_writes = 9;

}  // namespace

/// Holds back the candidate's vote requests, while the leader gets writes that it cannot send to
/// any node. If the voters are paused, they find those requests in their input when they resume.
Stages Schedules::challenge(NodeId candidate, NodeId leader, bool pauses_voters,
                            std::uint32_t writes) const {
  const Nodes voters = all_but({candidate, leader});
  Stage campaign = await_campaign({candidate});
  Stage last = quiet({.faults = cuts_among(order_), .held = campaign.held});
  if (pauses_voters) {
    campaign.words = "pause " + names_of(voters) + ", " + campaign.words;
    campaign.faults = joined({partition_into({voters})}, faults_for(sim::FaultKind::pause, voters));
    last = quiet({.keeps_faults = true, .delivered = links_of({candidate}, voters)});
  }
  if (writes == 0) {
    last.linger = delivery_time;
    return {campaign, last};
  }
  return {campaign, worded("cut off " + node_name(leader) + ", and write to it",
                           with_burst(leader, writes, last))};
}

/// Makes `successor` the leader. That node first gets time to repair its log.
Stages Schedules::hand_over_to(NodeId successor) const {
  Stage repair = Stage::calm();
  repair.writes = 1;
  Stage rest = settle();
  rest.linger = tolerated_silence_;
  return {repair,
          rest,
          await_campaign({successor}),
          quiet({.words = "deliver the campaign of " + node_name(successor),
                 .delivered = links_of({successor}, order_)}),
          {.writes = 1, .linger = {}}};
}

/// Finds out whether the program uses pre-votes. The chosen node's first campaign makes it the
/// leader, unless that campaign only asks for pre-votes.
Stages Schedules::choice() const {
  const NodeId successor = order_[1];
  const Links from_successor = links_of({successor}, all_but({leader_}));
  Stage elect = quiet(delivering(from_successor, cut_off({leader_})));
  elect.words = "deliver that campaign, and " + elect.words;
  elect.held = from_successor;
  elect.linger = 2 * round_trip_;
  Stage write = await_acknowledgement(
      quiet({.keeps_faults = true, .delivered = from_successor, .gets_burst = successor}));
  write.acknowledger = successor;
  write.tests_choice = true;
  return {settle(), await_campaign({successor}), elect, write};
}

/// Gives a write to each of the two rival candidates. If both have become leaders of one term,
/// their answers conflict.
Stages Schedules::write_to_rivals(Stage before) const {
  before.faults = {cut_between(order_[1], order_[2])};
  return {quiet(std::move(before)),
          quiet({.keeps_faults = true, .gets_burst = order_[1]}),
          quiet({.keeps_faults = true, .gets_burst = order_[2]}),
          {.keeps_faults = true, .waits = false, .linger = tolerated_silence_},
          Stage::review()};
}

/// Two nodes campaign in one term. The first candidate's vote requests reach a bare majority before
/// the second candidate's requests do. So the second candidate also wins if one of those voters
/// votes twice, or if the first candidate votes for it too. Both candidates get their votes at the
/// same moment.
Stages Schedules::rivals() const {
  const NodeId one = order_[1];
  const NodeId other = order_[2];
  const std::string names = names_of({one, other});
  const Nodes voters = all_but({one, other});
  const Nodes enough{voters.begin(), voters.end() - static_cast<std::ptrdiff_t>(minority_ - 1)};
  const Links votes = links_of(order_, {one, other});
  Stage both =
      quiet({.words = "deliver the campaigns of " + names + ", and hold the answers",
             .held = votes,
             .delivered = joined(links_of({one}, enough), links_of({other}, all_but(enough)))});
  both.linger = delivery_time;
  return joined({settle(), await_campaign({one, other}), both,
                 quiet({.held = votes, .delivered = links_of({other}, enough)})},
                write_to_rivals({.words = "deliver the answers, and cut the link between " + names,
                                 .delivered = votes}));
}

/// Tests that a voter does not forget its vote when it hears from the winner. Two nodes campaign in
/// one term. The voters get the winner's first message as leader, and then the loser's campaign.
/// The judge first makes the voters miss writes, so that they refuse the winner's entries. With
/// those entries, the voters would refuse the loser just for its shorter log. While the voters lag,
/// held messages of the previous leader keep them from campaigning.
Stages Schedules::late_rival() const {
  const NodeId winner = order_[1];
  const NodeId loser = order_[2];
  const Nodes voters = all_but({winner, loser});
  const Nodes behind = all_but(first(std::max<std::size_t>(3, order_.size() - minority_)));
  const Links slow = links_of({leader_}, behind);
  Stage write = quiet({.held = slow, .trickled = slow, .gets_burst = leader_});
  write.linger = round_trip_ / 2;
  Stages stages(behind.empty() ? 0 : trickled_writes, write);
  if (!stages.empty()) {
    stages.front().words = "let " + names_of(behind) + " fall behind the leader";
  }
  Stage campaigns = await_campaign({winner, loser});
  campaigns.held = joined(campaigns.held, slow);
  campaigns.trickled = slow;

  const Links appends = links_of({winner}, voters);
  const Stage wins{.words = "deliver the campaign of " + node_name(winner),
                   .faults = {partition_into({all_but({loser})})},
                   .held = appends,
                   .delivered = appends,
                   .is_quiet = true,
                   .waits = false,
                   .broadcasters = {winner},
                   .broadcasts = 1,
                   .linger = delivery_time,
                   .wait_max = tolerated_silence_};
  Stage greets = quiet({.keeps_faults = true, .held = appends, .delivered = appends});
  greets.linger = delivery_time;
  const Stage late = quiet({.words = "deliver its first messages, and then the campaign of " +
                                     node_name(loser) + ", which does not hear it",
                            .faults = {cut_between(winner, loser)},
                            .held = appends,
                            .delivered = links_of({loser}, voters)});
  stages = joined(joined({settle()}, stages), {campaigns, wins, greets, late});
  return joined(stages, write_to_rivals({.delivered = appends}));
}

/// Tests that no node obeys an old leader. A bare majority votes for a successor, and receives
/// nothing else from it. Then the old leader gets writes. One node, the witness, has missed the
/// campaign. It accepts a write of the successor, and then receives the old leader's write. Finally
/// the other holders of the successor's write are cut off, so that write is lost if the witness has
/// obeyed the old leader.
Stages Schedules::succession() const {
  const NodeId successor = order_[1];
  const Nodes voters = without(first(order_.size() - minority_ + 1), {leader_, successor});
  const NodeId witness = all_but(joined(voters, {successor})).back();
  const Links from_successor = links_of({successor}, order_);
  const Links to_witness = links_of({leader_}, {witness});

  Stage elect = quiet(delivering(links_of({successor}, voters), cut_off({leader_})));
  elect.words = "deliver that campaign only to " + names_of(voters) + ", and " + elect.words;
  elect.held = from_successor;
  elect.dropped = links_of({successor}, all_but(voters));
  // The old leader's first write has a key of its own, so that no later write hides its loss.
  // Further writes follow, because the successor may begin its term with an empty entry, which
  // moves its write to a later index. The voters' answers are held, so that no refusal deposes the
  // old leader before it has all these writes.
  const Links answers = links_of(voters, {leader_});
  Stage old_write = quiet({.words = "write to the old leader " + node_name(leader_) +
                                    ", which reaches only " + names_of(voters),
                           .faults = {partition_into({joined(voters, {leader_})})},
                           .held = joined(joined(from_successor, to_witness), answers),
                           .gets_burst = leader_});
  old_write.linger = delivery_time;
  const Stage more =
      with_burst(leader_, short_burst, quiet({.keeps_faults = true, .held = old_write.held}));
  const Nodes acceptors = joined(joined({successor}, without(voters, {voters.back()})), {witness});
  Stage new_write = await_acknowledgement(
      quiet({.words = "write to " + node_name(successor) + ", which reaches only " +
                      names_of(without(acceptors, {successor})),
             .faults = {partition_into({acceptors})},
             .delivered = joined(links_of({successor}, acceptors), answers),
             .gets_burst = successor}));
  new_write.acknowledger = successor;
  new_write.tests_choice = true;
  const Nodes apart{acceptors.begin(), acceptors.begin() + static_cast<std::ptrdiff_t>(minority_)};
  Stage late = delivering(to_witness, cut_off(apart));
  late.words += ", and deliver the held messages of " + node_name(leader_);
  late.recalled = successor;
  late.reads_at_broadcasts = true;
  Stage review = Stage::review();
  review.apart = apart;
  return {settle(), await_campaign({successor}), elect, old_write, more, new_write, late, review};
}

/// Plays figure 8 of the Raft paper. The leader and its rival each have entries that no other node
/// has, and the rival's entries are of a later term. The leader is elected again, and copies its
/// entries to a majority. Then the rival is elected again, and replaces those entries.
///
/// Heartbeats keep the voters from campaigning. But if a new leader appends an entry of its own,
/// its heartbeats carry that entry too. For such programs the voters are paused instead.
Stages Schedules::figure_8(bool pauses_voters) const {
  const NodeId rival = order_[1];
  const Nodes voters = all_but({leader_, rival});
  const auto elect = [this](NodeId node, NodeId deposed) {
    return worded(
        "deliver the campaign of " + node_name(node) + ", and cut off " + node_name(deposed),
        delivering(links_of({node}, order_), cut_off({deposed})));
  };
  Stage rival_leads = quiet(elect(rival, leader_));
  rival_leads.held = pauses_voters ? links_of({rival}, voters) : Links{};

  Stage copies = quiet(elect(leader_, rival));
  copies.words += pauses_voters ? "; each follower gets only its first old entry" : "";
  // Cut the links among the voters, so that none of them can win an election.
  copies.faults = joined(copies.faults, cuts_among(voters));
  copies.replicator = leader_;
  copies.stops_replicator = pauses_voters;
  copies.wait_max = pauses_voters ? timeout_max_ : 2 * tolerated_silence_;
  const Stages rival_returns = challenge(rival, leader_, pauses_voters, 0);
  copies.skips = static_cast<std::uint32_t>(rival_returns.size());

  const std::uint32_t writes = pauses_voters ? long_burst_ / 2 : short_burst;
  Stages stages = joined({settle()}, challenge(rival, leader_, /*pauses_voters=*/false, writes));
  stages =
      joined(joined(stages, {rival_leads}), challenge(leader_, rival, pauses_voters, short_burst));
  stages = joined(joined(stages, {copies}), rival_returns);
  stages = joined(stages, {elect(rival, leader_), Stage::review()});
  // Paused voters got no heartbeats, so only the old leader has applied its entries. Make it the
  // leader again, so that reads reach its store.
  return pauses_voters ? joined(stages, hand_over_to(leader_)) : stages;
}

/// The leader is deposed, gets its log repaired, and is elected again. Then it is cut off in a
/// minority, and receives old acknowledgements of the entries that it has lost.
Stages Schedules::reinstate() const {
  const std::string leader = node_name(leader_);
  const Nodes group = first(minority_);
  Stage counted = with_burst(leader_, long_burst_ / 2, quiet(cut_off(group)));
  counted.words += ", and write to the leader " + leader;
  Stage held = worded("hold the messages to " + leader, counted);
  held.held = links_of(group, {leader_});
  Stage others = worded("", cut_off(group));
  others.held = held.held;
  others.times_election = true;

  Nodes other_group = all_but(first(order_.size() - minority_ + 1));
  other_group.push_back(leader_);
  const Stage alone = with_burst(leader_, 1, quiet(cut_off(other_group)));
  const Stage late =
      worded("deliver the held messages to " + leader, delivering(held.held, cut_off(other_group)));
  return joined(joined({counted, held, others}, hand_over_to(leader_)),
                joined({alone}, check_minority(late)));
}

/// Two paused nodes resume after their election timers have expired, and campaign in the same term.
/// The link between them is cut.
Stages Schedules::race() const {
  const Nodes rivals{order_[1], order_[2]};
  Stage alone = worded("cut off the leader " + node_name(leader_), cut_off({leader_}));
  alone.waits = false;
  alone.linger = std::chrono::milliseconds{30};  // time for the leader's last messages to arrive
  return {alone,
          {.words = "pause the others",
           .keeps_faults = true,
           .faults = faults_for(sim::FaultKind::pause, all_but({leader_})),
           .waits = false,
           .linger = std::min(timeout_max_, pause_max)},
          {.words = "resume " + names_of(rivals) + " without a link between them",
           .keeps_faults = true,
           .faults = {cut_between(rivals[0], rivals[1])},
           .resumed = rivals,
           .waits = false,
           .linger = std::chrono::milliseconds{20}},
          {.words = "resume the rest",
           .keeps_faults = true,
           .resumed = all_but(first(3)),
           // With only three nodes, no two are connected, so no write can succeed.
           .waits = order_.size() > 3,
           .apart = {leader_},
           .linger = std::chrono::milliseconds{500}}};
}

/// A voter refuses a pre-vote while it hears a leader, and a refused pre-vote changes nothing. So
/// each stage that awaits a campaign becomes two stages. First all links are cut, until every node
/// times out. Then the candidates' pre-votes are delivered, and their real campaigns are held.
Stages Schedules::with_pre_votes(const Stages& round) const {
  Stages stages;
  for (auto stage = round.begin(); stage != round.end(); ++stage) {
    if (!stage->awaits_campaign) {
      stages.push_back(*stage);
      stages.back().skips += static_cast<std::uint32_t>(
          std::count_if(stage + 1, stage + 1 + stage->skips,
                        [](const Stage& skipped) { return skipped.awaits_campaign; }));
      continue;
    }
    const Nodes& candidates = stage->broadcasters;
    Stage alone = await_campaign(order_);
    alone.words = "cut all links, and wait until all nodes time out";
    alone.held = links_of(candidates, order_);
    alone.faults = cuts_among(order_);
    Stage asks = delivering(alone.held, await_campaign(candidates));
    asks.words = "deliver the pre-votes of " + names_of(candidates) + ", and hold what follows";
    asks.faults = cuts_among(all_but(candidates));
    asks.wait_max = tolerated_silence_;
    asks.tests_choice = true;
    stages.push_back(std::move(alone));
    stages.push_back(std::move(asks));
  }
  return stages;
}

}  // namespace kv::judge
