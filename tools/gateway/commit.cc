#include "tools/gateway/commit.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

namespace kv::etcd {
namespace {

Item item_or_none(const std::optional<ByteView>& stored) {
  return item_of(stored.value_or(""));
}

class Commit {
 public:
  Commit(const Changes& changes, ReadItems& items, const Layout& layout)
      : flushed_(changes.flushed), items_(items), layout_(layout) {
    for (const Changes::Write& write : changes.writes) {
      if (parts_of(write.key).space != KeySpace::reservation) {
        writes_.emplace(write.key, write.stored);
      }
    }
    for (const Changes::Write& write : changes.writes) {
      const KeyParts parts = parts_of(write.key);
      if (parts.space == KeySpace::page && !is_flushed(write.key, flushed_)) {
        rewrite(parts.name);  // its revision guards its pages
      } else if (parts.space == KeySpace::item && item_or_none(write.stored).pages > 0) {
        move_pages_to_new_lease(write.key, item_or_none(write.stored));
      }
    }
  }

  std::vector<Op> ops() {
    std::vector<Op> ops;
    std::set<Bytes> put_keys;
    for (const auto& [key, stored] : writes_) {
      const KeyParts parts = parts_of(key);
      const auto owner = writes_.find(owner_of(key));
      const Item item = item_or_none(owner == writes_.end() ? std::nullopt : owner->second);
      Bytes etcd_key = layout_.key_of(key);
      if (parts.space == KeySpace::page &&
          etcd_key >= layout_.pages_of(parts.name, item.pages).key) {
        continue;  // its item erases it
      }
      put_keys.insert(stored ? etcd_key : Bytes{});
      ops.push_back(stored ? put_op(std::move(etcd_key), Bytes{*stored}, lease_for(item.ends_ms))
                           : erase_op({std::move(etcd_key)}));
      if (const auto before = items_.found_before(key);
          parts.space == KeySpace::item &&
          (!before || item_or_none(before->stored).pages > item.pages)) {
        ops.push_back(erase_op(layout_.pages_of(key, item.pages)));
      }
    }
    for (KeyRange& range : layout_.flushed_by(flushed_)) {
      erase_except(std::move(range), put_keys, ops);
    }
    return ops;
  }

  /// A lease erases its items without a trace, so their cells are written now.
  std::set<Bytes> cells() const {
    if ((flushed_ & all_databases) != 0) {
      return {layout_.last_cell()};
    }
    std::set<Bytes> cells;
    for (const auto& [key, stored] : writes_) {
      if (parts_of(key).space == KeySpace::item && (!stored || item_of(*stored).ends_ms != 0)) {
        cells.insert(layout_.cell_of(key));
      }
    }
    return cells;
  }

  /// An item that is known to have no pages needs no operation for them.
  void read_written_items() {
    for (const auto& [key, stored] : writes_) {
      if (parts_of(key).space == KeySpace::item) {
        items_.find(key);
      }
    }
  }

 private:
  void rewrite(ByteView key) {
    if (!writes_.contains(key)) {
      if (const std::optional<ByteView> stored = items_.find(key).stored) {
        writes_.emplace(key, stored);
      }
    }
  }

  void move_pages_to_new_lease(ByteView key, const Item& item) {
    const Item before = item_or_none(items_.find(key).stored);
    if (is_flushed(key, flushed_) || lease_for(before.ends_ms) == lease_for(item.ends_ms)) {
      return;
    }
    for (std::uint32_t page = 0; page < std::min(before.pages, item.pages); ++page) {
      rewrite(page_key(key, page));
    }
  }

  /// etcd refuses a transaction that both puts and deletes a key.
  static void erase_except(KeyRange range, const std::set<Bytes>& kept, std::vector<Op>& ops) {
    for (auto key = kept.lower_bound(range.key); key != kept.end() && *key < range.end; ++key) {
      ops.push_back(erase_op({std::exchange(range.key, *key + '\0'), *key}));
    }
    ops.push_back(erase_op(std::move(range)));
  }

  const std::uint32_t flushed_;
  ReadItems& items_;
  const Layout& layout_;
  std::map<Bytes, std::optional<ByteView>, std::less<>> writes_;
};

}  // namespace

std::vector<Op> ops_of(const Changes& changes, ReadItems& items, const Layout& layout) {
  Commit commit{changes, items, layout};
  std::vector<Op> ops = commit.ops();
  std::set<Bytes> cells = commit.cells();
  // One more operation stores the outcome.
  const auto fits = [&] { return ops.size() + cells.size() < txn_ops_max; };
  if (!fits()) {
    commit.read_written_items();
    ops = commit.ops();
  }
  if (!fits() && !cells.empty()) {
    cells = {layout.last_cell()};
  }
  for (const Bytes& cell : cells) {
    ops.push_back(put_op(cell, {}));
  }
  return ops;
}

}  // namespace kv::etcd
