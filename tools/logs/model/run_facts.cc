#include "tools/logs/model/run_facts.h"

#include <algorithm>
#include <string>

#include "tools/logs/files/log_lines.h"

namespace kv::logs {

void RunFacts::see(const LineHead& head, std::string_view fields) {
  phase = head.phase == 0 ? phase : head.phase;
  nodes = std::max({nodes, head.node, 1U});
  if (head.id == Event::cluster_started) {
    nodes = std::max(nodes, static_cast<std::uint32_t>(number_in(fields, "replicas")));
    is_foreign = find_field(fields, "engine").has_value();
  } else if (head.id == Event::sync) {
    logs_steps = logs_syncs = true;
  } else if (head.id == Event::send) {
    logs_steps = logs_steps || find_field(fields, "name");
  } else if (head.id == Event::started || head.id == Event::simulated) {
    const std::string choices = text_in(fields, "choices");
    is_simulated = head.id == Event::simulated;
    is_operated = find_field(fields, "operated") == "yes";
    is_leaderless = choices.find("leader none") != std::string::npos;
    is_diskless = choices.find("acceptor diskless") != std::string::npos;
    logs_steps = phase > 2 ? logs_steps : find_field(fields, "steps") == "yes";
  }
}

}  // namespace kv::logs
