// Ends the processes that a judged program has started, even those that have left its process
// group.
#pragma once

#include <sys/types.h>

#include <vector>

namespace kv::judge {

/// While this object exists, descendants whose parent ends become children of this process.
class Orphans {
 public:
  Orphans();
  Orphans(const Orphans&) = delete;
  Orphans& operator=(const Orphans&) = delete;
  /// Kills all new children of this process, and waits for their end.
  ~Orphans();

 private:
  /// The children that this process had before the constructor ran, for example from a shell that
  /// called exec(). The destructor does not kill these children.
  const std::vector<pid_t> inherited_;
};

}  // namespace kv::judge
