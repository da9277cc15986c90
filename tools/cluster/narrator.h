// Tells the person at the terminal what happens in a cluster: crashes, elections, roles that fail,
// and the servers' own warnings. It learns that from their logs.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "common/net/event_loop.h"
#include "tools/cluster/cluster_plan.h"
#include "tools/logs/steps/fault_words.h"

namespace kv::cluster {

/// A sentence for a line of a server's log about an election. Empty for any other line.
std::string sentence_for(std::string_view log_line);

/// Use it from its loop's thread. It never waits for the terminal: it drops what finds no room.
class Narrator {
 public:
  static constexpr Duration poll_interval = std::chrono::milliseconds{100};
  /// Of one file in one poll. Under a load that logs more, the sentences come late.
  static constexpr std::size_t read_bytes_max = std::size_t{1024} * 1024;

  /// Make it before the replicas start. It ignores what the files have already.
  Narrator(sockets::EventLoop& loop, const Plan& plan);

  /// Call it when the cluster is ready.
  void start();
  void stop() { poll_.disarm(); }

 private:
  struct File {
    std::uintmax_t seen_bytes = 0;
    NodeId error_output_of;  // 0 for a log
  };

  void follow(const std::string& path, NodeId error_output_of = {});
  void poll();

  logs::FaultWords faults_;
  std::map<std::string, File> files_;  // by path
  sockets::Alarm poll_;
};

}  // namespace kv::cluster
