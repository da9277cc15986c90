// Marks a data directory with its owner. So a replica that is started with another replica's
// directory stops, instead of using the other's promises.
#pragma once

#include <string>

#include "common/core/result.h"
#include "common/os/disk/disk.h"

namespace kv::host {

/// Whether the directory has files. False if it does not exist.
bool holds_data(const std::string& directory);
/// Whether a replica has claimed the directory.
bool has_owner(const std::string& directory);

/// The first line of a small file.
std::error_code read_line(Disk& disk, const std::string& path, std::string& line);
/// Durably replaces the directory's file `name` with one line.
std::error_code write_line(Disk& disk, const std::string& directory, const std::string& name,
                           const std::string& line);

/// What a directory keeps from its first start on, a line each. Empty: no check.
struct DirectoryClaims {
  std::string owner;
  std::string founders;  // of the cluster, for example `nodes 1,2,3`
  std::string choices;   // flags that must not change, for example `--presumed abort`
};

/// Writes each line durably into the directory's file of its name, if there is none. The caller
/// must hold the directory's lock. It fails if another line is there or the disk fails.
Result<> claim_directory(Disk& disk, const std::string& directory, const DirectoryClaims& claims);

}  // namespace kv::host
