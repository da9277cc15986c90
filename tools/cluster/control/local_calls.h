// Runs the blocking code of tools/remote against the replicas of this process, on other threads.
#pragma once

#include <atomic>
#include <cstddef>
#include <functional>
#include <list>
#include <thread>

#include "common/core/result.h"
#include "tools/cluster/cluster.h"
#include "tools/remote/cluster_client.h"

namespace kv::cluster {

/// Use it from its loop's thread, except for in_loop(). Destroy it after the loop has ended.
class LocalCalls {
 public:
  static constexpr std::size_t jobs_max = 64;

  using Work = std::function<Result<>(remote::ClusterClient&)>;

  explicit LocalCalls(Cluster& cluster) : cluster_(cluster) {}
  LocalCalls(const LocalCalls&) = delete;
  LocalCalls& operator=(const LocalCalls&) = delete;
  ~LocalCalls();  // stops all work, without its `done`

  /// Runs `work` on a new thread, and then `done` on the loop's. Its client asks the replicas that
  /// are ready, with their own TLS files and secret.
  void start(Duration answer_timeout, Work work, Cluster::Done done);

  /// From `work`: runs `step` on the loop's thread, and waits until that calls its argument.
  Result<> in_loop(const std::function<void(const Cluster::Done&)>& step);

 private:
  struct Job {
    Work work;
    Cluster::Done done;
    std::thread thread;
  };

  std::vector<std::string> ready_addresses();
  void finish(std::list<Job>::iterator job, const Result<>& result);

  Cluster& cluster_;
  std::list<Job> jobs_;
  std::atomic<bool> must_stop_{false};
};

}  // namespace kv::cluster
