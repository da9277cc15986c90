#include "phase5_raft/raft_log.h"

#include <algorithm>
#include <utility>

#include "common/core/check.h"
#include "common/core/varint.h"

namespace kv::raft {
namespace {

constexpr std::size_t chunk_bytes = 64 * 1024;
constexpr std::size_t entry_head_bytes_max = 2 * varint_bytes_max + 1;

}  // namespace

void append_entry(Bytes& out, Term term, EntryKind kind, ByteView payload) {
  write_varint(out, term.value);
  out.push_back(static_cast<char>(kind));
  write_string(out, payload);
}

std::optional<EntryView> take_entry(ByteView& bytes) {
  const ByteView before = bytes;
  EntryView entry;
  const std::optional<std::uint64_t> term = read_varint(bytes);
  if (!term || bytes.empty()) {
    return std::nullopt;
  }
  const auto kind = static_cast<std::uint8_t>(bytes.front());
  bytes.remove_prefix(1);
  const std::optional<ByteView> payload = read_string(bytes);
  if (!payload || kind > static_cast<std::uint8_t>(last_of(EntryKind{}))) {
    return std::nullopt;
  }
  entry.term = {*term};
  entry.kind = static_cast<EntryKind>(kind);
  entry.payload = *payload;
  entry.whole = before.substr(0, before.size() - bytes.size());
  return entry;
}

std::size_t RaftLog::offset_of(Index index) const {
  check(index > base_ && index <= last());
  return index - base_ - 1;
}

ByteView RaftLog::whole_at(const EntryLocation& location) const {
  return ByteView{chunks_[location.chunk - first_chunk_]}.substr(location.offset, location.bytes);
}

std::size_t RaftLog::bytes_behind(Index index) const {
  return index >= last() ? 0 : next_start() - locations_[offset_of(index + 1)].start;
}

std::uint64_t RaftLog::next_start() const {
  return locations_.empty() ? 0 : locations_.back().start + locations_.back().bytes;
}

std::optional<Term> RaftLog::term_at(Index index) const {
  if (index == base_) {
    return base_term_;
  }
  if (index < base_ || index > last()) {
    return std::nullopt;
  }
  return locations_[offset_of(index)].term;
}

EntryView RaftLog::at(Index index) const {
  ByteView whole = whole_at(locations_[offset_of(index)]);
  const std::optional<EntryView> entry = take_entry(whole);
  check(entry.has_value());
  return *entry;
}

/// Returns the last chunk, or a new one if the bytes don't fit. A chunk never grows, so views stay
/// valid.
Bytes& RaftLog::chunk_for(std::size_t bytes) {
  if (chunks_.empty() || chunks_.back().size() + bytes > chunks_.back().capacity()) {
    Bytes& fresh = chunks_.emplace_back(std::exchange(spare_, {}));
    fresh.clear();
    fresh.reserve(std::max(bytes, chunk_bytes));
  }
  return chunks_.back();
}

void RaftLog::append(Term term, EntryKind kind, ByteView payload) {
  check(term >= last_term());
  Bytes& chunk = chunk_for(payload.size() + entry_head_bytes_max);
  const std::size_t offset = chunk.size();
  append_entry(chunk, term, kind, payload);
  const std::size_t bytes = chunk.size() - offset;
  locations_.push_back({term, next_start(),
                        first_chunk_ + static_cast<std::uint32_t>(chunks_.size() - 1),
                        static_cast<std::uint32_t>(offset), static_cast<std::uint32_t>(bytes)});
}

void RaftLog::append(const EntryView& entry) {
  check(entry.term >= last_term());
  Bytes& chunk = chunk_for(entry.whole.size());
  locations_.push_back(
      {entry.term, next_start(), first_chunk_ + static_cast<std::uint32_t>(chunks_.size() - 1),
       static_cast<std::uint32_t>(chunk.size()), static_cast<std::uint32_t>(entry.whole.size())});
  chunk.append(entry.whole);
}

void RaftLog::truncate_after(Index index) {
  check(index >= base_);
  if (index >= last()) {
    return;
  }
  ++truncations_;
  while (last() > index) {
    const EntryLocation& location = locations_.back();
    while (first_chunk_ + chunks_.size() - 1 > location.chunk) {
      chunks_.pop_back();
    }
    chunks_.back().resize(location.offset);
    locations_.pop_back();
  }
}

void RaftLog::drop_through(Index index) {
  check(index <= last());
  while (base_ < index) {
    const EntryLocation& location = locations_.front();
    base_term_ = location.term;
    ++base_;
    locations_.pop_front();
  }
  drop_unused_chunks();
}

void RaftLog::drop_unused_chunks() {
  const std::uint32_t used = locations_.empty()
                                 ? first_chunk_ + static_cast<std::uint32_t>(chunks_.size())
                                 : locations_.front().chunk;
  while (first_chunk_ < used) {
    spare_ = std::move(chunks_.front());
    chunks_.pop_front();
    ++first_chunk_;
  }
  if (spare_.capacity() > 2 * chunk_bytes) {
    free_bytes(spare_);  // a chunk with one long entry
  }
}

void RaftLog::reset(Index base, Term base_term) {
  truncations_ += locations_.empty() ? 0 : 1;
  base_ = base;
  base_term_ = base_term;
  locations_.clear();
  chunks_.clear();
  first_chunk_ = 0;
}

Index RaftLog::copy_to(Bytes& out, Index from, std::size_t bytes_max) const {
  std::size_t next = offset_of(from);
  std::size_t copied = 0;
  while (next < locations_.size()) {
    // Copies as many adjacent entries as possible at once.
    const EntryLocation& first = locations_[next];
    std::size_t run = 0;
    while (next < locations_.size() && locations_[next].chunk == first.chunk &&
           (copied == 0 || copied + locations_[next].bytes <= bytes_max)) {
      run += locations_[next].bytes;
      copied += locations_[next].bytes;
      ++next;
    }
    if (run == 0) {
      break;
    }
    out.append(chunks_[first.chunk - first_chunk_], first.offset, run);
  }
  return base_ + next;
}

Index RaftLog::last_within(Index from, std::size_t bytes_max) const {
  const auto first = locations_.begin() + static_cast<std::ptrdiff_t>(offset_of(from));
  const auto end =
      std::partition_point(first + 1, locations_.end(), [&](const EntryLocation& location) {
        return location.start + location.bytes - first->start <= bytes_max;
      });
  return base_ + static_cast<std::uint64_t>(end - locations_.begin());
}

Index RaftLog::last_up_to(Index index, Term term) const {
  if (index <= base_) {
    return base_;
  }
  const auto end = locations_.begin() + static_cast<std::ptrdiff_t>(std::min<std::uint64_t>(
                                            index - base_, locations_.size()));
  const auto behind =  // terms never decrease in a log
      std::upper_bound(
          locations_.begin(), end, term,
          [](Term wanted, const EntryLocation& location) { return wanted < location.term; });
  return base_ + static_cast<std::uint64_t>(behind - locations_.begin());
}

}  // namespace kv::raft
