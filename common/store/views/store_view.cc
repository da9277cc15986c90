#include "common/store/views/store_view.h"

#include <algorithm>
#include <set>
#include <utility>

#include "common/core/varint.h"
#include "common/store/commands/glob.h"
#include "common/store/store.h"

namespace kv {
namespace {

/// To compare an entry that has changed with its old content; see Budget::spend().
constexpr std::size_t work_of_a_changed_entry = 32;

void remove_keys(Bytes& keys, const std::set<ByteView>& unwanted) {
  const Bytes all = std::exchange(keys, {});
  for (ByteView rest = all; const std::optional<ByteView> key = read_string(rest);) {
    if (!unwanted.contains(*key)) {
      write_string(keys, *key);
    }
  }
}

}  // namespace

StoreView::StoreView(std::shared_ptr<UndoLog> log, const Facts& facts)
    : log_(std::move(log)), facts_(facts) {
  const MutexLock lock{log_->mutex};
  moment_ = log_->open();
}

StoreView::~StoreView() {
  const MutexLock lock{log_->mutex};
  log_->close(moment_);
}

std::optional<StoreView::Entry> StoreView::find(ByteView key) const {
  std::optional<Entry> entry;
  visit(key, [&entry](const Found& found) {
    entry = Entry{std::optional<Bytes>{found.stored}, found.revision};
  });
  return entry;
}

void StoreView::visit(ByteView key, const std::function<void(const Found&)>& on_found) const {
  const MutexLock lock{log_->mutex};
  if (Store* const store = log_->store_for(moment_)) {
    const std::optional<Found> old = log_->find({store->address_of_key(key), key}, moment_);
    on_found(old ? *old : store->find(key));
  }
}

/// Lists the store as it is now, and takes back what has changed.
bool StoreView::list(const Scan& scan, commands::Budget& budget, Listing& listing) const {
  const MutexLock lock{log_->mutex};
  Store* const store = log_->store_for(moment_);
  if (store == nullptr) {
    return false;
  }
  store->list_at(facts_.basis.feature_level, scan, budget, listing);
  std::set<ByteView> new_keys;
  const auto take_back = [&](ByteView key, const Found& old) {
    const KeyParts parts = parts_of(key);
    const std::optional<ByteView> stored = store->get(key);
    const bool was_shown = old.stored && scan.wants(*old.stored);
    if (parts.space == KeySpace::item && was_shown != (stored && scan.wants(*stored))) {
      if (scan.keys_max == 0) {
        listing.items = was_shown ? listing.items + 1 : listing.items - 1;
      } else if (!was_shown) {
        new_keys.insert(parts.name);
      } else if (scan.keys_max != Scan::every_key ||
                 commands::matches_glob(scan.pattern, parts.name, budget)) {
        write_string(listing.keys, parts.name);
      }
    }
    return budget.spend(work_of_a_changed_entry);
  };
  log_->each_changed(Store::addresses_of(scan, listing.next), moment_, take_back);
  if (!new_keys.empty()) {
    remove_keys(listing.keys, new_keys);
  }
  return true;
}

void StoreView::set_undecided(std::vector<std::string> owners) {
  undecided_ = std::move(owners);
  std::ranges::sort(undecided_);
  facts_.settled_ms = 0;
  facts_.first_unsettled_end_ms = facts_.first_end_ms;
}

bool StoreView::is_undecided(ByteView owner) const {
  return !undecided_.empty() && (owner.empty() || undecided_.front().empty() ||
                                 std::ranges::binary_search(undecided_, owner));
}

}  // namespace kv
