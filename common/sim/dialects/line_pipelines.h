// Clients that pipeline requests in the line protocol, through the production LineConversation.
// The clients share a few keys, write a unique value each time, and ask for the revision in every
// answer. The invariant is:
//
//   a_connection_keeps_its_order
//     The revisions in a connection's answers rise for each key. In Paxos and Raft at feature level
//     3, they also rise across keys. Each value has one revision, and a refused value has none.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/sim/dialects/doors.h"

namespace kv::dialects_sim {

class LinePipelines {
 public:
  /// `world` and `doors` must outlive this object. The clients connect within `duration`.
  LinePipelines(sim::World& world, Doors& doors, std::uint32_t nodes, Duration duration);
  LinePipelines(const LinePipelines&) = delete;
  LinePipelines& operator=(const LinePipelines&) = delete;
  ~LinePipelines();

  /// Describes the first wrong answer, if there was one.
  const std::optional<std::string>& judge() const { return wrong_; }

 private:
  class Client;

  void check_revision(const std::string& value, Revision revision);
  void fail(const std::string& why) { wrong_ = wrong_.value_or(why); }

  sim::World& world_;
  Doors& doors_;
  Random random_;
  std::vector<std::unique_ptr<Client>> clients_;
  /// The revision of each written value; 0 if its write was refused.
  std::map<std::string, Revision> revisions_;
  std::uint64_t last_request_ = 0;
  std::optional<std::string> wrong_;
};

}  // namespace kv::dialects_sim
