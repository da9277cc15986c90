#include "tools/backup/restored_founder.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <memory>
#include <optional>
#include <system_error>

#include "common/os/disk/directory_owner.h"
#include "common/os/disk/file_system_errors.h"
#include "common/os/process/server_process.h"
#include "common/storage/journal_files.h"
#include "common/storage/snapshot_files.h"
#include "phase3_2pc/replica/two_phase_replica.h"
#include "phase4_paxos/replica/paxos_replica.h"
#include "phase5_raft/replica/raft_store.h"
#include "server/replica/backup/restored_directory.h"
#include "server/replica/operator/founding.h"
#include "server/replica/replica_flags.h"
#include "server/replica/second_cluster.h"
#include "tools/backup/backup_file.h"
#include "tools/backup/locked_disk.h"

namespace kv::backup {
namespace {

/// Not 0. Otherwise a replica whose first snapshot is damaged would start with an empty store.
constexpr std::uint64_t first_record = 1;

/// Whether a restore writes a file of this name, besides its mark and the lock.
bool is_written_by_restore(std::string_view name) {
  constexpr std::string_view unfinished = ".new";  // see host::write_line()
  const std::string_view stem =
      name.ends_with(unfinished) ? name.substr(0, name.size() - unfinished.size()) : name;
  return stem == "founded" || stem == "owner" || stem == server::restored_alone_file ||
         name == storage::SnapshotFiles::unfinished_name || storage::is_name_of_spare(name) ||
         storage::is_numbered_name(name, storage::segment_prefix) ||
         storage::is_numbered_name(name, storage::SnapshotFiles::prefix);
}

/// Whether a restore or a replica would take this file for its own. --found has written no data.
bool is_in_the_way(host::Disk& disk, const std::string& directory, const std::string& name) {
  constexpr std::string_view of_replicas[] = {server::restored_file, "founders", "choices",
                                              "addresses", server::second_cluster_file};
  if (name == "founded") {
    return !server::founders_by_step(disk, directory);
  }
  return server::is_of_a_replica(name) || (is_written_by_restore(name) && name != "founded.new") ||
         std::ranges::contains(of_replicas, name);
}

Result<> result_in(const std::string& directory, std::error_code error) {
  return error ? Error{"cannot write in " + directory + ": " + error.message(), error} : Result<>{};
}

/// An interrupted restore has left no data.
Result<> refuse_data(host::Disk& disk, const std::string& directory) {
  std::vector<std::string> names;
  const std::error_code error = disk.list(directory, names);
  if (error && error != std::errc::no_such_file_or_directory) {
    return Error{"cannot read " + directory + ": " + error.message(), error};
  }
  const bool is_interrupted = std::ranges::contains(names, server::restoring_file);
  for (const std::string& name : names) {
    if (!(is_interrupted && is_written_by_restore(name)) && is_in_the_way(disk, directory, name)) {
      return Error{fmt::format(
          "{} has a replica's data ({}), and a restore replaces nothing: stop the replica and move "
          "the directory away, or give another --data",
          directory, name)};
    }
  }
  return {};
}

/// The mark stays.
std::error_code remove_restored(host::Disk& disk, const std::string& directory) {
  std::vector<std::string> names;
  std::error_code error = disk.list(directory, names);
  for (const std::string& name : names) {
    if (!error && is_written_by_restore(name)) {
      error = disk.remove(fmt::format("{}/{}", directory, name));
    }
  }
  return error ? error : disk.sync_directory(directory);
}

void write_first_snapshot(std::uint32_t phase, const RestoredState& state,
                          const OnChunk& on_chunk) {
  if (phase == 3) {
    two_phase::TwoPhaseReplica::write_first_snapshot(state, on_chunk);
  } else if (phase == 4) {
    paxos::PaxosReplica::write_first_snapshot(state, on_chunk);
  } else {
    raft::RaftStore::write_first_snapshot(state, on_chunk);
  }
}

Result<> write_snapshot(storage::SnapshotFiles& files, const std::string& path,
                        const wire::BackupSummary& backup, const Founder& founder) {
  Result<wire::BackupSummary> read_again;
  const RestoredState state{.founders = founder.founders,
                            .feature_level = backup.head.feature_level,
                            .revision = founder.revision,
                            .entries = backup.head.moment.entries,
                            .read_backup = [&](const OnChunk& on_chunk) {
                              read_again = read_backup_file(path, on_chunk);
                            }};
  std::error_code error = files.begin(first_record);
  write_first_snapshot(founder.phase, state,
                       [&](ByteView chunk) { error = error ? error : files.add(chunk); });
  if (!read_again) {
    return read_again.error();
  }
  if (*read_again != backup) {
    return Error{path + " has changed during the restore"};
  }
  return result_in(founder.directory, error ? error : files.finish());
}

Result<> fill_directory(host::Disk& disk, const std::string& path,
                        const wire::BackupSummary& backup, const Founder& founder) {
  const std::string& directory = founder.directory;
  const std::string line = fmt::format("{} at revision {}", name_of(backup), founder.revision);
  std::error_code error = host::write_line(disk, directory, server::restoring_file, line);
  error = error ? error : remove_restored(disk, directory);
  if (!error && founder.is_without_peers) {
    error = host::write_line(disk, directory, server::restored_alone_file, "without --peers");
  }
  if (error) {
    return result_in(directory, error);
  }
  if (Result<> founded = server::found_directory(disk, directory, founder.founders); !founded) {
    return founded;
  }
  const auto journal =
      storage::JournalFiles::open({disk, directory, storage::Sync::always},
                                  {.id = host::seed_or_drawn(std::nullopt),
                                   .segment_bytes = server::ReplicaFlags{}.segment_bytes,
                                   .first_record = first_record});
  if (!journal) {
    return journal.error();
  }
  storage::SnapshotFiles snapshots{disk, directory, journal->id()};
  if (Result<> written = write_snapshot(snapshots, path, backup, founder); !written) {
    return written;
  }
  const std::string owner = server::owner_line(founder.phase, founder.node, founder.cluster);
  if (Result<> claimed = host::claim_directory(disk, directory, {.owner = owner}); !claimed) {
    return claimed;
  }
  error = disk.rename(directory + "/" + server::restoring_file,
                      directory + "/" + server::restored_file);
  return result_in(directory, error ? error : disk.sync_directory(directory));
}

/// After a failure. If this fails too, the mark stays and keeps replicas out.
void clean_up(host::Disk& disk, const std::string& directory, bool has_made_lock) {
  if (remove_restored(disk, directory)) {
    return;
  }
  const std::string mark = server::restoring_file;
  for (const std::string& name : {mark, mark + ".new", {server::restored_file}}) {
    static_cast<void>(disk.remove(fmt::format("{}/{}", directory, name)));  // it may not exist
  }
  if (has_made_lock) {
    static_cast<void>(disk.remove(directory + "/lock"));
  }
}

}  // namespace

std::size_t founders_max(std::uint32_t phase) {
  return phase == 3 ? two_phase::members_max : phase == 4 ? paxos::voters_max : raft::members_max;
}

Result<> restore_founder(const std::string& path, const wire::BackupSummary& backup,
                         const Founder& founder) {
  const std::string& directory = founder.directory;
  LockedDisk disk{LockedDisk::Writes::real};
  Result<> done = refuse_data(disk, directory);  // before the lock's file is created
  done = done ? result_in(directory, disk.make_directory(directory)) : done;
  if (!done) {
    return done;
  }
  std::error_code unknown;  // then the lock fails too
  const bool makes_lock = !std::filesystem::exists(directory + "/lock", unknown);
  const std::unique_ptr<host::DirectoryLock> lock = host::SystemDisk{}.lock(directory + "/lock");
  if (!lock) {
    const Result<> locks = host::ensure_locks_work(directory + "/lock");
    return locks ? Error{directory + " is in use by another process, or cannot be written"}
                 : locks.error();
  }
  if (Result<> still_empty = refuse_data(disk, directory); !still_empty) {
    return still_empty;
  }
  done = fill_directory(disk, path, backup, founder);
  if (!done) {
    clean_up(disk, directory, makes_lock);
  }
  return done;
}

}  // namespace kv::backup
