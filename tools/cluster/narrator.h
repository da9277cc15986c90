// Tells the person at the terminal what happens in a cluster: the steps of each operation,
// elections, faults, and the servers' own warnings. It reads that from the logs of servers and
// clients, and keeps the same text in the run's steps.txt. It copies the lines of the run's
// clients to its client.log.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <thread>

#include "common/core/mutex.h"
#include "common/core/time.h"
#include "common/os/process/descriptor.h"
#include "tools/cluster/cluster_plan.h"
#include "tools/cluster/own_clients.h"
#include "tools/logs/steps/scene_reader.h"
#include "tools/logs/steps/scene_text.h"

namespace kv::cluster {

/// It has a thread of its own, so it never delays the links between the replicas. It drops what
/// the terminal has no buffer space for. Call it from one thread.
class Narrator {
 public:
  static constexpr Duration poll_interval = std::chrono::milliseconds{100};
  /// Of one file in one poll. It skips the older lines of a file that has grown by more.
  static constexpr std::size_t read_bytes_max = std::size_t{4} * 1024 * 1024;
  /// It names so many clients that log elsewhere, and counts the others.
  static constexpr std::size_t missing_clients_named_max = 3;

  /// Make it before the replicas start. It ignores what the files have already.
  explicit Narrator(const Plan& plan);
  Narrator(const Narrator&) = delete;
  Narrator& operator=(const Narrator&) = delete;
  /// Tells the rest. Destroy it after the replicas have ended.
  ~Narrator();

  /// Call it when the cluster is ready.
  void start();

 private:
  struct File {
    std::uintmax_t seen_bytes = 0;
    NodeId error_output_of;  // 0 for a log
    bool is_of_clients = false;
  };
  struct Output {
    std::string path;
    host::Descriptor file{};  // closed after a failure
  };
  struct Warning {
    logs::Micros at = 0;
    NodeId node;
    std::string line;
  };

  File& follow(const std::string& path);
  void run();
  void read_files();
  void print_warnings(logs::Micros until);
  void print(logs::Scene scene);
  void keep_clients_lines(logs::Micros until);
  void print_end();
  void warn(std::string sentence);
  void open(Output& output);
  void keep(Output& output, const std::string& text);

  const std::string dir_;
  std::thread thread_;
  Mutex mutex_;
  std::condition_variable ends_;
  bool is_ending_ QUINTET_GUARDED_BY(mutex_) = false;

  // Only for its thread, once that runs.
  std::map<std::string, File> files_;  // by path
  logs::SceneReader reader_;
  logs::Micros read_at_ = 0;
  std::deque<Warning> warnings_;  // they wait as long as scenes do
  logs::StepsText steps_text_;
  OwnClients clients_;
  Output steps_;
  Output client_log_;
  std::size_t missing_clients_ = 0;
  bool is_used_ = false;  // the run has had an operation
  bool last_had_rows_ = false;
};

/// Removes the server.txt of an earlier run on the same data. If this run is killed, that text
/// would seem to be its own.
Result<> remove_server_text(const Plan& plan);

/// Writes the run's server.txt from its logs, and says so at the terminal. Call it after the
/// cluster's own log is closed.
Result<> leave_server_text(const Plan& plan);

}  // namespace kv::cluster
