// Clients that pipeline in the line protocol, through the production LineConversation. They share a
// few keys, give each write a value of its own, and ask for every revision.
//
//   a_connection_keeps_its_order   the revisions of a connection's answers rise: for each key, and
//                                  across keys in Paxos and Raft at feature level 3. Each value has
//                                  one revision, and a refused value has none.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/sim/dialects/doors.h"

namespace kv::commands_sim {

class LinePipelines {
 public:
  /// `world` and `doors` must outlive it. Its clients connect within `duration`.
  LinePipelines(sim::World& world, Doors& doors, std::uint32_t nodes, Duration duration);
  LinePipelines(const LinePipelines&) = delete;
  LinePipelines& operator=(const LinePipelines&) = delete;
  ~LinePipelines();

  /// Returns the first wrong answer.
  const std::optional<std::string>& judge() const { return wrong_; }

 private:
  class Client;

  void see_value(const std::string& value, Revision revision);
  void fail(const std::string& why) { wrong_ = wrong_.value_or(why); }

  sim::World& world_;
  Doors& doors_;
  Random random_;
  std::vector<std::unique_ptr<Client>> clients_;
  std::map<std::string, Revision> revisions_;  // of each value; 0: its write was refused
  std::uint64_t last_request_ = 0;
  std::optional<std::string> wrong_;
};

}  // namespace kv::commands_sim
