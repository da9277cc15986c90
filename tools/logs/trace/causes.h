// Explains what an operation waited for. Divides its time into parts that add up to the whole.
//
// The logs give three kinds of evidence. The timeline has the state of replicas and links. Servers
// log long waits, and keys that an undecided write has locked. Each node also logs its steps for
// the operation, but all of them only at `--log-level debug`. A fault is blamed only for the time
// in which it lasted. Time that no evidence explains is reported as "not logged".
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tools/logs/slow_operations.h"
#include "tools/logs/trace/operation_way.h"

namespace kv::logs {

class Causes {
 public:
  struct Run {
    std::uint32_t phase = 0;
    std::uint32_t nodes = 1;
    Timeline timeline;
    std::vector<KeyInDoubt> doubts;
    std::vector<Wait> waits;
    std::vector<Interval> gaps{};  // in which requests and answers may be missing
    Micros zero = 0;               // the moment that explanations call "0 s"
  };
  explicit Causes(Run run);

  /// Divides the operation's time into parts, the longest first; time that is not logged comes
  /// last. The lengths add up to the operation's time, or to the time until its last step if it
  /// never ended.
  std::vector<Part> divide(const Notable& operation, const std::vector<Step>& steps) const;

  /// Says in sentences what the operation was, how it ended, and what it waited for.
  std::string explain(const Notable& operation, const std::vector<Step>& steps) const;

 private:
  struct Election {
    Interval when;
    std::string what;
    std::uint32_t lost = 0;  // the leader whose failure caused the election; 0: not known
  };
  struct Events {
    std::vector<Trouble> troubles;
    std::vector<Election> elections;
    std::vector<KeyInDoubt> doubts;
    std::vector<Wait> waits;

    Events during(const Interval& when) const;
  };
  struct Moment {             // a part of an operation's time in which nothing changed
    const Events& meanwhile;  // the events that overlap the operation in time
    Events now;               // those that last at this moment
    Micros at = 0;
    std::uint32_t asked = 0;  // the node that has the request, or gets it next; 0: not known
    bool writes = false;
    std::string_view key;
    std::string_view op;
  };

  void find_elections();
  const Trouble* trouble_of_leader(const Leadership& leader, Micros campaign) const;
  bool keeps_from_majority(const Trouble& trouble, std::uint32_t node) const;
  std::uint32_t leader_at(Micros at) const;
  std::string interval_text(const Interval& when) const;
  std::string state_of(const Trouble& trouble) const;
  std::string reason(const Moment& moment, std::uint32_t waits, std::uint32_t for_node) const;

  static NodeSet slow_disks(const Moment& moment);
  static std::string disk_reason(const Moment& moment, std::uint32_t node);

  // Each by_…() method tests one possible cause, and describes it if the operation waited for that
  // cause at this moment.
  std::optional<Part> by_stall(const Moment& moment, bool despite_stopped) const;
  std::optional<Part> by_asked_node(const Moment& moment) const;
  std::optional<Part> by_election(const Moment& moment) const;
  std::optional<Part> by_vote(const Moment& moment) const;
  std::optional<Part> by_doubt(const Moment& moment) const;
  std::optional<Part> by_wait(const Moment& moment) const;
  std::optional<Part> by_disks(const Moment& moment) const;
  std::optional<Part> by_leader(const Moment& moment) const;
  void add_reason(const Moment& moment, Part& part) const;
  Part cause_at(const Moment& moment, const Stretch& stretch) const;

  Run run_;
  Events events_;
  std::vector<Interval> stalls_;  // the times in which all nodes stalled
};

}  // namespace kv::logs
