// The Redis clients of a server, for CLIENT LIST. Thread-safe.
#pragma once

#include <map>
#include <string>
#include <utility>

#include "common/core/mutex.h"

namespace kv::commands {

class ClientList {
 public:
  /// `conversation` only identifies the client.
  void set(const void* conversation, const std::string& line) {
    const MutexLock lock{mutex_};
    lines_[conversation] = line;  // a copy has no spare capacity
  }
  void erase(const void* conversation) {
    const MutexLock lock{mutex_};
    lines_.erase(conversation);
  }
  /// The lines of all clients, but no more after the text has `bytes_max`.
  std::string text(std::size_t bytes_max) const {
    const MutexLock lock{mutex_};
    std::string text;
    for (auto next = lines_.begin(); next != lines_.end() && text.size() <= bytes_max; ++next) {
      text += next->second;
    }
    return text;
  }

 private:
  mutable Mutex mutex_;
  std::map<const void*, std::string> lines_ QUINTET_GUARDED_BY(mutex_);
};

}  // namespace kv::commands
