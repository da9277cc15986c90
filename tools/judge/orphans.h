// Ends what a judged program has started, even if it has left its process group.
#pragma once

#include <sys/types.h>

#include <vector>

namespace kv::judge {

/// While it exists, descendants whose parent ends become children of this process.
class Orphans {
 public:
  Orphans();
  Orphans(const Orphans&) = delete;
  Orphans& operator=(const Orphans&) = delete;
  /// Kills all new children of this process, and waits for their end.
  ~Orphans();

 private:
  const std::vector<pid_t> inherited_;  // from the program that has called exec()
};

}  // namespace kv::judge
