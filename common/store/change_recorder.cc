#include "common/store/change_recorder.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace kv {
namespace {

constexpr std::size_t kept_changes_bytes_max = 64 * 1024;
constexpr std::size_t kept_steps_max = 4096;

bool is_item(const Changes::Write& write) {
  return parts_of(write.key).space == KeySpace::item;
}

}  // namespace

void ChangeRecorder::add(const Changes& changes, Items& items) {
  if (order_ == ChangeOrder::of_each_key) {
    next_ = {0, 0};  // a commit of other keys may have had the same revision
  }
  collect(changes);
  exists_.assign(changes.writes.size(), {});
  flushes_ = {};
  if (!steps_.empty() && items.has_expired(changes.now_ms)) {
    add_expired(changes, items);
  }
  Revision unnamed = 0;  // see Changes::events
  for (ChangeView& step : steps_) {
    if (step.kind == ChangeKind::notice && step.notice == Notice::none) {
      unnamed = step.position.revision;
    } else if (follow(step, changes, items)) {
      if (step.kind <= ChangeKind::erase &&
          (changes.events.empty() || step.position.revision == unnamed)) {
        step.notice = step.kind == ChangeKind::erase ? Notice::del : Notice::set;
      }
      append(step);
    }
  }
  if (steps_.size() + exists_.size() > kept_steps_max) {
    steps_ = std::vector<ChangeView>{};
    exists_ = std::vector<Existence>{};
  }
}

void ChangeRecorder::collect(const Changes& changes) {
  steps_.clear();
  ChangeView event;
  for (ByteView rest = changes.events; read_change(rest, event);) {
    steps_.push_back(event);
  }
  steps_.reserve(steps_.size() + changes.writes.size());
  for (const Changes::Write& write : changes.writes) {
    if (is_item(write)) {
      steps_.push_back(change_of(write.key, write.stored, write.revision));
    }
  }
  const auto revision_of = [](const ChangeView& step) { return step.position.revision; };
  if (!std::ranges::is_sorted(steps_, {}, revision_of)) {
    std::ranges::stable_sort(steps_, {}, revision_of);
  }
}

/// An item that has expired ends before anything else happens to its key.
void ChangeRecorder::add_expired(const Changes& changes, Items& items) {
  for (std::size_t i = 0; i < changes.writes.size(); ++i) {
    const Changes::Write& write = changes.writes[i];
    if (is_item(write) &&
        item_of(items.find(write.key).stored.value_or("")).is_over(changes.now_ms)) {
      add_expiry(write.key, steps_.front().position.revision);
      exists_[i].exists = Exists::no;
    }
  }
}

/// Keeps track of which keys exist. False if the step changes nothing: it erases an absent key.
bool ChangeRecorder::follow(const ChangeView& change, const Changes& changes, Items& items) {
  const std::vector<Changes::Write>& writes = changes.writes;
  if (change.kind == ChangeKind::flush) {
    ++flushes_[change.database];
  }
  if (change.kind > ChangeKind::erase) {
    return true;
  }
  const ByteView key = item_key(change.database, change.key, key_);
  const auto write = std::ranges::lower_bound(
      writes, key, {}, [](const Changes::Write& each) { return ByteView{each.key}; });
  if (write == writes.end() || write->key != key) {
    return false;  // only in a damaged program
  }
  const bool erases = change.kind == ChangeKind::erase;
  const std::uint32_t flushes = flushes_[change.database];
  const Existence last = std::exchange(exists_[static_cast<std::size_t>(write - writes.begin())],
                                       {erases ? Exists::no : Exists::yes, flushes});
  const Exists before = last.flushes == flushes ? last.exists : Exists::no;
  return !erases || before == Exists::yes ||
         (before == Exists::as_before && items.find(key).stored);
}

void ChangeRecorder::add(const RequestChanges& request, Items& items) {
  const auto has_ended = [&](const Found& old) {
    return item_of(old.stored.value_or("")).is_over(request.now_ms);
  };
  if (items.has_expired(request.now_ms)) {
    for (const auto& write : request.writes) {
      if (has_ended(items.find(write->key))) {
        add_expiry(write->key, request.revision);
      }
    }
  }
  add_events(request);
  for (const auto& write : request.writes) {
    if (parts_of(write->key).space != KeySpace::item) {
      continue;
    }
    if (!write->content.exists) {
      if (const Found old = items.find(write->key); !old.stored || has_ended(old)) {
        continue;
      }
    }
    ChangeView change = change_of(write->key, write->content.stored(), request.revision);
    if (request.events.empty()) {
      change.notice = write->content.exists ? Notice::set : Notice::del;
    }
    append(change);
  }
}

void ChangeRecorder::add_edit(const RequestChanges& request, ByteView stored) {
  add_events(request);
  ChangeView change = change_of(request.writes.front()->key, stored, request.revision);
  change.notice = request.events.empty() ? Notice::set : Notice::none;
  append(change);
  // See long_value_bytes. The host can't tell that from a short request.
  if (stored.size() >= long_value_bytes && ended_bytes_ + changes_.size() <= ended_bytes_max) {
    ended_bytes_ += changes_.size();
    end_batch(ended_);
  }
}

/// At the beginning of their revision they have the right positions already.
void ChangeRecorder::add_events(const RequestChanges& request) {
  if (next_.revision == request.revision || changes_.size() + request.events.size() > bytes_max) {
    ChangeView event;
    for (ByteView rest = request.events; read_change(rest, event);) {
      append(event);
    }
  } else if (!request.events.empty()) {
    changes_ += request.events;
    highest_ = std::max(highest_, request.revision);
  }
}

void ChangeRecorder::add_string(ByteView key, ByteView value, Notice notice, Revision revision) {
  ChangeView change{
      .position = {revision, 0}, .kind = ChangeKind::notice, .notice = notice, .key = key};
  append(change);
  change = {.position = {revision, 0}, .key = key, .value = value};
  append(change);
}

void ChangeRecorder::add_put(ByteView key, ByteView stored, Revision revision) {
  ChangeView change = is_marked(key) || has_head(stored)
                          ? change_of(key, stored, revision)
                          : ChangeView{.position = {revision, 0}, .key = key, .value = stored};
  change.notice = Notice::set;
  append(change);
}

void ChangeRecorder::add_erase(ByteView key, Revision revision) {
  ChangeView change = change_of(key, std::nullopt, revision);
  change.notice = Notice::del;
  append(change);
}

void ChangeRecorder::add_expiry(ByteView key, Revision revision) {
  if (parts_of(key).space == KeySpace::item) {
    ChangeView change = change_of(key, std::nullopt, revision);
    change.kind = ChangeKind::expire;
    change.notice = Notice::expired;
    append(change);
  }
}

/// Gives the change its position.
void ChangeRecorder::append(ChangeView& change) {
  if (change.position.revision != next_.revision) {
    next_ = {change.position.revision, 0};
  }
  change.position = next_;
  next_.index += changes_keys(change.kind) ? 1 : 0;
  highest_ = std::max(highest_, next_.revision);
  if (lacks_values_ && change.kind == ChangeKind::put) [[unlikely]] {
    change.value = {};
  }
  append_change(changes_, change);
  if (changes_.size() > bytes_max) [[unlikely]] {
    shed();
  }
}

/// Without the values, subscribers and the watchers of other keys still have all that they need.
void ChangeRecorder::shed() {
  if (!std::exchange(lacks_values_, true)) {
    const Bytes whole = std::exchange(changes_, {});
    ChangeView change;
    for (ByteView rest = whole; read_change(rest, change);) {
      change.value = change.kind == ChangeKind::put ? ByteView{} : change.value;
      append_change(changes_, change);
    }
  }
  if (changes_.size() > bytes_max) {
    changes_.clear();
    begins_after_ = highest_;
  }
}

void ChangeRecorder::take(std::vector<ChangeBatch>& out) {
  if (!ended_.empty()) [[unlikely]] {
    std::ranges::move(ended_, std::back_inserter(out));
    ended_.clear();
    ended_bytes_ = 0;
  }
  end_batch(out);
}

void ChangeRecorder::end_batch(std::vector<ChangeBatch>& out) {
  if (changes_.empty() && begins_after_ == 0 && reservations_.empty()) {
    return;
  }
  // The feed keeps them for long, so they must have little spare capacity. A copy has none.
  const bool moves = changes_.capacity() > kept_changes_bytes_max &&
                     changes_.capacity() - changes_.size() < changes_.size() / 16;
  out.push_back({.changes = moves ? std::exchange(changes_, {}) : Bytes{changes_},
                 .highest = highest_,
                 .begins_after = std::exchange(begins_after_, 0),
                 .order = order_,
                 .reservations = std::exchange(reservations_, {}),
                 .lacks_values = std::exchange(lacks_values_, false)});
  changes_.clear();
  if (changes_.capacity() > kept_changes_bytes_max) {
    free_bytes(changes_);
  }
}

}  // namespace kv
