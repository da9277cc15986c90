// Checks the five properties of Raft's figure 3 over all members after every step. It remembers
// what it has seen. Violations have the names of the paper.
//
// It does not read every log after every step, but each entry when it appears. Log Matching follows
// by induction: if all members with an entry (index, term) have the same content there and the same
// term before it, their logs are equal up to it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "common/core/ids.h"
#include "phase5_raft/raft.h"

namespace kv::raft {

/// The property that does not hold.
struct BrokenProperty {
  std::string name;
  std::string detail;
};

class RaftProperties {
 public:
  /// After a step of that member. `fresh`: it has restarted since the last call. `applied_checksum`
  /// is that of its state after `applied`.
  std::optional<BrokenProperty> after_step(const Raft& raft, bool fresh, Index applied,
                                           std::uint64_t applied_checksum);
  /// That member is down, so it no longer leads.
  void down(NodeId node) { seen_.erase(node.value); }

 private:
  struct EntryId {
    std::uint64_t index;
    std::uint64_t term;
    bool operator==(const EntryId&) const = default;
  };
  struct EntryIdHash {
    std::size_t operator()(const EntryId& id) const noexcept {
      return id.index * 0x9e3779b97f4a7c15 ^ id.term;
    }
  };
  struct Content {
    std::uint64_t term_before = 0;
    std::uint64_t checksum = 0;  // of kind and payload
    bool operator==(const Content&) const = default;
  };
  struct Committed {
    Term term;      // the entry's; 0: not known
    Term known_in;  // the term of the first member that knew it to be committed
  };
  struct Seen {
    Term term;
    bool leads = false;
    Index last;
    Index commit;
    std::uint64_t truncations = 0;
  };

  std::optional<BrokenProperty> check_election(const Raft& raft);
  std::optional<BrokenProperty> check_append_only(const Raft& raft, const Seen& before) const;
  std::optional<BrokenProperty> check_new_entries(const Raft& raft, const Seen& before);
  std::optional<BrokenProperty> check_completeness(const Raft& raft) const;
  std::optional<BrokenProperty> check_commit(const Raft& raft, const Seen& before);
  std::optional<BrokenProperty> check_state(Index applied, std::uint64_t checksum);

  std::unordered_map<std::uint64_t, NodeId> leaders_;  // for each term
  std::unordered_map<EntryId, Content, EntryIdHash> entries_;
  std::vector<Committed> committed_;  // at index - 1
  std::unordered_map<std::uint64_t, std::uint64_t>
      states_;                                    // checksums, by the number of applied entries
  std::unordered_map<std::uint32_t, Seen> seen_;  // by node
};

}  // namespace kv::raft
