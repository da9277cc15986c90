// The items as requests see them: with the changes of this workspace, and without expired ones.
// The changes are only collected, and take effect together or not at all.
//
//   for each request: begin(budget); get(), put() …; end();
//   store.commit(take_changes());
//
// A request that its budget refuses changes nothing. Each other one that writes gets the next
// revision. An expired item that a request meets is erased, so that no client sees it later.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "common/core/bytes.h"
#include "common/kv/builtin/budget.h"
#include "common/kv/changes/change.h"
#include "common/kv/items/item.h"
#include "common/kv/items/items.h"
#include "common/kv/scan.h"

namespace kv::commands {

class Workspace {
 public:
  /// `door`: its changes will get their revisions elsewhere.
  enum class Place : bool { store, door };

  /// Beyond it, a request's notices are only `set` or `del`, one for each key.
  static constexpr std::size_t notice_bytes_max = 64 * 1024;

  Workspace(Items& items, const Basis& basis, Place place = Place::store)
      : items_(items), basis_(basis), place_(place), revision_(basis.revision) {}
  Workspace(const Workspace&) = delete;
  Workspace& operator=(const Workspace&) = delete;

  // --- for the caller that runs requests ---

  /// `budget` must live until end().
  void begin(Budget& budget, unsigned database = 0, std::uint64_t seed = 0);
  /// False if the budget has refused the request. It also does if a full store would grow.
  bool end();
  Changes take_changes();
  const Basis& basis() const { return basis_; }
  /// The stored keys of the items that this request has put or erased.
  std::vector<Bytes> written_keys() const;
  /// Whether this request has an effect that subscribers can see.
  bool has_events() const { return events_.size() > events_before_; }
  /// Whether this request has flushed.
  bool has_flushed() const { return flushed_ != flushed_before_; }
  /// How much all requests have read and written. It is the same at all replicas.
  std::uint64_t touched_bytes() const { return touched_bytes_; }
  /// This request has listed keys that an earlier one may have changed. Then their order and pages
  /// are not those that it would get alone.
  bool has_listed_after_writes() const { return has_listed_ && revision_ > basis_.revision; }
  /// The time or an item was needed and is not known. So nothing of this workspace counts.
  bool misses() const { return lacks_time_ || items_.misses(); }

  // --- for a request: the items of its database, by the keys that clients know ---

  /// Its value stays valid until the key changes.
  std::optional<Item> get(ByteView key);
  /// If the item has already expired, this erases the key. It drops memcached's marks.
  void put(ByteView key, Item item);
  void put_with_marks(ByteView key, const Item& item);
  void erase(ByteView key);
  /// Nothing if it is not known yet: see Place.
  std::optional<Revision> revision_of(ByteView key);
  /// A page of the item (Item::pages); empty if there is none.
  ByteView page(ByteView key, std::uint32_t number);
  void put_page(ByteView key, std::uint32_t number, ByteView content);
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
  void select(unsigned database) { database_ = database; }
  /// UTC in milliseconds.
  std::uint64_t now_ms();
  /// Another one at each call, but the same sequence in each run of a request.
  std::uint64_t random();
  /// What this request's changes get.
  Revision revision() const { return revision_ + 1; }
  Budget& budget() { return *budget_; }
  bool has_failed() const { return budget_->is_refused(); }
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
  /// As list(), but without the changes of this workspace.
  Listing list_stored(Scan scan);

 private:
  struct Entry {
    std::optional<Bytes> stored;
    Revision revision = 0;
    bool has_expired = false;  // no request has erased it
  };
  using Entries = std::map<Bytes, Entry, std::less<>>;
  /// What a key had before this request.
  struct Undo {
    Entries::iterator place;
    std::optional<Entry> entry;
  };

  std::optional<ByteView> stored_key(ByteView key);
  std::optional<ByteView> stored_before(ByteView key);
  bool has_expired(ByteView stored);
  bool was_listed(const Scan& scan, ByteView key);
  Entries::iterator set(ByteView key, Entry entry);
  std::int64_t growth();
  void add_event(ChangeView event);
  void shorten_notices();
  void keep_replaced();

  Items& items_;
  const Basis basis_;
  const Place place_;
  Entries entries_;
  Revision revision_;  // of the last request that wrote
  std::uint32_t flushed_ = 0;
  bool erases_expired_ = false;
  bool settles_time_ = false;
  bool lacks_time_ = false;
  std::int64_t grown_bytes_ = 0;
  std::uint64_t touched_bytes_ = 0;
  Bytes events_;  // see Changes

  // Of the current request.
  Budget* budget_ = nullptr;
  unsigned database_ = 0;
  std::uint64_t random_ = 0;
  std::vector<Undo> undo_;
  Revision revision_before_ = 0;
  std::uint32_t flushed_before_ = 0;
  bool is_wide_ = false;  // it has changed keys without naming them
  bool has_listed_ = false;
  std::size_t events_before_ = 0;
  std::size_t notice_bytes_ = 0;
  Notice notice_ = Notice::set;

  Bytes key_buffer_;
  Listing listing_;
};

}  // namespace kv::commands
