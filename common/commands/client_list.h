// The Redis clients of a server, for CLIENT LIST. Thread-safe.
#pragma once

#include <map>
#include <mutex>
#include <string>
#include <utility>

namespace kv::commands {

class ClientList {
 public:
  /// `conversation` only identifies the client.
  void set(const void* conversation, std::string line) {
    const std::lock_guard lock{mutex_};
    lines_[conversation] = std::move(line);
  }
  void erase(const void* conversation) {
    const std::lock_guard lock{mutex_};
    lines_.erase(conversation);
  }
  /// The lines of all clients, but no more after the text has `bytes_max`.
  std::string text(std::size_t bytes_max) const {
    const std::lock_guard lock{mutex_};
    std::string text;
    for (auto next = lines_.begin(); next != lines_.end() && text.size() <= bytes_max; ++next) {
      text += next->second;
    }
    return text;
  }

 private:
  mutable std::mutex mutex_;  // guards lines_
  std::map<const void*, std::string> lines_;
};

}  // namespace kv::commands
