// Keeps the jobs of one front door from making each other fail. A running group of jobs holds its
// keys, and a waiting job stands in the line of each of its keys. It enters all of them at once, so
// no two jobs wait for each other.
//
// This only saves conflicts. The guards of a commit make it correct.
#pragma once

#include <cstddef>
#include <functional>
#include <list>
#include <map>
#include <span>
#include <vector>

#include "common/core/bytes.h"
#include "common/dialects/jobs/job.h"

namespace kv::dialects {

class JobLines {
 public:
  /// The keys of a group. Its address stands for the group until release().
  using Held = std::vector<Bytes>;

  /// Holds the keys that are free. Returns those that others hold or wait for.
  std::vector<Bytes> hold(std::span<const Bytes> keys, Held& held);
  /// Call take() afterwards, until it returns nothing.
  void release(Held& held);

  /// hold() must just have returned one of the job's keys.
  void wait(Job& job);
  /// Returns up to `most` jobs that need not wait any longer, the oldest first. Holds their keys.
  std::vector<Job*> take(std::size_t most, Held& held);
  /// Puts a job of take() at the front of its lines again. Its keys must still be held.
  void put_back(Job& job);
  /// Forgets all keys, and returns the waiting jobs.
  std::vector<Job*> clear();

 private:
  struct Line {
    const Held* holder = nullptr;
    std::list<Job*> jobs;
  };

  bool is_first(const Job& job, const Held& held, std::size_t& keys_checked) const;

  std::map<Bytes, Line, std::less<>> lines_;  // each has a holder or a job
  std::list<Bytes> advanced_;                 // lines whose first job may be able to run
};

}  // namespace kv::dialects
