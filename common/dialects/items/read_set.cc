#include "common/dialects/items/read_set.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "common/core/check.h"
#include "common/core/hash.h"

namespace kv::dialects {
namespace {

struct ReadHead {
  Revision revision;
  std::uint32_t value_bytes;
  std::uint16_t key_bytes;
  bool has_value;
  ReadSet::Read::Guard guard;
};

}  // namespace

std::size_t ReadSet::KeyHash::operator()(ByteView key) const {
  return static_cast<std::size_t>(hash_of(key, seed));
}

ReadSet::Read ReadSet::read_of(Record record) {
  ReadHead head{};
  std::memcpy(&head, record.begin, sizeof head);
  const ByteView key{record.begin + sizeof head, head.key_bytes};
  const ByteView value{key.data() + key.size(), head.value_bytes};
  return {key, head.has_value ? std::optional{value} : std::nullopt, head.revision, head.guard};
}

std::optional<ReadSet::Read> ReadSet::find(ByteView key) const {
  const auto record = records_.find(key);
  return record == records_.end() ? std::nullopt : std::optional{read_of(*record)};
}

ReadSet::Read ReadSet::add(const Read& read) {
  check(read.key.size() <= UINT16_MAX);
  const ByteView value = read.stored.value_or("");
  const ReadHead head{read.revision, static_cast<std::uint32_t>(value.size()),
                      static_cast<std::uint16_t>(read.key.size()), read.stored.has_value(),
                      read.guard};
  char* const begin = allocate(sizeof head + read.key.size() + value.size());
  std::memcpy(begin, &head, sizeof head);
  read.key.copy(begin + sizeof head, read.key.size());
  value.copy(begin + sizeof head + read.key.size(), value.size());
  records_.insert(Record{begin});
  return read_of({begin});
}

void ReadSet::drop_values() {
  ReadSet keys{records_.hash_function().seed};
  keys.records_.reserve(size());
  each(
      [&keys](const Read& read) { keys.add({read.key, std::nullopt, read.revision, read.guard}); });
  *this = std::move(keys);
}

/// Most runs read little, so the first chunks are small. A long record gets a chunk of its own.
char* ReadSet::allocate(std::size_t bytes) {
  constexpr std::size_t first_chunk_bytes = 1024;
  constexpr std::size_t doublings_max = 6;
  if (bytes > unused_.size()) {
    const std::size_t shared_bytes = first_chunk_bytes << std::min(chunks_.size(), doublings_max);
    if (bytes > shared_bytes / 4) {
      return chunks_.emplace_back(std::make_unique_for_overwrite<char[]>(bytes)).get();
    }
    chunks_.push_back(std::make_unique_for_overwrite<char[]>(shared_bytes));
    unused_ = {chunks_.back().get(), shared_bytes};
  }
  return std::exchange(unused_, unused_.subspan(bytes)).data();
}

}  // namespace kv::dialects
