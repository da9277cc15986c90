// Implements --found, a one-time step that marks an empty data directory as belonging to a founder.
// A founder is one of the first members of a new cluster. A replica with peers founds its cluster
// on this directory, and on no other one. So the same flags are safe at every start, even after the
// disk was lost.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/core/ids.h"
#include "common/core/result.h"
#include "common/os/disk/disk.h"

namespace kv::server {

/// Returns a line such as `nodes 1,2,3`, as a data directory stores it.
std::string founders_line(const std::vector<NodeId>& founders);

/// Returns a line such as `phase=5 node=1 cluster=quintet`, as a data directory stores it.
std::string owner_line(std::uint32_t phase, NodeId node, const std::string& cluster);

/// Whether a file of this name shows that a replica has used its directory.
bool is_of_a_replica(const std::string& name);

/// Whether a replica has used `directory`, or a restore has filled it. A missing directory has no
/// data. Fails if the directory can't be read.
Result<bool> has_replica_data(host::Disk& disk, const std::string& directory);

/// Records the cluster's first members (`founders`) in `directory`, and creates the directory if it
/// is missing. Fails if a replica has already used the directory; that error has no `code`.
Result<> found_directory(host::Disk& disk, const std::string& directory,
                         const std::vector<NodeId>& founders);

/// Returns the founders that found_directory() stored, or an empty list if it never ran on
/// `directory`.
Result<std::vector<NodeId>> founders_by_step(host::Disk& disk, const std::string& directory);

/// A directory stores this line instead of founders_line() if its first start had --join.
inline constexpr std::string_view joiners_line = "a cluster that this node joins";

/// How a replica was first started on a directory.
struct FirstStart {
  std::string line;              // founders_line() or joiners_line
  std::vector<NodeId> founders;  // empty if the replica started with --join
};
/// Returns nothing if no replica has used `directory`, or if the directory has no valid record of
/// its first start.
std::optional<FirstStart> first_start_on(host::Disk& disk, const std::string& directory);

/// Returns the founders in the flags of the first start, or an empty list if that start had --join.
std::vector<NodeId> first_founders(host::Disk& disk, const std::string& directory);

/// Whether the replica on `directory` first started as a founder, with or without --found.
bool began_as_founder(host::Disk& disk, const std::string& directory);

}  // namespace kv::server
