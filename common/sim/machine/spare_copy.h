// Finds out from a node's files alone whether the node has a spare copy: older files from which it
// can rebuild its state if its newest snapshot is damaged.
#pragma once

#include <string>

#include "common/sim/machine/disk.h"

namespace kv::sim {

/// True if `file` is a snapshot that the other files can't replace: the journal reaches back
/// neither to another snapshot nor to record 0.
bool is_only_copy(const Disk& disk, const std::string& directory, const std::string& file);

/// True if `file` is a segment whose records the newest snapshot covers.
bool is_spare_segment(const Disk& disk, const std::string& directory, const std::string& file);

}  // namespace kv::sim
