#include "tools/cluster/control/control_commands.h"

#include <algorithm>
#include <array>
#include <span>
#include <variant>

#include "common/core/joined.h"
#include "common/sim/scenario_text.h"
#include "common/wire/text_encoding.h"
#include "tools/cluster/control/cluster_status.h"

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
  return Error{"'" + who + "' is no node: say 1 to " + std::to_string(cluster.size()) + ", or all"};
}

Cluster::Done answer_to(const std::shared_ptr<ControlCall>& call) {
  return [call](const Result<>& result) { call->end(result); };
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
  const auto tell = [call](const std::string& line) { call->say(line); };
  if (cluster_.plan().is_etcd && std::ranges::count(member_words, word) > 0) {
    call->end(Error{"the members of etcd are changed by etcdctl"});
  } else if (word == "status") {
    status(call, who == "json");
  } else if (word == "restart") {
    restart(call, who);
  } else if (word == "resume") {
    resume(call, who);
  } else if (word == "heal") {
    player_.heal();
    call->end({});
  } else if (word == "play") {
    play(call, request.text);
  } else if (word == "add") {
    members_.add(who, force, answer_to(call));
  } else if (word == "remove") {
    members_.remove(who, force, tell, answer_to(call));
  } else if (word == "replace") {
    members_.replace(who, force, tell, answer_to(call));
  } else if (word == "upgrade") {
    members_.upgrade(who, tell, answer_to(call));
  } else if (word == "transfer") {
    members_.transfer(who, answer_to(call));
  } else if (word == "raise") {
    members_.raise(who, answer_to(call));
  } else if (word == "stop") {
    stop_([call] { call->end({}); });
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
  player_.begin(
      faults.front(), reset ? Cut::reset : Cut::silent,
      [call](const std::string& line) { call->say(line); }, answer_to(call));
}

void ControlCommands::restart(const Call& call, const std::string& who) {
  const auto nodes = nodes_of(cluster_, who);
  if (!nodes) {
    return call->end(nodes.error());
  }
  if (nodes->empty()) {
    return call->end({});
  }
  struct Rest {
    std::size_t left;
    Result<> result;  // the last failure, if there was one
  };
  const auto rest = std::make_shared<Rest>(Rest{.left = nodes->size(), .result = {}});
  for (const NodeId node : *nodes) {
    player_.restarted(node);
    cluster_.restart(node, [call, rest](const Result<>& restarted) {
      if (!restarted) {
        rest->result = restarted;
      }
      if (--rest->left == 0) {
        call->end(rest->result);
      }
    });
  }
}

void ControlCommands::resume(const Call& call, const std::string& who) {
  const auto nodes = nodes_of(cluster_, who);
  if (!nodes) {
    return call->end(nodes.error());
  }
  if (who != "all") {
    return call->end(player_.resume(nodes->front()));
  }
  for (const NodeId node : *nodes) {
    static_cast<void>(player_.resume(node));  // some may not be paused
  }
  call->end({});
}

void ControlCommands::play(const Call& call, const std::string& text) {
  const auto parsed = sim::parse_scenario(wire::plain_text(text), {});
  if (const auto* const error = std::get_if<sim::ScenarioError>(&parsed)) {
    return call->end(Error{"line " + std::to_string(error->line) + ": " + error->why});
  }
  player_.play(
      std::get<sim::Scenario>(parsed), [call](const std::string& line) { call->say(line); },
      [call] { call->end({}); });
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
