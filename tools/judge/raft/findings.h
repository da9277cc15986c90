// Checks five rules of the Raft paper on the messages of a run. docs/JUDGE.md lists them.
//
// A finding never changes a verdict. Each check stays silent unless the messages prove the mistake:
// a right program may have pre-votes, threads that print late, replies that echo the request's
// term, and indexes from 0 or from 1.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "tools/judge/raft/raft_trace.h"

namespace kv::judge {

struct Finding {
  int rule = 0;              // 1 to 5
  std::string_view section;  // of the paper
  std::string sentence;      // without its full stop
  std::vector<const RaftMessage*> messages;
};

/// Keeps the first finding for each rule and section.
class Findings {
 public:
  void add(Finding finding) { firsts_.try_emplace({finding.rule, finding.section}, finding); }
  /// Whole lines. Empty if there is no finding.
  std::string text() const;

 private:
  std::map<std::pair<int, std::string_view>, Finding> firsts_;
};

/// Rules 1, 3 and 4.
void check_followers(const RaftTrace& trace, Findings& findings);
/// Rules 2 and 5.
void check_leaders(const RaftTrace& trace, Findings& findings);

/// Checks all rules, and returns Findings::text().
std::string findings_text(const RaftTrace& trace);
/// A line that says who led in which term. Empty if the program does not use the paper's names.
std::string leaders_text(const RaftTrace& trace);

}  // namespace kv::judge
