#include "server/store/id_table.h"

#include <bit>

#include "common/core/check.h"

namespace kv {
namespace {

std::uint32_t filter_bit_of(IdHash id) {
  return std::uint32_t{1} << (id.tag >> 32) % 12;
}

}  // namespace

IdTable::IdTable(std::size_t capacity) : mask_(capacity - 1) {
  check(std::has_single_bit(capacity) && capacity <= capacity_max);
}

bool IdTable::find(IdHash id, WriteResult& result) const {
  const Bucket bucket = size_ == 0 ? Bucket{} : buckets_[id.bucket & mask_];
  if ((bucket.filter & filter_bit_of(id)) == 0) [[likely]] {
    return false;
  }
  for (std::uint32_t age = age_of(bucket.newest); age < size_;) {
    const std::size_t index = (end_ - 1 - age) & mask_;
    const Entry& entry = ring_[index];
    if (entry.tag == id.tag) {
      const Revision revision = entry.has_revision ? revisions_[index] : 0;
      result = {entry.request, revision, entry.status, entry.reason};
      return true;
    }
    age = entry.distance == 0 ? size_ : age + entry.distance;
  }
  return false;
}

/// If the ring has lost the bucket's whole chain, the filter starts empty again.
void IdTable::add(IdHash id, const WriteResult& result) {
  if (size_ == 0) [[unlikely]] {
    buckets_.resize(mask_ + 1);
    first_bucket_.store(buckets_.data(), std::memory_order_relaxed);
  }
  size_ += size_ <= mask_ ? 1 : 0;
  const std::uint32_t position = end_++;
  Bucket& bucket = buckets_[id.bucket & mask_];
  const std::uint32_t distance = age_of(bucket.newest);
  const bool has_chain = bucket.filter != 0 && distance < size_;
  ring_.set(position & mask_,
            Entry{id.tag, result.request, static_cast<std::uint16_t>(has_chain ? distance : 0),
                  result.status, result.revision != 0, result.reason});
  if (result.revision != 0) {
    revisions_.set(position & mask_, result.revision);
  }
  bucket = Bucket{position & position_mask,
                  ((has_chain ? bucket.filter : 0U) | filter_bit_of(id)) & 0xfff};
}

}  // namespace kv
