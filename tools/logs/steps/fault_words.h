// Tells people about the faults of a cluster: each fault, its end, when writes stop, and when the
// cluster cannot recover. It learns that from the logs.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "tools/logs/steps/link_words.h"
#include "tools/logs/trace/trace_step.h"

namespace kv::logs {

struct FaultSentence {
  /// "node 2 is down". It names nodes only as "node 2" or "nodes 1, 2 and 3", and has no times,
  /// ports, paths or process IDs.
  std::string fact;
  std::string advice;  // may be empty: "`quintet ctl restart 2` starts it"
};

/// It says nothing of the replicas' first start, or of the orderly stop of the whole cluster.
class FaultWords {
 public:
  /// Of a fact, ": " and its advice. Advice that does not fit is left out.
  static constexpr std::size_t columns_max = 88;

  /// Give it all lines of cluster.log and of the servers' logs except operations' steps, in the
  /// order of their times.
  std::vector<FaultSentence> tell(const Step& step);
  /// For a line of that node's standard error. Empty: not worth telling, or misleading under the
  /// faults that last now.
  std::string tell_warning(std::uint32_t node, std::string_view line) const;

 private:
  using Sentences = std::vector<FaultSentence>;

  struct Node {
    bool is_member = false;
    bool is_up = false;
    bool lacks_disk = false;   // its disk is no member's
    bool was_refused = false;  // before it was up; only then the cluster says if its disk is new
    std::uint32_t pauses = 0;
    std::set<std::string, std::less<>> dead_roles;
    /// A diskless acceptor surely remembered nothing from the first time to the second.
    std::optional<Micros> forgot_at;
    Micros forgetful_until = 0;
  };

  void on_cluster_step(const Step& step, Sentences& out);
  void on_ready(const Step& step, Sentences& out);
  void on_end(const Step& step, Sentences& out);
  void on_member_change(const Step& step, Sentences& out);
  void on_fault(const Step& step, bool begins, Sentences& out);
  void on_cut(const NodeLinks& links, bool begins, Sentences& out);
  void on_server_step(const Step& step, Sentences& out);
  void on_role(const Step& step, bool dies, Sentences& out);
  void lose_disk(std::uint32_t number, Sentences& out);

  std::size_t members() const;
  NodeSet running_with(std::string_view role) const;
  bool reaches_majority(std::uint32_t from, const NodeSet& voters) const;
  FaultSentence why_lost() const;
  FaultSentence why_two_phase_stops() const;
  FaultSentence why_no_majority() const;
  void tell_consequences(Sentences& out);

  std::uint32_t phase_ = 0;
  bool is_ready_ = false;
  bool is_stopping_ = false;
  bool is_diskless_ = false;
  bool is_lost_ = false;
  std::map<std::uint32_t, Node> nodes_;
  std::map<NodeLinks::value_type, std::uint32_t> cuts_;  // how many faults cut each link
  std::uint32_t slow_faults_ = 0;                        // slow links and storms
  std::string why_writes_stop_;                          // as it was told; empty: they work
};

}  // namespace kv::logs
