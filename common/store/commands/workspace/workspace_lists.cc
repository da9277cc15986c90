// How a Workspace lists and counts the keys of a database.
#include "common/core/varint.h"
#include "common/store/commands/glob.h"
#include "common/store/commands/workspace.h"

namespace kv::commands {
namespace {

bool is_item_of(ByteView key, unsigned database) {
  const KeyParts parts = parts_of(key);
  return parts.space == KeySpace::item && parts.database == database;
}

}  // namespace

/// A list leaves out expired items without naming them, and no client may see them later. At the
/// first feature level, or for all databases, they are all erased. Otherwise it is enough that the
/// store's time passes their end.
Listing Workspace::list_stored(Scan scan) {
  const std::uint64_t latest_ms = basis_.now_ms != Stamp::time_unknown ? basis_.now_ms : UINT64_MAX;
  const bool erases = !has(basis_.feature_level, Feature::lists_by_database) ||
                      scan.database == Scan::every_database;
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
  const auto is_wanted = [&scan](const PendingWrite* own) {
    return own->content.exists && scan.wants(own->content.bytes);
  };
  for (ByteView rest = listing_.keys; const std::optional<ByteView> key = read_string(rest);) {
    const PendingWrite* const own = entries_.find(item_key(database_, *key, key_buffer_));
    if (own == nullptr || is_wanted(own)) {
      page.keys.push_back(*key);
    }
  }
  budget_->spend(page.keys.size() + work_of_a_key * entries_.size());
  for (const auto& [key, entry] : entries_.by_key()) {
    if (scan.from == 0 && scan.keys_max > 0 && is_item_of(key, database_) && is_wanted(entry) &&
        matches_glob(scan.pattern, parts_of(key).name, *budget_) && !was_listed(scan, key)) {
      page.keys.push_back(parts_of(key).name);
    }
  }
  return page;
}

std::uint64_t Workspace::size() {
  std::uint64_t count = list({.keys_max = 0}).items;
  for (const auto& [key, entry] : entries_.by_key()) {
    if (is_item_of(key, database_)) {
      count += entry->content.exists ? 1 : 0;
      count -= was_listed({}, key) ? 1 : 0;
    }
  }
  return count;
}

}  // namespace kv::commands
