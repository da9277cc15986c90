#include "common/kv/views/undo_log.h"

namespace kv {

void UndoLog::save(ByteView key, const Found& old) {
  // If the newest view has an old content of this entry, so have all others.
  if (open_.empty() || find(key, *open_.rbegin())) {
    return;
  }
  order_.push_back(entries_
                       .emplace(std::pair{Bytes{key}, next_++},
                                Old{std::optional<Bytes>{old.stored}, old.revision})
                       .first);
  bytes_ += bytes_of(*order_.back());
  while (bytes_ > bytes_max) {
    first_kept_ = *open_.begin() + 1;
    open_.erase(first_kept_ - 1);
    drop_unused();
  }
}

void UndoLog::lose_all() {
  store_ = nullptr;
  open_.clear();
  drop_unused();
}

UndoLog::Moment UndoLog::open() {
  return *open_.insert(next_);
}

void UndoLog::close(Moment moment) {
  if (store_for(moment) != nullptr) {
    open_.erase(open_.find(moment));
    drop_unused();
  }
}

std::optional<Found> UndoLog::find(ByteView key, Moment moment) const {
  const auto first = entries_.lower_bound(std::pair{key, moment});
  if (first == entries_.end() || first->first.first != key) {
    return std::nullopt;
  }
  return Found{first->second.stored, first->second.revision};
}

void UndoLog::each_changed(Moment moment,
                           const std::function<void(ByteView, const Found&)>& visit) const {
  std::optional<ByteView> visited;
  for (const auto& [place, old] : entries_) {
    if (place.second >= moment && visited != place.first) {
      visited = place.first;
      visit(place.first, {old.stored, old.revision});
    }
  }
}

std::size_t UndoLog::bytes_of(const Entries::value_type& entry) {
  constexpr std::size_t node_bytes = 48;
  const std::optional<Bytes>& stored = entry.second.stored;
  return node_bytes + sizeof entry + entry.first.first.size() + (stored ? stored->size() : 0);
}

void UndoLog::drop_unused() {
  const Moment oldest = open_.empty() ? next_ : *open_.begin();
  for (; !order_.empty() && order_.front()->first.second < oldest; order_.pop_front()) {
    bytes_ -= bytes_of(*order_.front());
    entries_.erase(order_.front());
  }
}

}  // namespace kv
