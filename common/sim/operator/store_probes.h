// Test clients that detect a split cluster after a restore, in which two independent stores serve
// at different nodes. The clients use only the answers that they get.
//
// The first client that reaches a store gives it a name, by a write that succeeds only once. No
// backup contains such a name. So two different names prove that two stores serve, and both would
// grant the same lock.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "common/sim/world.h"

namespace kv::sim {

/// In each backup, the value of this key is the backup's name.
inline constexpr const char* backup_key = "backup";

class StoreProbes {
 public:
  /// `world` must outlive this object.
  StoreProbes(World& world, std::uint32_t nodes) : world_(world), probes_(nodes) {}

  /// Call it when the node has got another directory, so that another store may serve from now on.
  /// The node's store must come from the backup with this name, or from no backup if the name is
  /// empty. With std::nullopt, the node joins a cluster, and may serve any store.
  void expect_backup(NodeId node, std::optional<std::string> backup);
  /// Sends the node's next request, unless one is under way.
  void ask(NodeId node);
  /// Handles the answer to a request of ask(). Answers to other requests are ignored.
  void on_answer(const Told& told);
  /// Returns a new ID for a request of operator_client.
  RequestId next_id();
  /// Whether the node has answered reads and a write since any directory was last replaced.
  bool has_served(NodeId node) const { return probes_.at(node.value - 1).has_served; }

 private:
  enum class Step : std::uint8_t { read_name, give_name, read_backup, write };
  struct Probe {
    std::optional<std::string> backup;
    Step step = Step::read_name;
    RequestId open;  // the unanswered request, or 0
    Instant gives_up_at{};
    bool has_served = false;
  };

  void on_name(NodeId node, const std::string& name);

  World& world_;
  std::vector<Probe> probes_;
  std::uint64_t requests_ = 0;
  std::string name_;  // the name of the store that serves; empty until one has answered
  NodeId named_at_;
};

}  // namespace kv::sim
