#include "tools/gateway/read_items.h"

#include <algorithm>
#include <set>
#include <utility>

#include "common/core/varint.h"
#include "common/store/commands/glob.h"

namespace kv::etcd {
namespace {

/// So that a page has keys of several positions.
constexpr std::uint64_t scanned_keys_min = 8;

constexpr const char* why_incomplete = "etcd has not answered each part of a transaction";

bool is_item(ByteView key) {
  return parts_of(key).space == KeySpace::item;
}

bool is_one_page(const Scan& scan) {
  return scan.keys_max != 0 && scan.keys_max != Scan::every_key;
}

void add_name(const Scan& scan, ByteView name, Listing& listing) {
  if (scan.keys_max == 0) {
    ++listing.items;
  } else {
    write_string(listing.keys, name);
  }
}

Compare unchanged_since(KeyRange keys, Compare::Target target, Revision revision) {
  return {std::move(keys), target, Compare::Relation::less, revision + 1};
}

}  // namespace

// --- for a run -----------------------------------------------------------------------------------

void ReadItems::begin_run(Revision absent_shift) {
  absent_shift_ = absent_shift;
  misses_ = false;
  for (auto& [key, entry] : entries_) {
    entry.is_used = false;
  }
  for (auto& [text, list] : lists_) {
    list.is_used = false;
  }
}

/// No key is reserved here. A page is guarded by its item, which each change of a page rewrites.
Found ReadItems::find(ByteView key) {
  const KeyParts parts = parts_of(key);
  if (parts.space == KeySpace::reservation) {
    return {};
  }
  if (parts.space == KeySpace::page) {
    find(parts.name);
  }
  auto known = entries_.find(key);
  Entry& entry = (known != entries_.end() ? known : entries_.emplace(key, Entry{}).first)->second;
  entry.is_used = true;
  misses_ = misses_ || !entry.is_known;
  if (entry.stored) {
    return {*entry.stored, entry.revision};
  }
  return {std::nullopt, parts.space == KeySpace::item ? revision_of_absent(key) : oldest_revision};
}

Revision ReadItems::revision_of_absent(ByteView key) {
  const std::optional<Revision> own = cells_[layout_.cell_of(key)];
  const std::optional<Revision> of_all = cells_[layout_.last_cell()];
  misses_ = misses_ || !own || !of_all;
  return std::max({own.value_or(0), of_all.value_or(0), oldest_revision}) + absent_shift_;
}

void ReadItems::list(const Scan& scan, commands::Budget& budget, Listing& listing) {
  const KeyRange keys =
      layout_.items_of(scan.database, is_one_page(scan) ? scan.from & scan_position_mask : 0);
  List& list = lists_.try_emplace(command_of(scan).value, List{scan, keys, keys}).first->second;
  list.is_used = true;
  misses_ = misses_ || !list.is_known;
  if (!list.is_known || !budget.read(list.listing.keys.size())) {
    return;
  }
  listing.next = list.listing.next;
  listing.items += list.listing.items;
  listing.keys += list.listing.keys;
  for (const Bytes& name : list.doubtful) {
    if (const auto stored = find(item_key(scan.database, name)).stored;
        stored && scan.wants(*stored)) {
      add_name(scan, name, listing);
    }
  }
}

Totals ReadItems::totals() {
  wants_totals_ = true;
  misses_ = misses_ || !totals_;
  return totals_.value_or(Totals{});
}

// --- between runs --------------------------------------------------------------------------------

void ReadItems::want(Txn& txn, Op op, Taker take) {
  if (txn.then.size() < txn_ops_max) {  // the rest comes with the next call
    op.revision = revision_;
    txn.then.push_back(std::move(op));
    takers_.push_back(std::move(take));
  }
}

ReadItems::List* ReadItems::list_without_leases() {
  const auto list =
      std::ranges::find_if(lists_, [](const auto& each) { return each.second.page.has_value(); });
  return list == lists_.end() ? nullptr : &list->second;
}

Txn ReadItems::wanted() {
  if (const List* const list = list_without_leases()) {
    return list->page->wanted();
  }
  Txn txn;
  takers_.clear();
  if (wants_totals_ && !totals_) {
    want_totals(txn);
  }
  for (auto& [text, list] : lists_) {
    const std::uint64_t page =
        std::clamp<std::uint64_t>(list.scan.keys_max + 1, scanned_keys_min, scan_keys_max);
    if (!list.is_known) {
      want(txn,
           {.keys = list.rest,
            .wants = Op::Wants::keys,
            .limit = is_one_page(list.scan) ? page : listed_keys_max},
           [this, &asked = list](OpResult& result) {
             asked.page.emplace(std::move(result), revision_);
             return take_page_if_whole(asked);
           });
    }
  }
  for (auto& [key, unknown] : entries_) {
    if (unknown.is_known || txn.then.size() == txn_ops_max) {
      continue;
    }
    want(txn, {.keys = {layout_.key_of(key)}}, [this, &entry = unknown](OpResult& result) {
      entry.is_known = true;
      for (KeyValue& found : result.found) {
        bytes_ += found.value.size();
        entry.stored = std::move(found.value);
        entry.revision = found.mod_revision;
      }
      return Result<>{};
    });
  }
  for (const auto& [cell, revision] : cells_) {
    if (!revision) {
      want_cell(txn, cell);
    }
  }
  return txn;
}

void ReadItems::want_cell(Txn& txn, const Bytes& cell) {
  want(txn, {.keys = {cell}, .wants = Op::Wants::keys}, [this, &cell](const OpResult& result) {
    cells_[cell] = result.found.empty() ? 0 : result.found.front().mod_revision;
    return Result<>{};
  });
}

void ReadItems::want_totals(Txn& txn) {
  const auto count_into = [&](KeyRange keys, std::uint64_t& count) {
    want(txn, {.keys = std::move(keys), .wants = Op::Wants::count}, [&count](OpResult& result) {
      count = result.count;
      return Result<>{};
    });
  };
  Totals& totals = totals_.emplace();
  for (unsigned database = 0; database < databases; ++database) {
    count_into(layout_.items_of(database), totals.keys[database]);
  }
  count_into(layout_.script_texts(), totals.scripts);
}

Result<> ReadItems::learn(Response response) {
  revision_ = revision_ == 0 ? response.revision : revision_;
  List* const list = list_without_leases();
  if (list != nullptr && !list->page->learn(response.result)) {
    return Error{why_incomplete};
  }
  if (Result<> taken =
          list != nullptr ? take_page_if_whole(*list) : take_results(response.result.results);
      !taken) {
    return taken;
  }
  if (bytes_ > commands::Budget::read_bytes_max) {
    return Error{"one request reads at most 16 MiB: ask for less at once"};
  }
  return {};
}

Result<> ReadItems::take_results(std::vector<OpResult>& results) {
  if (results.size() != takers_.size()) {
    return Error{why_incomplete};
  }
  for (std::size_t i = 0; i < results.size(); ++i) {
    if (Result<> taken = takers_[i](results[i]); !taken) {
      return taken;
    }
  }
  return {};
}

Result<> ReadItems::take_page_if_whole(List& list) {
  if (!list.page->has_all_leases()) {
    return {};
  }
  Result<> taken = take_keys(list, list.page->page());
  list.page.reset();
  return taken;
}

/// A page of a SCAN ends before the last position that was fetched, which may have more keys.
Result<> ReadItems::take_keys(List& list, const OpResult& result) {
  std::vector<std::pair<Layout::ListedItem, std::uint64_t>> items;  // with their leases
  for (const KeyValue& found : result.found) {
    if (const auto item = layout_.item_in(found.key)) {
      items.emplace_back(*item, found.lease);
    }
  }
  const bool is_cut = is_one_page(list.scan) && result.has_more;
  if (is_cut && (items.empty() || items.front().first.position == items.back().first.position)) {
    return Error{"too many keys have the same hash: use a larger COUNT"};
  }
  if (is_cut) {
    list.listing.next = items.back().first.position;
    list.keys.end = layout_.items_of(list.scan.database, list.listing.next).key;
  }
  commands::Budget budget;
  for (const auto& [item, lease] : items) {
    if (!is_cut || item.position != list.listing.next) {
      take_key(list, item.name, lease, budget);
    }
  }
  list.is_known = is_cut || !result.has_more || result.found.empty();
  if (!list.is_known) {
    list.rest.key = result.found.back().key + '\0';
  }
  return budget.is_refused() ? Error{budget.refusal()} : Result<>{};
}

/// A lease tells within one second when its item expires.
void ReadItems::take_key(List& list, ByteView name, std::uint64_t lease, commands::Budget& budget) {
  const std::uint64_t end_ms = end_ms_of(lease).value_or(UINT64_MAX);
  if (!commands::matches_glob(list.scan.pattern, name, budget)) {
    return;
  }
  if (end_ms <= now_ms_) {
    list.has_expired_keys = true;
    return;
  }
  if (list.scan.kind || end_ms - 1000 < now_ms_) {
    list.doubtful.emplace_back(name);
  } else {
    add_name(list.scan, name, list.listing);
  }
  bytes_ += list.scan.keys_max == 0 ? 0 : name.size() + 1;
}

// --- for the commit ------------------------------------------------------------------------------

std::optional<Found> ReadItems::found_before(ByteView key) const {
  const auto known = entries_.find(key);
  if (known == entries_.end() || !known->second.is_used) {
    return std::nullopt;
  }
  return Found{known->second.stored, known->second.revision};
}

void ReadItems::each_item(const std::function<void(ByteView, const Item&)>& visit) const {
  for (const auto& [key, entry] : entries_) {
    if (entry.is_used && entry.stored && is_item(key)) {
      visit(key, item_of(*entry.stored));
    }
  }
}

bool ReadItems::has_missed_an_item() const {
  return std::ranges::any_of(entries_, [](const auto& each) {
    return each.second.is_used && !each.second.stored && is_item(each.first);
  });
}

bool ReadItems::has_listed() const {
  return std::ranges::any_of(lists_, [](const auto& each) { return each.second.is_used; });
}

std::vector<Compare> ReadItems::guards(bool with_cells) const {
  using enum Compare::Target;
  std::vector<Compare> guards;
  std::set<Bytes> cells;
  for (const auto& [key, entry] : entries_) {
    if (entry.is_used && parts_of(key).space != KeySpace::page) {
      guards.push_back({.keys = {layout_.key_of(key)}, .revision = entry.revision});
    }
    if (entry.is_used && with_cells && !entry.stored && is_item(key)) {
      cells.insert({layout_.cell_of(key), layout_.last_cell()});
    }
  }
  for (const Bytes& cell : cells) {
    guards.push_back(unchanged_since({cell}, mod_revision, revision_));
  }
  for (const auto& [text, list] : lists_) {
    if (list.is_used) {
      const bool values_matter = list.scan.kind || list.has_expired_keys;
      guards.push_back(
          unchanged_since(list.keys, values_matter ? mod_revision : create_revision, revision_));
      guards.push_back(unchanged_since(layout_.cells(), mod_revision, revision_));
    }
  }
  return guards;
}

}  // namespace kv::etcd
