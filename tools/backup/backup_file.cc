#include "tools/backup/backup_file.h"

#include <fmt/chrono.h>

#include <ctime>
#include <filesystem>
#include <memory>
#include <optional>
#include <system_error>

#include "common/os/disk/disk.h"
#include "tools/remote/cluster_view.h"

namespace kv::backup {
namespace {

Result<> append_chunks(const FrozenStore& store, wire::BackupWriter& writer, NewFile& file) {
  for (std::uint64_t number = 1;; ++number) {
    const Result<Bytes> reply = store.take(number);
    if (!reply) {
      return reply.error();
    }
    const std::optional<BackupChunk> chunk = backup_chunk_of(*reply);
    if (!chunk || chunk->moment != store.head.moment ||
        chunk->entries.size() > wire::backup_body_bytes_max) {
      return Error{"the replica sent a chunk that does not belong to this backup"};
    }
    if (!chunk->entries.empty()) {
      if (Result<> written = file.append(writer.chunk(chunk->entries)); !written) {
        return written;
      }
    }
    if (chunk->is_last) {
      return {};
    }
  }
}

}  // namespace

Result<wire::BackupSummary> write_backup(const FrozenStore& store, NewFile& file) {
  wire::BackupWriter writer;
  Result<> written = file.append(writer.head(store.head));
  written = written ? append_chunks(store, writer, file) : written;
  written = written ? file.append(writer.end()) : written;
  if (!written) {
    return written.error();
  }
  Result<wire::BackupSummary> summary =
      wire::read_backup(std::bind_front(&NewFile::read, &file), [](ByteView /*chunk*/) {});
  if (!summary) {
    return Error{"the new file " + summary.error().message, summary.error().code};
  }
  if (const Result<> published = file.publish(); !published) {
    return published.error();
  }
  return summary;
}

Result<wire::BackupSummary> read_backup_file(const std::string& path, const OnChunk& on_chunk) {
  std::error_code error;
  if (!std::filesystem::is_regular_file(path, error) && !error) {
    return Error{path + " is not a regular file"};  // a pipe can't be read twice, and may block
  }
  std::unique_ptr<host::File> file;
  error = error ? error : host::SystemDisk{}.open(path, host::Disk::Open::read, file);
  if (error) {
    return Error{path + " cannot be read: " + error.message(), error};
  }
  const auto read = [&file](std::uint64_t offset, std::size_t count) -> Result<Bytes> {
    Bytes bytes;
    if (const std::error_code failed = file->read_at(offset, count, bytes)) {
      return Error{"cannot be read: " + failed.message(), failed};
    }
    return bytes;
  };
  Result<wire::BackupSummary> summary = wire::read_backup(read, on_chunk);
  if (!summary) {
    return Error{path + " " + summary.error().message, summary.error().code};
  }
  return summary;
}

std::string utc_text(std::uint64_t time_ms) {
  const auto seconds = static_cast<std::time_t>(time_ms / 1000);
  return fmt::format("{:%F %T}.{:03} UTC", fmt::gmtime(seconds), time_ms % 1000);
}

std::string name_of(const wire::BackupSummary& backup) {
  return fmt::format("backup {:016x}", backup.checksum);
}

std::string description_of(const std::string& path, const wire::BackupSummary& backup) {
  const wire::BackupHead& head = backup.head;
  constexpr const char* outvoted_warning =
      "Warning: this replica was outvoted, and is marked as damaged: its data differed from the "
      "majority's. Restore this backup only if you know that the majority was wrong, or is lost.\n";
  const bool tells_age = head.of_stopped_replica && backup.last_write_ms != 0;
  return fmt::format(
      "{}: {}, {} keys, {} bytes, revision {}, taken at {} from {}node {} of cluster {} "
      "(phase {}){}\n{}",
      path, name_of(backup), head.moment.items, backup.bytes, head.moment.revision,
      utc_text(head.moment.time_ms), head.of_stopped_replica ? "the directory of " : "", head.node,
      remote::printable(head.cluster), head.phase,
      tells_age ? ", last write at " + utc_text(backup.last_write_ms) : "",
      head.was_outvoted ? outvoted_warning : "");
}

}  // namespace kv::backup
