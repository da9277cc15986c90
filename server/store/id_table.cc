#include "server/store/id_table.h"

#include <algorithm>
#include <bit>

#include "common/core/check.h"

namespace kv {
namespace {

std::uint32_t filter_bit_of(std::uint32_t id_high) {
  return std::uint32_t{1} << id_high % 32;
}

}  // namespace

IdTable::IdTable(std::size_t capacity) : capacity_(capacity) {
  check(std::has_single_bit(capacity) && capacity <= capacity_max);
}

IdTable::Entry& IdTable::at(std::uint32_t position) const {
  const std::size_t index = position & (capacity_ - 1);
  return (*ring_[index / chunk_entries])[index % chunk_entries];
}

bool IdTable::find(IdHash id, WriteResult& result) const {
  if (buckets_.empty()) {
    return false;
  }
  const Bucket& bucket = buckets_[id.low & (buckets_.size() - 1)];
  if ((bucket.filter & filter_bit_of(id.high)) == 0) [[likely]] {
    return false;
  }
  for (std::uint32_t position = bucket.newest; has(position);) {
    const Entry& entry = at(position);
    if (entry.id_low == id.low && entry.id_high == id.high) {
      result = {entry.request, entry.revision, entry.status, entry.reason};
      return true;
    }
    if (entry.distance == 0) {
      break;
    }
    position -= entry.distance;
  }
  return false;
}

void IdTable::add(IdHash id, const WriteResult& result) {
  if (size_ < capacity_) {
    grow();
    ++size_;
  }
  const std::uint32_t position = end_++;
  at(position) = {.id_low = id.low,
                  .request = result.request,
                  .revision = result.revision,
                  .id_high = id.high,
                  .distance = 0,
                  .status = result.status,
                  .reason = result.reason};
  link(position);
}

/// Makes space for one more write. The ring has not wrapped around yet.
void IdTable::grow() {
  if (size_ % chunk_entries == 0) {
    ring_.push_back(std::make_unique<Chunk>());
  }
  if (size_ == buckets_.size()) {
    buckets_.assign(std::max<std::size_t>(2 * buckets_.size(), 1), {});
    for (std::uint32_t position = 0; position < size_; ++position) {
      link(position);
    }
  }
}

/// Makes this write the newest of its bucket. If the ring has lost the whole chain, the filter
/// starts empty again.
void IdTable::link(std::uint32_t position) {
  Entry& entry = at(position);
  Bucket& bucket = buckets_[entry.id_low & (buckets_.size() - 1)];
  const bool has_chain = bucket.filter != 0 && has(bucket.newest);
  entry.distance = has_chain ? static_cast<std::uint16_t>(position - bucket.newest) : 0;
  bucket = {.newest = position,
            .filter = (has_chain ? bucket.filter : 0) | filter_bit_of(entry.id_high)};
}

std::size_t IdTable::memory_bytes() const {
  return ring_.size() * sizeof(Chunk) + ring_.capacity() * sizeof(void*) +
         buckets_.capacity() * sizeof(Bucket);
}

}  // namespace kv
