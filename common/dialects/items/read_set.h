// Copies of the entries that a run has read, by their stored keys.
//
// A request can name millions of keys. So the entries lie one after another in large chunks, and
// each takes about 30 bytes besides its key and value.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include <boost/unordered/unordered_flat_set.hpp>

#include "common/core/bytes.h"
#include "common/kv/items/items.h"

namespace kv::dialects {

class ReadSet {
 public:
  /// Its views stay valid until clear() or drop_values().
  struct Read {
    ByteView key;
    std::optional<ByteView> stored;
    Revision revision = oldest_revision;
    /// For its guard: what Found::version() would say, or only that the key is absent.
    enum class Guard : std::uint8_t { erased, stored, any_absence } guard = Guard::erased;
  };

  /// The seed keeps clients from choosing colliding keys. It decides only the order of each().
  explicit ReadSet(std::uint64_t hash_seed) : records_(0, KeyHash{hash_seed}) {}

  std::optional<Read> find(ByteView key) const;
  /// The key is new. Returns the copy.
  Read add(const Read& read);
  void erase(ByteView key) { records_.erase(key); }
  std::size_t size() const { return records_.size(); }
  void each(const auto& visit) const {
    for (const Record record : records_) {
      visit(read_of(record));
    }
  }
  void drop_values();
  void clear() { *this = ReadSet{records_.hash_function().seed}; }

 private:
  /// A head, the key and the value.
  struct Record {
    const char* begin;
  };
  static Read read_of(Record record);
  static ByteView key_of(Record record) { return read_of(record).key; }
  static ByteView key_of(ByteView key) { return key; }

  struct KeyHash {
    using is_transparent = void;
    std::size_t operator()(ByteView key) const;
    std::size_t operator()(Record record) const { return (*this)(key_of(record)); }
    std::uint64_t seed;
  };
  struct SameKey {
    using is_transparent = void;
    bool operator()(auto one, auto other) const { return key_of(one) == key_of(other); }
  };

  char* allocate(std::size_t bytes);

  std::vector<std::unique_ptr<char[]>> chunks_;
  std::span<char> unused_;  // of the latest shared chunk
  boost::unordered_flat_set<Record, KeyHash, SameKey> records_;
};

}  // namespace kv::dialects
