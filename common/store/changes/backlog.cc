#include "common/store/changes/backlog.h"

#include <algorithm>
#include <iterator>

#include "common/kv/items/budget.h"

namespace kv {

ChangeRun::ChangeRun(const ChangeRun& batch, Offsets origins, bool keeps_values)
    : origins_(std::move(origins)) {
  ChangeView change;
  for (const std::uint32_t origin : origins_) {
    ByteView rest = batch.changes().substr(origin);
    read_change(rest, change);
    change.value = keeps_values || change.kind == ChangeKind::message ? change.value : ByteView{};
    append_change(changes_, change);
  }
  changes_.shrink_to_fit();
}

std::size_t ChangeRun::offset_after(const Position& position) {
  if (marks_.empty() && changes_.size() > mark_distance_bytes) {
    Position highest{0, 0};
    ChangeView change;
    std::size_t marked = 0;
    for (ByteView rest = changes_; read_change(rest, change);) {
      highest = std::max(highest, change.position);
      if (const std::size_t end = changes_.size() - rest.size();
          end - marked >= mark_distance_bytes) {
        marks_.push_back({end, highest});
        marked = end;
      }
    }
  }
  const auto later = std::ranges::upper_bound(marks_, position, {}, &Mark::highest);
  return later == marks_.begin() ? 0 : std::prev(later)->offset;
}

std::size_t ChangeRun::offset_of(std::size_t origin) const {
  ByteView rest = changes_;
  ChangeView change;
  for (std::size_t i = 0; i < origins_.size() && origins_[i] < origin; ++i) {
    read_change(rest, change);
  }
  return changes_.size() - rest.size();
}

void Backlogs::pick(Backlog& backlog, const KeptRun& batch, std::size_t offset) {
  if (backlog.complete_from > batch.batch ||
      (!backlog.picked.empty() && backlog.picked.back() == offset)) {
    return;
  }
  if (backlog.picked.empty()) {
    backlog.number = backlog.number == 0 ? ++last_number_ : backlog.number;
    pickers_.push_back(&backlog);
  }
  backlog.picked.push_back(static_cast<std::uint32_t>(offset));
  picked_bytes_ += sizeof(std::uint32_t);
  if (picked_bytes_ > all_bytes_max_) {  // many readers of a huge batch
    restart(backlog, batch.batch + 1, batch.highest);
  }
}

void Backlogs::keep_picked(const KeptRun& batch) {
  std::map<ChangeRun::Offsets, std::weak_ptr<ChangeRun>> copies;
  for (Backlog* const backlog : pickers_) {
    if (backlog->picked.empty()) {
      continue;
    }
    auto& [origins, known] = *copies.try_emplace(std::exchange(backlog->picked, {})).first;
    std::shared_ptr<ChangeRun> copy = known.lock();
    if (!copy) {
      known = copy = std::make_shared<ChangeRun>(*batch.run, origins, kind_ == Kind::of_topics);
    }
    append(*backlog, {batch.batch, batch.highest, std::move(copy)});
    enforce_limits();
  }
  pickers_.clear();
  picked_bytes_ = 0;
}

void Backlogs::append(Backlog& backlog, KeptRun kept) {
  const std::uint64_t bytes = bytes_of(*kept.run);
  bytes_ += sizeof(KeptRun) + (kept.run->holders_++ == 0 ? bytes : 0);
  resize(backlog, backlog.bytes + bytes);
  backlog.runs.push_back(std::move(kept));
}

void Backlogs::enforce_limits() {
  while (!by_size_.empty()) {
    Backlog& largest = *by_size_.rbegin()->second;
    if (largest.bytes <= each_bytes_max_ && bytes_ <= all_bytes_max_ &&
        !commands::Budget::memory.is_short_for(largest.bytes)) {
      return;
    }
    const KeptRun& lost = kind_ == Kind::of_topics ? largest.runs.front() : largest.runs.back();
    largest.complete_from = lost.batch + 1;
    largest.floor = std::max(largest.floor, lost.highest);
    free_before(largest, largest.complete_from);
  }
}

void Backlogs::free_before(Backlog& backlog, std::uint64_t batch) {
  std::uint64_t left = backlog.bytes;
  for (; !backlog.runs.empty() && backlog.runs.front().batch < batch; backlog.runs.pop_front()) {
    ChangeRun& copy = *backlog.runs.front().run;
    bytes_ -= sizeof(KeptRun) + (--copy.holders_ == 0 ? bytes_of(copy) : 0);
    left -= bytes_of(copy);
  }
  resize(backlog, left);
}

void Backlogs::restart(Backlog& backlog, std::uint64_t batch, Revision floor) {
  free_before(backlog, UINT64_MAX);
  picked_bytes_ -= std::exchange(backlog.picked, {}).size() * sizeof(std::uint32_t);
  backlog.complete_from = batch;
  backlog.floor = floor;
}

void Backlogs::resize(Backlog& backlog, std::uint64_t bytes) {
  if (bytes == backlog.bytes) {
    return;
  }
  by_size_.erase({backlog.bytes, backlog.number});
  backlog.bytes = bytes;
  if (bytes != 0) {
    by_size_[{bytes, backlog.number}] = &backlog;
  }
}

std::uint64_t Backlogs::bytes_of(const ChangeRun& copy) {
  return copy.changes_.size() + copy.origins_.size() * sizeof(std::uint32_t) + copy_overhead_bytes;
}

}  // namespace kv
