// The latest changes of one server, for any number of readers.
//
// The writer never waits for a reader. A reader that has read everything sleeps until a change fits
// one of its topics. So idle readers cost one lookup for each change, and one more for each length
// that a prefix has.
//
// When the history drops a batch, the same lookups find the changes that someone still needs, and
// those are copied to backlogs. A subscriber has its own backlog. Watches come and go, so theirs
// belongs to the topic, which the feed remembers. A reader finds a gap if its backlog overflows.
//
// Callable from any thread. Each Reader is used from one thread at a time.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <boost/unordered/unordered_flat_map.hpp>

#include "common/core/mutex.h"
#include "common/kv/change.h"
#include "common/store/changes/backlog.h"

namespace kv {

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

  /// Of one reader's own backlog, unless the history is larger.
  static constexpr std::uint64_t backlog_bytes_default = 16 * 1024 * 1024;
  /// The readers' own backlogs together have so many times that.
  static constexpr std::uint64_t full_backlogs_max = 8;
  /// So many keys are remembered after their last watch, and as many prefixes.
  static constexpr std::size_t idle_topics_max = 1024;
  /// How long the feed is needed after a watch. A watch that returns too late makes it twice its
  /// absence, until the next pause.
  static constexpr std::uint64_t linger_ms_min = 5000;
  static constexpr std::uint64_t linger_ms_max = 600'000;

  /// It keeps the newest batch even if that is larger. The backlogs of all remembered topics
  /// together have `bytes_max` too.
  explicit ChangeFeed(std::uint64_t bytes_max = history_bytes_default,
                      std::uint64_t backlog_bytes_max = backlog_bytes_default);
  ChangeFeed(const ChangeFeed&) = delete;
  ChangeFeed& operator=(const ChangeFeed&) = delete;

  /// Takes the batches out. Changes that it has had before are dropped.
  void add(std::vector<ChangeBatch>& batches);
  /// The store has jumped over the revisions between these two. So they are another store's.
  void skip(Revision from, Revision to);
  /// From now on readers only learn `why`. A call without a reason ends that.
  void suspend(std::optional<std::string> why);
  /// Whether it has had a reader since the last call.
  bool take_interest();
  bool has_readers() {
    const MutexLock lock{mutex_};
    return !readers_.empty();
  }
  /// Of all backlogs.
  std::uint64_t backlog_bytes();

  // For a writer that adds changes only while they are needed: while the feed has a reader, and for
  // some time after a watch.

  struct OnDemand {
    std::function<std::uint64_t()> now_ms;  // monotonic
    /// Makes the writer call resume(). A watch calls it, outside of the feed's lock.
    std::function<void()> wake_writer;
  };
  /// The feed begins paused. Call it before the first reader comes.
  void run_on_demand(OnDemand on_demand);
  /// Whether the writer should call try_pause() or resume() before its next change. It has no lock.
  bool wants_switch() const {
    const std::uint64_t until_ms = needed_until_ms_;
    return is_paused_ ==
           (until_ms == UINT64_MAX || (until_ms != 0 && on_demand_.now_ms() < until_ms));
  }
  /// False if the feed is needed.
  bool try_pause();
  /// Changes up to `floor` are missing; 0: there were none. No reader has waited for them.
  void resume(Revision floor);

 private:
  static constexpr std::size_t batch_overhead_bytes = 128;

  /// A topic of watches.
  struct Remembered {
    Topic topic;
    Backlog backlog{};
    std::size_t readers = 0;
    std::uint64_t left_ms = 0;     // when its last reader ended
    std::uint64_t left_batch = 0;  // the next batch at that time
    bool is_picked = false;        // see picked_idle_
    /// See Reader::leave_bookmark().
    std::optional<Position> bookmark{};
    std::uint64_t bookmark_batch = 0;
  };
  using RememberedList = std::list<Remembered>;
  /// By their numbers, so that they wake in the same order in each simulated run.
  using Readers = std::map<std::uint64_t, Reader*>;
  struct Entry {
    Readers readers;
    std::optional<RememberedList::iterator> remembered;
  };
  using Index = boost::unordered_flat_map<Bytes, Entry>;  // a miss reads one cache line

  void add_one(ChangeBatch batch) QUINTET_REQUIRES(mutex_);
  void begin_again(Revision after) QUINTET_REQUIRES(mutex_);
  void clear(std::uint64_t first, Revision floor) QUINTET_REQUIRES(mutex_);
  void drop_oldest(bool lacks_values) QUINTET_REQUIRES(mutex_);
  void pick_for_readers(const Readers& readers, const ChangeView& change, std::size_t offset)
      QUINTET_REQUIRES(mutex_);
  void pick_for_watches(const ChangeView& change, std::size_t offset, bool lacks_values)
      QUINTET_REQUIRES(mutex_);
  void wake_for(const ChangeView& change) QUINTET_REQUIRES(mutex_);
  void wake(const Readers& readers) QUINTET_REQUIRES(mutex_);
  std::uint64_t end() const QUINTET_REQUIRES(mutex_) { return first_ + batches_.size(); }

  void find_entries(const ChangeView& change) QUINTET_REQUIRES(mutex_);
  void find_entries_of_name() QUINTET_REQUIRES(mutex_);
  Entry& entry_of(const Topic& topic) QUINTET_REQUIRES(mutex_);
  void erase_if_unused(const Topic& topic) QUINTET_REQUIRES(mutex_);
  RememberedList& idle_list(const Topic& topic) QUINTET_REQUIRES(mutex_) {
    return remembered_[topic.is_prefix ? 2 : 1];
  }
  void release(RememberedList::iterator remembered) QUINTET_REQUIRES(mutex_);
  void forget(RememberedList::iterator remembered) QUINTET_REQUIRES(mutex_);

  const std::uint64_t bytes_max_;
  std::atomic<bool> has_interest_{false};
  Mutex mutex_;
  std::deque<KeptRun> batches_ QUINTET_GUARDED_BY(mutex_);
  std::uint64_t first_ QUINTET_GUARDED_BY(mutex_) = 0;  // the number of the oldest batch
  std::uint64_t bytes_ QUINTET_GUARDED_BY(mutex_) = 0;
  Revision floor_ QUINTET_GUARDED_BY(mutex_) = 0;  // it has all later changes; 0: no batch yet
  Revision newest_ QUINTET_GUARDED_BY(mutex_) = 0;
  SkippedRevisions skipped_ QUINTET_GUARDED_BY(mutex_);
  ChangeOrder order_ QUINTET_GUARDED_BY(mutex_) = ChangeOrder::of_all_keys;
  std::optional<std::string> why_suspended_ QUINTET_GUARDED_BY(mutex_);

  Readers readers_ QUINTET_GUARDED_BY(mutex_);
  std::uint64_t last_reader_ QUINTET_GUARDED_BY(mutex_) = 0;
  std::size_t notice_topics_ QUINTET_GUARDED_BY(mutex_) = 0;
  Index by_name_ QUINTET_GUARDED_BY(mutex_);
  Index by_prefix_ QUINTET_GUARDED_BY(mutex_);
  /// How many prefixes have each length; the longest first.
  std::map<std::size_t, std::size_t, std::greater<>> lengths_ QUINTET_GUARDED_BY(mutex_);
  Bytes name_ QUINTET_GUARDED_BY(mutex_);                   // of the change that is being looked up
  std::vector<Entry*> entries_ QUINTET_GUARDED_BY(mutex_);  // those that it fits

  Backlogs reader_backlogs_ QUINTET_GUARDED_BY(mutex_);
  Backlogs topic_backlogs_ QUINTET_GUARDED_BY(mutex_);
  /// Those with readers; idle keys; idle prefixes. The longest idle is first.
  std::array<RememberedList, 3> remembered_ QUINTET_GUARDED_BY(mutex_);
  /// Idle topics that have changes in the batch that is being dropped.
  std::vector<RememberedList::iterator> picked_idle_ QUINTET_GUARDED_BY(mutex_);

  OnDemand on_demand_;
  // These two change under the lock.
  std::atomic<bool> is_paused_{false};
  std::atomic<std::uint64_t> needed_until_ms_{0};
  std::uint64_t linger_ms_ QUINTET_GUARDED_BY(mutex_) = linger_ms_min;
  std::uint64_t lingers_until_ms_ QUINTET_GUARDED_BY(mutex_) = 0;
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

  using Needs = std::function<bool(const ChangeView&)>;

  /// `wake` ends a sleep. With `needs` the reader has its own backlog: the dropped changes that fit
  /// its topics and that it needs, without the values of keys. Both are called on the writer's
  /// thread, and must not call the feed.
  Reader(ChangeFeed& feed, std::function<void()> wake, Needs needs = {});
  /// For a watch. The feed remembers this topic of keys. Don't add or remove topics.
  Reader(ChangeFeed& feed, const Topic& topic, std::function<void()> wake);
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
  /// For a watch that has found the end: its topic has had no change after `position`. So a later
  /// seek() of that position can begin here, however old its revision is.
  void leave_bookmark(const Position& position);
  /// For a watch that has fallen behind: see linger_ms_min.
  void ask_to_linger();

 private:
  friend class ChangeFeed;

  // The feed's lock guards these functions, and the members that change.
  bool seek_after(const Position& position) QUINTET_REQUIRES(feed_.mutex_);
  std::shared_ptr<const ChangeRun> next_run(Outcome& outcome) QUINTET_REQUIRES(feed_.mutex_);
  const KeptRun* next_in_backlog() QUINTET_REQUIRES(feed_.mutex_);
  void move_to(std::uint64_t batch);

  ChangeFeed& feed_;
  const std::function<void()> wake_;
  const Needs needs_;
  const std::unique_ptr<Backlog> own_backlog_;
  std::optional<RememberedList::iterator> remembered_;
  Backlog* backlog_ = nullptr;  // its own, its topic's, or none
  std::uint64_t number_ = 0;
  bool sleeps_ = true;
  std::uint64_t batch_ = 0;  // the feed sets it only when it ends a sleep
  std::size_t offset_ = 0;
  bool is_in_copy_ = false;  // the offset is one in the backlog's copy of the batch
};

}  // namespace kv
