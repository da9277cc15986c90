// How the store lists and counts its keys: scan.h.
#include <algorithm>

#include <boost/sort/pdqsort/pdqsort.hpp>

#include "common/core/check.h"
#include "common/core/varint.h"
#include "common/store/commands/glob.h"
#include "common/store/store.h"

namespace kv {
namespace {

/// To look at an entry; see Budget::spend().
constexpr std::size_t work_of_an_entry = 4;
/// To hash and sort one, or to find one by its hash.
constexpr std::size_t work_of_hashing = 16;
/// For any page or count, besides the entries that it shows.
constexpr std::size_t work_of_a_page = work_of_hashing * subtable_items_max;
/// From a hash to its position in a scan.
constexpr unsigned position_shift = 64 - scan_position_bits;

/// A page of Scan::matching_keys passes so many positions, unless they have too many entries.
constexpr std::uint64_t matching_positions_min = (scan_position_mask + 1) / 256;
constexpr std::size_t matching_entries_max = 1 << 20;

/// The key that the scan shows for this entry; nothing if it shows none.
std::optional<ByteView> shown_key(const Scan& scan, ByteView key, ByteView stored) {
  const KeyParts parts = parts_of(key);
  const bool is_any = scan.database == Scan::every_database;
  if (parts.space != KeySpace::item || (!is_any && parts.database != scan.database) ||
      !scan.wants(stored)) {
    return std::nullopt;
  }
  return is_any ? key : parts.name;
}

/// Entries in the order of their positions. Sorting plain numbers is several times faster than
/// sorting the entries, so each number holds a position and the entry's index.
class OrderedEntries {
 public:
  struct Entry {
    std::uint64_t position;
    ByteView key;
    ByteView stored;
  };

  void clear() { entries_.clear(); }
  void add(const Entry& entry) { entries_.push_back(entry); }
  /// Calls `visit` for each entry, and returns false as soon as `visit` does. Entries with the same
  /// position come in the order of their keys.
  bool visit_while(const auto& visit) {
    check(entries_.size() <= index_mask);
    order_.resize(entries_.size());
    for (std::size_t i = 0; i < entries_.size(); ++i) {
      order_[i] = entries_[i].position << position_shift | i;
    }
    boost::sort::pdqsort_branchless(order_.begin(), order_.end());
    const auto position_in = [](std::uint64_t number) { return number >> position_shift; };
    if (std::ranges::adjacent_find(order_, {}, position_in) != order_.end()) [[unlikely]] {
      std::ranges::sort(order_, {}, [this](std::uint64_t number) {
        return std::pair{entry_of(number).position, entry_of(number).key};
      });
    }
    return std::ranges::all_of(order_,
                               [&](std::uint64_t number) { return visit(entry_of(number)); });
  }

 private:
  static constexpr std::uint64_t index_mask = (std::uint64_t{1} << position_shift) - 1;

  const Entry& entry_of(std::uint64_t number) const { return entries_[number & index_mask]; }

  std::vector<Entry> entries_;
  std::vector<std::uint64_t> order_;
};

}  // namespace

/// The spaces that a list passes.
Store::Spaces Store::spaces_for(FeatureLevel level, const Scan& scan) const {
  const bool passes_all =
      !has(level, Feature::lists_by_database) || scan.database == Scan::every_database;
  Spaces spaces;
  for (unsigned space = 0; space < key_spaces; ++space) {
    if (entries_of_space_[space] > 0 && (passes_all || space == scan.database)) {
      spaces.push_back(space);
    }
  }
  return spaces;
}

void Store::list_at(FeatureLevel level, const Scan& scan, commands::Budget& budget,
                    Listing& listing) const {
  if (scan.keys_max == 0) {
    listing.items += count_items(level, scan, budget);
  }
  if (scan.which == Scan::Which::due) {
    list_expired(scan, listing.keys);
  } else if (scan.keys_max == Scan::every_key) {
    list_all(spaces_for(level, scan), scan, budget, listing.keys);
  } else if (scan.keys_max != 0) {
    list_page(spaces_for(level, scan), scan, budget, listing);
  } else {
    listing.next = 0;
    budget.spend(work_of_a_page);
  }
}

std::uint64_t Store::count_items(FeatureLevel level, const Scan& scan,
                                 commands::Budget& budget) const {
  const bool is_any = scan.database == Scan::every_database;
  std::uint64_t items = is_any ? totals_.items() : totals_.keys[scan.database];
  if (scan.which != Scan::Which::alive || !has_expired(scan.now_ms)) {
    return items;
  }
  for (const unsigned space : spaces_for(level, scan)) {
    expiry_.of(space).visit_while([&](const ExpiryIndex::End& end) {
      if (end.ms > scan.now_ms || !budget.spend(work_of_hashing)) {
        return false;
      }
      items -= end.is_item && (is_any || space == scan.database) ? 1 : 0;
      return true;
    });
  }
  return items;
}

void Store::list_expired(const Scan& scan, Bytes& page) const {
  const std::uint64_t until_ms = scan.now_ms - std::min(scan.now_ms, scan.overdue_ms);
  std::vector<ExpiryIndex::End> due;
  for (unsigned space = 0; space < key_spaces; ++space) {
    const std::size_t before = due.size();
    expiry_.of(space).visit_while([&](const ExpiryIndex::End& end) {
      if (end.ms > until_ms || due.size() - before == scan.keys_max) {
        return false;
      }
      due.push_back(end);
      return true;
    });
  }
  std::ranges::sort(due);
  for (std::size_t i = 0; i < due.size() && i < scan.keys_max && page.size() < scan_page_bytes_max;
       ++i) {
    write_string(page, key_of(due[i]));
  }
}

void Store::list_all(const Spaces& spaces, const Scan& scan, commands::Budget& budget,
                     Bytes& page) const {
  for (const unsigned space : spaces) {
    table_.visit_while(space, [&](ByteView own, ByteView stored) {
      if (budget.is_refused() || !budget.spend(work_of_an_entry)) {
        return false;
      }
      const auto key = shown_key(scan, own, stored);
      if (key && commands::matches_glob(scan.pattern, *key, budget) &&
          budget.read(key->size() + 1)) {
        write_string(page, *key);
      }
      return true;
    });
  }
}

std::uint64_t Store::scan(const Scan& scan, Bytes& page) const {
  commands::Budget budget;
  Listing listing{.keys = std::move(page)};
  list_page(spaces_for(newest_feature_level, scan), scan, budget, listing);
  page = std::move(listing.keys);
  return listing.next;
}

std::pair<std::uint64_t, std::uint64_t> Store::addresses_of(const Scan& scan, std::uint64_t next) {
  const bool is_paged = scan.keys_max != 0 && scan.keys_max != Scan::every_key;
  return {EntryTable::address_of(scan.database, is_paged ? scan.from << position_shift : 0),
          EntryTable::address_of(scan.database, (next << position_shift) - 1)};
}

/// Nothing here may depend on how the entries are divided into subtables, which differs between
/// replicas. Entries with the same position are in the same page.
///
/// Each step sorts the entries of a range of positions, which ends with the narrowest subtable. The
/// first range may end earlier, where the page will very likely be full.
void Store::list_page(const Spaces& spaces, const Scan& scan, commands::Budget& budget,
                      Listing& listing) const {
  Bytes& page = listing.keys;
  std::uint64_t keys_left = std::min<std::uint64_t>(scan.keys_max, scan_keys_max);
  const bool is_matching = scan.keys_max == Scan::matching_keys;
  const std::uint64_t far =
      is_matching ? (scan.from & scan_position_mask) + matching_positions_min : 0;
  std::size_t seen = 0;
  std::uint64_t last_position = UINT64_MAX;
  listing.next = 0;
  const auto add_to_page = [&](const OrderedEntries::Entry& entry) {
    const bool is_full = keys_left == 0 || page.size() >= scan_page_bytes_max ||
                         listing.page_size.has_enough_values() ||
                         seen >= (entry.position < far ? matching_entries_max : scan_entries_max);
    if (std::exchange(last_position, entry.position) != entry.position && is_full) {
      listing.next = entry.position;
      return false;
    }
    ++seen;
    if (const std::optional<ByteView> shown = shown_key(scan, entry.key, entry.stored);
        shown && (!is_matching || commands::matches_glob(scan.pattern, *shown))) {
      write_string(page, *shown);
      keys_left -= keys_left > 0 ? 1 : 0;
      ++listing.page_size.keys;
      if (scan.limits_values) {
        listing.page_size.value_bytes += content_bytes(item_of(entry.stored));
      }
    }
    return true;
  };
  std::size_t entries = 1;
  for (const unsigned space : spaces) {
    entries += entries_of_space_[space];
  }
  std::uint64_t width = (scan_position_mask / entries + 1) * (2 * keys_left + 8);
  OrderedEntries found;
  for (std::uint64_t from = scan.from & scan_position_mask;
       from <= scan_position_mask && scan.keys_max > 0;) {
    std::uint64_t end =
        std::min(from + std::exchange(width, scan_position_mask), scan_position_mask) + 1;
    for (const unsigned space : spaces) {
      end = std::min(end,
                     (table_.last_hash_near(space, from << position_shift) >> position_shift) + 1);
    }
    found.clear();
    for (const unsigned space : spaces) {
      table_.visit_near(space, from << position_shift, [&](ByteView key, ByteView stored) {
        const std::uint64_t position = table_.hashed(key).hash >> position_shift;
        if (position >= from && position < end) {
          found.add({position, key, stored});
        }
        return true;
      });
    }
    if (!found.visit_while(add_to_page)) {
      break;
    }
    from = end;
  }
  budget.spend(work_of_a_page + work_of_hashing * seen);
}

}  // namespace kv
