#include "common/store/backup/restored_state.h"

#include <algorithm>

#include "common/core/check.h"
#include "common/store/backup/snapshot_piece.h"
#include "common/store/table/erasures.h"

namespace kv {

Revision restored_revision(const BackupMoment& moment, Revision above) {
  return std::max({moment.revision, epoch_at(moment.time_ms), above}) + 1;
}

void RestoredState::write_store(const OnPiece& on_piece) const {
  Bytes state;
  write_varint(state, 0);  // the time: a wrong clock of the lost cluster ends here
  write_varint(state, revision);
  Erasures::of_all_keys(revision).encode_to(state);
  Bytes piece;
  append_store_state(piece, state);
  append_store_state(piece, {});
  on_piece(piece);

  read_backup([&](ByteView old_piece) {
    piece.assign(1, '\0');
    write_varint(piece, revision);
    const auto copy = [&piece](ByteView key, ByteView value, Revision /*old*/) {
      write_string(piece, key);
      write_string(piece, value);
    };
    check(read_snapshot_piece(old_piece, copy, [](ByteView /*state*/) { return true; }));
    on_piece(piece);
  });
}

}  // namespace kv
