// The common part of the client programs: flags, log, terminal and signals around a console. Each
// program adds the arguments for its server and the transport.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "common/client/failover.h"
#include "common/client/transport.h"
#include "common/host/address.h"
#include "common/host/clock.h"
#include "common/host/flags.h"
#include "phase1_sockets/client_arguments.h"

namespace kv::sockets {

/// Limits the setup, since a name server may not answer.
struct Patience {
  Duration time{};
  int stop = -1;  // a descriptor that becomes readable when the client should end

  bool wait(host::AddressSearch& search) const { return search.wait(host::run_now() + time, stop); }
};

struct ClientProgram {
  std::string name;         // "tcp_client"
  std::string purpose;      // one sentence, for --help
  std::string name_prefix;  // for a client without --name: "tcp" gives "tcp-4711"
  std::string log;          // the default for --log
  std::string context;      // fields for every log line: "phase=1"

  /// Declares the arguments for the server, and the program's own flags.
  std::function<void(host::Flags&)> add_arguments;

  /// Called once, after the flags were parsed. Null, with the reason in `why`, if there is no such
  /// server.
  std::function<std::unique_ptr<client::Transport>(client::EventSink&, const Patience&,
                                                   std::string& why)>
      connect;
};

/// Runs the program and returns its exit status: 0 if every operation was answered, 1 if one was
/// not or the client could not start, 2 for a wrong flag. SIGINT, SIGTERM and SIGHUP end it after
/// the current operation.
int run_client(const ClientProgram& program, int argc, char** argv);

/// A transport to a server whose address is not known yet, because no name server has answered.
/// Operations wait for the address, each within its own timeout.
template <typename SocketTransport>
class TransportByName final : public client::Transport {
 public:
  TransportByName(host::AddressSearch search, std::string server, client::EventSink& events,
                  int stop)
      : search_(std::move(search)), server_(std::move(server)), events_(events), stop_(stop) {}

  client::CallResult call(const Command& command, Duration timeout) override {
    return when_found(&client::Transport::call, command, timeout);
  }
  client::CallResult try_call(const Command& command, Duration timeout) override {
    return when_found(&client::Transport::try_call, command, timeout);
  }
  std::string server() const override { return server_; }

 private:
  client::CallResult when_found(decltype(&client::Transport::call) way, const Command& command,
                                Duration timeout) {
    const Instant now = host::run_now();
    const Instant deadline = now + timeout;
    const bool first = std::exchange(first_, false);
    if (!transport_ && search_.wait(first ? now : deadline, stop_) &&
        !search_.addresses().empty()) {
      transport_ = std::make_unique<SocketTransport>(search_.addresses(), server_, events_);
    }
    if (!transport_) {
      return client::not_sent(search_.why(), client::Obstacle::server, {});
    }
    return (*transport_.*way)(command, std::max(deadline - host::run_now(), Duration{1}));
  }

  host::AddressSearch search_;
  const std::string server_;
  client::EventSink& events_;
  const int stop_;
  bool first_ = true;
  std::unique_ptr<SocketTransport> transport_;
};

/// A transport to those of `servers` that have an address, or may still get one. Null, with the
/// reason in `why`, if there is none.
template <typename SocketTransport>
std::unique_ptr<client::Transport> connect_sockets(const std::vector<host::Endpoint>& servers,
                                                   int socket_type, client::EventSink& events,
                                                   const Patience& patience, std::string& why) {
  std::vector<host::AddressSearch> searches;
  searches.reserve(servers.size());
  for (const host::Endpoint& server : servers) {
    searches.emplace_back(server, socket_type);
  }
  const Instant deadline = host::run_now() + patience.time;
  std::vector<std::unique_ptr<client::Transport>> transports;
  for (std::size_t i = 0; i < servers.size(); ++i) {
    const std::string name = to_text(servers[i]);
    if (!searches[i].wait(deadline, patience.stop)) {
      transports.push_back(std::make_unique<TransportByName<SocketTransport>>(
          std::move(searches[i]), name, events, patience.stop));
    } else if (searches[i].addresses().empty()) {
      why = searches[i].why();
    } else {
      transports.push_back(
          std::make_unique<SocketTransport>(searches[i].addresses(), name, events));
    }
  }
  if (transports.size() < servers.size() && !transports.empty()) {
    events.tell(why + "; the other servers are used");
  }
  if (transports.size() <= 1) {
    return transports.empty() ? nullptr : std::move(transports.front());
  }
  const std::string protocol = socket_type == SOCK_STREAM ? "tcp " : "udp ";
  return std::make_unique<client::Failover>(
      std::move(transports),
      client::Failover::Options{
          .name = protocol + names_of(servers), .now = host::run_now, .pause = {}},
      events);
}

/// A program whose only arguments name its servers. The transport's constructor must have the same
/// parameters as TcpTransport's.
template <typename SocketTransport>
int run_socket_client(ClientProgram program, int socket_type, int argc, char** argv) {
  std::vector<host::Endpoint> servers;
  program.add_arguments = [&](host::Flags& flags) { add_server_arguments(flags, servers); };
  program.connect = [&](client::EventSink& events, const Patience& patience, std::string& why) {
    return connect_sockets<SocketTransport>(servers, socket_type, events, patience, why);
  };
  return run_client(program, argc, argv);
}

}  // namespace kv::sockets
