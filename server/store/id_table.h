// Remembers how the latest writes with an ID have ended. When it is full, a new write replaces the
// oldest one. Use it from one thread at a time.
//
// The writes lie in a ring, in the order of their arrival. A bucket has the position of its newest
// write, and each write has the distance to the previous one of its bucket. A search follows that
// chain until it leaves the ring. So forgetting a write takes no work.
//
// A write takes 16 bytes in the ring, and 4 bytes of buckets. Few replies have a revision, so
// revisions have a ring of their own. The rings grow with the writes, and the first write allocates
// the buckets. So an empty table takes no addresses either, which counts under `ulimit -v`.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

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
  /// The memory that find() reads first, for a prefetch; null at first. Any thread may call this.
  const void* bucket_of(IdHash id) const {
    const Bucket* const first = first_bucket_.load(std::memory_order_relaxed);
    return first != nullptr ? first + (id.bucket & mask_) : nullptr;
  }
  /// The table must not have the ID.
  void add(IdHash id, const WriteResult& result);

  std::size_t size() const { return size_; }
  /// Without the revisions.
  std::size_t memory_bytes() const {
    return size_ * sizeof(Entry) + buckets_.size() * sizeof(Bucket);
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
    std::uint32_t newest : 20 = 0;
    /// Each write of the chain sets one bit. So a search for a new ID rarely reads the ring.
    std::uint32_t filter : 12 = 0;
  };

  /// An array of capacity_max elements. It allocates a chunk of them at the first set().
  template <typename T>
  class Chunks {
   public:
    const T& operator[](std::size_t index) const {
      return (*chunks_[index / chunk_size])[index % chunk_size];
    }
    void set(std::size_t index, const T& value) {
      std::unique_ptr<Chunk>& chunk = chunks_[index / chunk_size];
      if (!chunk) [[unlikely]] {
        chunk = std::make_unique<Chunk>();
      }
      (*chunk)[index % chunk_size] = value;
    }

   private:
    static constexpr std::size_t chunk_size = 256;
    using Chunk = std::array<T, chunk_size>;
    std::array<std::unique_ptr<Chunk>, capacity_max / chunk_size> chunks_;
  };

  /// Positions count the writes, and wrap around. The newest write has the age 0.
  std::uint32_t age_of(std::uint32_t position) const {
    return (end_ - 1 - position) & position_mask;
  }

  const std::size_t mask_;
  Chunks<Entry> ring_;
  Chunks<Revision> revisions_;
  std::vector<Bucket> buckets_;
  std::atomic<const Bucket*> first_bucket_{nullptr};
  std::uint32_t end_ = 0;  // the position of the next write
  std::uint32_t size_ = 0;
};

}  // namespace kv
