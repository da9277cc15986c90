// Remembers how the latest writes with an ID have ended. When it is full, a new write replaces the
// oldest one. Use it from one thread at a time.
//
// The writes lie in a ring, in the order of their arrival. A bucket has the position of its newest
// write, and each write has the distance to the previous one of its bucket. A search follows that
// chain until it leaves the ring. So forgetting a write takes no work.
//
// A write takes 32 bytes in the ring, and 8 to 16 bytes of buckets. Both grow with the number of
// writes, and an empty table has neither.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "common/kv/command.h"

namespace kv {

/// 96 bits of the hash of an ID. The table takes IDs with equal hashes for the same ID.
struct IdHash {
  std::uint64_t low = 0;
  std::uint32_t high = 0;

  bool operator==(const IdHash&) const = default;
};

struct WriteResult {
  std::uint64_t request = 0;  // request_hash()
  Revision revision = 0;
  Status status = Status::ok;
  std::uint8_t reason = 0;  // the owner's number for Reply::why
};

class IdTable {
 public:
  static constexpr std::size_t capacity_max = 65'536;  // a distance has 16 bits

  /// `capacity` is a power of two, up to capacity_max.
  explicit IdTable(std::size_t capacity);

  /// Returns true, and sets `result`, if the table remembers the ID.
  bool find(IdHash id, WriteResult& result) const;
  /// The table must not have the ID.
  void add(IdHash id, const WriteResult& result);

  std::size_t size() const { return size_; }
  std::size_t memory_bytes() const;

 private:
  struct Entry {
    std::uint64_t id_low;
    std::uint64_t request;
    Revision revision;
    std::uint32_t id_high;
    std::uint16_t distance;  // 0: the chain ends here
    Status status;
    std::uint8_t reason;
  };
  static_assert(sizeof(Entry) == 32);

  struct Bucket {
    std::uint32_t newest = 0;
    /// Each write of the chain sets one bit. So a search for a new ID rarely reads the ring.
    std::uint32_t filter = 0;
  };

  static constexpr std::size_t chunk_entries = 128;
  using Chunk = std::array<Entry, chunk_entries>;

  /// Positions count the writes, and wrap around.
  bool has(std::uint32_t position) const { return end_ - 1 - position < size_; }
  Entry& at(std::uint32_t position) const;
  void grow();
  void link(std::uint32_t position);

  const std::size_t capacity_;
  std::vector<std::unique_ptr<Chunk>> ring_;
  std::vector<Bucket> buckets_;
  std::uint32_t end_ = 0;  // the position of the next write
  std::uint32_t size_ = 0;
};

}  // namespace kv
