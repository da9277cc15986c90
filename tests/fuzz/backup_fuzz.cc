// A backup file. Random bytes are refused or read, within the limits. What a file with good
// checksums passes on, a store restores.
//
// Input: a file, and also the body of a chunk.
#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "common/core/check.h"
#include "common/storage/backup_format.h"
#include "common/store/store.h"

namespace kv::wire {
namespace {

void restore_file(ByteView file) {
  const auto read = [file](std::uint64_t offset, std::size_t count) -> Result<Bytes> {
    check(count <= backup_body_bytes_max + sizeof(std::uint64_t));
    return Bytes{file.substr(std::min<std::size_t>(offset, file.size()), count)};
  };
  const RestoredState state{.read_backup = [&read](const OnChunk& on_chunk) {
    static_cast<void>(read_backup(read, on_chunk));
  }};
  Store store;
  state.write_store([&store](ByteView chunk) { check(store.restore_chunk(chunk)); });
}

}  // namespace
}  // namespace kv::wire

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* bytes, std::size_t size) {
  const kv::ByteView view{reinterpret_cast<const char*>(bytes), size};
  kv::wire::restore_file(view);
  kv::wire::BackupWriter writer;
  kv::Bytes file = writer.head({});
  file += writer.chunk(view);
  kv::wire::restore_file(file + writer.end());
  return 0;
}
