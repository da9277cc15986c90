#include "tools/cluster/control/control_commands.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <optional>
#include <span>
#include <utility>
#include <variant>

#include "common/core/joined.h"
#include "common/core/transformed.h"
#include "common/sim/scenario/scenario_text.h"
#include "common/wire/text_encoding.h"
#include "tools/cluster/control/cluster_status.h"
#include "tools/logs/steps/link_words.h"

namespace kv::cluster {
namespace {

constexpr std::array<std::string_view, 6> member_words{"add",     "remove",   "replace",
                                                       "upgrade", "transfer", "raise"};

std::string words_from(const std::vector<std::string>& words, std::size_t from,
                       const char* separator) {
  return joined(std::span{words}.subspan(std::min(from, words.size())), separator);
}

/// The nodes that `who` names: a number, or all.
Result<std::vector<NodeId>> nodes_of(const Cluster& cluster, const std::string& who) {
  if (who == "all") {
    return cluster.members();
  }
  if (const auto node = node_of(who, cluster.size())) {
    return std::vector<NodeId>{*node};
  }
  return Error{"'" + who + "' is not a node: give a number from 1 to " +
               std::to_string(cluster.size()) + ", or all"};
}

Cluster::Done answer_to(const std::shared_ptr<ControlCall>& call) {
  return [call](const Result<>& result) { call->end(result); };
}

/// Where ROLE stands in `[for TIME] kill NODE ROLE`. Nothing for another command.
std::optional<std::size_t> index_of_role(const std::vector<std::string>& words) {
  const std::size_t verb = !words.empty() && words.front() == "for" ? 2 : 0;
  const bool has_role =
      verb + 2 < words.size() && words[verb] == "kill" && !words[verb + 2].contains('=');
  return has_role ? std::optional{verb + 2} : std::nullopt;
}

void confirm(ControlCall& call, const std::string& what) {
  call.say("done " + what);
}

Cluster::Done answer_to(const std::shared_ptr<ControlCall>& call, std::string what) {
  return [call, what = std::move(what)](const Result<>& result) {
    if (result) {
      confirm(*call, what);
    }
    call->end(result);
  };
}

/// Calls `done` after `count` calls, with the last failure if there was one.
Cluster::Done after_all(std::size_t count, Cluster::Done done) {
  struct Rest {
    std::size_t left;
    Result<> result;
  };
  const auto rest = std::make_shared<Rest>(Rest{.left = count, .result = {}});
  return [rest, done = std::move(done)](const Result<>& result) {
    if (!result) {
      rest->result = result;
    }
    if (--rest->left == 0) {
      done(rest->result);
    }
  };
}

std::string nodes_named(const std::vector<NodeId>& nodes) {
  return logs::nodes_text({std::from_range, transformed(nodes, &NodeId::value)});
}

/// "node 2 is paused", "nodes 2 and 3 are paused".
std::string nodes_are(const std::vector<NodeId>& nodes, std::string_view state) {
  return fmt::format("{} {} {}", nodes_named(nodes), nodes.size() == 1 ? "is" : "are", state);
}

}  // namespace

std::string fault_line(const std::vector<std::string>& words) {
  std::size_t next = 0;
  std::string line = "at 0s ";
  if (words.size() > 2 && words[0] == "for") {
    line += "for " + words[1] + " ";
    next = 2;
  }
  const std::string& kind = words[next];
  if (const auto role = index_of_role(words)) {
    return fmt::format("{}kill {} of {} {}", line, words[*role], words[*role - 1],
                       words_from(words, *role + 1, " "));
  }
  if (kind == "kill") {
    return line + "crash " + words_from(words, next + 1, " ");
  }
  if (kind == "partition" && next + 1 < words.size() && !words[next + 1].empty() &&
      words[next + 1].find_first_not_of("0123456789,|") == std::string::npos) {
    return line + "partition " + words_from(words, next + 1, "|");
  }
  return line + words_from(words, next, " ");
}

std::string address_line(const Cluster& cluster, NodeId node) {
  const ReplicaProcess& replica = cluster.replica(node);
  std::string line = "node " + std::to_string(node.value);
  for (const auto& [name, address] : replica.addresses()) {
    line.append(" ").append(name).append("=").append(address);
  }
  return line + " pid=" + std::to_string(replica.pid());
}

void ControlCommands::handle(const std::shared_ptr<ControlCall>& call,
                             const ControlRequest& request) {
  const std::string word = request.words.empty() ? "" : request.words.front();
  const std::string who = request.words.size() > 1 ? request.words[1] : "";
  const bool force = request.words.size() > 2 && request.words[2] == "force";
  const auto print_line = [call](const std::string& line) { call->say(line); };
  if (cluster_.plan().is_etcd && std::ranges::contains(member_words, word)) {
    call->end(Error{"the members of etcd are changed by etcdctl"});
  } else if (word == "status") {
    status(call, who == "json");
  } else if (word == "restart" && request.words.size() > 2) {
    restart_role(call, who, request.words[2]);
  } else if (word == "restart") {
    restart(call, who);
  } else if (word == "resume") {
    resume(call, who);
  } else if (word == "heal") {
    answer_to(call, player_.heal() ? "all links are healed"
                                   : "nothing to do: no link is cut or slow")({});
  } else if (word == "play") {
    play(call, request.text);
  } else if (word == "add") {
    members_.add(who, force, answer_to(call, "node " + who + " is added, and votes"));
  } else if (word == "remove") {
    members_.remove(who, force, print_line,
                    answer_to(call, (node_of(who) ? "node " : "the ") + who + " is removed"));
  } else if (word == "replace") {
    members_.replace(who, force, print_line, answer_to(call));
  } else if (word == "upgrade") {
    members_.raise_level(word, who, print_line, answer_to(call));
  } else if (word == "transfer") {
    members_.transfer(who, answer_to(call, "node " + who + " is the leader"));
  } else if (word == "raise") {
    members_.raise_level(word, who, {}, answer_to(call, "the feature level is at least " + who));
  } else if (word == "stop") {
    stop_([call] { answer_to(call, "the cluster is stopped")({}); });
  } else if (word.empty()) {
    call->end(Error{"say what to do"});
  } else {
    fault(call, request);
  }
}

void ControlCommands::fault(const Call& call, const ControlRequest& request) {
  std::vector<std::string> words = request.words;
  const bool reset = words.front() == "reset";
  if (reset) {
    words.erase(words.begin());
  }
  // The parser knows the roles of all phases. Only the replica knows which of them it has.
  const auto role_index = index_of_role(words);
  const std::string role = role_index ? std::exchange(words[*role_index], "all") : "";
  const std::string text = "nodes " + std::to_string(cluster_.size()) + "\n" +
                           (words.empty() ? "" : fault_line(words)) + "\n";
  const auto parsed = sim::parse_scenario(text, {});
  if (const auto* const error = std::get_if<sim::ScenarioError>(&parsed)) {
    return call->end(Error{error->why});
  }
  const auto& faults = std::get<sim::Scenario>(parsed).faults;
  if (faults.size() != 1) {
    return call->end(Error{"say what to do"});
  }
  sim::Fault wanted = faults.front();
  wanted.role = role;
  player_.begin(
      wanted, reset ? Cut::reset : Cut::silent,
      [call](const std::string& line) { call->say(line); }, answer_to(call),
      [call](const std::string& what) { confirm(*call, what); });
}

void ControlCommands::restart(const Call& call, const std::string& who) {
  const auto nodes = nodes_of(cluster_, who);
  if (!nodes) {
    return call->end(nodes.error());
  }
  if (nodes->empty()) {
    return answer_to(call, "nothing to do: there are no members")({});
  }
  const Cluster::Done one_done =
      after_all(nodes->size(), answer_to(call, nodes_are(*nodes, "restarted")));
  for (const NodeId node : *nodes) {
    player_.restarted(node);
    cluster_.restart(node, one_done);
  }
}

void ControlCommands::restart_role(const Call& call, const std::string& who,
                                   const std::string& role) {
  auto nodes = nodes_of(cluster_, who);
  if (!nodes) {
    return call->end(nodes.error());
  }
  if (who == "all") {
    std::erase_if(*nodes, [&](NodeId node) {
      return cluster_.is_down(node) || !player_.has_killed(node, role);
    });
  }
  if (nodes->empty()) {
    return answer_to(call, "nothing to do: no running node has such a killed role")({});
  }
  const std::string what =
      fmt::format("{}: {} {} restarted", nodes_named(*nodes), nodes->size() == 1 ? "its" : "each",
                  role == "all" ? (nodes->size() == 1 ? "killed roles are" : "killed role is")
                                : role + (role == "raft" ? " role is" : " is"));
  const Cluster::Done one_done = after_all(nodes->size(), answer_to(call, what));
  for (const NodeId node : *nodes) {
    player_.restart_role(node, role, one_done);
  }
}

void ControlCommands::resume(const Call& call, const std::string& who) {
  auto nodes = nodes_of(cluster_, who);
  if (!nodes) {
    return call->end(nodes.error());
  }
  if (who != "all") {
    return answer_to(call, nodes_are(*nodes, "resumed"))(player_.resume(nodes->front()));
  }
  std::erase_if(*nodes, [this](NodeId node) { return !player_.resume(node); });
  answer_to(call,
            nodes->empty() ? "nothing to do: no node is paused" : nodes_are(*nodes, "resumed"))({});
}

void ControlCommands::play(const Call& call, const std::string& text) {
  const auto parsed = sim::parse_scenario(wire::plain_text(text), {});
  if (const auto* const error = std::get_if<sim::ScenarioError>(&parsed)) {
    return call->end(Error{"line " + std::to_string(error->line) + ": " + error->why});
  }
  player_.play(
      std::get<sim::Scenario>(parsed), [call](const std::string& line) { call->say(line); },
      answer_to(call));
}

void ControlCommands::status(const Call& call, bool json) {
  const StatusDone done = [call](const std::vector<std::string>& lines, const Result<>& result) {
    for (const std::string& line : lines) {
      call->say(line);
    }
    call->end(result);
  };
  json ? ask_status_json(cluster_, calls_, done) : ask_status(cluster_, calls_, done);
}

}  // namespace kv::cluster
