#include "common/kv/builtin/workspace.h"

#include <algorithm>
#include <bit>

#include "common/core/hash.h"
#include "common/core/varint.h"
#include "common/kv/builtin/glob.h"
#include "common/kv/program.h"

namespace kv::commands {
namespace {

// See Budget::spend().
constexpr std::size_t work_of_a_key = 32;
// From level 2 on.
/// To search the changes so far, for each level of their tree.
constexpr std::size_t work_of_a_level = 4;
/// To find an entry of the store that is not in the cache.
constexpr std::size_t work_of_a_miss = 32;
/// To commit a change, and to record it for watchers.
constexpr std::size_t work_of_a_commit = 320;
constexpr std::size_t committed_bytes_in_work = 2;
/// A value is not copied when it is found.
constexpr std::size_t found_bytes_in_work = 64;

std::size_t work_of_searching(std::size_t changes) {
  return work_of_a_level * static_cast<std::size_t>(std::bit_width(changes));
}

constexpr const char* why_key_is_long = "key: up to 4096 bytes";
constexpr const char* why_value_is_long = "value: up to 1048576 bytes";
static_assert(key_bytes_max == 4096 && value_bytes_max == 1048576);

std::optional<ByteView> view_of(const std::optional<Bytes>& stored) {
  return stored ? std::optional<ByteView>{*stored} : std::nullopt;
}

/// What an item counts when the store is full. Its head does not, so that EXPIRE still works.
std::int64_t weight_of(ByteView key, const std::optional<ByteView>& stored) {
  return stored ? static_cast<std::int64_t>(key.size() + content_bytes(item_of(*stored))) : 0;
}

bool is_item_of(ByteView key, unsigned database) {
  const KeyParts parts = parts_of(key);
  return parts.space == KeySpace::item && parts.database == database;
}

}  // namespace

// --- requests ------------------------------------------------------------------------------------

void Workspace::begin(Budget& budget, unsigned database, std::uint64_t seed) {
  budget_ = &budget;
  database_ = database;
  random_ = seed;
  revision_before_ = revision_;
  flushed_before_ = flushed_;
  has_listed_ = false;
  events_before_ = events_.size();
  notice_bytes_ = 0;
  notice_ = Notice::set;
}

bool Workspace::end() {
  if (basis_.memory_max != 0 && !has_failed()) {
    const std::int64_t more = growth();
    const auto room = static_cast<std::int64_t>(basis_.memory_max - basis_.used_bytes);
    if (more > 0 && grown_bytes_ >= room) {
      budget_->refuse(why_store_is_full);
    } else {
      grown_bytes_ += more;
    }
  }
  if (has_failed()) {
    take_back();
    return false;
  }
  if (notice_bytes_ > notice_bytes_max) {
    shorten_notices();
  }
  revision_ += !undo_.empty() || is_wide_ || events_.size() > events_before_ ? 1 : 0;
  keep_replaced();
  events_before_ = events_.size();
  undo_.clear();
  is_wide_ = false;
  return true;
}

/// A database whose keys were flushed has room.
std::int64_t Workspace::growth() {
  std::int64_t bytes = 0;
  for (const auto& [place, before] : undo_) {
    const Bytes& key = place->first;
    const KeyParts parts = parts_of(key);
    if (parts.space == KeySpace::item &&
        (!is_flushed(key, flushed_) || items_.totals().keys[parts.database] == 0)) {
      bytes += weight_of(key, view_of(place->second.stored)) -
               weight_of(key, before ? view_of(before->stored) : stored_before(key));
    }
  }
  return bytes;
}

void Workspace::take_back() {
  for (auto& [place, before] : undo_) {
    if (before) {
      place->second = std::move(*before);
    } else {
      entries_.erase(place);
    }
  }
  undo_.clear();
  revision_ = revision_before_;
  flushed_ = flushed_before_;
  events_.resize(events_before_);
}

Changes Workspace::take_changes() {
  Changes changes{.now_ms = basis_.now_ms,
                  .revision = revision_ + (is_wide_ ? 1 : 0),
                  .erases_expired = erases_expired_,
                  .flushed = flushed_,
                  .writes = {},
                  .events = std::move(events_),
                  .settles_time = settles_time_};
  changes.writes.reserve(entries_.size());
  while (!entries_.empty()) {
    auto node = entries_.extract(entries_.begin());
    changes.writes.push_back(
        {std::move(node.key()), std::move(node.mapped().stored), node.mapped().revision});
  }
  return changes;
}

std::vector<Bytes> Workspace::written_keys() const {
  std::vector<Bytes> keys;
  for (const Undo& undo : undo_) {
    if (!undo.place->second.has_expired && parts_of(undo.place->first).space == KeySpace::item) {
      keys.push_back(undo.place->first);
    }
  }
  return keys;
}

std::uint64_t Workspace::now_ms() {
  lacks_time_ = lacks_time_ || basis_.now_ms == Stamp::time_unknown;
  return basis_.now_ms;
}

std::uint64_t Workspace::random() {
  Bytes count;
  write_fixed(count, ++random_);
  return hash_of(count, basis_.now_ms);
}

// --- entries -------------------------------------------------------------------------------------

std::optional<ByteView> Workspace::stored_before(ByteView key) {
  return flushed_ != 0 && is_flushed(key, flushed_) ? std::nullopt : items_.find(key).stored;
}

bool Workspace::has_expired(ByteView stored) {
  const std::uint64_t ends_ms = item_of(stored).ends_ms;
  return ends_ms != 0 && ends_ms <= now_ms();
}

Found Workspace::find(ByteView key) {
  Found found{.stored = std::nullopt, .revision = revision()};
  if (const auto own = entries_.find(key); own != entries_.end()) {
    found = {view_of(own->second.stored), own->second.revision};
  } else if (flushed_ == 0 || !is_flushed(key, flushed_)) {
    found = items_.find(key);
  } else if (place_ == Place::store) {
    const Found before = items_.find(key);
    const Revision of_flush = is_flushed(key, flushed_before_) ? revision_ : revision();
    found.revision = before.stored ? of_flush : before.revision;
  }
  if (found.stored && has_expired(*found.stored)) {
    set(key, {.stored = std::nullopt, .revision = revision(), .has_expired = true});
    found = {.stored = std::nullopt, .revision = revision()};
  }
  const std::size_t bytes = found.stored.value_or("").size();
  touched_bytes_ += bytes;
  budget_->spend(budget_->counts_all_work()
                     ? work_of_a_key + work_of_a_miss + work_of_searching(entries_.size()) +
                           key.size() / Budget::bytes_in_work + bytes / found_bytes_in_work
                     : work_of_a_key + (key.size() + bytes) / Budget::bytes_in_work);
  return found;
}

void Workspace::write(ByteView key, std::optional<Bytes> stored) {
  const std::size_t bytes = key.size() + (stored ? stored->size() : 0);
  touched_bytes_ += bytes;
  budget_->spend_from_level_2(work_of_searching(entries_.size()));
  if (budget_->spend(work_of_a_key + bytes / Budget::bytes_in_work)) {
    set(key, {.stored = std::move(stored), .revision = revision()});
  }
}

Workspace::Entries::iterator Workspace::set(ByteView key, Entry entry) {
  const auto held = [key](const Entry& each) {
    return sizeof(Entry) + key.size() + (each.stored ? each.stored->size() : 0);
  };
  auto place = entries_.lower_bound(key);
  if (place == entries_.end() || place->first != key) {
    budget_->hold(held(entry));
    budget_->spend_from_level_2(work_of_a_commit + held(entry) / committed_bytes_in_work);
    place = entries_.emplace_hint(place, key, std::move(entry));
    undo_.push_back({place, std::nullopt});
    return place;
  }
  const std::uint32_t old_pages = item_of(view_of(place->second.stored).value_or("")).pages;
  const std::uint32_t pages = item_of(view_of(entry.stored).value_or("")).pages;
  const bool is_own = place->second.revision == revision();
  budget_->hold(held(entry), is_own ? held(place->second) : 0);
  budget_->spend_from_level_2((held(entry) - std::min(held(entry), held(place->second))) /
                                  committed_bytes_in_work +
                              (old_pages - std::min(old_pages, pages)) * work_of_a_key);
  std::swap(place->second, entry);
  if (!is_own) {
    undo_.push_back({place, std::move(entry)});
  }
  // The store erases the pages that it has. These it has never seen.
  for (std::uint32_t number = pages; number < old_pages; ++number) {
    if (const Bytes page = page_key(place->first, number); entries_.contains(page)) {
      set(page, {.stored = std::nullopt, .revision = revision()});
    }
  }
  return place;
}

void Workspace::flush(std::uint32_t spaces) {
  if (spaces == 0 || !budget_->spend(work_of_a_key * entries_.size())) {
    return;
  }
  for (const auto& [key, entry] : entries_) {
    if (entry.stored && is_flushed(key, spaces)) {
      set(key, {.stored = std::nullopt, .revision = revision()});
    }
  }
  flushed_ |= spaces;
  is_wide_ = true;
}

// --- items ---------------------------------------------------------------------------------------

/// Valid until the next call. Nothing if the request is refused.
std::optional<ByteView> Workspace::stored_key(ByteView key) {
  if (key.size() > key_bytes_max) {
    budget_->refuse(why_key_is_long);
  }
  return has_failed() ? std::nullopt : std::optional{item_key(database_, key, key_buffer_)};
}

std::optional<Item> Workspace::get(ByteView key) {
  const std::optional<ByteView> name = stored_key(key);
  const std::optional<ByteView> stored = name ? find(*name).stored : std::nullopt;
  return stored ? std::optional{item_of(*stored)} : std::nullopt;
}

void Workspace::put(ByteView key, Item item) {
  item.unique = 0;
  item.is_awaited = false;
  put_with_marks(key, item);
}

void Workspace::put_with_marks(ByteView key, const Item& item) {
  if (item.value.size() > value_bytes_max) {
    budget_->refuse(why_value_is_long);
  }
  if (const std::optional<ByteView> name = stored_key(key)) {
    const bool is_over = item.ends_ms != 0 && item.is_over(now_ms());
    write(*name, is_over ? std::nullopt : std::optional{stored(item)});
    notify(is_over && notice_ == Notice::expire ? Notice::del : notice_, key);
    if (is_over && notice_ == Notice::set) {
      notify(Notice::expire, key);
      notify(Notice::expired, key);
    }
  }
}

void Workspace::erase(ByteView key) {
  if (const std::optional<ByteView> name = stored_key(key)) {
    write(*name, std::nullopt);
    notify(removes_members(notice_) ? notice_ : Notice::none, key);
    notify(notice_ == Notice::none ? notice_ : Notice::del, key);
  }
}

std::optional<Revision> Workspace::revision_of(ByteView key) {
  const std::optional<ByteView> name = stored_key(key);
  if (!name ||
      (place_ == Place::door && (is_flushed(*name, flushed_) || entries_.contains(*name)))) {
    return std::nullopt;
  }
  return find(*name).revision;
}

ByteView Workspace::page(ByteView key, std::uint32_t number) {
  const std::optional<ByteView> name = stored_key(key);
  return name ? item_of(find(page_key(*name, number)).stored.value_or("")).value : ByteView{};
}

void Workspace::put_page(ByteView key, std::uint32_t number, ByteView content) {
  if (content.size() + head_bytes_max > entry_bytes_max) {
    budget_->refuse("too many long fields or members of this key have met in one page");
  }
  if (const std::optional<ByteView> name = stored_key(key)) {
    write(page_key(*name, number),
          content.empty() ? std::nullopt : std::optional{stored({.value = content})});
  }
}

// --- events --------------------------------------------------------------------------------------

void Workspace::flush_databases(std::uint32_t spaces) {
  flush(spaces);
  for (unsigned database = 0; database < databases; ++database) {
    if ((spaces >> database & 1) != 0) {
      add_event({.kind = ChangeKind::flush, .database = database});
    }
  }
}

void Workspace::notify(Notice notice, ByteView key) {
  if (notice != Notice::none && notice_bytes_ <= notice_bytes_max) {
    const std::size_t before = events_.size();
    add_event({.kind = ChangeKind::notice, .notice = notice, .database = database_, .key = key});
    notice_bytes_ += events_.size() - before;
  }
}

/// One notice without a name takes the place of the request's others: see Changes::events.
void Workspace::shorten_notices() {
  const Bytes own = events_.substr(events_before_);
  events_.resize(events_before_);
  ChangeView event;
  for (ByteView rest = own; read_change(rest, event);) {
    if (event.kind != ChangeKind::notice) {
      append_change(events_, event);
    }
  }
  append_change(events_, {.position = {revision(), 0}, .kind = ChangeKind::notice});
}

void Workspace::publish(ByteView channel, ByteView message) {
  if (channel.size() > key_bytes_max || message.size() > value_bytes_max) {
    budget_->refuse("channel: up to 4096 bytes; message: up to 1048576 bytes");
  }
  add_event({.kind = ChangeKind::message, .key = channel, .value = message});
}

void Workspace::adopt_events(ByteView events) {
  std::vector<ChangeView> all;
  for (ChangeView event; read_change(events, event);) {
    all.push_back(event);
  }
  std::ranges::stable_sort(all, {}, [](const ChangeView& each) { return each.position.revision; });
  for (const ChangeView& event : all) {
    add_event(event);
  }
}

void Workspace::adopt_steps(const Changes& changes) {
  Revision before_last = revision_;
  const auto enter_step = [&](Revision at_door) {
    const Revision step =
        std::clamp<Revision>(at_door, oldest_revision + 1, oldest_revision + program_steps_max) -
        oldest_revision;
    revision_ = revision_before_ + step - 1;
    before_last = std::max(before_last, revision_);
  };
  ChangeView event;
  for (ByteView rest = changes.events; read_change(rest, event);) {
    enter_step(event.position.revision);
    add_event(event);
  }
  for (const Changes::Write& each : changes.writes) {
    enter_step(each.revision);
    write(each.key, each.stored);
  }
  revision_ = before_last;
}

void Workspace::add_event(ChangeView event) {
  if (budget_->hold(sizeof event + event.key.size() + event.value.size())) {
    event.position = {revision(), 0};
    append_change(events_, event);
  }
}

/// The store gets only the last value of a key. Watchers also get those of earlier requests.
void Workspace::keep_replaced() {
  for (const auto& [place, before] : undo_) {
    if (before && parts_of(place->first).space == KeySpace::item) {
      append_change(events_, change_of(place->first, view_of(before->stored), before->revision));
    }
  }
}

// --- all keys ------------------------------------------------------------------------------------

/// A list leaves out expired items without naming them, and no client may see them later. At the
/// first feature level, or for all databases, they are all erased. Otherwise it is enough that the
/// store's time passes their end.
Listing Workspace::list_stored(Scan scan) {
  const std::uint64_t latest_ms = basis_.now_ms != Stamp::time_unknown ? basis_.now_ms : UINT64_MAX;
  const bool erases =
      basis_.feature_level == first_feature_level || scan.database == Scan::every_database;
  if (erases && items_.has_expired(latest_ms)) {
    now_ms();
    is_wide_ = is_wide_ || !std::exchange(erases_expired_, true);
  } else if (!erases && items_.has_expired_in(scan.database, latest_ms)) {
    now_ms();
    settles_time_ = true;
  }
  scan.which = Scan::Which::alive;
  scan.now_ms = basis_.now_ms;
  Listing listing;
  if (!has_failed()) {
    items_.list(scan, *budget_, listing);
  }
  touched_bytes_ += listing.keys.size() + scan_page_bytes_max;
  return listing;
}

/// Whether the store shows this key in one of the scan's pages, if the pattern fits.
bool Workspace::was_listed(const Scan& scan, ByteView key) {
  const std::optional<ByteView> before = stored_before(key);
  return before && !has_expired(*before) && scan.wants(*before);
}

/// A key keeps its page when it changes. The first page has all new keys.
ScanPage Workspace::list(Scan scan) {
  scan.database = database_;
  has_listed_ = true;
  listing_ = (flushed_ >> database_ & 1) != 0 ? Listing{} : list_stored(scan);
  ScanPage page{.next = listing_.next, .items = listing_.items, .keys = {}};
  const auto is_wanted = [&scan](const Entry& own) {
    return own.stored && scan.wants(*own.stored);
  };
  for (ByteView rest = listing_.keys; const std::optional<ByteView> key = read_string(rest);) {
    const auto own = entries_.find(item_key(database_, *key, key_buffer_));
    if (own == entries_.end() || is_wanted(own->second)) {
      page.keys.push_back(*key);
    }
  }
  budget_->spend(page.keys.size() + work_of_a_key * entries_.size());
  for (const auto& [key, entry] : entries_) {
    if (scan.from == 0 && scan.keys_most > 0 && is_item_of(key, database_) && is_wanted(entry) &&
        matches_glob(scan.pattern, parts_of(key).name, *budget_) && !was_listed(scan, key)) {
      page.keys.push_back(parts_of(key).name);
    }
  }
  return page;
}

std::uint64_t Workspace::size() {
  std::uint64_t count = list({.keys_most = 0}).items;
  for (const auto& [key, entry] : entries_) {
    if (is_item_of(key, database_)) {
      count += entry.stored ? 1 : 0;
      count -= was_listed({}, key) ? 1 : 0;
    }
  }
  return count;
}

}  // namespace kv::commands
