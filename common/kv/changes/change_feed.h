// The latest changes of one server, for any number of readers.
//
// The writer never waits for a reader, and keeps nothing for it. A reader that has read everything
// sleeps until a change fits one of its topics. So idle readers cost one lookup for each change,
// and one more for each length that a prefix has. A reader that falls behind finds a gap.
//
// Callable from any thread. Each Reader is used from one thread at a time.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include <boost/unordered/unordered_flat_map.hpp>

#include "common/core/mutex.h"
#include "common/kv/changes/change.h"

namespace kv {

inline constexpr std::uint64_t history_bytes_default = 8 * 1024 * 1024;

/// What wakes a reader.
struct Topic {
  static Topic of_key(unsigned database, ByteView key, bool is_prefix);
  static Topic of_notices(unsigned database, ByteView key, bool is_prefix);
  static Topic of_all_notices();
  static Topic of_channel(ByteView channel, bool is_prefix);

  Bytes name;
  bool is_prefix = false;
};

class ChangeFeed {
 public:
  class Reader;

  /// It keeps the newest batch even if that is larger.
  explicit ChangeFeed(std::uint64_t bytes_max = history_bytes_default) : bytes_max_(bytes_max) {}
  ChangeFeed(const ChangeFeed&) = delete;
  ChangeFeed& operator=(const ChangeFeed&) = delete;

  /// Takes the batches out. Changes that it has had before are dropped.
  void add(std::vector<ChangeBatch>& batches);
  /// The store has jumped over the revisions between these two. So they are another store's.
  void skip(Revision from, Revision to);
  /// From now on readers only learn `why`. An empty reason ends that.
  void suspend(const std::string& why);
  /// Whether it has had a reader since the last call.
  bool take_interest();

 private:
  static constexpr std::size_t batch_overhead_bytes = 128;

  struct Kept {
    std::shared_ptr<const Bytes> changes;
    Revision highest;  // also of all batches before
  };
  /// By their numbers, so that they wake in the same order in each simulated run.
  using Readers = std::map<std::uint64_t, Reader*>;
  using Index = boost::unordered_flat_map<Bytes, Readers>;  // a miss reads one cache line

  void add_one(ChangeBatch batch) QUINTET_REQUIRES(mutex_);
  void begin_again(Revision after) QUINTET_REQUIRES(mutex_);
  void wake_for(const ChangeView& change) QUINTET_REQUIRES(mutex_);
  void wake_for_name() QUINTET_REQUIRES(mutex_);
  void wake(const Readers& readers) QUINTET_REQUIRES(mutex_);
  std::uint64_t end() const QUINTET_REQUIRES(mutex_) { return first_ + batches_.size(); }

  const std::uint64_t bytes_max_;
  std::atomic<bool> has_interest_{false};
  Mutex mutex_;
  std::deque<Kept> batches_ QUINTET_GUARDED_BY(mutex_);
  std::uint64_t first_ QUINTET_GUARDED_BY(mutex_) = 0;  // the number of the oldest batch
  std::uint64_t bytes_ QUINTET_GUARDED_BY(mutex_) = 0;
  Revision floor_ QUINTET_GUARDED_BY(mutex_) = 0;  // it has all later changes; 0: no batch yet
  Revision newest_ QUINTET_GUARDED_BY(mutex_) = 0;
  Revision skipped_from_ QUINTET_GUARDED_BY(mutex_) = 0;
  Revision skipped_to_ QUINTET_GUARDED_BY(mutex_) = 0;
  ChangeOrder order_ QUINTET_GUARDED_BY(mutex_) = ChangeOrder::of_all_keys;
  std::string why_suspended_ QUINTET_GUARDED_BY(mutex_);

  Readers readers_ QUINTET_GUARDED_BY(mutex_);
  std::uint64_t last_reader_ QUINTET_GUARDED_BY(mutex_) = 0;
  std::size_t notice_topics_ QUINTET_GUARDED_BY(mutex_) = 0;
  Index by_name_ QUINTET_GUARDED_BY(mutex_);
  Index by_prefix_ QUINTET_GUARDED_BY(mutex_);
  /// How many prefixes have each length; the longest first.
  std::map<std::size_t, std::size_t, std::greater<>> lengths_ QUINTET_GUARDED_BY(mutex_);
  Bytes name_ QUINTET_GUARDED_BY(mutex_);  // of the change that is being looked up
};

/// It begins at the end of the feed, which must outlive it. Remove its topics before it ends.
class ChangeFeed::Reader {
 public:
  /// One read() looks at so many changes at most.
  static constexpr std::size_t changes_max = 4096;

  enum class Found : std::uint8_t {
    end,      // it sleeps now
    more,     // read again
    gap,      // changes were dropped that it has not read
    later,    // only from seek(): the feed has not reached that position
    skipped,  // only from seek(): see skip()
    suspended,
  };
  struct Outcome {
    Found found = Found::end;
    Revision newest = 0;  // 0: the feed has had no batch yet
    ChangeOrder order = ChangeOrder::of_all_keys;
    std::string why{};  // suspended
  };

  /// `wake` ends a sleep. It is called on the writer's thread, and must not call the feed.
  Reader(ChangeFeed& feed, std::function<void()> wake);
  Reader(const Reader&) = delete;
  Reader& operator=(const Reader&) = delete;
  ~Reader();

  void add_topic(const Topic& topic);
  void remove_topic(const Topic& topic);

  /// `more`: read() shows all changes after `position`, and maybe some earlier ones. In the other
  /// cases it sleeps at the end of the feed.
  Outcome seek(const Position& position);
  /// Shows changes until `visit` returns false. Those of other topics can be among them.
  Outcome read(const std::function<bool(const ChangeView&)>& visit);

 private:
  friend class ChangeFeed;

  std::shared_ptr<const Bytes> next_batch(Outcome& outcome);

  ChangeFeed& feed_;
  const std::function<void()> wake_;
  std::uint64_t number_ = 0;
  bool sleeps_ = true;       // under the feed's lock
  std::uint64_t batch_ = 0;  // the feed sets it only when it ends a sleep
  std::size_t offset_ = 0;
};

}  // namespace kv
