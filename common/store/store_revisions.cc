// How a store's revisions jump to its epoch (items/epoch.h), and how those of absent keys freeze.
#include <algorithm>

#include "common/store/store.h"

namespace kv {

bool Store::enter_epoch(const Stamp& stamp) {
  if (lacks_epoch(stamp) && stamp.now_ms > Stamp::time_unknown) {
    const Revision least = has(stamp.feature_level, Feature::revision_epochs) ? epoch_min : 0;
    jump_to(std::max(epoch_at(StoreTime{stamp.now_ms, stamp.ahead_ms}.utc_ms()), least));
  }
  return !lacks_epoch(stamp);
}

void Store::jump_to(Revision epoch) {
  skipped_ = {.from = revision_, .to = epoch};
  awaits_epoch_ = false;
  raise_revision_to(epoch);
}

void Store::begin_at(const LocalEpoch& epoch) {
  jump_to(epoch.revision);
  erasures_.set_floor(epoch.revision);
  if (epoch.await_due) {
    await_due_ = epoch.await_due;
    revision_due_ = epoch.revision;
  }
}

void Store::await_revision() {
  revision_due_ = await_due_(revision_);
}

void Store::on_planned_revision(Revision revision) {
  if (awaits_epoch_ ? revision > revision_ : revision_ < epoch_min && revision >= epoch_min) {
    jump_to(revision);
  }
  skipped_.leave_out(revision);
  raise_revision_to(revision);
}

Revision Store::freeze_revision(ByteView key) {
  const Changing changing{*this};
  return erasures_.freeze(table_.hashed(key).hash, key);
}

void Store::thaw_revisions(const std::function<bool(ByteView)>& is_due) {
  const Changing changing{*this};
  erasures_.thaw_if(is_due);
}

}  // namespace kv
