// The items as requests see them: with the changes of this workspace, and without expired ones.
// The changes are only collected, and take effect together or not at all.
//
//   for each request: begin(budget); get(), put() …; end();
//   store.commit(take_changes());
//
// A store can instead commit each request as it ends: see hand_over().
//
// A request that its budget refuses changes nothing. Each other one that writes gets the next
// revision. An expired item that a request meets is erased, so that no client sees it later.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "common/core/bytes.h"
#include "common/core/time.h"
#include "common/kv/change.h"
#include "common/kv/items/budget.h"
#include "common/kv/items/item.h"
#include "common/kv/items/items.h"
#include "common/kv/items/splice.h"
#include "common/kv/scan.h"
#include "common/store/commands/pending_writes.h"

namespace kv::commands {

class CommitSize;

class Workspace {
 public:
  /// `door`: its changes will get their revisions elsewhere.
  enum class Location : bool { store, door };
  /// `deferred`: hand_over() may pass the edit() of a long string as RequestChanges::splice. The
  /// workspace builds the new value only if something else needs it.
  enum class Edits : bool { copied, deferred };

  /// Beyond it, a request's notices are only `set` or `del`, one for each key.
  static constexpr std::size_t notice_bytes_max = 64 * 1024;

  Workspace(Items& items, const Basis& basis, Location location = Location::store,
            Edits edits = Edits::copied)
      : items_(items),
        basis_(basis),
        location_(location),
        edits_(edits),
        revision_(basis.revision) {}
  Workspace(const Workspace&) = delete;
  Workspace& operator=(const Workspace&) = delete;

  // --- for the caller that runs requests ---

  /// `budget` must live until end().
  void begin(Budget& budget, unsigned database = 0, std::uint64_t seed = 0);
  /// Gives a front door's request a finer time than that of the basis. Only utc() shows it.
  void refine_time(Duration utc) { fine_utc_ = utc; }
  /// A front door collects the request's writing commands there: see commands/replay.h.
  void record_in(Bytes* commands) { recording_ = commands; }
  Bytes* recording() const { return recording_; }
  /// The budget refuses the request once `size` is too long. Null: its commit has no limit.
  void count_commit_in(CommitSize* size) { commit_size_ = size; }
  CommitSize* commit_size() const { return commit_size_; }
  /// The seed decides all further results of random().
  std::uint64_t seed() const { return random_; }
  void reseed(std::uint64_t seed) { random_ = seed; }
  /// False if the budget has refused the request. It also does if a full store would grow.
  bool end();
  /// Before end(): whether the request's changes so far would make a full store grow.
  bool overfills() { return is_full() && !has_failed() && growth() > 0; }
  /// After end(): passes the request's changes to `commit`, which must commit them to the items at
  /// once, and forgets them. If the request has changed several items, or has too many notices, it
  /// keeps them for take_changes(), and those of all later requests too.
  void hand_over(const CommitRequest& commit);
  /// Whether the items show all that its requests have done.
  bool holds_no_changes() const {
    return entries_.size() == 0 && events_.empty() && flushed_ == 0 && !erases_expired_ &&
           !settles_time_ && !is_wide_;
  }
  /// While it holds no changes: a request has written the items directly, with the next revision.
  void count_direct_write(std::size_t touched) {
    ++revision_;
    touched_bytes_ += touched;
  }
  Changes take_changes();
  /// Makes it a new workspace. It keeps the memory that short requests need. Replicas always want
  /// notices, since those count in a budget.
  void restart(const Basis& basis, bool wants_notices = true);
  /// Drops all changes, and frees the memory that short requests don't need.
  void trim();
  const Basis& basis() const { return basis_; }
  /// The stored keys of the items that this request has put or erased.
  std::vector<Bytes> written_keys() const;
  /// Whether this request has an effect that subscribers can see.
  bool has_events() const { return events_.size() > events_before_; }
  /// Whether this request has flushed.
  bool has_flushed() const { return flushed_ != flushed_before_; }
  /// How much all requests have read and written. It is the same at all replicas.
  std::uint64_t touched_bytes() const { return touched_bytes_; }
  /// Until restart(), an entry that is found counts at most so much in touched_bytes().
  void limit_found_bytes(std::size_t bytes) { found_bytes_max_ = bytes; }
  /// This request has listed keys that an earlier one may have changed. Then their order and pages
  /// are not those that it would get alone.
  bool has_listed_after_writes() const { return has_listed_ && revision_ > basis_.revision; }
  /// The time or an item was needed and is not known. So nothing of this workspace counts.
  bool misses() const { return lacks_time_ || items_.misses(); }

  // --- for a request: the items of its database, by the keys that clients know ---

  /// Its value stays valid until the key changes.
  std::optional<Item> get(ByteView key);
  /// The same. Until the next change or unpin(), a get() of this very view needs no search.
  const std::optional<Item>& pin(ByteView key);
  void unpin() { pinned_.key = {}; }
  /// If the item has already expired, this erases the key. It drops memcached's marks.
  void put(ByteView key, Item item);
  void put_with_marks(ByteView key, const Item& item);
  /// As put(), at the same cost in the budget. `item.value` is what get() has just returned for the
  /// key, or empty. With `splice` it must not exceed value_bytes_max.
  void edit(ByteView key, Item item, const Splice& splice = {});
  void edit_with_marks(ByteView key, const Item& item, const Splice& splice = {});
  void erase(ByteView key);
  /// Nothing if it is not known yet: see Location.
  std::optional<Revision> revision_of(ByteView key);
  /// A page of the item (Item::pages); empty if there is none.
  ByteView page(ByteView key, std::uint32_t number);
  void put_page(ByteView key, std::uint32_t number, ByteView content);
  /// To change a page without an allocation: get a copy, edit it, and move it back.
  Bytes copy_of_page(ByteView content);
  void move_page(ByteView key, std::uint32_t number, Bytes content);
  /// Lets the cache misses of the first keys overlap. It changes no result, and costs no work.
  void prefetch(std::span<const ByteView> keys) {
    if (keys.size() > 1 && database_ == 0) {  // elsewhere the stored keys would have to be built
      items_.prefetch(keys.first(std::min(keys.size(), Items::prefetched_keys_max)));
    }
  }
  void foresee(ByteView key) { items_.foresee(item_key(database_, key, key_buffer_)); }

  /// Sets the scan's database and time itself. The keys are valid until the next call.
  ScanPage list(Scan scan);
  /// How many keys the database has.
  std::uint64_t size();
  /// `spaces`: see all_databases.
  void flush(std::uint32_t spaces);
  /// The same, and watchers are told.
  void flush_databases(std::uint32_t spaces);
  /// Without the changes of this workspace.
  Totals totals() { return items_.totals(); }

  unsigned database() const { return database_; }
  void select(unsigned database) {
    database_ = database;
    unpin();
  }
  /// The store's time: see kv/items/store_time.h.
  std::uint64_t now_ms();
  std::uint64_t utc_ms() { return StoreTime{now_ms(), basis_.ahead_ms}.utc_ms(); }
  /// The same in microseconds. It can be a little later.
  Duration utc() { return std::max<Duration>(std::chrono::milliseconds{utc_ms()}, fine_utc_); }
  /// Another one at each call, but the same sequence in each run of a request.
  std::uint64_t random();
  /// What this request's changes get.
  Revision revision() const { return revision_ + 1; }
  Budget& budget() { return *budget_; }
  bool has_failed() const { return budget_->is_refused(); }
  /// Returns `read()`, and leaves the budget and touched_bytes() as they were. It may only read
  /// items that the request has read before, and their pages.
  auto without_cost(const auto& read) {
    const Budget budget = *budget_;
    const std::uint64_t touched_bytes = touched_bytes_;
    auto result = read();
    *budget_ = budget;
    touched_bytes_ = touched_bytes;
    return result;
  }
  /// Drops what this request has changed so far.
  void take_back();

  // --- for a request: what Redis's subscribers get ---

  /// What put() and erase() cause from now on; at first `set`. Notice::none: nothing.
  void notify_as(Notice notice) { notice_ = notice; }
  void notify(Notice notice, ByteView key);
  void publish(ByteView channel, ByteView message);

  // --- for any entry, in stored form ---

  Found find(ByteView key);
  void write(ByteView key, std::optional<Bytes> stored);
  /// Changes::events of a workspace at a front door become those of this request.
  void adopt_events(ByteView events);
  /// The writes and events of such a workspace, with a revision for each of its requests.
  void adopt_steps(const Changes& changes);
  /// As the store has it, even if it has expired.
  Found peek(ByteView key) { return items_.find(key); }
  /// Whether this workspace has written the key, or flushed its value.
  bool has_changed(ByteView key) {
    return entries_.find(key) != nullptr || (is_flushed(key, flushed_) && peek(key).stored);
  }
  /// As list(), but without the changes of this workspace.
  Listing list_stored(Scan scan);

 private:
  /// See Budget::spend().
  static constexpr std::size_t work_of_a_key = 32;

  using Content = PendingWrite::Content;
  /// What a key had before this request.
  struct Undo {
    PendingWrite* entry;
    std::unique_ptr<Content> before;  // null: the entry is new
  };

  struct Pinned {
    ByteView key;  // as the client knows it; null: none
    std::optional<Item> item;
    std::size_t stored_key_bytes = 0;
    std::size_t stored_bytes = 0;
  };

  /// Only the first entry can have one.
  struct DeferredEdit {
    ByteView old;  // in the store
    Splice splice;
    Bytes bytes;  // of the splice
  };

  std::optional<ByteView> stored_key(ByteView key);
  void pay_for_finding(std::size_t key_bytes, std::size_t bytes);
  std::optional<ByteView> stored_before(ByteView key);
  bool has_expired(ByteView stored);
  bool was_listed(const Scan& scan, ByteView key);
  std::optional<ByteView> key_of_page(ByteView key, std::uint32_t number, ByteView content);
  Content& stage(bool exists);
  void write_staged(ByteView key);
  void set_staged(ByteView key);
  void replace(PendingWrite& entry, Content& content);
  bool defers_edit_of(const Item& item) const;
  void complete(Content& content) const;
  void check_commit_size();
  bool is_full() const {
    return basis_.memory_max != 0 &&
           grown_bytes_ >= static_cast<std::int64_t>(basis_.memory_max - basis_.used_bytes);
  }
  std::int64_t growth();
  void add_event(ChangeView event);
  void shorten_notices();
  void keep_replaced();

  Items& items_;
  Basis basis_;
  const Location location_;
  const Edits edits_;
  PendingWrites entries_;
  DeferredEdit deferred_;
  Revision revision_;  // of the last request that wrote
  std::uint32_t flushed_ = 0;
  bool erases_expired_ = false;
  bool settles_time_ = false;
  bool lacks_time_ = false;
  std::int64_t grown_bytes_ = 0;
  std::uint64_t touched_bytes_ = 0;
  std::size_t found_bytes_max_ = SIZE_MAX;
  Bytes events_;  // see Changes
  bool wants_notices_ = true;
  Bytes* recording_ = nullptr;
  CommitSize* commit_size_ = nullptr;

  // Of the current request.
  Budget* budget_ = nullptr;
  unsigned database_ = 0;
  std::uint64_t random_ = 0;
  Duration fine_utc_{};
  std::vector<Undo> undo_;
  Revision revision_before_ = 0;
  std::uint32_t flushed_before_ = 0;
  bool is_wide_ = false;  // it has changed keys without naming them
  bool has_listed_ = false;
  bool is_alone_ = false;  // the workspace had no changes before it
  std::size_t events_before_ = 0;
  std::size_t notice_bytes_ = 0;
  Notice notice_ = Notice::set;
  Pinned pinned_;

  Bytes key_buffer_;
  Bytes page_key_buffer_;
  std::vector<Bytes> spare_pages_;
  Listing listing_;
};

}  // namespace kv::commands
