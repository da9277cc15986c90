#include "common/store/commands/workspace.h"

#include <algorithm>
#include <bit>
#include <new>

#include "common/core/hash.h"
#include "common/core/varint.h"
#include "common/store/commands/commit_size.h"

namespace kv::commands {
namespace {

// From level 2 on; see Budget::spend().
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

// long_values_test compares answers with this text to those of release 0.5.0.
constexpr const char* why_key_is_long = "key: up to 4096 bytes";
constexpr const char* why_value_is_long =
    "the value is too long: it may have at most 1048576 bytes";
static_assert(key_bytes_max == 4096 && value_bytes_max == 1048576);

/// What a changed entry counts in a budget, besides its key and value.
constexpr std::size_t held_bytes_of_an_entry = 56;

std::size_t held_bytes(ByteView key, const PendingWrite::Content& content) {
  return held_bytes_of_an_entry + key.size() + (content.exists ? content.size() : 0);
}

/// What an item counts when the store is full. Its head does not, so that EXPIRE still works.
std::int64_t weight_of(ByteView key, const std::optional<ByteView>& stored) {
  return stored ? static_cast<std::int64_t>(key.size() + content_bytes(item_of(*stored))) : 0;
}

/// Builds the item where it stays. A copy would have to wait for the stores of its small fields,
/// which takes longer than to find the item.
[[gnu::always_inline]] inline void read_item(const std::optional<ByteView>& stored,
                                             std::optional<Item>& item) {
  if (!stored) {
    item.reset();
  } else if (has_head(*stored)) {
    new (&item.emplace()) Item(item_with_head(*stored));
  } else {
    item.emplace().value = *stored;
  }
}

/// Appends what stands before the item's value after the splice. That depends on its first bytes.
void append_head(Bytes& out, Item item, const Splice& splice) {
  Bytes front;
  if (splice.bytes.starts_with(head_mark.front()) || item.value.starts_with(head_mark.front())) {
    splice.append_to(front, item.value, std::min(splice.new_size(item.value), head_mark.size()));
  }
  item.value = {};
  append_stored(out, item, has_head(front) ? Head::always : Head::if_needed);
}

[[gnu::noinline]] void append_deferred(PendingWrite::Content& content, ByteView old,
                                       const Splice& splice) {
  splice.append_to(content.bytes, old, std::exchange(content.deferred_bytes, 0));
}

}  // namespace

[[gnu::always_inline]] inline void Workspace::complete(Content& content) const {
  if (content.deferred_bytes != 0) [[unlikely]] {
    append_deferred(content, deferred_.old, deferred_.splice);
  }
}

// --- requests ------------------------------------------------------------------------------------

void Workspace::begin(Budget& budget, unsigned database, std::uint64_t seed) {
  budget_ = &budget;
  database_ = database;
  random_ = seed;
  revision_before_ = revision_;
  flushed_before_ = flushed_;
  has_listed_ = false;
  is_alone_ = holds_no_changes();
  events_before_ = events_.size();
  notice_bytes_ = 0;
  notice_ = Notice::set;
  unpin();
}

bool Workspace::end() {
  if (basis_.memory_max != 0 && !has_failed()) {
    const std::int64_t more = growth();
    if (more > 0 && is_full()) {
      budget_->refuse(FailureReason::store_is_full);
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

void Workspace::hand_over(const CommitRequest& commit) {
  if (!is_alone_ || flushed_ != 0 || erases_expired_ || settles_time_ ||
      notice_bytes_ > notice_bytes_max || revision_ == revision_before_) {
    return;
  }
  const auto is_item = [](const auto& entry) {
    return parts_of(entry->key).space == KeySpace::item;
  };
  if (entries_.size() > 1 && std::ranges::count_if(entries_.all(), is_item) > 1) {
    return;  // their order in the history depends on later requests: see keep_replaced()
  }
  if (entries_.size() > 1) {
    complete(entries_.all().front()->content);
  }
  const bool is_edit = entries_.size() == 1 && entries_.all().front()->content.deferred_bytes != 0;
  commit(
      {basis_.now_ms, revision_, entries_.all(), events_, is_edit ? &deferred_.splice : nullptr});
  entries_.clear();
  events_.clear();
  events_before_ = 0;
}

void Workspace::restart(const Basis& basis, bool wants_notices) {
  wants_notices_ = wants_notices;
  basis_ = basis;
  revision_ = basis.revision;
  flushed_ = 0;
  erases_expired_ = settles_time_ = lacks_time_ = is_wide_ = false;
  grown_bytes_ = 0;
  touched_bytes_ = 0;
  found_bytes_max_ = SIZE_MAX;
  entries_.clear();
  events_.clear();
  undo_.clear();
}

void Workspace::trim() {
  entries_.trim();
  undo_.clear();
  events_.clear();
  if (undo_.capacity() > PendingWrites::few_entries ||
      events_.capacity() + listing_.keys.capacity() + deferred_.bytes.capacity() >
          PendingWrites::kept_bytes_max) [[unlikely]] {
    undo_.shrink_to_fit();
    free_bytes(events_);
    free_bytes(deferred_.bytes);
    free_bytes(listing_.keys);
  }
}

/// A database whose keys were flushed has free memory.
std::int64_t Workspace::growth() {
  std::int64_t bytes = 0;
  for (const auto& [entry, before] : undo_) {
    const Bytes& key = entry->key;
    const KeyParts parts = parts_of(key);
    if (parts.space == KeySpace::item &&
        (!is_flushed(key, flushed_) || items_.totals().keys[parts.database] == 0)) {
      bytes += weight_of(key, entry->content.stored()) + entry->content.deferred_bytes -
               weight_of(key, before ? before->stored() : stored_before(key));
    }
  }
  return bytes;
}

void Workspace::take_back() {
  unpin();
  for (; !undo_.empty(); undo_.pop_back()) {
    if (const std::unique_ptr<Content>& before = undo_.back().before) {
      undo_.back().entry->content = std::move(*before);
    } else {
      entries_.remove_last();
    }
  }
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
                  .events = events_.empty() ? Bytes{} : std::exchange(events_, {}),
                  .settles_time = settles_time_};
  if (entries_.size() == 0) {  // after most requests: see hand_over()
    return changes;
  }
  if (undo_.capacity() > PendingWrites::few_entries) [[unlikely]] {
    undo_.shrink_to_fit();  // before the writes take their memory
  }
  entries_.sort();
  changes.writes.reserve(entries_.size());
  for (const auto& entry : entries_.all()) {
    Content& content = entry->content;
    complete(content);
    changes.writes.push_back(
        {std::move(entry->key),
         content.exists ? std::optional{std::move(content.bytes)} : std::nullopt,
         content.revision});
  }
  entries_.clear();
  return changes;
}

std::vector<Bytes> Workspace::written_keys() const {
  std::vector<Bytes> keys;
  for (const Undo& undo : undo_) {
    if (!undo.entry->content.has_expired && parts_of(undo.entry->key).space == KeySpace::item) {
      keys.push_back(undo.entry->key);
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
  const std::uint64_t ends_ms = kv::ends_ms_of(stored);
  return ends_ms != 0 && ends_ms <= now_ms();
}

[[gnu::always_inline]] inline void Workspace::pay_for_finding(std::size_t key_bytes,
                                                              std::size_t bytes) {
  touched_bytes_ += std::min(bytes, found_bytes_max_);
  budget_->spend(budget_->counts_all_work()
                     ? work_of_a_key + work_of_a_miss + work_of_searching(entries_.size()) +
                           key_bytes / Budget::bytes_in_work + bytes / found_bytes_in_work
                     : work_of_a_key + (key_bytes + bytes) / Budget::bytes_in_work);
}

Found Workspace::find(ByteView key) {
  Found found{.stored = std::nullopt, .revision = revision()};
  if (PendingWrite* const own = entries_.find(key)) {
    complete(own->content);
    found = {own->content.stored(), own->content.revision};
  } else if (flushed_ == 0 || !is_flushed(key, flushed_)) {
    found = items_.find(key);
  } else if (location_ == Location::store) {
    const Found before = items_.find(key);
    const Revision of_flush = is_flushed(key, flushed_before_) ? revision_ : revision();
    found.revision = before.stored ? of_flush : before.revision;
  }
  if (found.stored && has_expired(*found.stored)) {
    stage(false).has_expired = true;
    set_staged(key);
    found = {.stored = std::nullopt, .revision = revision()};
  }
  pay_for_finding(key.size(), found.stored.value_or("").size());
  if (commit_size_ != nullptr) [[unlikely]] {
    check_commit_size();  // it may have one more guard
  }
  return found;
}

void Workspace::write(ByteView key, std::optional<Bytes> stored) {
  Content& content = stage(stored.has_value());
  content.bytes = std::move(stored).value_or(Bytes{});
  write_staged(key);
}

/// A new content is built apart from the old one, since it may be made of that. Its bytes are
/// empty.
Workspace::Content& Workspace::stage(bool exists) {
  unpin();
  Content& content = entries_.next();
  content.bytes.clear();
  content.revision = revision();
  content.exists = exists;
  content.has_expired = false;
  content.deferred_bytes = 0;
  return content;
}

void Workspace::write_staged(ByteView key) {
  const std::size_t bytes = key.size() + entries_.next().size();
  touched_bytes_ += bytes;
  budget_->spend_from_level_2(work_of_searching(entries_.size()));
  if (budget_->spend(work_of_a_key + bytes / Budget::bytes_in_work)) {
    set_staged(key);
  }
}

void Workspace::set_staged(ByteView key) {
  Content& content = entries_.next();
  if (PendingWrite* const entry = entries_.find(key)) {
    return replace(*entry, content);
  }
  const std::size_t held = held_bytes(key, content);
  budget_->hold(held);
  budget_->spend_from_level_2(work_of_a_commit + held / committed_bytes_in_work);
  undo_.emplace_back().entry = &entries_.add(key);
  if (commit_size_ != nullptr) [[unlikely]] {
    commit_size_->add_write(key);
    check_commit_size();
  }
}

[[gnu::noinline]] void Workspace::check_commit_size() {
  if (commit_size_->is_too_long()) {
    budget_->refuse(why_too_much_is_written);
  } else if (commit_size_->is_of_one_command() && items_.misses()) {
    budget_->refuse("this run does not count");  // a long command would go on for seconds
  }
}

void Workspace::replace(PendingWrite& entry, Content& content) {
  complete(entry.content);
  const std::uint32_t old_pages = item_of(entry.content.stored().value_or("")).pages;
  const std::uint32_t pages = item_of(content.stored().value_or("")).pages;
  const std::size_t old_held = held_bytes(entry.key, entry.content);
  const std::size_t held = held_bytes(entry.key, content);
  const bool is_own = entry.content.revision == revision();
  budget_->hold(held, is_own ? old_held : 0);
  budget_->spend_from_level_2((held - std::min(held, old_held)) / committed_bytes_in_work +
                              (old_pages - std::min(old_pages, pages)) * work_of_a_key);
  Content old = std::exchange(entry.content, std::exchange(content, {}));
  if (!is_own) {
    undo_.push_back({&entry, std::make_unique<Content>(std::move(old))});
  }
  // The store erases the pages that it has. These it has never seen.
  for (std::uint32_t number = pages; number < old_pages; ++number) {
    if (PendingWrite* const page = entries_.find(page_key(entry.key, number))) {
      replace(*page, stage(false));
    }
  }
}

void Workspace::flush(std::uint32_t spaces) {
  if (spaces == 0 || !budget_->spend(work_of_a_key * entries_.size())) {
    return;
  }
  for (const auto& [key, entry] : entries_.by_key()) {
    if (entry->content.exists && is_flushed(key, spaces)) {
      replace(*entry, stage(false));
    }
  }
  unpin();
  flushed_ |= spaces;
  is_wide_ = true;
}

// --- items ---------------------------------------------------------------------------------------

/// Valid until the next call. Nothing if the request is refused.
[[gnu::always_inline]] inline std::optional<ByteView> Workspace::stored_key(ByteView key) {
  if (key.size() > key_bytes_max) {
    budget_->refuse(why_key_is_long);
  }
  return has_failed() ? std::nullopt : std::optional{item_key(database_, key, key_buffer_)};
}

const std::optional<Item>& Workspace::pin(ByteView key) {
  const std::optional<ByteView> name = stored_key(key);
  const Found found = name ? find(*name) : Found{};
  pinned_.key = key;
  read_item(found.stored, pinned_.item);
  pinned_.stored_key_bytes = name.value_or("").size();
  pinned_.stored_bytes = found.stored ? found.stored->size() : 0;
  return pinned_.item;
}

std::optional<Item> Workspace::get(ByteView key) {
  std::optional<Item> item;
  if (key.data() == pinned_.key.data() && key.size() == pinned_.key.size() && !key.empty() &&
      !has_failed()) {
    pay_for_finding(pinned_.stored_key_bytes, pinned_.stored_bytes);
    item = pinned_.item;
  } else if (const std::optional<ByteView> name = stored_key(key)) {
    read_item(find(*name).stored, item);
  }
  return item;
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
    if (Content& content = stage(!is_over); !is_over) {
      append_stored(content.bytes, item);
    }
    write_staged(*name);
    notify(is_over && notice_ == Notice::expire ? Notice::del : notice_, key);
    if (is_over && notice_ == Notice::set) {
      notify(Notice::expire, key);
      notify(Notice::expired, key);
    }
  }
}

void Workspace::edit(ByteView key, Item item, const Splice& splice) {
  item.unique = 0;
  item.is_awaited = false;
  edit_with_marks(key, item, splice);
}

void Workspace::edit_with_marks(ByteView key, const Item& item, const Splice& splice) {
  const bool defers = defers_edit_of(item);
  if ((splice.bytes.empty() && !defers) || (item.ends_ms != 0 && item.is_over(now_ms()))) {
    return put_with_marks(key, item);
  }
  const std::optional<ByteView> name = stored_key(key);
  if (!name) {
    return;
  }
  Content& content = stage(true);
  append_head(content.bytes, item, splice);
  if (const std::size_t size = splice.new_size(item.value); defers) {
    content.deferred_bytes = static_cast<std::uint32_t>(size);
    deferred_.old = item.value;
    deferred_.bytes = splice.bytes;
    deferred_.splice = {splice.offset, splice.replaced, deferred_.bytes};
  } else {
    splice.append_to(content.bytes, item.value, size);
  }
  write_staged(*name);
  notify(notice_, key);
}

/// Without other entries, the value lies in the store. That does not change before the commit.
bool Workspace::defers_edit_of(const Item& item) const {
  return item.value.size() >= edited_bytes_min && item.value.size() <= value_bytes_max &&
         item.kind == ItemKind::string && item.pages == 0 && edits_ == Edits::deferred &&
         entries_.size() == 0;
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
  if (!name || (location_ == Location::door &&
                (is_flushed(*name, flushed_) || entries_.find(*name) != nullptr))) {
    return std::nullopt;
  }
  return find(*name).revision;
}

ByteView Workspace::page(ByteView key, std::uint32_t number) {
  const std::optional<ByteView> name = stored_key(key);
  return name ? item_of(find(page_key(*name, number, page_key_buffer_)).stored.value_or("")).value
              : ByteView{};
}

/// For a page that gets this content. Nothing if the request is refused.
std::optional<ByteView> Workspace::key_of_page(ByteView key, std::uint32_t number,
                                               ByteView content) {
  if (content.size() + head_bytes_max > entry_bytes_max) {
    budget_->refuse(
        "too many long fields or members of this key fall into one storage page: use shorter ones");
  }
  const std::optional<ByteView> name = stored_key(key);
  return name ? std::optional{page_key(*name, number, page_key_buffer_)} : std::nullopt;
}

void Workspace::put_page(ByteView key, std::uint32_t number, ByteView content) {
  if (const std::optional<ByteView> name = key_of_page(key, number, content)) {
    append_stored(stage(!content.empty()).bytes, {.value = content});
    write_staged(*name);
  }
}

Bytes Workspace::copy_of_page(ByteView content) {
  Bytes copy;
  if (!spare_pages_.empty()) {
    copy = std::move(spare_pages_.back());
    spare_pages_.pop_back();
  }
  if (constexpr std::size_t spare_bytes = 128; copy.capacity() < content.size() + spare_bytes) {
    copy.reserve(content.size() +
                 spare_bytes);  // it at least doubles, so a spare page soon fits all
  }
  copy.append(content);
  return copy;
}

void Workspace::move_page(ByteView key, std::uint32_t number, Bytes content) {
  if (has_head(content)) [[unlikely]] {
    return put_page(key, number, content);
  }
  if (const std::optional<ByteView> name = key_of_page(key, number, content)) {
    stage(!content.empty()).bytes.swap(content);
    write_staged(*name);
    if (spare_pages_.size() < PendingWrites::few_entries &&
        content.capacity() <= PendingWrites::kept_bytes_max) {
      spare_pages_.push_back(std::move(content));
    }
  }
}

}  // namespace kv::commands
