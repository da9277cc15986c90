// Makes server.txt: what all servers of a run did, in the order of time, and in the same words in
// every phase. Each line has a time in UTC, a node, one word for the kind of step, and the details:
//
//   08:17:51.722  node 3  on disk  PUT colour blue, at index 2
//
// Each line stands for lines of the servers' logs or of the cluster's log. Clients' logs add only
// the values. The text leaves out regular heartbeats, totals and health probes, and counts resent
// messages.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "tools/logs/steps/scene_reader.h"

namespace kv::logs {

inline constexpr std::string_view server_file_name = "server.txt";

using TextSink = std::function<void(const std::string& line)>;

/// Passes each line of the text to `take`, with its line end. `lines` must be in time order.
void make_server_text(const std::vector<TimedLine>& lines, const TextSink& take);

}  // namespace kv::logs
