#include "tools/logs/model/run_facts.h"

#include <string>

#include "tools/logs/files/log_lines.h"

namespace kv::logs {

void RunFacts::see(const LineHead& head, std::string_view fields) {
  phase = head.phase == 0 ? phase : head.phase;
  if (head.id == Event::sync) {
    logs_steps = logs_syncs = true;
  } else if (head.id == Event::send) {
    logs_steps = logs_steps || find_field(fields, "name");
  } else if (head.id == Event::started || head.id == Event::simulated) {
    if (voters.empty()) {
      nodes = static_cast<std::uint32_t>(number_of(text_in(fields, "nodes")).value_or(1));
    }
    const std::string choices = text_in(fields, "choices");
    is_simulated = head.id == Event::simulated;
    is_leaderless = choices.find("leader none") != std::string::npos;
    is_diskless = choices.find("acceptor diskless") != std::string::npos;
    logs_steps = phase > 2 ? logs_steps : find_field(fields, "steps") == "yes";
  } else if (head.id == Event::leader || head.id == Event::members ||
             head.id == Event::membership) {
    const std::string members = text_in(fields, "members");  // "1,2,3 learners 4"
    if (NodeSet listed = nodes_in_field(members.substr(0, members.find(' '))); !listed.empty()) {
      nodes = static_cast<std::uint32_t>(listed.size());
      voters = std::move(listed);
    }
  }
}

}  // namespace kv::logs
