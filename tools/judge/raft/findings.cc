#include "tools/judge/raft/findings.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <functional>
#include <set>

namespace kv::judge {
namespace {

constexpr std::size_t leaders_shown_max = 12;
constexpr std::string_view raft_rules[] = {
    "a node votes for at most one candidate in a term, and its term does not fall across a restart",
    "a node leads a term only after a majority's votes for that term have reached it",
    "a node does not vote for a candidate whose log is less up to date than its own",
    "a node does not accept entries from a term that it has already left",
    "a leader commits an entry only after a majority acknowledges it and a current-term entry",
    "a node does not refuse an append that follows the highest entry that it has acknowledged"};

/// Returns the paper's names that the rules need, and that no message has.
std::vector<std::string> missing_names(const RaftTrace& trace) {
  const auto has = [&trace](RaftMessage::Kind kind, const auto& field) {
    return std::ranges::any_of(trace.messages(), [&](const auto& each) {
      return each.second.kind == kind && std::invoke(field, each.second);
    });
  };
  const auto is_any = [](const RaftMessage&) { return true; };
  const auto has_entries = [](const RaftMessage& each) { return each.end != each.position; };
  const auto has_list = [](const RaftMessage& each) { return each.end > each.position; };
  std::vector<std::string> names;
  const auto need = [&names](bool is_missing, const char* name) {
    if (is_missing) {
      names.emplace_back(name);
    }
  };
  // Without unknown types, a missing type means only that the program has not come so far.
  const bool has_unknown = !trace.unknown_types().empty();
  if (has(RaftMessage::request_vote, is_any)) {
    need(!has(RaftMessage::request_vote, &RaftMessage::position),
         "last_log_index and last_log_term in request_vote");
    need(has(RaftMessage::request_vote, &RaftMessage::has_arrived) &&
             !has(RaftMessage::reply, &RaftMessage::vote_granted),
         "a reply with vote_granted");
  } else {
    need(has_unknown, "request_vote with a term");
  }
  if (has(RaftMessage::append_entries, is_any)) {
    need(!has(RaftMessage::append_entries, &RaftMessage::position),
         "prev_log_index and prev_log_term in append_entries");
    need(has(RaftMessage::append_entries, has_entries) &&
             !has(RaftMessage::append_entries, has_list),
         "a list as entries in append_entries");
    need(!has(RaftMessage::append_entries, &RaftMessage::leader_commit),
         "leader_commit in append_entries");
    need(has(RaftMessage::append_entries, &RaftMessage::has_arrived) &&
             !has(RaftMessage::reply, &RaftMessage::success),
         "a reply with success");
  } else {
    need(has_unknown, "append_entries with a term");
  }
  return names;
}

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

std::string unchecked_rules_text(const RaftTrace& trace) {
  std::string text;
  if (const std::vector<std::string> names = missing_names(trace); !names.empty()) {
    const bool knows_some = std::ranges::any_of(
        trace.messages(), [](const auto& each) { return each.second.is_request(); });
    text = fmt::format(
        "{} rules of Raft were not checked. If your program is a Raft, use the paper's names.\n"
        "    The judge did not find: {}.\n",
        knows_some ? "Some" : "The", fmt::join(names, "; "));
    if (!trace.unknown_types().empty()) {
      text += fmt::format("    It does not know these types of your messages: {}.\n",
                          fmt::join(trace.unknown_types(), ", "));
    }
  }
  if (trace.has_ended()) {
    text += fmt::format(
        "The rules of Raft were not checked to the end of the run. The check ends when a node "
        "relays a request or loses its disk, or after {} messages.\n",
        RaftTrace::messages_max);
  }
  return text;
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
