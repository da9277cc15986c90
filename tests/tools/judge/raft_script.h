// Scripts the messages of a run, for the tests of the judge's rules of Raft.
#pragma once

#include <fmt/format.h>

#include <sstream>

#include <boost/test/unit_test.hpp>

#include "tools/judge/raft/findings.h"

namespace kv::judge {

/// Builds a RaftTrace from scripted messages between five nodes, n0 to n4. The script numbers the
/// messages from 1. Message number N is printed N milliseconds after the start of the run. If ask()
/// or append() has built that message, its msg_id is N too.
struct RaftScript {
  RaftScript() {
    for (std::uint32_t node = 1; node <= 5; ++node) {
      trace.on_started({node});
    }
  }

  /// Records a message as printed, but does not deliver it. `fields` is its JSON body without the
  /// braces.
  std::uint64_t print(std::uint32_t from, std::uint32_t to, const std::string& fields) {
    const auto message = maelstrom::parse_message(
        fmt::format(R"({{"src":"n{}","dest":"n{}","body":{{{}}}}})", from, to, fields));
    BOOST_REQUIRE_MESSAGE(message.has_value(), fields);
    const LoggedMessage logged{.number = ++count,
                               .from = {from + 1},
                               .to = {to + 1},
                               .sender = message->src,
                               .receiver = message->dest,
                               .type = std::string{message->type()},
                               .gist = " ...",
                               .text = {}};
    trace.on_printed(logged, std::chrono::milliseconds{count}, *message);
    return count;
  }

  std::uint64_t send(std::uint32_t from, std::uint32_t to, const std::string& fields) {
    trace.on_delivered(print(from, to, fields));
    return count;
  }

  std::string ask(int term, LogPosition last = {}, std::string_view more = "") const {
    return fmt::format(
        R"("type":"request_vote","msg_id":{},"term":{},"last_log_term":{},"last_log_index":{}{})",
        count + 1, term, last.term, last.index, more);
  }

  /// Returns the fields of an append_entries message. `entries` has the term of each entry.
  std::string append(int term, LogPosition previous = {}, const std::vector<int>& entries = {},
                     int commit = 0) const {
    std::string list;
    for (const int entry : entries) {
      list += fmt::format(R"({}{{"term":{}}})", list.empty() ? "" : ",", entry);
    }
    return fmt::format(R"("type":"append_entries","msg_id":{},"term":{},"prev_log_term":{},)"
                       R"("prev_log_index":{},"entries":[{}],"leader_commit":{})",
                       count + 1, term, previous.term, previous.index, list, commit);
  }

  static std::string grant(std::uint64_t request, int term, bool is_granted = true) {
    return fmt::format(R"("type":"x","in_reply_to":{},"term":{},"vote_granted":{})", request, term,
                       is_granted);
  }

  static std::string accept(std::uint64_t request, int term, bool succeeds = true) {
    return fmt::format(R"("type":"x","in_reply_to":{},"term":{},"success":{})", request, term,
                       succeeds);
  }

  void vote(std::uint32_t voter, std::uint32_t candidate, int term, LogPosition last = {}) {
    send(voter, candidate, grant(send(candidate, voter, ask(term, last)), term));
  }

  /// Elects the candidate with the votes of n3 and n4.
  void elect(std::uint32_t candidate, int term, LogPosition last = {}) {
    vote(3, candidate, term, last);
    vote(4, candidate, term, last);
  }

  void copy(std::uint32_t leader, std::uint32_t follower, int term, LogPosition previous,
            const std::vector<int>& entries) {
    send(follower, leader, accept(send(leader, follower, append(term, previous, entries)), term));
  }

  /// Makes n0 the leader of term 1, and copies its two entries to n2.
  void give_n2_a_log() {
    elect(0, 1);
    copy(0, 2, 1, {}, {1, 1});
  }

  /// Makes n0 the leader of term 3, and copies its two entries of term 1 to a majority.
  void copy_old_entries() {
    elect(0, 3, {1, 2});
    copy(0, 1, 3, {}, {1, 1});
    copy(0, 2, 3, {}, {1, 1});
  }

  /// Makes n2 refuse this append of n0, with a reply of term 1. `more` has further fields.
  void refuse(const std::string& append_fields, const std::string& more = "") {
    send(2, 0, accept(send(0, 2, append_fields), 1, /*succeeds=*/false) + more);
  }

  /// Returns the first line of each finding.
  std::string found() const {
    std::string firsts;
    std::istringstream lines{findings_text(trace)};
    for (std::string line; std::getline(lines, line);) {
      firsts += line.starts_with(' ') ? "" : line;
    }
    return firsts;
  }

  RaftTrace trace;
  std::uint64_t count = 0;
};

}  // namespace kv::judge
