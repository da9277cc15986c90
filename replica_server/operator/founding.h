// Founding as a one-time step (--found). It notes in an empty data directory that this disk is a
// founder's. A replica with --join then founds its cluster on this directory, and on no other one.
// So the same flags are safe at every start, also after the disk was lost.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/core/ids.h"
#include "common/core/result.h"
#include "common/os/disk/disk.h"

namespace kv::rpc {

/// `nodes 1,2,3`, as in a data directory.
std::string founders_line(const std::vector<NodeId>& founders);

/// `phase=5 node=1 cluster=quintet`, as in a data directory.
std::string owner_line(std::uint32_t phase, NodeId node, const std::string& cluster);

/// Whether a file of this name shows that a replica has used its directory.
bool is_of_a_replica(const std::string& name);

/// The step. Creates `directory` if it is missing. If a replica has used it, the error has
/// no `code`.
Result<> found_directory(host::Disk& disk, const std::string& directory,
                         const std::vector<NodeId>& founders);

/// The founders that the step noted. Empty if `directory` did not get the step.
Result<std::vector<NodeId>> founders_by_step(host::Disk& disk, const std::string& directory);

/// What a directory notes instead of founders_line() if its first start had --join.
inline constexpr std::string_view joiners_line = "a cluster that this node joins";

/// How a replica was first started on a directory.
struct FirstStart {
  std::string line;              // founders_line() or joiners_line
  std::vector<NodeId> founders;  // empty: it joined
};
/// Nothing if no replica has used `directory`, or if it has no valid note of that.
std::optional<FirstStart> first_start_on(host::Disk& disk, const std::string& directory);

/// The founders in the flags of the first start. Empty if it had --join.
std::vector<NodeId> first_founders(host::Disk& disk, const std::string& directory);

/// Whether the first start on `directory` was a founder's, with or without the step.
bool began_as_founder(host::Disk& disk, const std::string& directory);

}  // namespace kv::rpc
