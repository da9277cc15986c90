// A store as it was at one moment, for a script on another thread. The store goes on changing, and
// keeps the old content of what it changes (undo_log.h). So a long script holds up no write.
//
// A view is lost if the store is replaced by a snapshot or destroyed, or if it changes too much
// meanwhile. Use a view from one thread at a time, and destroy it soon.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/core/bytes.h"
#include "common/kv/items/items.h"
#include "common/store/views/undo_log.h"

namespace kv {

class StoreView {
 public:
  /// What the store knew at the view's moment, besides its entries.
  struct Facts {
    Basis basis;
    Totals totals;
    /// The store's own time. No later command has an earlier one, so an item that had expired by
    /// then is gone for good, even if it is not erased yet.
    std::uint64_t settled_ms = 0;
    /// For each database: the earliest end of an item, and the earliest one after settled_ms.
    std::array<std::uint64_t, databases> first_end_ms{};
    std::array<std::uint64_t, databases> first_unsettled_end_ms{};
  };
  struct Entry {
    std::optional<Bytes> stored;
    Revision revision = oldest_revision;
  };

  /// On the store's thread: see Store::read().
  StoreView(std::shared_ptr<UndoLog> log, const Facts& facts);
  StoreView(const StoreView&) = delete;
  StoreView& operator=(const StoreView&) = delete;
  ~StoreView();

  const Facts& facts() const { return facts_; }
  /// Nothing if the view is lost.
  std::optional<Entry> find(ByteView key) const;
  /// The same without a copy. The store waits during `on_found`. A lost view does not call it.
  void visit(ByteView key, const std::function<void(const Found&)>& on_found) const;
  /// As Items::list(), for one database. False if the view is lost.
  bool list(const Scan& scan, commands::Budget& budget, Listing& listing) const;

  /// For phase 3: other replicas may have committed changes of these keys (see owners_of()), and
  /// their stores' times differ.
  void set_undecided(std::vector<std::string> owners);
  /// The empty key asks about all keys.
  bool is_undecided(ByteView owner) const;

 private:
  const std::shared_ptr<UndoLog> log_;
  UndoLog::Moment moment_ = 0;
  Facts facts_;
  std::vector<std::string> undecided_;  // sorted
};

}  // namespace kv
