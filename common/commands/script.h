// Scripts in Lua 5.1, as Redis's clients send them: EVAL, EVALSHA, SCRIPT.
//
// A script runs in a Transaction, like every command. Its writes are committed only if nothing that
// it has read has changed, so it takes effect at one moment. Otherwise it runs again. It also runs
// again if it reads a key that is not known yet. A script that raises an error
// keeps its earlier writes, as in Redis. One that exceeds a limit writes nothing.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <mutex>
#include <string>

#include "common/core/bytes.h"

namespace kv::commands {

/// The limits of a run, besides those of every request (budget.h).
inline constexpr int script_steps_max = 20'000'000;  // of Lua's machine: about 0.2 s
inline constexpr std::size_t script_bytes_max = 32 * 1024 * 1024;

/// 40 digits, in small letters.
std::string sha1_of(ByteView text);

/// The scripts that a server knows by their SHA-1. Drops the oldest first. Thread-safe.
class ScriptCache {
 public:
  static constexpr std::size_t scripts_max = 4096;
  static constexpr std::size_t bytes_max = 16 * 1024 * 1024;

  /// `name` is its SHA-1. A script of more than bytes_max is not kept.
  void add(const std::string& name, ByteView script);
  /// Null if it is not known.
  std::shared_ptr<const std::string> find(const std::string& name) const;
  std::size_t size() const;
  void clear();

 private:
  mutable std::mutex mutex_;  // guards all below
  std::map<std::string, std::shared_ptr<const std::string>> scripts_;
  std::deque<std::string> by_age_;
  std::size_t bytes_ = 0;
};

/// What one request does to the cache. It takes effect when the request does, so each run of the
/// request finds the same scripts.
class ScriptChanges {
 public:
  void add(const std::string& name, ByteView script) {
    added_.emplace(name, std::make_shared<const std::string>(script));
  }
  void clear_cache() {
    *this = {};
    clears_ = true;
  }
  /// As `cache` will answer.
  std::shared_ptr<const std::string> find(const ScriptCache& cache, const std::string& name) const;
  /// Then there are no changes left.
  void apply_to(ScriptCache& cache);

 private:
  bool clears_ = false;
  std::map<std::string, std::shared_ptr<const std::string>> added_;
};

}  // namespace kv::commands
