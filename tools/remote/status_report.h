// The answer to `quintet ctl --servers … status`, for people and as JSON.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "tools/remote/cluster_view.h"

namespace kv::remote {

/// From this skew on, the text has a remark about the clock.
inline constexpr std::int64_t skew_remarked_ms = 1000;

using TableRow = std::vector<std::string>;

/// Aligns the cells, and shows an empty one as `-`. Columns that don't fit into `columns` continue
/// in a further table, which repeats the first column. If `columns` is 0, there is one table.
std::string table_text(std::vector<TableRow> rows, std::size_t columns);

/// A line about the cluster, a table of the members, and a line for each trouble. Empty if no
/// replica has answered. `columns` is the width of a terminal, or 0.
std::string status_text(const ClusterView& view, std::size_t columns = 0);

/// One line without its end. docs/operations/members.md lists the fields.
std::string status_json(const ClusterView& view);

/// The result of the command: it fails if the cluster takes no writes, or another one answers too.
Result<> status_result(const ClusterView& view);

/// Says which size the member's volume needs. Empty if it is large enough.
std::string remark_on_volume(const MemberView& member);

}  // namespace kv::remote
