// Ends what a judged program has started, even if it has left its process group.
#pragma once

namespace kv::judge {

/// While it exists, descendants whose parent ends become children of this process.
class Orphans {
 public:
  Orphans();
  Orphans(const Orphans&) = delete;
  Orphans& operator=(const Orphans&) = delete;
  /// Kills all children of this process, and waits for their end.
  ~Orphans();
};

}  // namespace kv::judge
