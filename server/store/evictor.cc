#include "server/store/evictor.h"

#include <algorithm>
#include <string>
#include <vector>

#include "common/core/check.h"
#include "common/core/varint.h"
#include "common/kv/change.h"
#include "common/kv/command_bytes.h"
#include "common/store/commands/execute.h"

namespace kv {
namespace {

/// One eviction erases about this share of the limit at most.
constexpr std::uint64_t evicted_share = 16;
/// An eviction chooses among at least this many keys. A short page might hold only keys in use.
constexpr std::uint64_t keys_min = 16;
/// Plain puts share one eviction until they have so many bytes.
constexpr std::uint64_t shared_eviction_bytes = 1024;

/// Notes which keys are read, and how many bytes they have.
class TouchedItems final : public Items {
 public:
  TouchedItems(Items& items, KeyAges& ages) : items_(items), ages_(ages) {}

  Found find(ByteView key) override {
    const Found found = items_.find(key);
    if (parts_of(key).space == KeySpace::item) {
      ages_.touch(key);
      bytes_ += found.stored.value_or("").size();
    }
    return found;
  }
  void list(const Scan& scan, commands::Budget& budget, Listing& listing) override {
    items_.list(scan, budget, listing);
  }
  bool has_expired(std::uint64_t now_ms) const override { return items_.has_expired(now_ms); }
  Totals totals() override { return items_.totals(); }
  void prefetch(std::span<const ByteView> keys) override { items_.prefetch(keys); }

  std::uint64_t bytes() const { return bytes_; }

 private:
  Items& items_;
  KeyAges& ages_;
  std::uint64_t bytes_ = 0;
};

/// Returns the stored keys of the next page of the store, or of several short pages, each key with
/// its length. `from` moves on, and starts again after the last page.
Bytes sample_keys(Items& items, std::uint64_t& from) {
  const std::uint64_t wanted = std::min(items.totals().items(), keys_min);
  Bytes keys;
  std::uint64_t found = 0;
  for (int ends = 0; ends < 2 && found < wanted; ends += from == 0 ? 1 : 0) {
    commands::Budget budget{newest_feature_level};
    Listing page;
    items.list({.from = from, .keys_max = scan_keys_max, .database = Scan::every_database}, budget,
               page);
    from = page.next;
    for (ByteView rest = page.keys; found < wanted && read_string(rest);) {
      ++found;
    }
    keys += page.keys;
  }
  return keys;
}

/// Returns the third of `sample` that was unused for longest, but at most `count_max` keys. They
/// are sorted, and each comes once.
std::vector<ByteView> oldest_keys(ByteView sample, const KeyAges& ages, std::size_t count_max) {
  std::vector<ByteView> keys;
  std::vector<std::uint64_t> by_age;  // the age in the upper half, the key's index in the lower one
  while (const std::optional<ByteView> key = read_string(sample)) {
    by_age.push_back(std::uint64_t{ages.age(*key)} << 32 | keys.size());
    keys.push_back(*key);
  }
  const auto count = static_cast<std::ptrdiff_t>(std::min((keys.size() + 2) / 3, count_max));
  std::ranges::nth_element(by_age, by_age.begin() + count, std::greater{});
  std::vector<ByteView> oldest;
  for (const std::uint64_t number : std::span{by_age.begin(), by_age.begin() + count}) {
    oldest.push_back(keys[number & UINT32_MAX]);
  }
  std::ranges::sort(oldest);
  oldest.erase(std::unique(oldest.begin(), oldest.end()), oldest.end());
  return oldest;
}

}  // namespace

void Evictor::begin() {
  inner_.begin();
  if (guard_ != nullptr) {
    guard_->limit_at(used_bytes_());  // so the log shows the end of a shortage without a write
  }
}

ReplyView Evictor::execute(const Command& command) {
  touch(command);
  const bool may_grow = changes_something(command.verb) && command.verb != Verb::erase &&
                        command.verb != Verb::expire;
  const std::uint64_t bytes = may_grow ? bytes_of(command) : 0;
  if (bytes > bytes_max_ / 2) {  // one item would empty the cache
    return ReplyView::failure(Status::unavailable, FailureReason::store_is_full);
  }
  if (may_grow) {
    evict_for(bytes);
  }
  const std::uint64_t used_before = may_grow ? used_bytes_() : 0;
  const ReplyView reply = inner_.execute(command);
  age_by(bytes + reply.value.size(), may_grow ? growth_since(used_before) : 0);
  return reply;
}

/// Notes the use of each key on the short way.
class Evictor::Uses final : public PlainAnswers {
 public:
  Uses(Evictor& cache, PlainAnswers& answers) : cache_(cache), answers_(answers) {}

  bool add(const PlainRequest& request, const std::optional<ByteView>& found,
           std::uint32_t flags) override {
    cache_.ages_.touch(request.key);
    cache_.age_by(found.value_or("").size(), 0);
    return answers_.add(request, found, flags);
  }

 private:
  Evictor& cache_;
  PlainAnswers& answers_;
};

std::size_t Evictor::execute_plain(std::span<const PlainRequest> requests, PlainAnswers& answers) {
  Uses uses{*this, answers};
  std::size_t done = 0;
  for (std::size_t end = 0; done == end && end < requests.size();) {
    std::uint64_t bytes = 0;
    for (; end < requests.size() && bytes < shared_eviction_bytes; ++end) {
      bytes += requests[end].gets ? 0 : requests[end].key.size() + requests[end].value.size();
    }
    if (bytes > bytes_max_ / 4) {  // execute() decides whether it fits
      break;
    }
    if (bytes > 0) {
      evict_for(bytes);
    }
    const std::uint64_t used_before = used_bytes_();
    done += inner_.execute_plain(requests.subspan(done, end - done), uses);
    age_by(bytes, bytes > 0 ? growth_since(used_before) : 0);
  }
  return done;
}

/// The size of the changes is not known in advance, so this evicts afterwards.
LocalService::Alone Evictor::run_alone(const Work& work, const Reach& reach) {
  if (!reach.may_lock_all) {
    return Alone::declined;
  }
  std::uint64_t bytes = 0;
  std::uint64_t read_bytes = 0;
  const std::uint64_t used_before = used_bytes_();
  const Work watched = [&](Items& items, Basis basis, Changes& changes) {
    TouchedItems touched{items, ages_};
    basis.script_bytes_max = script_bytes_max_for(bytes_max_);
    work(touched, basis, changes);
    read_bytes = touched.bytes();
    for (const Changes::Write& write : changes.writes) {
      if (!is_of_scripts(write.key)) {
        ages_.touch(owner_of(write.key));
        bytes += write.stored ? write.key.size() + write.stored->size() : 0;
      }
    }
    if (bytes > bytes_max_ / 2) {
      changes = {};
    }
  };
  const Alone result = inner_.run_alone(watched, {.may_lock_all = true});
  if (bytes > bytes_max_ / 2) {
    return Alone::store_is_full;
  }
  age_by(bytes + read_bytes, growth_since(used_before));
  if (bytes > 0) {
    evict_for(0);
  }
  return result;
}

/// Growth brings the next eviction nearer, so it counts in full. Other uses count at most as one of
/// an average item. Otherwise a long value that is often read would make the ages of many short
/// ones start again at 0.
void Evictor::age_by(std::uint64_t handled_bytes, std::uint64_t grown_bytes) {
  const std::uint64_t mean_bytes = mean_item_bytes_.load(std::memory_order_relaxed);
  ages_.advance(std::max(grown_bytes, std::min(handled_bytes, mean_bytes)));
}

/// It includes what other threads have done meanwhile.
std::uint64_t Evictor::growth_since(std::uint64_t used_before) const {
  return std::max(used_bytes_(), used_before) - used_before;
}

void Evictor::evict_for(std::uint64_t bytes) {
  if (!has_memory_for(bytes)) {
    const MutexLock lock{evicting_};
    while (!has_memory_for(bytes) && evict_some()) {
    }
  }
}

void Evictor::touch(const Command& command) {
  if (has_one_key(command.verb)) {
    return ages_.touch(command.key);
  }
  if (command.verb != Verb::expire) {
    for (const std::string& key : owners_of(command)) {
      ages_.touch(key);
    }
  }
}

/// An eighth stays free for the gaps that evictions leave in the store's memory.
bool Evictor::has_memory_for(std::uint64_t bytes) const {
  const std::uint64_t used = used_bytes_();
  return used + bytes < bytes_max_ - bytes_max_ / 8 &&
         (guard_ == nullptr || guard_->limit_at(used) == bytes_max_);
}

/// Erases the oldest third of the next page of the store, or fewer if items are long. False if the
/// store has no items.
bool Evictor::evict_some() {
  std::size_t count = 0;
  std::uint64_t from = scan_position_;
  const Work evict = [&](Items& items, const Basis& basis, Changes& changes) {
    const Bytes sample = sample_keys(items, from);
    const Totals totals = items.totals();
    mean_item_bytes_ = totals.used_bytes / std::max<std::uint64_t>(totals.items(), 1);
    const std::vector<ByteView> keys =
        oldest_keys(sample, ages_, 1 + totals.items() / evicted_share);
    changes.now_ms = basis.now_ms;
    changes.revision = basis.revision + 1;
    changes.writes.reserve(keys.size());
    for (const ByteView key : keys) {
      changes.writes.push_back({Bytes{key}, std::nullopt, changes.revision});
      ChangeView notice = change_of(key, std::nullopt, changes.revision);
      notice.kind = ChangeKind::notice;
      notice.notice = Notice::evicted;
      append_change(changes.events, notice);
    }
    count = keys.size();
  };
  check(inner_.run_alone(evict, {.may_lock_all = true}) == Alone::done);
  scan_position_ = from;
  evicted_ += count;
  return count > 0;
}

}  // namespace kv
