// Checks six rules of the Raft paper on the messages of a run. docs/JUDGE.md lists them.
//
// A check reports a finding only if the messages prove the mistake. A correct program may have
// pre-votes, threads that print late, replies that echo the request's term, and indexes that begin
// at 0.
#pragma once

#include <fmt/format.h>

#include "tools/judge/names.h"
#include "tools/judge/raft/raft_trace.h"

namespace kv::judge {

/// Collects findings, which are reports of a broken rule. It keeps only the first finding for each
/// rule and section of the paper.
class Findings {
 public:
  /// Adds a finding that cites `messages` as proof. `sentence` is a format string for `parts`.
  /// A node in `parts` is printed as its name, and a message in `parts` as the time at which it was
  /// sent. Null pointers among `messages` are skipped.
  template <class... Parts>
  void add(int rule, std::string_view section, const std::vector<const RaftMessage*>& messages,
           std::string_view sentence, const Parts&... parts) {
    keep(rule, section, messages, fmt::format(fmt::runtime(sentence), part_text(parts)...));
  }
  std::string text() const;

 private:
  static std::string part_text(const RaftMessage& message);
  static std::string part_text(NodeId node) { return node_name(node); }
  static std::string part_text(RaftNumber number) { return std::to_string(number.value()); }
  static std::string part_text(const char* words) { return words; }
  void keep(int rule, std::string_view section, std::vector<const RaftMessage*> messages,
            const std::string& sentence);

  std::map<std::pair<int, std::string_view>, std::string> firsts_;
};

void check_followers(const RaftTrace& trace, Findings& findings);  // checks rules 1, 3, 4 and 6
void check_leaders(const RaftTrace& trace, Findings& findings);    // checks rules 2 and 5

/// Checks all rules, and returns the findings as complete lines, or an empty string if there are
/// none.
std::string findings_text(const RaftTrace& trace);
/// Returns a line that says which node led in which term. The line is empty if the program's
/// messages don't use the Raft paper's names for types and fields.
std::string leaders_text(const RaftTrace& trace);
/// Returns lines that say why rules were not checked, with the paper's names that the messages
/// lack. The text is empty if the judge has checked all rules, or if the nodes have sent each other
/// nothing.
std::string unchecked_rules_text(const RaftTrace& trace);

}  // namespace kv::judge
