#include "tools/logs/steps/step_words.h"

#include <algorithm>
#include <array>
#include <optional>
#include <string>

namespace kv::logs {
namespace {

using Topic = StepTopic;

// A remark says what holds whenever its line is logged. Facts of one run come from the line.
constexpr StepWords all_words[] = {
    {0, "connect", Topic::operation, "", "the server accepts a TCP connection"},
    {0, "tcp_request", Topic::operation, "request", "the event loop reads a line from the socket"},
    {0, "udp_request", Topic::operation, "datagram", "no connection: it may get lost"},
    {0, "tcp_answer", Topic::operation, "", "a line on the same connection"},
    {0, "udp_answer", Topic::operation, "", "a datagram to the sender's address"},
    {0, "store", Topic::operation, "", "in memory only: a crash loses it"},
    {0, "erase", Topic::operation, "", "in memory only"},
    {0, "own copy", Topic::operation, "", "on disk, while the others write theirs"},
    {0, "read", Topic::operation, "", "from its own memory"},
    {0, "resend", Topic::operation, "", "with the same ID, so that it is done once"},
    {0, "silent", Topic::operation, "no answer", "a majority is enough"},
    {0, "silent majority", Topic::operation, "no answer", "the others are too few"},

    {0, "stub", Topic::operation, "", "a function call becomes a message"},
    {0, "rpc_request", Topic::operation, "call", "the skeleton turns it into a call again"},
    {0, "work", Topic::operation, "worker", "a thread of the pool runs it"},
    {0, "lock", Topic::operation, "", "one thread at a time uses this part of the store"},
    {0, "rpc_answer", Topic::operation, "", "the stub returns it to its caller"},

    {3, "forward", Topic::operation, "", "to the key's coordinator"},
    {3, "forward_reply", Topic::operation, "reply", "with the result"},
    {3, "prepare", Topic::operation, "", "lock the key, and vote", "2PC, phase 1"},
    {3, "vote yes", Topic::operation, "", "now only the coordinator may decide"},
    {3, "vote busy", Topic::operation, "vote no", "another write has locked the key"},
    {3, "vote refused", Topic::operation, "vote no", "it has told others that this aborts"},
    {3, "vote diverged", Topic::operation, "vote no", "the key has another value there"},
    {3, "vote withdrawn", Topic::operation, "vote no", "the client has stopped waiting"},
    {3, "vote no_room", Topic::operation, "vote no", "its disk is full"},
    {3, "silent", Topic::operation, "no vote", "a commit needs the vote of every replica"},
    {3, "inquire", Topic::operation, "", "blocked with the key locked, they ask for the decision"},
    {3, "decision commit", Topic::operation, "decide", "commit: all have voted yes",
     "2PC, the commit point"},
    {3, "decision abort", Topic::operation, "decide", "abort: not every replica has voted yes"},
    {3, "decide commit", Topic::operation, "commit", "apply it, and unlock the key",
     "2PC, phase 2"},
    {3, "decide abort", Topic::operation, "abort", "drop the write, and unlock the key",
     "2PC, phase 2"},
    {3, "decide", Topic::operation},
    {3, "vote", Topic::operation},
    {3, "ack", Topic::operation, "", "the coordinator may forget the transaction"},
    {3, "no ack", Topic::operation, "",
     "it may have voted yes, and knows of no abort: so the outcome is not certain"},
    {3, "read", Topic::operation, "", "from its own memory: it has voted on every write"},
    {3, "heartbeat", Topic::idle},
    {3, "lease_request", Topic::idle},
    {3, "lease_grant", Topic::idle},
    {3, "members_proposal", Topic::members, "propose", "this list of members"},
    {3, "members_promise", Topic::members, "agree", "every member must"},
    {3, "members_news", Topic::members, "announce", "the list is valid"},
    {3, "snapshot_chunk", Topic::catch_up, "", "a part of the store, for a new member"},
    {3, "snapshot_ack", Topic::catch_up},

    {0, "forward", Topic::operation, "", "to the leader"},
    {0, "read_query", Topic::idle, "", "how far must I have applied the log?", "Raft thesis 6.4"},
    {0, "heartbeat", Topic::idle, "", "am I still the leader?"},
    {0, "confirmed", Topic::idle, "", "yes, from memory: no disk"},
    {0, "confirmation", Topic::idle, "still leads", "a majority has confirmed it"},
    {0, "read_grant", Topic::idle, "", "this far"},
    {0, "link_signal", Topic::idle},
    {0, "introduction", Topic::idle},
    {0, "subscribers", Topic::idle},

    {4, "accept", Topic::operation, "", "a majority promised this ballot earlier, in a prepare",
     "Paxos 2.2, phase 2 (a)", "proposer", "acceptor"},
    {4, "accepted", Topic::operation, "", "they know of no higher ballot", "Paxos 2.2, phase 2 (b)",
     "acceptor", "proposer"},
    {4, "silent", Topic::operation, "no answer", "a majority is enough", "", "acceptor"},
    {4, "overtaken", Topic::operation, "not chosen", "acceptors have promised a higher ballot"},
    {4, "heartbeat alone", Topic::idle, "heartbeat", "is my ballot still the highest?"},
    {4, "confirmation alone", Topic::idle, "still highest", "a majority has confirmed it"},
    {4, "decision", Topic::operation, "chosen", "a majority has accepted the value", "Paxos 2.2"},
    {4, "news", Topic::operation, "chosen", "in a heartbeat", "Paxos 2.3", "proposer", "learner"},
    {4, "apply", Topic::operation, "", "the proposer's next message says that it is chosen",
     "Paxos 2.3", "learner"},
    {4, "read_query", Topic::idle, "", "up to which slot must I have applied?"},
    {4, "prepare", Topic::election, "", "ignore lower ballots from now", "Paxos 2.2, phase 1 (a)",
     "proposer", "acceptor"},
    {4, "promise", Topic::election, "", "with what they have accepted", "Paxos 2.2, phase 1 (b)",
     "acceptor", "proposer"},
    {4, "refused", Topic::election, "", "it follows another ballot", "", "acceptor", "proposer"},
    {4, "learn", Topic::catch_up, "", "what was chosen in the slots that I lack?", "", "learner",
     "learner"},
    {4, "learned", Topic::catch_up, "", "the chosen values that it has", "", "learner", "learner"},
    {4, "snapshot_ask", Topic::catch_up, "", "those values are gone: send the store", "", "learner",
     "learner"},
    {4, "snapshot_chunk", Topic::catch_up, "", "a part of the store", "", "learner", "learner"},
    {4, "recover_ask", Topic::catch_up, "", "I have lost my memory: what have you promised?", "",
     "acceptor", "acceptor"},
    {4, "recover_tell", Topic::catch_up, "", "its promise, and what it has accepted", "",
     "acceptor", "acceptor"},

    {5, "forward_reply", Topic::operation, "reply", "with the result"},
    {5, "append_entries", Topic::operation, "", "append it if the entry before it matches",
     "Raft 5.3"},
    {5, "appended", Topic::operation, "", "their logs match the leader's", "Raft 5.3"},
    {5, "mismatch", Topic::operation, "", "the leader must go back in its log", "Raft 5.3"},
    {5, "decision", Topic::operation, "commit", "a majority has the entry in its log", "Raft 5.3"},
    {5, "apply", Topic::operation, "", "the leader's next message says that it is committed",
     "Raft 5.3"},
    {5, "request_vote", Topic::election, "", "vote for me if my log is up to date", "Raft 5.2, 5.4",
     "candidate", ""},
    {5, "request_vote pre", Topic::election, "pre_vote", "no leader is heard: would I win?",
     "Raft thesis 9.6", "candidate", ""},
    {5, "vote", Topic::election},
    {5, "vote yes", Topic::election, "", "their only vote in this term", "Raft 5.2", "",
     "candidate"},
    {5, "vote no", Topic::election, "", "they voted already, or have a newer log or term",
     "Raft 5.2, 5.4", "", "candidate"},
    {5, "vote pre yes", Topic::election, "pre_vote yes", "", "", "", "candidate"},
    {5, "vote pre no", Topic::election, "pre_vote no", "", "", "", "candidate"},
    {5, "timeout_now", Topic::election, "", "take over: start an election now", "Raft thesis 3.10"},
    {5, "install_snapshot", Topic::catch_up, "", "those entries are gone: a part of the store",
     "Raft 7"},
    {5, "installed", Topic::catch_up},
};

constexpr std::array<PhaseWords, 6> all_phase_words{{
    {"A run", "leader", "follower"},
    {"Phase 1: sockets. One server.", "server", "server"},
    {"Phase 2: RPC. One server with a pool of threads.", "server", "server"},
    {"Phase 3: two-phase commit. Each key has a coordinator.", "coordinator", "participant"},
    {"Phase 4: Paxos. Each replica has an acceptor and a learner.", "leader", "follower"},
    {"Phase 5: Raft. The replicas elect a leader.", "leader", "follower"},
}};

/// Commas separate the items.
std::optional<std::size_t> place_in_list(std::string_view list, std::string_view item) {
  for (std::size_t place = 0; !list.empty(); ++place) {
    const std::string_view first = list.substr(0, list.find(','));
    if (first == item) {
      return place;
    }
    list.remove_prefix(std::min(first.size() + 1, list.size()));
  }
  return std::nullopt;
}

std::string item_of_list(std::string_view list, std::size_t place) {
  for (; place > 0; --place) {
    list.remove_prefix(list.find(',') + 1);  // the last item stays if the list is too short
  }
  return std::string{list.substr(0, list.find(','))};
}

/// The name, and what a vote or decision says.
std::string words_key_of(const LoggedMessage& message, std::string_view transaction) {
  const Step& line = message.line;
  const std::size_t place = place_in_list(field_of(line, "txns"), transaction).value_or(0);
  std::string key = field_of(line, "mismatch").empty() ? message.name : "mismatch";
  key += field_of(line, "pre") == "yes" ? " pre" : "";
  for (const std::string_view name : {"says", "decision", "granted"}) {
    if (const std::string_view list = field_of(line, name); !list.empty()) {
      key += " " + item_of_list(list, place);
    }
  }
  return key;
}

/// Most answers have none: they are about the same as the row before.
std::string facts_of(const LoggedMessage& message, std::string_view transaction) {
  const auto field = [&message](std::string_view name) {
    return std::string{field_of(message.line, name)};
  };
  if (message.name == "accept") {
    return "slot " + field("slot") + ", ballot " + field("ballot");
  }
  if (message.name == "prepare") {
    return message.line.phase == 4 ? "ballot " + field("ballot")
           : transaction.empty()   ? ""
                                   : "transaction " + std::string{transaction};
  }
  if (message.name == "append_entries") {
    const std::string last = field("first") == field("last") ? "" : " to " + field("last");
    return "index " + field("first") + last + ", term " + field("term");
  }
  if (message.name == "read_grant") {
    return message.line.phase == 4 ? "slot " + field("slot") : "index " + field("index");
  }
  if (message.name == "promise") {
    return "ballot " + field("ballot");
  }
  return message.name == "request_vote" ? "term " + field("term") : "";
}

}  // namespace

const StepWords& words_for(std::uint32_t phase, std::string_view key) {
  static constexpr StepWords unknown{.topic = Topic::other};
  for (const std::uint32_t wanted : {phase, 0U}) {
    const auto* const found = std::ranges::find_if(
        all_words, [&](const StepWords& each) { return each.phase == wanted && each.key == key; });
    if (found != std::end(all_words)) {
      return *found;
    }
  }
  return unknown;
}

SceneRow row_for(std::uint32_t phase, std::string_view key) {
  const StepWords& words = words_for(phase, key);
  return {.from = {},
          .name = std::string{words.name.empty() ? key : words.name},
          .remark = std::string{words.remark},
          .source = words.source,
          .sender = words.sender,
          .receiver = words.receiver};
}

SceneRow row_for(const LoggedMessage& message, std::string_view transaction) {
  SceneRow row = row_for(message.line.phase, words_key_of(message, transaction));
  row.at = message.sent_at();
  row.from = {message.from};
  row.to = {message.to};
  row.facts = facts_of(message, transaction);
  row.round = transaction.empty() ? message.line.round : transaction;
  row.messages = 1;
  return row;
}

bool is_about(const LoggedMessage& message, std::string_view transaction) {
  return place_in_list(field_of(message.line, "txns"), transaction).has_value();
}

bool forwards_operation(const LoggedMessage& message, std::string_view id) {
  return place_in_list(field_of(message.line, "ops"), id).has_value();
}

const PhaseWords& phase_words(std::uint32_t phase) {
  return all_phase_words[phase < all_phase_words.size() ? phase : 0];
}

}  // namespace kv::logs
