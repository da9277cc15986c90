#include "tools/logs/trace/operation_way.h"

#include <algorithm>
#include <utility>

namespace kv::logs {
namespace {

/// The words with which an explanation describes the steps of a write in one protocol.
struct Protocol {
  std::string_view queue;  // describes the wait before the other replicas are asked
  std::string_view votes;  // the word for a replica's agreement
  std::string_view leads;  // the word for the node that asks the others
  std::string_view after;  // describes the wait after the decision
  std::string_view rule;
};

constexpr Protocol two_phase_commit{
    .queue = "for its turn at the key",
    .votes = "vote",
    .leads = "coordinator",
    .after = "for the disk that keeps the decision",
    .rule =
        "a write commits only when every replica has voted yes: Mohan, Lindsay and Obermarck "
        "1986"};
constexpr Protocol paxos{.queue = "for the leader to propose the write",
                         .votes = "acceptance",
                         .leads = "leader",
                         .after = "to be applied in the order of the log",
                         .rule =
                             "a value is chosen when a majority has accepted it: Paxos Made "
                             "Simple, 2.2"};
constexpr Protocol raft{.queue = "for the leader to append the write to its log",
                        .votes = "acknowledgement",
                        .leads = "leader",
                        .after = "to be applied in the order of the log",
                        .rule = "an entry is committed when a majority has stored it: Raft, 5.3"};

constexpr Protocol one_server{.votes = "answer"};

const Protocol& protocol_of(std::uint32_t phase) {
  return phase == 3 ? two_phase_commit : phase == 4 ? paxos : phase == 5 ? raft : one_server;
}

class Walk {
 public:
  /// `late` is a node that took the request only after the client had its answer from another node,
  /// or 0 if there is none.
  Walk(std::uint32_t phase, const std::vector<const Step*>& steps, std::uint32_t late)
      : phase_(phase), protocol_(protocol_of(phase)), steps_(steps), late_(late) {}

  /// Describes the stretch `when`, which ends at the step with the index `next`.
  Stretch before(std::size_t next, const Interval& when) const {
    if (stage_ == Stage::on_the_way) {
      Stretch stretch = on_the_way(next, when);
      stretch.is_on_the_way = true;
      return stretch;
    }
    return {when, asked_, stage_ == Stage::decided,
            stage_ == Stage::asked    ? until_begun(next)
            : stage_ == Stage::voting ? votes_from(next)
                                      : until_answered()};
  }

  void take(const Step& step) {
    const Duty duty = step.duty;
    if (duty == Duty::request) {
      asked_ = step.node;
      stage_ = Stage::asked;
    } else if (duty == Duty::answer && step.node == asked_) {
      stage_ = Stage::on_the_way;
      answer_ = field_of(step, "result");
    } else if (phase_ < 3 || stage_ == Stage::on_the_way) {
      return;  // the step comes after the answer, or while no client waits
    } else if (duty == Duty::begins) {
      stage_ = Stage::voting;
      leads_ = step.node;
    } else if (duty == Duty::decides && stage_ == Stage::voting) {
      stage_ = field_of(step, "decision") == "abort" ? Stage::asked : Stage::decided;
    }
  }

 private:
  enum class Stage : std::uint8_t { on_the_way, asked, voting, decided };

  auto next_with(Duty duty, std::size_t next) const {
    return std::ranges::find(steps_.begin() + static_cast<std::ptrdiff_t>(next), steps_.end(), duty,
                             &Step::duty);
  }

  static Part nothing() { return {.what = "not logged", .logged = false}; }

  Stretch on_the_way(std::size_t next, const Interval& when) const {
    const auto request = next_with(Duty::request, next);
    if (request == steps_.end()) {
      return {when, asked_, asked_ != 0,
              asked_ == 0 ? nothing() : Part{.what = "on the way back from " + node_text(asked_)}};
    }
    if (asked_ == 0 && late_ != 0) {
      const std::string what =
          "for " + node_text(late_) + ", which did not take the request in time";
      return {.when = when, .asked = late_, .usual = {.what = what, .node = late_}};
    }
    const std::string what = asked_ == 0
                                 ? "on the way to " + node_text((*request)->node)
                                 : "until its client asked again, because " + node_text(asked_) +
                                       " had answered " + std::string{answer_};
    return {.when = when, .asked = (*request)->node, .usual = {.what = what}};
  }

  Part until_begun(std::size_t next) const {
    const auto begin = next_with(Duty::begins, next);
    if (begin == steps_.end()) {
      return nothing();
    }
    if ((*begin)->node == asked_) {
      return {.what = std::string{protocol_.queue}, .waits = asked_};
    }
    return {.what = "until the " + std::string{protocol_.leads} + ", " + node_text((*begin)->node) +
                    ", had received it from " + node_text(asked_),
            .node = (*begin)->node,
            .waits = asked_};
  }

  Part until_answered() const {
    if (leads_ == asked_) {
      return {.what = std::string{protocol_.after}, .node = asked_, .waits = asked_};
    }
    return {.what = "until " + node_text(asked_) + " heard from the " +
                    std::string{protocol_.leads} + ", " + node_text(leads_) +
                    ", that the write was decided",
            .node = leads_,
            .waits = asked_};
  }

  /// Describes the wait for votes. The wait is blamed on the last vote before the decision.
  Part votes_from(std::size_t next) const {
    Part part{.what = "for the " + std::string{protocol_.votes} + "s of the others",
              .rule = protocol_.rule,
              .waits = leads_};
    for (; next < steps_.size() && steps_[next]->duty != Duty::decides; ++next) {
      const Step& step = *steps_[next];
      if (step.duty == Duty::agrees && step.from != 0) {
        part = last_vote(phase_, leads_, step.from);
      }
    }
    return part;
  }

  const std::uint32_t phase_;
  const Protocol& protocol_;
  const std::vector<const Step*>& steps_;
  Stage stage_ = Stage::on_the_way;
  const std::uint32_t late_;
  std::uint32_t asked_ = 0;
  std::uint32_t leads_ = 0;  // the leader or coordinator that asked for the votes
  std::string_view answer_;
};

}  // namespace

std::string_view agreement_rule(std::uint32_t phase) {
  return protocol_of(phase).rule;
}

Part last_vote(std::uint32_t phase, std::uint32_t waits, std::uint32_t last) {
  return {.what = "for " + node_text(last) + "'s " + std::string{protocol_of(phase).votes} +
                  ", the last one needed",
          .rule = agreement_rule(phase),
          .node = last,
          .waits = waits};
}

std::vector<Stretch> way_of(std::uint32_t phase, const Interval& whole,
                            const std::vector<Step>& steps) {
  std::vector<const Step*> within;
  std::uint32_t late = 0;
  for (const Step& step : steps) {
    if (step.node > 0 && step.at >= whole.begin && step.at <= whole.end) {
      within.push_back(&step);
    } else if (step.at > whole.end && late == 0 && step.node > 0 && step.duty == Duty::request) {
      late = step.node;
    }
  }
  std::vector<Stretch> way;
  Walk walk{phase, within, late};
  Micros at = whole.begin;
  for (std::size_t next = 0; next < within.size(); ++next) {
    if (const Micros until = within[next]->at; until > at) {
      way.push_back(walk.before(next, {std::exchange(at, until), until}));
    }
    walk.take(*within[next]);
  }
  if (whole.end > at) {
    way.push_back(walk.before(within.size(), {at, whole.end}));
  }
  return way;
}

}  // namespace kv::logs
