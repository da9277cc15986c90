#include "tools/judge/raft/findings.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "common/core/quorum.h"
#include "tools/judge/names.h"

namespace kv::judge {
namespace {

constexpr std::size_t leaders_told_max = 12;
constexpr std::string_view raft_rules[] = {
    "a node votes for at most one candidate in a term, and its term does not fall across a restart",
    "a node leads a term only after a majority's votes for that term have reached it",
    "a node does not vote for a candidate whose log is less up to date than its own",
    "a node does not accept entries from a term that it has already left",
    "a leader commits an entry only when a majority has acknowledged it, and only by an entry of "
    "its own term"};

/// A program that has only elections sends no append_entries. Then the votes show its leaders.
struct Leaders {
  using Reign = std::pair<RaftNumber, NodeId>;

  void on_printed(const RaftMessage& message) {
    if (message.kind == RaftMessage::Kind::append_entries) {
      appenders.emplace(*message.term, message.from);
    } else if (message.is_request() && message.pre_vote == RaftMessage::PreVote::no) {
      campaigns[message.from] = *message.term;
    }
  }

  void on_delivered(const RaftMessage& message) {
    const RaftMessage* const request = trace.request_of(message);
    if (request == nullptr || request->pre_vote != RaftMessage::PreVote::no ||
        message.vote_granted != true || request->term != campaigns[message.to]) {
      return;
    }
    const Reign reign{*request->term, message.to};
    voters[reign].insert(message.from);
    if (voters[reign].size() + 1 >= majority(trace.nodes())) {
      winners.insert(reign);
    }
  }

  const RaftTrace& trace;
  std::map<NodeId, RaftNumber> campaigns{};  // the latest of each node
  std::map<Reign, std::set<NodeId>> voters{};
  std::set<Reign> winners{};
  std::set<Reign> appenders{};
};

}  // namespace

std::string Findings::text() const {
  std::string text;
  for (const auto& [kind, finding] : firsts_) {
    text += fmt::format("Broken rule {}: {} (Raft {}).\n    The rule: {}.\n", finding.rule,
                        finding.sentence, finding.section, raft_rules[finding.rule - 1]);
    std::vector<const RaftMessage*> messages = finding.messages;
    std::erase(messages, nullptr);
    std::ranges::stable_sort(messages, {}, &RaftMessage::printed);
    messages.erase(std::unique(messages.begin(), messages.end()), messages.end());
    for (const RaftMessage* const message : messages) {
      text += "    " + line_of(*message) + "\n";
    }
  }
  return text;
}

std::string findings_text(const RaftTrace& trace) {
  Findings findings;
  check_followers(trace, findings);
  check_leaders(trace, findings);
  return findings.text();
}

std::string leaders_text(const RaftTrace& trace) {
  Leaders leaders{trace};
  trace.replay(leaders);
  const auto& reigns = leaders.appenders.empty() ? leaders.winners : leaders.appenders;
  if (reigns.empty()) {
    return leaders.campaigns.empty() ? "" : "Nodes campaigned, but the judge saw no leader.\n";
  }
  std::string text;
  std::size_t left = reigns.size();
  for (const auto& [term, node] : reigns) {
    if (left-- <= leaders_told_max) {
      text += fmt::format("{}{} in term {}", text.empty() ? "" : ", ", node_name(node), term);
    }
  }
  return (reigns.size() > leaders_told_max ? "The latest leaders: " : "Leaders: ") + text + ".\n";
}

}  // namespace kv::judge
