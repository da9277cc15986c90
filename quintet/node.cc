#include "quintet/node.h"

#include <future>
#include <utility>

#include "common/host/start_failure.h"
#include "quintet/programs.h"
#include "replica_server/replica_server.h"

namespace quintet {
namespace {

using kv::Command;
using kv::Verb;

constexpr std::size_t node_threads_max = 13;  // with the three roles of Paxos

kv::rpc::ReplicaProgram program_of(Protocol protocol) {
  switch (protocol) {
    case Protocol::two_phase_commit:
      return two_phase_program();
    case Protocol::paxos:
      return paxos_program();
    case Protocol::raft:
      break;
  }
  return raft_program();
}

/// The command line of the equivalent server.
std::vector<std::string> arguments_of(const Options& options) {
  std::string peers;
  for (const auto& [number, address] : options.peers) {
    peers += (peers.empty() ? "" : ",") + std::to_string(number) + "=" + address;
  }
  std::vector<std::string> arguments{
      "--tcp",  "off",       "--udp",     "off",    "--http",
      "off",    "--log",     "/dev/null", "--node", std::to_string(options.number),
      "--data", options.data};
  const auto own = options.peers.find(options.number);
  arguments.insert(arguments.end(), {"--rpc", own == options.peers.end() ? "0" : own->second});
  if (!peers.empty()) {
    arguments.insert(arguments.end(), {"--peers", peers});
  }
  arguments.insert(arguments.end(), options.flags.begin(), options.flags.end());
  return arguments;
}

kv::Result<> read_flags(const Options& options, const kv::rpc::ReplicaProgram& program,
                        kv::rpc::ReplicaFlags& settings) {
  kv::host::Flags flags{program.name, program.purpose};
  kv::rpc::declare(flags, program, settings);
  std::string output;  // for --help and --version, which start nothing
  std::string why;
  if (flags.parse(arguments_of(options), output, why)) {
    why += output;
    return kv::Error{why.substr(0, why.find('\n'))};
  }
  return {};
}

Command command(Verb verb, std::string_view key, std::string_view value = {},
                std::string_view expected = {}) {
  Command command;
  command.verb = verb;
  command.key = key;
  command.value = value;
  command.expected = expected;
  return command;
}

}  // namespace

struct Node::Server {
  void submit(const Command& command, Done done) {
    if (command.verb > Verb::ping) {
      return done({.status = Status::bad_request, .why = "this verb is only for servers"});
    }
    server->values().submit(command, std::move(done));
  }
  Reply wait_for(const Command& command) {
    // Shared, because set_value() still uses it after get() has returned.
    const auto reply = std::make_shared<std::promise<Reply>>();
    submit(command, [reply](const Reply& came) { reply->set_value(came); });
    return reply->get_future().get();
  }

  kv::rpc::ReplicaProgram program;
  std::unique_ptr<kv::rpc::ReplicaServer> server;
};

std::unique_ptr<Node> Node::open(const Options& options, std::string& why) {
  // First of all, because a thread that finds no memory would end the whole program.
  if (!kv::host::has_memory_to_serve(why, node_threads_max)) {
    return nullptr;
  }
  auto parts = std::make_unique<Server>();
  parts->program = program_of(options.protocol);
  kv::rpc::ReplicaFlags settings;
  if (!read_flags(options, parts->program, settings).succeeded(why)) {
    return nullptr;
  }
  if (options.peers
          .empty()) {  // a single node in a program is allowed; as a server it would serve nobody
    settings.server.rpc = kv::host::endpoint_off;
  }
  parts->server = kv::rpc::ReplicaServer::start(parts->program, settings, why);
  return parts->server ? std::unique_ptr<Node>{new Node{std::move(parts)}} : nullptr;
}

bool Node::found(const Options& options, std::string& why) {
  const kv::rpc::ReplicaProgram program = program_of(options.protocol);
  kv::rpc::ReplicaFlags settings;
  settings.founds = true;
  return read_flags(options, program, settings).succeeded(why) &&
         kv::rpc::found_replica(settings.server).succeeded(why);
}

Node::Node(std::unique_ptr<Server> server) : server_(std::move(server)) {}
Node::~Node() = default;

Reply Node::get(std::string_view key) {
  return server_->wait_for(command(Verb::get, key));
}
Reply Node::put(std::string_view key, std::string_view value) {
  return server_->wait_for(command(Verb::put, key, value));
}
Reply Node::erase(std::string_view key) {
  return server_->wait_for(command(Verb::erase, key));
}
Reply Node::compare_and_set(std::string_view key, std::string_view expected,
                            std::string_view value) {
  return server_->wait_for(command(Verb::compare_and_set, key, value, expected));
}

void Node::get(std::string_view key, Done done) {
  server_->submit(command(Verb::get, key), std::move(done));
}
void Node::put(std::string_view key, std::string_view value, Done done) {
  server_->submit(command(Verb::put, key, value), std::move(done));
}
void Node::erase(std::string_view key, Done done) {
  server_->submit(command(Verb::erase, key), std::move(done));
}
void Node::compare_and_set(std::string_view key, std::string_view expected, std::string_view value,
                           Done done) {
  server_->submit(command(Verb::compare_and_set, key, value, expected), std::move(done));
}

Reply Node::execute(const Command& command) {
  return server_->wait_for(command);
}
void Node::execute(const Command& command, Done done) {
  server_->submit(command, std::move(done));
}

bool Node::healthy() const {
  return server_->server->host().healthy();
}

}  // namespace quintet
