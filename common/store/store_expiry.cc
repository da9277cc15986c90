// How the store erases expired items.
#include <algorithm>

#include "common/core/check.h"
#include "common/store/store.h"

namespace kv {

ByteView Store::key_of(const ExpiryIndex::End& end) const {
  const EntryTable::Entry entry = table_.find_if(end.space, end.hash, [&end](const auto& each) {
    return item_of(each.value()).ends_ms == end.ms;
  });
  check(entry.exists());
  return entry.key();
}

void Store::sweep(std::size_t items_max) {
  for (; items_max > 0 && has_expired(time_ms_); --items_max) {
    const Bytes key{key_of(expiry_.first())};
    remove(table_.hashed(key), ++revision_);
    if (recorder_) {
      recorder_->add_expiry(key, revision_);
    }
  }
}

void Store::erase_expired(const Changes& changes) {
  while (has_expired(changes.now_ms)) {
    const Bytes key{key_of(expiry_.first())};
    remove(table_.hashed(key), changes.revision);
    // record() has told what became of the other keys.
    if (recorder_ && !is_flushed(key, changes.flushed) &&
        !std::ranges::binary_search(changes.writes, key, {}, &Changes::Write::key)) {
      recorder_->add_expiry(key, changes.revision);
    }
  }
}

}  // namespace kv
