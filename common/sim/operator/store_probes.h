// Clients that find out, from answers alone, which store serves at each node.
//
// The first client that reaches a store gives it a name, by a write that succeeds only once. No
// backup has a name. So two names are two stores, which would both grant the same lock.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "common/sim/world.h"

namespace kv::sim {

/// In each backup, this key has the backup's name.
inline constexpr const char* backup_key = "backup";

class StoreProbes {
 public:
  /// `world` must outlive it.
  StoreProbes(World& world, std::uint32_t nodes) : world_(world), probes_(nodes) {}

  /// The node has got another directory, so another store may serve from now on. Its store must
  /// come from `backup`, or from none if that is empty. Nothing: it joins, and takes any.
  void see_directory(NodeId node, std::optional<std::string> backup);
  /// Sends the node's next request, unless one is under way.
  void ask(NodeId node);
  /// Ignores answers to other requests.
  void on_answer(const Told& told);
  /// A number for a request of operator_client.
  RequestId next_id();
  /// Whether the node has answered reads and a write since any directory was last replaced.
  bool has_served(NodeId node) const { return probes_.at(node.value - 1).has_served; }

 private:
  enum class Step : std::uint8_t { read_name, give_name, read_backup, write };
  struct Probe {
    std::optional<std::string> backup;
    Step step = Step::read_name;
    RequestId open;  // 0: none
    Instant gives_up_at{};
    bool has_served = false;
  };

  void see_name(NodeId node, const std::string& name);

  World& world_;
  std::vector<Probe> probes_;
  std::uint64_t requests_ = 0;
  std::string name_;  // of the store that serves; empty: none has yet
  NodeId named_at_;
};

}  // namespace kv::sim
