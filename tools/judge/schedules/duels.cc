#include "tools/judge/schedules/duels.h"

#include <string>

#include "common/core/quorum.h"

namespace kv::judge {
namespace {

/// Builds duels: short schedules in which the ballots of two nodes compete for one key. Each duel
/// uses a fresh key, and first gives that key a value.
class Duels {
 public:
  Duels(const Nodes& order, Duration step)
      : all_(order),
        step_(step),
        one_(order.back()),
        other_(order.front()),
        quorum_(order.begin(), order.begin() + static_cast<std::ptrdiff_t>(majority(order.size()))),
        rest_(without(all_, quorum_)) {}

  /// Two proposers both prepare, and then both ask for acceptance. If they begin at the same time,
  /// their ballots may be equal.
  Stages crossed_ballots(bool at_once) const {
    const Stage prepare = phase(one_, all_);
    const Stage second = swap_at(other_);
    return duel("let the ballots of " + names_of({one_, other_}) + " for one key cross",
                {swap_at(one_), at_once ? second : prepare, at_once ? prepare : second,
                 phase(other_, all_), phase(one_, all_), phase(other_, all_)});
  }

  /// One node, the witness, accepts a ballot whose first phase it has missed. Then an older ballot
  /// reaches the witness, which must refuse that ballot. Finally a read goes to a majority in which
  /// only the witness has the chosen value.
  Stages late_accept() const {
    const NodeId witness = rest_.front();
    const NodeId reader = quorum_.back();
    const Nodes knowing = without(quorum_, {reader});
    Stage prepare = phase(other_, quorum_);
    prepare.dropped = links_of({other_}, rest_);
    return duel("let an old ballot of " + node_name(one_) + " reach " + node_name(witness) +
                    " after a new one of " + node_name(other_),
                {swap_at(one_), phase(one_, all_), swap_at(other_), prepare,
                 phase(other_, joined(knowing, {witness})), phase(one_, {witness}),
                 read_at(reader, without(all_, knowing))});
  }

  /// A node finishes a ballot with a bare majority, while the other nodes' answers are held. The
  /// node receives those old promises during its next ballot, and must not count them.
  Stages late_promises() const {
    const Links late = spare_answers();
    Stage accept = phase(other_, without(all_, {one_}));
    accept.dropped = links_of({other_}, {one_});
    Stage read = frozen();
    read.gets_read = one_;
    return duel("give " + node_name(one_) + " old answers in the first phase of a ballot",
                {swap_without(late), swap_at(other_), phase(other_, all_), accept, read,
                 delivering(late, frozen()), phase(one_, all_)});
  }

  /// A node finishes a ballot with a bare majority, while the other nodes' answers are held. In its
  /// next ballot, its requests for acceptance reach no peer. It then receives the old answers, and
  /// must not count them.
  Stages late_acceptances() const {
    const Links late = spare_answers();
    return duel("give " + node_name(one_) + " old answers in the second phase of a ballot",
                {swap_without(late), swap_at(one_), phase(one_, all_), delivering(late, frozen()),
                 read_at(other_, without(all_, {one_}))});
  }

  /// A value is accepted only by its proposer. The majority of the first read includes that node,
  /// and the majority of the second read does not. If the first read returns the value, the second
  /// must return it too.
  Stages unfinished_write() const {
    const Stage read = read_at(other_, joined(without(quorum_, {quorum_.back()}), {one_}));
    return duel(
        "read a write of " + node_name(one_) + " that has reached no other node, twice",
        {swap_at(one_), phase(one_, all_), read, read_at(quorum_.back(), without(all_, {one_}))});
  }

 private:
  static constexpr int steps_per_request = 3;

  Stage open(int steps) const {
    return {.is_quiet = true, .waits = false, .linger = steps * step_};
  }

  Stage frozen() const {
    Stage stage = open(1);
    stage.held = links_of(all_, all_);
    return stage;
  }

  Stage swap_at(NodeId node) const {
    Stage stage = frozen();
    stage.gets_swap = node;
    return stage;
  }

  /// Plays one phase of a ballot: the node's held messages reach these peers, and the node gets
  /// their answers.
  Stage phase(NodeId node, const Nodes& peers) const {
    Stage stage = delivering(links_of({node}, peers), frozen());
    stage.held = without(stage.held, links_of(peers, {node}));
    return stage;
  }

  Stage read_at(NodeId node, const Nodes& group) const {
    Stage stage = open(steps_per_request);
    stage.faults = {partition_into({group})};
    stage.gets_read = node;
    return stage;
  }

  /// Returns the links to `one_` from the nodes that it does not need for a majority.
  Links spare_answers() const {
    return links_of(without(all_, joined(without(quorum_, {quorum_.back()}), {one_})), {one_});
  }

  Stage swap_without(const Links& held) const {
    Stage stage = open(steps_per_request);
    stage.held = held;
    stage.gets_swap = one_;
    return stage;
  }

  Stages duel(const std::string& words, Stages stages) const {
    stages.front().words = words;
    const Stage release = delivering(links_of(all_, all_), open(steps_per_request));
    return joined(
        joined({open(steps_per_request), with_burst(one_, 1, open(steps_per_request))}, stages),
        {release});
  }

  const Nodes all_;
  const Duration step_;
  const NodeId one_;
  const NodeId other_;
  const Nodes quorum_;  // a majority of the nodes; its first node is other_
  const Nodes rest_;    // the nodes outside quorum_; the last is one_
};

}  // namespace

Stages duels(const Nodes& order, Duration step) {
  const Duels each{order, step};
  Stages stages;
  for (const Stages& duel :
       {each.late_accept(), each.late_promises(), each.late_acceptances(), each.unfinished_write(),
        each.crossed_ballots(/*at_once=*/false), each.crossed_ballots(/*at_once=*/true)}) {
    stages.append_range(duel);
  }
  return stages;
}

}  // namespace kv::judge
