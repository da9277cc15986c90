// What a store shares with its open views (store_view.h): a lock, and the old content of the
// entries that it has changed since they were opened.
//
// The store holds the lock while it changes, and a view while it reads. Every function requires it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <tuple>
#include <utility>

#include "common/core/bytes.h"
#include "common/core/mutex.h"
#include "common/kv/items/items.h"

namespace kv {

class Store;

class UndoLog {
 public:
  /// Beyond it the oldest views are lost.
  static constexpr std::size_t bytes_max = 128 * 1024 * 1024;
  /// The number of the first change that a view does not show.
  using Moment = std::uint64_t;

  struct Key {
    std::uint64_t address = 0;  // in the store, so that a scan finds the entries of its page
    ByteView key;
  };
  /// Returns whether to go on.
  using Visit = std::function<bool(ByteView key, const Found& old)>;

  explicit UndoLog(Store& store) : store_(&store) {}

  Mutex mutex;

  // --- for the store ---

  bool has_views() const QUINTET_REQUIRES(mutex) { return !open_.empty(); }
  /// The entry is about to change.
  void save(const Key& key, const Found& old) QUINTET_REQUIRES(mutex);
  /// The store is replaced or destroyed.
  void lose_all() QUINTET_REQUIRES(mutex);

  // --- for a view ---

  Moment open() QUINTET_REQUIRES(mutex);
  void close(Moment moment) QUINTET_REQUIRES(mutex);
  /// Null if the view of that moment is lost.
  Store* store_for(Moment moment) const QUINTET_REQUIRES(mutex) {
    return moment >= first_kept_ ? store_ : nullptr;
  }
  /// What the entry was at that moment. Nothing if it has not changed since.
  std::optional<Found> find(const Key& key, Moment moment) const QUINTET_REQUIRES(mutex);
  /// Visits each entry from the first to the last address that has changed since that moment, with
  /// what it was then.
  void each_changed(std::pair<std::uint64_t, std::uint64_t> addresses, Moment moment,
                    const Visit& visit) const QUINTET_REQUIRES(mutex);

 private:
  struct Old {
    std::optional<Bytes> stored;
    Revision revision = oldest_revision;
  };
  struct ByKey {
    using is_transparent = void;
    using KeyView = std::tuple<std::uint64_t, ByteView, Moment>;
    bool operator()(const KeyView& one, const KeyView& other) const { return one < other; }
  };
  using Entries = std::map<std::tuple<std::uint64_t, Bytes, Moment>, Old, ByKey>;

  static std::size_t bytes_of(const Entries::value_type& entry);
  void drop_unused() QUINTET_REQUIRES(mutex);

  Store* store_ QUINTET_GUARDED_BY(mutex);
  Entries entries_ QUINTET_GUARDED_BY(mutex);
  std::deque<Entries::iterator> order_ QUINTET_GUARDED_BY(mutex);  // oldest first
  std::multiset<Moment> open_ QUINTET_GUARDED_BY(mutex);
  Moment next_ QUINTET_GUARDED_BY(mutex) = 0;
  Moment first_kept_ QUINTET_GUARDED_BY(mutex) = 0;
  std::size_t bytes_ QUINTET_GUARDED_BY(mutex) = 0;
};

}  // namespace kv
