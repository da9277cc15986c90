#include "common/store/views/undo_log.h"

namespace kv {

void UndoLog::save(const Key& key, const Found& old) {
  // If the newest view has an old content of this entry, so have all others.
  if (open_.empty() || find(key, *open_.rbegin())) {
    return;
  }
  order_.push_back(entries_
                       .emplace(std::tuple{key.address, Bytes{key.key}, next_++},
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

std::optional<Found> UndoLog::find(const Key& key, Moment moment) const {
  const auto first = entries_.lower_bound(std::tuple{key.address, key.key, moment});
  if (first == entries_.end() || std::get<Bytes>(first->first) != key.key) {
    return std::nullopt;
  }
  return Found{first->second.stored, first->second.revision};
}

void UndoLog::each_changed(std::pair<std::uint64_t, std::uint64_t> addresses, Moment moment,
                           const Visit& visit) const {
  std::optional<ByteView> visited;
  for (auto each = entries_.lower_bound(std::tuple{addresses.first, ByteView{}, Moment{}});
       each != entries_.end(); ++each) {
    const auto& [address, key, changed_at] = each->first;
    if (address > addresses.second) {
      return;
    }
    if (changed_at >= moment && std::exchange(visited, key) != key &&
        !visit(key, {each->second.stored, each->second.revision})) {
      return;
    }
  }
}

std::size_t UndoLog::bytes_of(const Entries::value_type& entry) {
  constexpr std::size_t node_bytes = 48;
  const std::optional<Bytes>& stored = entry.second.stored;
  return node_bytes + sizeof entry + std::get<Bytes>(entry.first).size() +
         (stored ? stored->size() : 0);
}

void UndoLog::drop_unused() {
  const Moment oldest = open_.empty() ? next_ : *open_.begin();
  for (; !order_.empty() && std::get<2>(order_.front()->first) < oldest; order_.pop_front()) {
    bytes_ -= bytes_of(*order_.front());
    entries_.erase(order_.front());
  }
}

}  // namespace kv
