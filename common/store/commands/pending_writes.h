// The entries that a Workspace has changed, by their stored keys.
//
// Most requests change a few. So it searches those one by one, and builds an index only for more.
// It keeps their memory for the next request. An entry keeps its address until it is removed.
#pragma once

#include <algorithm>
#include <cstddef>
#include <map>
#include <memory>
#include <span>
#include <vector>

#include "common/core/bytes.h"
#include "common/store/commands/request_changes.h"

namespace kv {

class PendingWrites {
 public:
  using Index = std::map<ByteView, PendingWrite*>;

  /// trim() keeps so many entries, and strings of up to so many bytes.
  static constexpr std::size_t few_entries = 16;
  static constexpr std::size_t kept_bytes_max = 4096;

  std::size_t size() const { return size_; }
  /// In the order in which they were added, or in that of sort().
  std::span<const std::unique_ptr<PendingWrite>> all() const { return {entries_.data(), size_}; }
  const Index& by_key();
  /// Null if there is none.
  [[gnu::always_inline]] PendingWrite* find(ByteView key) {
    if (size_ > few_entries) [[unlikely]] {
      return find_in_index(key);
    }
    for (const std::unique_ptr<PendingWrite>& entry : all()) {
      // The keys of an item's pages differ only in their last four bytes.
      if (const Bytes& own = entry->key;
          own.size() == key.size() &&
          (own.size() < 4 || own[own.size() - 4] == key[own.size() - 4]) && own == key) {
        return entry.get();
      }
    }
    return nullptr;
  }

  /// The content that the next add() gets. It has what an earlier entry has left there.
  [[gnu::always_inline]] PendingWrite::Content& next() {
    if (size_ == entries_.size()) [[unlikely]] {
      add_spare();
    }
    return entries_[size_]->content;
  }
  /// Call next() first. The key is new.
  PendingWrite& add(ByteView key) {
    PendingWrite& entry = *entries_[size_++];
    entry.key.clear();
    entry.key.append(key);  // shorter than assign(), which allows for an overlap
    return entry;
  }
  void remove_last();
  void sort() {
    indexes_.reset();
    std::sort(entries_.begin(), entries_.begin() + static_cast<std::ptrdiff_t>(size_),
              [](const auto& one, const auto& other) { return one->key < other->key; });
  }
  void clear() {
    indexes_.reset();
    size_ = 0;
  }
  /// clear(), and frees what a large request has taken.
  void trim() {
    clear();
    if (entries_.size() > few_entries) [[unlikely]] {
      entries_.resize(few_entries);
      entries_.shrink_to_fit();
    }
    for (const std::unique_ptr<PendingWrite>& entry : entries_) {
      if (entry->content.bytes.capacity() > kept_bytes_max) [[unlikely]] {
        free_bytes(entry->content.bytes);
      }
    }
  }

 private:
  struct Indexes;
  struct DeleteIndexes {
    void operator()(Indexes* indexes) const;
  };

  Indexes& indexes();
  [[gnu::noinline]] void add_spare() { entries_.push_back(std::make_unique<PendingWrite>()); }
  [[gnu::noinline]] PendingWrite* find_in_index(ByteView key);

  std::vector<std::unique_ptr<PendingWrite>> entries_;  // those from size_ on are spare
  std::size_t size_ = 0;
  std::unique_ptr<Indexes, DeleteIndexes> indexes_;  // null until one is needed
};

}  // namespace kv
