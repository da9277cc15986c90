// The answer to `quintet ctl --servers … status`, for people and as JSON.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "tools/remote/cluster_view.h"

namespace kv::remote {

/// The text report warns of a clock that is at least this far from the others.
inline constexpr std::int64_t skew_remarked_ms = 1000;

using TableRow = std::vector<std::string>;

/// Aligns the cells, and shows an empty one as `-`. Columns that don't fit into `columns` continue
/// in a further table, which repeats the first column. If `columns` is 0, there is one table.
std::string table_text(std::vector<TableRow> rows, std::size_t columns);

/// Returns a line about the cluster, a table of the members, and a line for each problem. The text
/// is empty if no replica has answered. `columns` is the width of the terminal, or 0 for no limit.
std::string status_text(const ClusterView& view, std::size_t columns = 0);

/// Returns one line of JSON, without a line end. docs/operations/members.md lists the fields.
std::string status_json(const ClusterView& view);

/// Returns the result of `status`: a failure if the cluster takes no writes, or if a replica of
/// another cluster answers too.
Result<> status_result(const ClusterView& view);

/// Returns a sentence that says how large the member's disk must be, or an empty string if the disk
/// is large enough.
std::string remark_on_volume(const MemberView& member);

}  // namespace kv::remote
