// The store's part in a backup: BackupSource.
#include "common/core/check.h"
#include "common/core/varint.h"
#include "common/kv/replica.h"
#include "common/store/backup/backup_source.h"
#include "common/store/backup/snapshot_chunk.h"
#include "common/store/store.h"

namespace kv {
namespace {

Bytes with_ends_in_utc(ByteView chunk, StoreTime time) {
  Bytes out;
  const auto add_entry = [&](ByteView key, ByteView value, Revision revision) {
    out += '\0';
    write_varint(out, revision);
    write_string(out, key);
    if (ends_ms_of(value) == 0) {
      return write_string(out, value);
    }
    Item item = item_of(value);
    item.ends_ms = std::max<std::uint64_t>(time.to_utc(item.ends_ms), 1);  // 0 would be never
    write_string(out, stored(item));
  };
  check(read_snapshot_chunk(chunk, add_entry, [&out](ByteView state) {
    append_store_state(out, state);
    return true;
  }));
  return out;
}

}  // namespace

Reply BackupSource::serve(Store& store, const Command& command) {
  const BackupStep step = backup_step_of(command).value_or(BackupStep{});
  check(step.id != 0);
  const std::uint64_t now_ms = command.stamp.now_ms;
  if (now_ms <= Stamp::time_unknown || store.basis(command.stamp).now_ms == Stamp::time_unknown) {
    return Reply::failure(Status::unavailable, FailureReason::time_is_needed);
  }
  if (step.number == 0) {
    return begin(store, step.id, {now_ms, command.stamp.ahead_ms});
  }
  if (step.id != latest_.id) {
    return {.status = Status::not_found,
            .why =
                "the replica no longer has the frozen copy: it restarted, took a peer's snapshot, "
                "or waited too long for the next call"};
  }
  if (step.number == latest_.number + 1 && !is_complete_) {
    is_complete_ = !store.next_snapshot_piece(entries_, snapshot_chunk_bytes_max, snapshot_handle);
    if (ahead_ms_ != 0) {
      entries_ = with_ends_in_utc(entries_, {moment_.time_ms + ahead_ms_, ahead_ms_});
    }
    latest_ = step;
    latest_ms_ = now_ms;
  }
  if (step.number != latest_.number) {
    return {.status = Status::bad_request, .why = "a backup's pieces must be taken in order"};
  }
  return latest_chunk();
}

Reply BackupSource::begin(Store& store, std::uint64_t id, StoreTime time) {
  const std::uint64_t now_ms = time.now_ms();
  if (id == latest_.id) {
    return {.status = Status::bad_request, .why = "this backup has begun already"};
  }
  if (latest_.id != 0 && !is_complete_ && !is_idle_for(backup_yields_after_ms, now_ms)) {
    return {.status = Status::unavailable, .why = "another backup is running at this replica"};
  }
  store.begin_snapshot(snapshot_handle);
  *this = {};
  latest_.id = id;
  latest_ms_ = now_ms;
  ahead_ms_ = time.ahead_ms();
  moment_ = {.time_ms = time.utc_ms(),
             .revision = store.basis().revision,
             .items = store.size(),
             .entries = store.entries()};
  return latest_chunk();
}

Reply BackupSource::latest_chunk() const {
  Reply reply;
  auto write = [&reply](const char* /*name*/, std::uint64_t field) {
    write_varint(reply.value, field);
  };
  BackupMoment::fields(moment_, write);
  reply.value.push_back(is_complete_ ? '\1' : '\0');
  reply.value += entries_;
  return reply;
}

void BackupSource::drop_if_idle(Store& store, std::uint64_t now_ms) {
  if (latest_.id != 0 && now_ms > Stamp::time_unknown && is_idle_for(backup_idle_ms_max, now_ms)) {
    store.end_snapshot(snapshot_handle);
    free_bytes(entries_);
    *this = {};
  }
}

/// A clock that was set back counts too. Otherwise it would keep the copy until it has caught up.
bool BackupSource::is_idle_for(std::uint64_t span_ms, std::uint64_t now_ms) const {
  return now_ms >= latest_ms_ + span_ms || now_ms + backup_idle_ms_max <= latest_ms_;
}

}  // namespace kv
