#include "common/store/backup/restored_state.h"

#include <algorithm>

#include "common/core/check.h"
#include "common/store/backup/snapshot_chunk.h"
#include "common/store/table/erasures.h"

namespace kv {

Revision restored_revision(const BackupMoment& moment, Revision above) {
  return std::max({moment.revision, epoch_at(moment.time_ms), above}) + 1;
}

void RestoredState::write_store(const OnChunk& on_chunk) const {
  Bytes state;
  write_varint(state, 0);  // the time: a wrong clock of the lost cluster ends here
  write_varint(state, revision);
  Erasures::of_all_keys(revision).encode_to(state);
  Bytes chunk;
  append_store_state(chunk, state);
  append_store_state(chunk, {});
  on_chunk(chunk);

  read_backup([&](ByteView old_chunk) {
    chunk.assign(1, '\0');
    write_varint(chunk, revision);
    const auto copy = [&chunk](ByteView key, ByteView value, Revision /*old*/) {
      write_string(chunk, key);
      write_string(chunk, value);
    };
    check(read_snapshot_chunk(old_chunk, copy, [](ByteView /*state*/) { return true; }));
    on_chunk(chunk);
  });
}

}  // namespace kv
