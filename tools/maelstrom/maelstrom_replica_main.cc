// maelstrom_replica: the Paxos or Raft of our servers, with its host and journal, as a node for
// `quintet judge` or Maelstrom. It ends with its standard input.
#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <iostream>
#include <iterator>
#include <memory>
#include <string>
#include <vector>

#include <boost/algorithm/hex.hpp>

#include "common/core/mutex.h"
#include "common/core/random.h"
#include "common/os/process/server_process.h"
#include "common/os/process/standard_output.h"
#include "phase4_paxos/server/program.h"
#include "phase5_raft/server/program.h"
#include "tools/maelstrom/message.h"

namespace kv::maelstrom {
namespace {

constexpr const char* program_name = "maelstrom_replica";
constexpr Duration request_timeout = std::chrono::seconds{1};  // as Maelstrom's clients

/// From any thread.
void print(const Message& message) {
  static Mutex mutex;
  const std::string line = format_message(message) + "\n";
  const MutexLock lock{mutex};
  if (const Result<> printed = host::print_now(line); !printed) {
    host::print_error({program_name, ": ", printed.error().message});
    std::_Exit(EXIT_FAILURE);
  }
}

/// A message between replicas is {"type": PROTOCOL, "data": its bytes in hexadecimal}.
class PrintedTransport final : public host::PeerTransport {
 public:
  /// Node N has the name `names[N - 1]`.
  PrintedTransport(std::string protocol, std::vector<std::string> names, std::string self)
      : protocol_(std::move(protocol)), names_(std::move(names)), self_(std::move(self)) {}

  void start(OnMessages on_messages) override { on_messages_ = std::move(on_messages); }
  void stop() override {}  // the thread that stops the host is the one that calls receive()
  bool connected(NodeId) const override { return true; }

  void send(std::vector<Send>& sends, std::uint64_t) override {
    for (const Send& send : std::exchange(sends, {})) {
      print({.src = self_,
             .dest = names_.at(send.to.value - 1),
             .body = {{"type", protocol_}, {"data", boost::algorithm::hex(send.message)}}});
    }
  }

  /// False if it is no message of a peer.
  bool receive(const Message& message) {
    const boost::json::value* const data = message.body.if_contains("data");
    const NodeId from = node_of(message.src);
    if (message.type() != protocol_ || from.value == 0 || data == nullptr || !data->is_string()) {
      return false;
    }
    std::vector<host::PeerMessage> messages{{.from = from, .msg = 0, .bytes = {}}};
    try {
      boost::algorithm::unhex(data->get_string(), std::back_inserter(messages.front().bytes));
    } catch (const boost::algorithm::hex_decode_error&) {
      return false;
    }
    on_messages_(messages);
    return true;
  }

  /// 0 if it has none.
  NodeId node_of(const std::string& name) const {
    const auto found = std::ranges::find(names_, name);
    return {found == names_.end() ? 0 : static_cast<std::uint32_t>(found - names_.begin()) + 1};
  }

 private:
  const std::string protocol_;
  const std::vector<std::string> names_;
  const std::string self_;
  OnMessages on_messages_;
};

class Node {
 public:
  Node(std::string protocol, server::ReplicaProgram program, std::string data, host::Log& log)
      : protocol_(std::move(protocol)),
        program_(std::move(program)),
        data_(std::move(data)),
        log_(log) {}

  Result<> take(const Message& message) {
    if (!host_) {
      return init(message);
    }
    if (!transport_->receive(message) && message.body.contains("msg_id")) {
      serve(message);
    }
    return {};
  }

 private:
  Result<> init(const Message& message) {
    const auto self = boost::json::try_value_to<std::string>(field_of(message, "node_id"));
    const auto names =
        boost::json::try_value_to<std::vector<std::string>>(field_of(message, "node_ids"));
    if (message.type() != "init" || !self || !names || std::ranges::count(*names, *self) != 1) {
      return Error{"the first message must be an init with node_id and node_ids"};
    }
    self_ = *self;
    transport_ = std::make_unique<PrintedTransport>(protocol_, *names, self_);
    Random random{host::seed_or_drawn({})};
    server::ReplicaSettings settings{.self = transport_->node_of(self_), .seed = random.next()};
    settings.nodes = first_nodes(names->size());
    auto started = host::ReplicaHost::start(program_.make(settings), disk_, *transport_, log_,
                                            {.self = settings.self,
                                             .directory = data_,
                                             .journal_id = random.next(),
                                             .segment_bytes = 1024 * 1024,
                                             .request_timeout = request_timeout,
                                             .drain_timeout = request_timeout,
                                             .serving = program_.serving});
    if (!started) {
      return started.error();
    }
    host_ = std::move(*started);
    print(reply_to(message, self_, {{"type", "init_ok"}}));
    return {};
  }

  static boost::json::value field_of(const Message& message, std::string_view name) {
    const boost::json::value* const value = message.body.if_contains(name);
    return value == nullptr ? boost::json::value{} : *value;
  }

  void serve(const Message& request) {
    const Result<Command> command = command_of(request);
    if (!command) {
      const Reply refusal{.status = Status::bad_request, .why = command.error().message};
      return print(reply_to(request, self_, body_of(Verb::get, refusal)));
    }
    host_->submit(*command, [this, request, verb = command->verb](const Reply& reply) {
      print(reply_to(request, self_, body_of(verb, reply)));
    });
  }

  const std::string protocol_;
  const server::ReplicaProgram program_;
  const std::string data_;
  host::Log& log_;
  std::string self_;
  host::SystemDisk disk_;
  std::unique_ptr<PrintedTransport> transport_;
  std::unique_ptr<host::ReplicaHost> host_;
};

Result<> serve_input(const std::string& protocol, server::ReplicaProgram program,
                     const std::string& data) {
  const auto log = host::Log::open({.path = "-", .context = "protocol=" + protocol});
  if (!log) {
    return log.error();
  }
  Node node{protocol, std::move(program), data, **log};
  std::ios::sync_with_stdio(false);
  for (std::string line; std::getline(std::cin, line);) {
    const Result<Message> message = parse_message(line);
    if (!message) {
      return Error{"a line of standard input " + message.error().message};
    }
    if (Result<> taken = node.take(*message); !taken) {
      return taken;
    }
  }
  return {};
}

/// Without QUINTET_DATA, the journal is in a temporary folder.
Result<> serve(const std::string& protocol, server::ReplicaProgram program) {
  if (const char* const data = std::getenv("QUINTET_DATA")) {
    return serve_input(protocol, std::move(program), data);
  }
  std::error_code failure;
  std::string data = std::filesystem::temp_directory_path(failure) / "quintet-XXXXXX";
  if (::mkdtemp(data.data()) == nullptr) {
    return Error{"cannot make a temporary folder: name one in QUINTET_DATA"};
  }
  Result<> served = serve_input(protocol, std::move(program), data);
  std::filesystem::remove_all(data, failure);
  return served;
}

}  // namespace
}  // namespace kv::maelstrom

int main(int argc, char** argv) {
  using namespace kv;
  using maelstrom::program_name;
  host::prepare_server_process(program_name);
  const bool is_paxos = argc > 1 && std::string_view{argv[1]} == "paxos";
  server::ReplicaProgram program = is_paxos ? quintet::paxos_program() : quintet::raft_program();
  std::string protocol;
  host::Flags flags{program_name,
                    "A replica for `quintet judge` or Maelstrom, on standard input and output. "
                    "Its journal is in the folder QUINTET_DATA."};
  flags.add_positional("PROTOCOL", protocol, "paxos or raft; the flags after it are its server's");
  program.add_flags(flags);
  flags.finally([&protocol, is_paxos] {
    return protocol == (is_paxos ? "paxos" : "raft")
               ? Result<>{}
               : Error{"the first word must be paxos or raft"};
  });
  if (const auto exit_code = flags.parse(argc, argv)) {
    return *exit_code;
  }
  if (const Result<> served = maelstrom::serve(protocol, std::move(program)); !served) {
    host::print_error({program_name, ": ", served.error().message});
    return EXIT_FAILURE;
  }
  return EXIT_SUCCESS;
}
