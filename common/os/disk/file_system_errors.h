// Errors of file systems that can't keep a replica's data, such as a virtual machine's shared
// folders, or NFS without its lock service. Their messages name the cause and the remedy.
#pragma once

#include <string>
#include <system_error>

#include "common/core/result.h"

namespace kv::host {

/// For the `errno` of a directory's fsync(). The result equals that number's std::errc.
std::error_code directory_sync_error(int number);
/// The same for flock().
std::error_code lock_error(int number);

/// Fails only if the file exists, and its file system has no locks. It holds the lock for a moment,
/// so call it only to explain a failure.
Result<> ensure_locks_work(const std::string& path);

}  // namespace kv::host
