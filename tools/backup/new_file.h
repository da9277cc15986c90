// A file that gets its name only when it is whole and synced, and never replaces another one.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "common/core/bytes.h"
#include "common/core/result.h"
#include "common/os/process/descriptor.h"

namespace kv::backup {

/// Only its owner may read it. Until publish() it has no name, so even kill -9 leaves nothing. On a
/// file system that can't do that, it is PATH.unfinished-XXXXXX meanwhile.
class NewFile {
 public:
  /// Fails if `path` exists, or if its directory can't be written.
  static Result<NewFile> create(const std::string& path);
  NewFile(NewFile&& other) noexcept;
  NewFile& operator=(NewFile&&) = delete;
  ~NewFile();

  Result<> append(ByteView bytes);
  /// As wire::ReadBytes.
  Result<Bytes> read(std::uint64_t offset, std::size_t count) const;
  /// Syncs the file and gives it its name.
  Result<> publish();

 private:
  NewFile(std::string path, std::string temporary, host::Descriptor descriptor);
  bool take_name();

  std::string path_;
  std::string temporary_;  // empty: it has no such name
  host::Descriptor descriptor_;
  std::uint64_t unsynced_bytes_ = 0;
};

}  // namespace kv::backup
