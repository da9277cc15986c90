// The store: keys and values in memory. An item with a value of 64 bytes takes less than 110 bytes
// in all. Only commands about all keys take time in proportion to their database.
//
// The entries are in a hash table (table/entry_table.h). The store keeps what belongs to items:
// their revisions, an index of their expiry times, and the counts of each database (stored_key.h).
// commands/execute.h says what commands do with them, and store_routes.cc how a write gets here.
//
// The store is deterministic: the same calls give the same replies, the same order and the same
// snapshot bytes. Use it from one thread. Other threads can read it through a view
// (views/store_view.h).
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <utility>
#include <vector>

#include "common/core/bytes.h"
#include "common/kv/command.h"
#include "common/kv/items/item.h"
#include "common/kv/items/items.h"
#include "common/kv/scan.h"
#include "common/store/backup/backup_source.h"
#include "common/store/change_recorder.h"
#include "common/store/table/entry_table.h"
#include "common/store/table/erasures.h"
#include "common/store/table/expiry_index.h"

namespace kv {

class Executor;
class PlainAnswers;
class UndoLog;
struct PlainRequest;
struct Request;

/// The reason why the command is invalid for any store: something is too long, or the key is empty.
/// Null if it is valid.
const char* refusal_of(const Command& command);

class Store : public Items {
 public:
  using Clock = std::function<StoreTime()>;
  /// The store calls it for each entry that it adds or removes.
  using Observer = std::function<void(ByteView key, ByteView value, bool is_added)>;

  /// Servers pass a random seed, so that clients can't choose colliding keys. Apart from that the
  /// seed only changes the order of items in a scan or a snapshot.
  static constexpr std::uint64_t default_hash_seed = 0x5175696e74657400;

  explicit Store(std::uint64_t hash_seed = default_hash_seed);
  Store(const Store&) = delete;
  Store& operator=(const Store&) = delete;
  ~Store() override;

  /// Call this for a store without replicas. The store then stamps commands itself, and a read
  /// erases the expired items that it meets.
  void set_clock(Clock clock) { clock_ = std::move(clock); }
  /// Call this before the first command of such a store, so that its revisions are above those of
  /// an earlier start. Absent keys have the epoch as their revision.
  void begin_at(const LocalEpoch& epoch);
  /// Sets Stamp::memory_max for such a store. Other stores that share the limit use
  /// `used_elsewhere` bytes.
  void set_memory_max(std::uint64_t bytes, std::uint64_t used_elsewhere = 0) {
    memory_max_ = bytes;
    used_elsewhere_ = used_elsewhere;
  }
  /// Whether such a store has reached its limit. put() never refuses, so ask this first.
  bool is_full() const { return memory_max_ != 0 && used_bytes() + used_elsewhere_ >= memory_max_; }

  /// Executes `command`. The reply's value is valid until the next call that is not const. A batch
  /// is all or nothing: if a guard fails, the reply is conflict. If a key is empty, or something is
  /// too long, it is bad_request. In both cases nothing changes. The origin is ignored.
  ReplyView apply(const Command& command);
  /// This overload fills a reply of your own. It sets every field of `reply`; its strings keep
  /// their capacity.
  void apply(const Command& command, Reply& reply);
  /// Like apply(), but it returns a hash of the entries that the command has written and erased,
  /// with their revisions. Stores with equal seeds return equal hashes for equal changes. At the
  /// first feature level it returns 0. From level 4 on, the hash of an edit of a long string leaves
  /// out the bytes that stay.
  std::uint64_t apply_with_digest(const Command& command, Reply& reply);
  /// As apply() for a program of this one request, but it only appends the answer, and counts no
  /// work. If it returns false, nothing has happened: the store has no clock, is full, or has a
  /// program's reservation.
  bool try_request(const Request& request, Bytes& answers);
  /// See LocalService::execute_plain(). It ignores IDs.
  std::size_t try_plain(std::span<const PlainRequest> requests, PlainAnswers& answers);
  /// The same for one request, whose key is hashed already.
  bool try_plain(const PlainRequest& request, std::uint64_t hash, PlainAnswers& answers);
  /// As apply(), for a command that changes nothing. It may ask for a view.
  void read(const Command& command, Reply& reply);
  /// See LocalService::run_alone().
  void run_alone(const std::function<void(Items&, const Basis&, Changes&)>& work);

  // The steps of apply(), for callers that execute() a command themselves.

  /// From level 5 on, a stamp that is far behind the store's time counts as Stamp::time_unknown.
  Basis basis(const Stamp& stamp = {}) const;
  /// The same without a look at the clock.
  Basis basis_at(StoreTime time, const Stamp& stamp) const;
  /// The time of the latest change. No command is executed at an earlier one.
  std::uint64_t time_ms() const { return time_ms_; }
  Found find(ByteView key) override;
  Found find_hashed(const HashedKey& key) const;
  void list(const Scan& scan, commands::Budget& budget, Listing& listing) override {
    list_at(budget.feature_level(), scan, budget, listing);
  }
  /// At the first level a list passes the entries of all databases. That decides its cost, and
  /// where its pages end.
  void list_at(FeatureLevel level, const Scan& scan, commands::Budget& budget,
               Listing& listing) const;
  bool has_expired(std::uint64_t now_ms) const override {
    return !expiry_.empty() && expiry_.first().ms <= now_ms;
  }
  bool has_expired_in(unsigned database, std::uint64_t now_ms) const override {
    const SortedEnds& ends = expiry_.of(database);
    return !ends.empty() && ends.first().ms <= now_ms;
  }
  Totals totals() override;
  /// record(), commit() and sweep_after().
  void carry_out(const Changes& changes);
  /// Records the changes for watchers. Call it before commit().
  void record(const Changes& changes);
  void commit(const Changes& changes, const Observer& observer = {});
  /// Erases two expired items for each write of `changes`, so that expiry keeps up with any writer.
  /// Call it only where all replicas commit in the same order.
  void sweep_after(const Changes& changes) { sweep(swept_for_a_write * changes.writes.size()); }
  /// Later revisions will be higher than this one.
  void raise_revision_to(Revision revision) {
    revision_ = std::max(revision_, revision);
    if (revision_ > revision_due_) [[unlikely]] {
      await_revision();
    }
  }
  /// Call it before a write is executed. The first write of a history raises the revision to the
  /// stamp's time (items/epoch.h). False if the stamp lacks the time for that.
  bool enter_epoch(const Stamp& stamp);

  // For phase 3, where each replica plans changes, and others overtake them.

  /// Some replica has planned a change with this revision. It may have entered the epoch for all.
  void on_planned_revision(Revision revision);
  /// Returns an absent key's revision. Erasures of other keys don't raise it until it is thawed.
  /// The key's next change does that too.
  Revision freeze_revision(ByteView key);
  void thaw_revisions(const std::function<bool(ByteView key)>& is_due);
  std::size_t frozen_revisions() const { return erasures_.frozen(); }

  /// Appends what has changed since the last call. It records changes from the first call on, and
  /// again from the first one after clear() or restore_chunk().
  void take_changes(std::vector<ChangeBatch>& out, ChangeOrder order = ChangeOrder::of_all_keys);
  /// Stores that share one history call this instead of take_changes().
  void record_in(std::shared_ptr<ChangeRecorder> recorder) { recorder_ = std::move(recorder); }
  /// The highest revision so far.
  Revision revision() const { return revision_; }

  /// Where an entry lies, and the first and last address of what a scan of one database has passed
  /// if its next page begins at `next`.
  std::uint64_t address_of_key(ByteView key) const {
    return EntryTable::address_of(table_.hashed(key));
  }
  static std::pair<std::uint64_t, std::uint64_t> addresses_of(const Scan& scan, std::uint64_t next);

  /// Hashes keys that will be used soon, and loads their entries into the CPU caches in parallel.
  void expect(std::span<HashedKey> keys) const { table_.expect(keys); }
  void prefetch(std::span<const ByteView> keys) override;
  /// Loads pages into the CPU caches, as long as these requests (Program::requests) name fields of
  /// the same large hash or set.
  void prefetch_pages(ByteView requests) const;
  /// For EntryTable::expect_in().
  const EntryTable& table() const { return table_; }

  // The single operations, on keys and values in their stored form. A key has 1 to key_bytes_max
  // bytes, and a value up to value_bytes_max without its head (item.h). Otherwise put() throws
  // std::invalid_argument. Arguments must not point into this store.

  /// Valid until the next change of the store.
  std::optional<ByteView> get(ByteView key) const { return get(table_.hashed(key)); }
  std::optional<ByteView> get(const HashedKey& key) const;
  void put(ByteView key, ByteView value) { put(table_.hashed(key), value); }
  void put(const HashedKey& key, ByteView value);
  /// ok or not_found.
  Status erase(ByteView key);
  /// ok, conflict (`key` holds something else: see matches()) or not_found.
  Status compare_and_set(ByteView key, ByteView expected, ByteView value);
  /// Adds keys to `page`, as scan.h says, and returns where the next page begins. Looks at
  /// about scan_entries_max entries at most, so a page may be empty and not the last.
  std::uint64_t scan(const Scan& scan, Bytes& page) const;
  void clear();

  /// The items of all databases, with the expired ones that are not erased yet.
  std::size_t size() const;
  /// The number of all entries, not only items. A snapshot has this many.
  std::size_t entries() const { return entries_; }
  /// What counts against the memory limit. Without their own space, scripts do too.
  std::uint64_t used_bytes(FeatureLevel level = newest_feature_level) const {
    return totals_.used_bytes + (has(level, Feature::script_space) ? 0 : totals_.script_bytes);
  }
  /// Bytes requested from the allocator, an open snapshot included. The allocator's own overhead is
  /// not counted (8 to 16 bytes for each 4 KiB).
  std::size_t memory_bytes() const;
  /// About how many bytes the chunks of a snapshot would have now. It is at most 1 % too low. It is
  /// up to 10 bytes an entry too high if most entries share a revision. It takes constant time.
  std::uint64_t snapshot_bytes() const;
  /// What it would take to execute all writes so far again, in units of commands::Budget. It is an
  /// estimate, and not part of the state.
  std::uint64_t work() const { return work_; }
  /// The work of all reads so far, in the same units. It is not part of the state either.
  std::uint64_t read_work() const { return read_work_; }

  /// Freezes a snapshot of all items. Each of snapshots_open_max handles can have one, so that none
  /// waits for another. The last handle is BackupSource's. An older snapshot with this `handle` is
  /// dropped. These four functions throw std::invalid_argument for any other handle.
  ///
  /// Freezing costs nothing. The first change to an entry that is in no chunk yet copies that entry
  /// (a long value is shared, not copied). New keys cost nothing. The next chunks take the copies
  /// first, and free them. So copies pile up only while entries change faster than chunks are
  /// taken.
  void begin_snapshot(std::size_t handle = 0);
  /// Replaces `out` with the next items: about `bytes_max` bytes of whole items, or one longer
  /// item. A call visits a limited number of subtables, so a chunk may be short or even
  /// empty. False when the snapshot is complete.
  bool next_snapshot_piece(Bytes& out, std::size_t bytes_max, std::size_t handle = 0) {
    return table_.next_snapshot_piece(out, bytes_max, handle);
  }
  void end_snapshot(std::size_t handle = 0) { table_.end_snapshot(handle); }
  bool snapshot_open(std::size_t handle = 0) const { return table_.snapshot_open(handle); }

  /// Adds the items of a snapshot chunk. False if the chunk is damaged; some of its items may have
  /// been added.
  bool restore_chunk(ByteView chunk);

 private:
  /// No request waits that long. So an older stamp probably comes from a replica that had not yet
  /// learned that the store's time is ahead, and it would translate absolute times wrongly.
  static constexpr std::uint64_t stamp_age_ms_max = 10'000;
  static constexpr std::size_t swept_for_a_write = 2;
  /// A write that finds the store full erases this many expired items, and so does a list.
  static constexpr std::size_t swept_at_once_max = 1024;
  static constexpr std::uint64_t work_of_a_write = 200;  // and one unit for 8 bytes of its value
  static constexpr std::size_t scan_entries_max = 8 * subtable_items_max;
  /// What an entry counts besides its key and value, and what its record in the expiry index
  /// counts.
  static constexpr std::uint64_t entry_overhead_bytes = 32;
  static constexpr std::uint64_t expiry_bytes = 64;

  /// The store may change while this object lives. Its views wait meanwhile.
  class Changing {
   public:
    explicit Changing(Store& store) : store_(store.undo_log_ ? &store : nullptr) {
      if (store_ != nullptr) [[unlikely]] {
        store_->begin_change();
      }
    }
    Changing(const Changing&) = delete;
    Changing& operator=(const Changing&) = delete;
    ~Changing() {
      if (store_ != nullptr) [[unlikely]] {
        store_->end_change();
      }
    }
    /// Call it before the entry changes.
    void save(const HashedKey& key) const {
      if (store_ != nullptr) [[unlikely]] {
        store_->save_for_views(key);
      }
    }

   private:
    Store* const store_;  // null: it has no views
  };

  // See store_routes.cc.
  ReplyView apply_unstamped(const Command& command);
  bool apply_plain(const Command& command, ReplyView& reply);
  std::optional<Item> living_string(ByteView stored) const;
  inline bool try_hashed(const PlainRequest& request, const HashedKey& key, PlainAnswers& answers);
  bool try_put_item(const PlainRequest& request, const HashedKey& key, PlainAnswers& answers);
  ReplyView apply_planned(const Command& command);
  void expect_requests(ByteView requests) const;
  void prepare_executor();
  Basis basis_of_write(const Stamp& stamp);
  void commit_request(const RequestChanges& request);
  void commit_edit(const RequestChanges& request);
  std::size_t apply_in_place(const Request& request, std::uint64_t now_ms, Bytes& answers);
  void put_in_place(const HashedKey& key, ByteView value, Notice notice, std::uint64_t now_ms);

  /// A local store has begin_at() instead.
  bool lacks_epoch(const Stamp& stamp) const {
    return awaits_epoch_ ||
           (revision_ < epoch_min && has(stamp.feature_level, Feature::revision_epochs) && !clock_);
  }
  void jump_to(Revision epoch);
  void await_revision();
  Revision raise_revision() {
    if (++revision_ > revision_due_) [[unlikely]] {
      await_revision();
    }
    return revision_;
  }
  Revision next_revision() { return clock_ ? raise_revision() : oldest_revision; }
  void write_alone(const HashedKey& key, ByteView value, Revision revision);
  void write(const HashedKey& key, ByteView value, Revision revision);
  ByteView edit(const HashedKey& key, ByteView head, const Splice& splice, Revision revision);
  bool remove(const HashedKey& key, Revision revision);
  void count_erasure(const HashedKey& key, ByteView value, Revision revision);
  void count_added(const HashedKey& key, ByteView value);
  void count_removed(const HashedKey& key, ByteView value);
  void add_to_totals(ByteView key, ByteView value, std::uint64_t step);
  void record_reservation(ByteView owner, ByteView holder, std::uint64_t ends_ms);
  void remove_pages(ByteView key, std::uint32_t from, std::uint32_t to, Revision revision);
  ByteView key_of(const ExpiryIndex::End& end) const;
  void digest(const HashedKey& key, std::optional<ByteView> value, Revision revision);
  void digest_edit(const HashedKey& key, ByteView head, const Splice& splice, ByteView value,
                   Revision revision);
  void sweep(std::size_t items_max);
  void erase_expired(const Changes& changes);
  void flush(std::uint32_t spaces, Revision revision);

  using Spaces = std::vector<unsigned>;
  Spaces spaces_for(FeatureLevel level, const Scan& scan) const;
  void list_page(const Spaces& spaces, const Scan& scan, commands::Budget& budget,
                 Listing& listing) const;
  void list_all(const Spaces& spaces, const Scan& scan, commands::Budget& budget,
                Bytes& page) const;
  void list_expired(const Scan& scan, Bytes& page) const;
  std::uint64_t count_items(FeatureLevel level, const Scan& scan, commands::Budget& budget) const;
  bool restore_state(ByteView state);

  void begin_change();
  void end_change();
  void save_for_views(const HashedKey& key);
  void lose_views();

  EntryTable table_;
  std::size_t entries_ = 0;
  Reply reply_;                          // the last one that needed memory of its own
  std::unique_ptr<Executor> executor_;   // null until a command needs it
  std::size_t early_writes_ = 0;         // of the current command, before its end
  std::optional<std::uint64_t> digest_;  // during apply_with_digest()
  bool digests_whole_edits_ = true;      // by the feature level of that command

  std::uint64_t work_ = 0;
  std::uint64_t read_work_ = 0;
  Clock clock_;
  std::uint64_t memory_max_ = 0;
  std::uint64_t used_elsewhere_ = 0;
  std::uint64_t time_ms_ = 0;  // of the latest change
  Revision revision_ = oldest_revision;
  Revision revision_due_ = UINT64_MAX;  // the last result of await_due_
  LocalEpoch::Await await_due_;
  bool awaits_epoch_ = false;  // it was restored
  SkippedRevisions skipped_;
  Totals totals_;
  std::array<std::size_t, key_spaces> entries_of_space_{};
  bool is_all_reserved_ = false;
  ExpiryIndex expiry_;
  Erasures erasures_;
  const Observer* observer_ = nullptr;        // during commit()
  std::shared_ptr<ChangeRecorder> recorder_;  // null: nobody takes the changes
  std::shared_ptr<UndoLog> undo_log_;         // null: no view is open
  unsigned changes_open_ = 0;                 // how many Changing hold its lock

  BackupSource backup_;
};

/// Whether the guard holds if its key has this value, or none.
inline bool holds(const Guard& guard, const std::optional<ByteView>& value) {
  return guard.absent ? !value.has_value() : value && matches(*value, guard.value);
}

/// Executes a batch without a stamp that refusal_of() accepts. Its keys may be in several stores:
/// `store_of(key)` finds them.
template <typename StoreOf>
Status apply_batch(const Command& batch, StoreOf store_of) {
  for (const Guard& guard : batch.guards) {
    if (!holds(guard, store_of(guard.key).get(guard.key))) {
      return Status::conflict;
    }
  }
  for (const Write& write : batch.writes) {
    if (write.erase) {
      store_of(write.key).erase(write.key);
    } else {
      store_of(write.key).put(write.key, write.value);
    }
  }
  return Status::ok;
}

}  // namespace kv
