// How the store lists and counts its keys: scan.h.
#include <algorithm>
#include <tuple>

#include "common/core/varint.h"
#include "common/store/commands/glob.h"
#include "common/store/store.h"

namespace kv {
namespace {

/// To look at an entry; see Budget::spend().
constexpr std::size_t work_of_an_entry = 4;
/// To hash and sort one, or to find one by its hash.
constexpr std::size_t work_of_a_place = 16;
/// From a hash to its place in a scan.
constexpr unsigned place_shift = 64 - scan_place_bits;

/// A page of Scan::matching_keys passes so many places, unless they have too many entries.
constexpr std::uint64_t matching_places_min = (scan_place_mask + 1) / 256;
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

}  // namespace

/// The spaces that a list passes.
Store::Spaces Store::spaces_for(FeatureLevel level, const Scan& scan) const {
  const bool passes_all = level == first_feature_level || scan.database == Scan::every_database;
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
  const Spaces spaces = spaces_for(level, scan);
  if (scan.keys_most == 0) {
    listing.items += count_items(spaces, scan, budget);
  }
  if (scan.which == Scan::Which::due) {
    list_expired(scan, listing.keys);
  } else if (scan.keys_most == Scan::every_key) {
    list_all(spaces, scan, budget, listing.keys);
  } else {
    listing.next = list_page(spaces, scan, budget, listing.keys);
  }
}

std::uint64_t Store::count_items(const Spaces& spaces, const Scan& scan,
                                 commands::Budget& budget) const {
  const bool is_any = scan.database == Scan::every_database;
  std::uint64_t items = is_any ? totals_.items() : totals_.keys[scan.database];
  if (scan.which != Scan::Which::alive) {
    return items;
  }
  for (const unsigned space : spaces) {
    expiry_.of(space).visit_while([&](const ExpiryIndex::End& end) {
      if (end.ms > scan.now_ms || !budget.spend(work_of_a_place)) {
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
      if (end.ms > until_ms || due.size() - before == scan.keys_most) {
        return false;
      }
      due.push_back(end);
      return true;
    });
  }
  std::ranges::sort(due);
  for (std::size_t i = 0; i < due.size() && i < scan.keys_most && page.size() < scan_page_bytes_max;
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
  return list_page(spaces_for(newest_feature_level, scan), scan, budget, page);
}

std::pair<std::uint64_t, std::uint64_t> Store::addresses_of(const Scan& scan, std::uint64_t next) {
  const bool is_paged = scan.keys_most != 0 && scan.keys_most != Scan::every_key;
  return {EntryTable::address_of(scan.database, is_paged ? scan.from << place_shift : 0),
          EntryTable::address_of(scan.database, (next << place_shift) - 1)};
}

/// Nothing here may depend on how the entries are divided into subtables, which differs between
/// replicas. Entries with the same place are in the same page.
std::uint64_t Store::list_page(const Spaces& spaces, const Scan& scan, commands::Budget& budget,
                               Bytes& page) const {
  std::uint64_t room = std::min<std::uint64_t>(scan.keys_most, scan_keys_max);
  const bool is_matching = scan.keys_most == Scan::matching_keys;
  const std::uint64_t far = is_matching ? (scan.from & scan_place_mask) + matching_places_min : 0;
  std::size_t seen = 0;
  std::vector<std::tuple<std::uint64_t, ByteView, ByteView>> found;
  for (std::uint64_t from = scan.from & scan_place_mask;
       from <= scan_place_mask && scan.keys_most > 0;) {
    std::uint64_t last_hash = UINT64_MAX;  // one step goes to the end of the narrowest subtable
    for (const unsigned space : spaces) {
      last_hash = std::min(last_hash, table_.last_hash_near(space, from << place_shift));
    }
    const std::uint64_t end = (last_hash >> place_shift) + 1;
    found.clear();
    for (const unsigned space : spaces) {
      table_.visit_near(space, from << place_shift, [&](ByteView key, ByteView stored) {
        const std::uint64_t place = table_.hashed(key).hash >> place_shift;
        if (place >= from && place < end) {
          found.emplace_back(place, key, stored);
        }
        return true;
      });
    }
    std::ranges::sort(found);
    std::uint64_t before = UINT64_MAX;
    for (const auto& [place, key, stored] : found) {
      const bool is_over = room == 0 || page.size() >= scan_page_bytes_max ||
                           seen >= (place < far ? matching_entries_max : scan_entries_max);
      if (std::exchange(before, place) != place && is_over) {
        budget.spend(work_of_a_place * (seen + subtable_items_max));
        return place;
      }
      ++seen;
      if (const std::optional<ByteView> shown = shown_key(scan, key, stored);
          shown && (!is_matching || commands::matches_glob(scan.pattern, *shown))) {
        write_string(page, *shown);
        room -= room > 0 ? 1 : 0;
      }
    }
    from = end;
  }
  budget.spend(work_of_a_place * (seen + subtable_items_max));
  return 0;
}

}  // namespace kv
