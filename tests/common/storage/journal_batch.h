// Builds a journal's segment in memory, batch by batch.
#pragma once

#include <span>

#include "common/storage/journal_format.h"

namespace kv::wire {

inline void append_journal_batch(Bytes& out, JournalPosition& position,
                                 std::span<const Bytes> records) {
  const std::size_t begin = out.size();
  out.resize(begin + journal_batch_bytes(records));
  write_journal_batch(out.data() + begin, position, records);
}

}  // namespace kv::wire
