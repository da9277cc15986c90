#include "tools/logs/steps/run_facts.h"

#include <algorithm>
#include <string>

#include "tools/logs/log_lines.h"

namespace kv::logs {

void RunFacts::see(const LineHead& head, std::string_view fields) {
  const auto field = [fields](std::string_view name) {
    return unquoted(find_field(fields, name).value_or(""));
  };
  phase = head.phase == 0 ? phase : head.phase;
  if (head.event == "sync" || (never_syncs && head.event == "send" && !field("name").empty())) {
    logs_steps = true;
  } else if (head.event == "started") {
    nodes =
        knows_members ? nodes : static_cast<std::uint32_t>(number_of(field("nodes")).value_or(1));
    never_syncs = field("sync") == "never";
    is_leaderless = field("choices").find("leader none") != std::string::npos;
  } else if (head.event == "leader" || head.event == "members" || head.event == "membership") {
    const std::string members = field("members");  // "1,2,3 learners 4"
    if (const std::string voters = members.substr(0, members.find(' ')); !voters.empty()) {
      nodes = static_cast<std::uint32_t>(std::ranges::count(voters, ',')) + 1;
      knows_members = true;
    }
  }
}

}  // namespace kv::logs
