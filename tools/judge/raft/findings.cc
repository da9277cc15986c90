#include "tools/judge/raft/findings.h"

#include <algorithm>
#include <set>

namespace kv::judge {
namespace {

constexpr std::size_t leaders_shown_max = 12;
constexpr std::string_view raft_rules[] = {
    "a node votes for at most one candidate in a term, and its term does not fall across a restart",
    "a node leads a term only after a majority's votes for that term have reached it",
    "a node does not vote for a candidate whose log is less up to date than its own",
    "a node does not accept entries from a term that it has already left",
    "a leader commits an entry only after a majority acknowledges it and a current-term entry"};

}  // namespace

std::string Findings::part_text(const RaftMessage& message) {
  return fmt::format("{:.3f} s", std::chrono::duration<double>{message.printed}.count());
}

void Findings::keep(int rule, std::string_view section, std::vector<const RaftMessage*> messages,
                    const std::string& sentence) {
  std::string text = fmt::format("Broken rule {}: {} (Raft {}).\n    The rule: {}.\n", rule,
                                 sentence, section, raft_rules[rule - 1]);
  std::erase(messages, nullptr);
  std::ranges::stable_sort(messages, {}, &RaftMessage::printed);
  messages.erase(std::unique(messages.begin(), messages.end()), messages.end());
  for (const RaftMessage* const message : messages) {
    text += fmt::format("    {} {} to {}: {}\n", part_text(*message), part_text(message->from),
                        part_text(message->to), message->summary);
  }
  firsts_.try_emplace({rule, section}, std::move(text));
}

std::string Findings::text() const {
  std::string text;
  for (const auto& [kind, finding] : firsts_) {
    text += finding;
  }
  return text;
}

std::string findings_text(const RaftTrace& trace) {
  Findings findings;
  check_followers(trace, findings);
  check_leaders(trace, findings);
  return findings.text();
}

/// An unfinished program may have elections, but send no append_entries yet. Its leaders are then
/// derived from the votes.
std::string leaders_text(const RaftTrace& trace) {
  std::set<std::pair<std::int64_t, NodeId>> leaderships;
  std::map<std::pair<std::int64_t, NodeId>, std::set<NodeId>> voters;
  for (const auto& [number, message] : trace.messages()) {
    const RaftMessage* const request = trace.request_of(message);
    if (message.kind == RaftMessage::append_entries) {
      leaderships.emplace(*message.term, message.from);
    } else if (message.kind == RaftMessage::request_vote) {
      voters[{*message.term, message.from}].insert(message.from);
    } else if (request != nullptr && message.has_arrived && message.vote_granted == true) {
      voters[{*request->term, request->from}].insert(message.from);
    }
  }
  const bool has_appends = !leaderships.empty();
  for (const auto& [leadership, nodes] : voters) {
    if (!has_appends && 2 * nodes.size() > trace.nodes()) {
      leaderships.insert(leadership);
    }
  }
  if (leaderships.empty()) {
    return voters.empty() ? "" : "Nodes campaigned, but the judge saw no leader.\n";
  }
  std::string text = leaderships.size() > leaders_shown_max ? "The latest leaders:" : "Leaders:";
  for (std::size_t left = leaderships.size(); const auto& [term, node] : leaderships) {
    if (--left < leaders_shown_max) {
      text += fmt::format(" {} in term {}{}", node_name(node), term, left > 0 ? "," : ".\n");
    }
  }
  return text;
}

}  // namespace kv::judge
