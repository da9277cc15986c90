// Remembers how the latest writes with an ID have ended. When it is full, a new write replaces the
// oldest one. Use it from one thread at a time.
//
// The writes lie in a ring, in the order of their arrival. A bucket has the position of its newest
// write, and each write has the distance to the previous one of its bucket. A search follows that
// chain until it leaves the ring. So forgetting a write takes no work.
//
// A write takes 16 bytes in the ring, and 4 bytes of buckets. Few replies have a revision, so
// revisions have a ring of their own. The pages of a ring take memory only once they are written.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>

#include "common/kv/command.h"

namespace kv {

/// The hash of an ID. The table takes IDs with equal tags in one bucket for the same ID.
struct IdHash {
  std::uint64_t tag = 0;
  std::uint32_t bucket = 0;

  bool operator==(const IdHash&) const = default;
};

struct WriteResult {
  std::uint32_t request = 0;  // a hash of the write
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
  /// The memory that find() reads first, for a prefetch. Any thread may call this.
  const void* bucket_of(IdHash id) const { return &buckets_[id.bucket & mask_]; }
  /// The table must not have the ID.
  void add(IdHash id, const WriteResult& result);

  std::size_t size() const { return size_; }
  std::size_t memory_bytes() const {
    return size_ * sizeof(Entry) + (size_ == 0 ? 0 : (mask_ + 1) * sizeof(Bucket));
  }

 private:
  struct Entry {
    std::uint64_t tag;
    std::uint32_t request;
    std::uint16_t distance;  // 0: the chain ends here
    Status status : 7;
    bool has_revision : 1;
    std::uint8_t reason;
  };
  static_assert(sizeof(Entry) == 16);

  static constexpr std::uint32_t position_mask = 0xfffff;
  struct Bucket {
    std::uint32_t newest : 20;
    /// Each write of the chain sets one bit. So a search for a new ID rarely reads the ring.
    std::uint32_t filter : 12;
  };

  /// Positions count the writes, and wrap around. The newest write has the age 0.
  std::uint32_t age_of(std::uint32_t position) const {
    return (end_ - 1 - position) & position_mask;
  }

  const std::size_t mask_;
  const std::unique_ptr<Entry[]> ring_;
  const std::unique_ptr<Revision[]> revisions_;
  const std::unique_ptr<Bucket[]> buckets_;  // the first write clears them
  std::uint32_t end_ = 0;                    // the position of the next write
  std::uint32_t size_ = 0;
};

}  // namespace kv
