#include "common/store/commands/pending_writes.h"

#include <cstdint>

#include <boost/unordered/unordered_flat_set.hpp>

#include "common/core/hash.h"

namespace kv {

/// Each has the first so many entries. Only lists and flushes need the order, which takes four
/// times the memory.
struct PendingWrites::Indexes {
  static ByteView key_of(const PendingWrite* entry) { return entry->key; }
  static ByteView key_of(ByteView key) { return key; }

  struct KeyHash {
    using is_transparent = void;
    std::size_t operator()(auto entry) const {
      return static_cast<std::size_t>(hash_of(key_of(entry), seed));
    }
    std::uint64_t seed;
  };
  struct SameKey {
    using is_transparent = void;
    bool operator()(auto one, auto other) const { return key_of(one) == key_of(other); }
  };

  /// Clients don't know this address, so they can't choose colliding keys. No result depends on it.
  Indexes() : hashed(2 * few_entries, KeyHash{reinterpret_cast<std::uintptr_t>(this)}) {}

  boost::unordered_flat_set<PendingWrite*, KeyHash, SameKey> hashed;
  Index ordered;
};

void PendingWrites::DeleteIndexes::operator()(Indexes* indexes) const {
  delete indexes;
}

PendingWrites::Indexes& PendingWrites::indexes() {
  if (!indexes_) {
    indexes_.reset(new Indexes);
  }
  return *indexes_;
}

const PendingWrites::Index& PendingWrites::by_key() {
  Index& ordered = indexes().ordered;
  while (ordered.size() < size_) {
    PendingWrite& entry = *entries_[ordered.size()];
    ordered.emplace(entry.key, &entry);
  }
  return ordered;
}

PendingWrite* PendingWrites::find_in_index(ByteView key) {
  auto& hashed = indexes().hashed;
  while (hashed.size() < size_) {
    hashed.insert(entries_[hashed.size()].get());
  }
  const auto found = hashed.find(key);
  return found == hashed.end() ? nullptr : *found;
}

void PendingWrites::remove_last() {
  --size_;
  if (indexes_) {
    indexes_->hashed.erase(entries_[size_].get());
    indexes_->ordered.erase(entries_[size_]->key);
  }
}

}  // namespace kv
