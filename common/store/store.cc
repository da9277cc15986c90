#include "common/store/store.h"

#include <algorithm>

#include "common/core/check.h"
#include "common/core/check_argument.h"
#include "common/core/hash.h"
#include "common/core/hash_step.h"
#include "common/kv/command_bytes.h"
#include "common/store/backup/restored_state.h"
#include "common/store/commands/execute.h"

namespace kv {
namespace {

bool fits(ByteView value) {
  return value.size() <= value_bytes_max ||
         (has_head(value) && item_of(value).value.size() <= value_bytes_max);
}

bool fits(ByteView key, ByteView value) {
  return !key.empty() && key.size() <= key_bytes_max && fits(value);
}

/// Whether the totals and the expiry index tell these values of a key apart by their sizes alone.
bool counts_alike(ByteView key, ByteView one, ByteView other) {
  const ByteView head = one.substr(0, one.size() - item_of(one).value.size());
  return !head.empty() && other.starts_with(head) && parts_of(key).space == KeySpace::item;
}

constexpr const char* why_refused =
    "a key must have 1 to 4096 bytes, and a value may have at most 1048576 bytes";
constexpr const char* why_batch_refused =
    "the batch is too large: it may have at most 1024 conditions and writes, and 4194304 bytes";
static_assert(key_bytes_max == 4096 && value_bytes_max == 1048576);
static_assert(batch_parts_max == 1024 && batch_bytes_max == 4194304);
static_assert(command_bytes_max == 5 * 1024 * 1024);

/// Why no store can execute the batch, whatever it holds; null if there is no reason.
const char* refusal_of_batch(const Command& command) {
  if (command.guards.size() + command.writes.size() > batch_parts_max) {
    return why_batch_refused;
  }
  std::size_t bytes = 0;
  for (const Guard& guard : command.guards) {
    bytes += guard.key.size() + guard.value.size();
    if (!fits(guard.key, guard.value)) {
      return why_refused;
    }
  }
  for (const Write& write : command.writes) {
    bytes += write.key.size() + write.value.size();
    if (!fits(write.key, write.value)) {
      return why_refused;
    }
  }
  return bytes <= batch_bytes_max ? nullptr : why_batch_refused;
}

}  // namespace

const char* refusal_of(const Command& command) {
  if (has_one_key(command.verb)) [[likely]] {
    const bool is_good =
        fits(command.key, {}) && (fits(command.value) || !takes_value(command.verb));
    return is_good ? nullptr : why_refused;
  }
  switch (command.verb) {
    case Verb::ping:
      return nullptr;
    case Verb::scan:
      return scan_of(command) ? nullptr : "a malformed scan";
    case Verb::backup:
      return backup_step_of(command) ? nullptr : "a malformed step of a backup";
    case Verb::batch:
      return refusal_of_batch(command);
    case Verb::read_group:
    case Verb::write_group:
      return "only a replica's host groups commands";
    default:
      return bytes_of(command) <= command_bytes_max
                 ? nullptr
                 : "the command is too long: it may have at most 5 MiB";
  }
}

Store::Store(std::uint64_t hash_seed) : table_{hash_seed} {}

Store::~Store() {
  lose_views();
}

// --- commits -------------------------------------------------------------------------------------

Basis Store::basis(const Stamp& stamp) const {
  if (clock_) {
    return basis_at(clock_(), stamp);
  }
  if (!has(stamp.feature_level, Feature::kept_time) || stamp.now_ms == 0) {
    return basis_at(stamp.now_ms, stamp);
  }
  const bool is_too_old = stamp.now_ms + stamp_age_ms_max < time_ms_;
  return basis_at(is_too_old ? Stamp::time_unknown : StoreTime{stamp.now_ms, stamp.ahead_ms},
                  stamp);
}

Basis Store::basis_at(StoreTime time, const Stamp& stamp) const {
  const std::uint64_t now_ms = time.now_ms();
  return {.now_ms = now_ms == Stamp::time_unknown ? now_ms : std::max(now_ms, time_ms_),
          .revision = revision_,
          .used_bytes = clock_ ? used_bytes() + used_elsewhere_ : used_bytes(stamp.feature_level),
          .memory_max = clock_ ? memory_max_ : stamp.memory_max,
          .has_reservations = totals_.reservations > 0,
          .is_all_reserved = is_all_reserved_,
          .feature_level = clock_ ? newest_feature_level : stamp.feature_level,
          .skipped = skipped_,
          .ahead_ms = time.ahead_ms()};
}

void Store::carry_out(const Changes& changes) {
  record(changes);
  commit(changes);
  sweep_after(changes);
  if (changes.settles_time) {  // so the next list is usually a read
    sweep(swept_at_once_max);
  }
}

void Store::record(const Changes& changes) {
  if (recorder_) {
    recorder_->add(changes, *this);
  }
}

void Store::take_changes(std::vector<ChangeBatch>& out, ChangeOrder order) {
  if (!recorder_) {
    recorder_ = std::make_shared<ChangeRecorder>(order, revision_);
    // A snapshot may have brought reservations. The host must hold back writes for those too.
    table_.visit_while(databases, [this](ByteView key, ByteView stored) {
      if (const KeyParts parts = parts_of(key); parts.space == KeySpace::reservation) {
        record_reservation(parts.name, item_of(stored).value, ends_ms_of(stored));
      }
      return totals_.reservations > 0;
    });
  }
  const std::size_t batches = out.size();
  recorder_->take(out);
  if (out.size() > batches) {
    out.back().skipped = skipped_;
  }
}

void Store::commit(const Changes& changes, const Observer& observer) {
  const Changing changing{*this};
  observer_ = observer ? &observer : nullptr;
  time_ms_ = std::max(time_ms_, changes.now_ms);
  // In phase 3, the store that planned these changes has entered the epoch for all.
  awaits_epoch_ = awaits_epoch_ && changes.revision <= revision_;
  raise_revision_to(changes.revision);
  if (changes.erases_expired) {
    erase_expired(changes);
  }
  if (changes.flushed != 0) {
    flush(changes.flushed, changes.revision);
  }
  for (const Changes::Write& change : changes.writes) {
    if (change.stored) {
      write(table_.hashed(change.key), *change.stored, change.revision);
    } else if (!remove(table_.hashed(change.key), change.revision)) {
      erasures_.add(table_.hashed(change.key).hash,
                    change.revision);  // it came and went in between
    }
  }
  observer_ = nullptr;
}

// --- single keys ---------------------------------------------------------------------------------

[[gnu::flatten]] std::optional<ByteView> Store::get(const HashedKey& key) const {
  const EntryTable::Entry entry = table_.find(key);
  if (!entry.exists()) {
    return std::nullopt;
  }
  return entry.value();
}

[[gnu::flatten]] Found Store::find(ByteView key) {
  return find_hashed(table_.hashed(key));
}

[[gnu::flatten]] Found Store::find_hashed(const HashedKey& key) const {
  const EntryTable::Entry entry = table_.find(key);
  if (!entry.exists()) {
    return {.stored = std::nullopt, .revision = erasures_.latest(key.hash)};
  }
  return {.stored = entry.value(), .revision = entry.revision()};
}

void Store::put(const HashedKey& key, ByteView value) {
  check_argument(fits(key.key, value),
                 "Store::put: a key has 1 to 4,096 bytes, and a value up to 1 MiB");
  write_alone(key, value, next_revision());
}

Status Store::erase(ByteView key) {
  const Revision revision = next_revision();
  if (!remove(table_.hashed(key), revision)) {
    return Status::not_found;
  }
  if (recorder_) {
    recorder_->add_erase(key, revision);
  }
  return Status::ok;
}

Status Store::compare_and_set(ByteView key, ByteView expected, ByteView value) {
  const HashedKey found = table_.hashed(key);
  const std::optional<ByteView> old = get(found);
  if (!old || !matches(*old, expected)) {
    return old ? Status::conflict : Status::not_found;
  }
  put(found, value);
  return Status::ok;
}

/// Writes one entry outside of a commit().
void Store::write_alone(const HashedKey& key, ByteView value, Revision revision) {
  if (recorder_) {
    const std::uint64_t now_ms = expiry_.empty() ? 0 : basis().now_ms;
    if (has_expired(now_ms) && item_of(get(key).value_or("")).is_over(now_ms)) {
      recorder_->add_expiry(key.key, revision);
    }
    recorder_->add_put(key.key, value, revision);
  }
  write(key, value, revision);
}

void Store::write(const HashedKey& key, ByteView value, Revision revision) {
  const Changing changing{*this};
  changing.save(key);
  digest(key, value, revision);
  work_ += work_of_a_write + value.size() / 8;
  const EntryTable::Entry entry = table_.find(key);
  if (!entry.exists()) {
    table_.insert(entry, key, value, revision);
    count_added(key, value);
    erasures_.thaw(key.hash);
    return;
  }
  const ByteView old = entry.value();
  std::uint32_t old_pages = 0;
  if (observer_ != nullptr ||
      ((has_head(old) || has_head(value)) && !counts_alike(key.key, old, value))) [[unlikely]] {
    old_pages = item_of(old).pages;
    count_removed(key, old);
    count_added(key, value);
  } else if (value.size() != old.size()) {
    (is_of_scripts(key.key) ? totals_.script_bytes : totals_.used_bytes) +=
        std::uint64_t{value.size()} - old.size();
  }
  table_.overwrite(entry, value, revision);
  if (old_pages > 0) [[unlikely]] {
    remove_pages(key.key, item_of(value).pages, old_pages, revision);
  }
}

/// As write(), for a long string that exists. Returns what is stored now.
ByteView Store::edit(const HashedKey& key, ByteView head, const Splice& splice, Revision revision) {
  const Changing changing{*this};
  changing.save(key);
  const EntryTable::Entry entry = table_.find(key);
  check(entry.exists());
  count_removed(key, entry.value());
  table_.edit(entry, {item_of(entry.value()).value, head, splice}, revision);
  const ByteView value = entry.value();
  count_added(key, value);
  digest_edit(key, head, splice, value, revision);
  work_ += work_of_a_write + value.size() / 8;
  return value;
}

bool Store::remove(const HashedKey& key, Revision revision) {
  const EntryTable::Entry entry = table_.find(key);
  if (!entry.exists()) {
    return false;
  }
  const Changing changing{*this};
  changing.save(key);
  const std::uint32_t pages = item_of(entry.value()).pages;
  count_erasure(key, entry.value(), revision);
  table_.erase(entry);
  remove_pages(key.key, 0, pages, revision);
  return true;
}

void Store::remove_pages(ByteView key, std::uint32_t from, std::uint32_t to, Revision revision) {
  for (std::uint32_t page = from; page < to; ++page) {
    remove(table_.hashed(page_key(key, page)), revision);
  }
}

/// The digest is a sum, because a flush meets the entries in an order that depends on the store's
/// history.
[[gnu::always_inline]] inline void Store::digest(const HashedKey& key,
                                                 std::optional<ByteView> value, Revision revision) {
  if (digest_) {
    const std::uint64_t seed = hash_step(key.hash, revision);
    *digest_ += value ? hash_of(*value, seed) : seed;
  }
}

/// `value` is what the edit has left.
void Store::digest_edit(const HashedKey& key, ByteView head, const Splice& splice, ByteView value,
                        Revision revision) {
  if (!digest_ || digests_whole_edits_) {
    return digest(key, value, revision);
  }
  const std::uint64_t sizes = hash_step(hash_step(key.hash, value.size()), splice.offset);
  *digest_ += hash_of(splice.bytes, hash_of(head, hash_step(sizes, revision)));
}

// --- totals and flushes --------------------------------------------------------------------------

/// `step` is 1, or -1 modulo the range of its type.
[[gnu::always_inline]] inline void Store::add_to_totals(ByteView key, ByteView value,
                                                        std::uint64_t step) {
  const bool expires = ends_ms_of(value) != 0;
  const KeyParts parts = parts_of(key);
  entries_ += static_cast<std::size_t>(step);
  entries_of_space_[space_of(key)] += static_cast<std::size_t>(step);
  (is_of_scripts(parts.space) ? totals_.script_bytes : totals_.used_bytes) +=
      step * (entry_overhead_bytes + key.size() + value.size() + (expires ? expiry_bytes : 0));
  if (parts.space == KeySpace::item) {
    totals_.keys[parts.database] += step;
    totals_.expiring[parts.database] += expires ? step : 0;
  }
  totals_.scripts += parts.space == KeySpace::script ? step : 0;
  totals_.reservations += parts.space == KeySpace::reservation ? step : 0;
}

void Store::count_added(const HashedKey& key, ByteView value) {
  add_to_totals(key.key, value, 1);
  const std::uint64_t ends_ms = ends_ms_of(value);
  const KeyParts parts = parts_of(key.key);
  if (parts.space == KeySpace::reservation) [[unlikely]] {
    is_all_reserved_ = is_all_reserved_ || parts.name.empty();
    record_reservation(parts.name, item_of(value).value, ends_ms);
  }
  if (ends_ms != 0) {
    expiry_.add({ends_ms, key.hash, space_of(key.key), parts.space == KeySpace::item});
  }
  if (observer_ != nullptr) {
    (*observer_)(key.key, value, true);
  }
}

void Store::count_removed(const HashedKey& key, ByteView value) {
  add_to_totals(key.key, value, ~std::uint64_t{0});
  const std::uint64_t ends_ms = ends_ms_of(value);
  const KeyParts parts = parts_of(key.key);
  if (parts.space == KeySpace::reservation) [[unlikely]] {
    is_all_reserved_ = is_all_reserved_ && !parts.name.empty();
    record_reservation(parts.name, item_of(value).value, 0);
  }
  if (ends_ms != 0) {
    expiry_.remove({ends_ms, key.hash, space_of(key.key), parts.space == KeySpace::item});
  }
  if (observer_ != nullptr) {
    (*observer_)(key.key, value, false);
  }
}

void Store::count_erasure(const HashedKey& key, ByteView value, Revision revision) {
  count_removed(key, value);
  erasures_.add(key.hash, revision);
  digest(key, std::nullopt, revision);
}

/// `ends_ms` is 0 if the reservation ends now.
void Store::record_reservation(ByteView owner, ByteView holder, std::uint64_t ends_ms) {
  if (recorder_) {
    recorder_->add_reservation({.key = Bytes{owner},
                                .holder = hash_of(holder),
                                .lives_ms = ends_ms - std::min(ends_ms, time_ms_)});
  }
}

void Store::flush(std::uint32_t spaces, Revision revision) {
  std::uint64_t doomed = (spaces & all_scripts) != 0 ? totals_.scripts : 0;
  for (unsigned database = 0; database < databases; ++database) {
    doomed += (spaces >> database & 1) * totals_.keys[database];
  }
  if (doomed == 0) {
    return;
  }
  const Changing changing{*this};
  const EntryTable::Choice goes = [&](const EntryTable::Entry& entry) {
    if (!is_flushed(entry.key(), spaces)) {
      return false;
    }
    const HashedKey key = table_.hashed(entry.key());
    changing.save(key);
    count_erasure(key, entry.value(), revision);
    return true;
  };
  for (unsigned space = 0; space < key_spaces; ++space) {
    // The last space has the scripts, and the reservations of all databases.
    if ((spaces >> space & 1) != 0 || (space == databases && totals_.reservations > 0)) {
      table_.erase_if(space, goes);
    }
  }
}

void Store::clear() {
  lose_views();
  table_.clear();
  entries_ = 0;
  time_ms_ = 0;
  revision_ = oldest_revision;
  awaits_epoch_ = false;
  skipped_ = {};
  backup_ = {};
  totals_ = {};
  entries_of_space_ = {};
  is_all_reserved_ = false;
  expiry_ = {};
  erasures_ = {};
  recorder_.reset();
}

std::size_t Store::size() const {
  return static_cast<std::size_t>(totals_.items());
}

Totals Store::totals() {
  Totals totals = totals_;
  totals.memory_bytes = memory_bytes();
  return totals;
}

}  // namespace kv
