// A client's watch of database 0 that outlives the servers' history.
//
// When the history no longer has its position, it notes the current one, reads the keys page by
// page, and watches from the noted position. Changes that are older than what it has read are
// dropped. So a caller that applies all changes to a copy has the store's content. Meanwhile the
// server keeps the changes of these keys (change_feed.h), however many others it drops.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "common/kv/program.h"
#include "common/store/changes/watch.h"

namespace kv {

/// Each call blocks. Use it from one thread.
class ResumingWatch {
 public:
  /// Calls to any replica.
  struct Calls {
    std::function<WatchReply(const WatchRequest&)> watch;
    std::function<KeyPage(const std::string& prefix, std::uint64_t from)> scan;
    /// A get that wants the revision.
    std::function<Reply(const std::string& key)> read;
    /// Instead of `read`: it sends all gets before it waits, and has a reply for each.
    std::function<std::vector<Reply>(std::span<const std::string> keys)> read_many{};
  };
  /// Of one read_many(). It asks for fewer after long values.
  static constexpr std::size_t keys_at_once_max = 256;
  /// As `after`: it is before every history, so the watch begins with the current keys.
  static constexpr Position beginning{0};

  /// Without `after` it watches from its first next() on.
  ResumingWatch(Calls calls, std::string key, bool is_prefix, std::optional<Position> after);

  /// The next changes; maybe none, also before `wait_ms` are over. After `unavailable` call it
  /// again: nothing is lost. The keys between `reload` and `loaded` have the position `beginning`.
  WatchReply next(std::uint64_t wait_ms);

 private:
  WatchReply begin_loading();
  WatchReply load_some();
  WatchReply read_keys();
  void drop_known(std::vector<Change>& changes);

  const Calls calls_;
  WatchRequest request_;
  bool is_loading_ = false;
  std::optional<std::uint64_t> page_;  // the next one
  std::vector<std::string> unread_;    // of the last page
  std::size_t keys_at_once_ = 0;
  std::map<std::string, Revision> read_;  // until the watch has passed them all
  Revision read_highest_ = 0;
};

}  // namespace kv
