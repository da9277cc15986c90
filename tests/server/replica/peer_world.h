// A test fixture that runs the transports of several replicas in one process.
#pragma once

#include <condition_variable>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include <boost/test/unit_test.hpp>

#include "common/os/clock.h"
#include "common/os/sockets/tls.h"
#include "common/wire/frame.h"
#include "phase2_rpc/server/rpc_server.h"
#include "server/replica/peers/peer_transport.h"
#include "tests/eventually.h"
#include "tests/must.h"

namespace kv::server {

/// One replica's transport with its own RPC server, its received messages and its log.
struct Station {
  explicit Station(std::uint32_t number, const host::Endpoint& listen = {},
                   std::string its_secret = "", std::string its_cluster = "quintet",
                   const host::TlsFiles& tls = {}, std::vector<NodeId> founders = {},
                   rpc::RpcServer::Options options = {}, std::uint32_t phase = 0)
      : self{number}, secret(std::move(its_secret)), cluster(std::move(its_cluster)) {
    const auto notice = [this](Level, std::string_view fields) { log_event(fields); };
    RpcPeerTransport::Options ours;
    ours.self = self;
    ours.cluster = cluster;
    ours.phase = phase;
    ours.secret = secret;
    ours.founders = std::move(founders);
    if (tls.wanted()) {
      ours.tls = must(host::open_tls(tls, host::TlsSide::client));
    }
    ours.queue_bytes_max = 4 * 1024 * 1024;
    // On a busy machine, a test that delays a peer must not look like a broken link.
    ours.unacknowledged_max = ours.keep_alive.silence_max = std::chrono::minutes{1};
    transport = std::make_unique<RpcPeerTransport>(ours, dispatcher, notice);
    options.listen = listen;
    options.secret = secret;
    options.tls = tls;
    server = std::make_unique<rpc::RpcServer>(options, dispatcher, notice);
    BOOST_REQUIRE_EQUAL(server->start(), "");
  }
  ~Station() {
    release();
    transport->stop();
    server->stop(Duration::zero());
  }

  /// Sets the peers' addresses and starts the transport. Node i + 1 is at addresses[i].
  void peers_at(const std::vector<host::Endpoint>& addresses) {
    std::vector<host::Peer> peers;
    for (std::uint32_t i = 0; i < addresses.size(); ++i) {
      peers.push_back({.node = {i + 1}, .rpc = addresses[i]});
    }
    transport->know(peers);
    start();
  }
  /// Accepts messages from `caller`, but does not dial it. So the only connection is the caller's
  /// own link.
  void only_hear(NodeId caller) {
    transport->meet({.members = {{.node = caller}}});
    start();
  }
  void start() {
    transport->start([this](std::vector<host::PeerMessage>& messages) {
      std::unique_lock lock{mutex};
      changed.wait(lock, [&] { return !held; });
      ++batches_heard;
      for (host::PeerMessage& message : messages) {
        heard.push_back(std::move(message));
      }
      changed.notify_all();
    });
  }

  static constexpr std::chrono::seconds wait_max{60};  // a longer wait fails the test

  /// Waits until at least `count` messages have arrived, and returns all of them.
  std::vector<host::PeerMessage> wait_for(std::size_t count) {
    std::unique_lock lock{mutex};
    BOOST_REQUIRE(changed.wait_for(lock, wait_max, [&] { return heard.size() >= count; }));
    return std::move(heard);
  }
  void wait_until(const std::function<bool()>& holds) { BOOST_REQUIRE(eventually(holds)); }
  int batches() {
    const std::lock_guard lock{mutex};
    return batches_heard;
  }
  bool said(std::string_view words) {
    const std::lock_guard lock{mutex};
    return notes.contains(words);
  }
  /// Blocks the threads that deliver messages, until release().
  void hold() {
    const std::lock_guard lock{mutex};
    held = true;
  }
  void release() {
    const std::lock_guard lock{mutex};
    held = false;
    changed.notify_all();
  }
  void log_event(std::string_view fields) {
    const std::lock_guard lock{mutex};
    notes.append(fields).append("\n");
  }

  const NodeId self;
  const std::string secret;
  const std::string cluster;
  rpc::Dispatcher dispatcher{[] { return host::run_now(); }, [](auto) { return false; }};
  std::unique_ptr<RpcPeerTransport> transport;
  std::unique_ptr<rpc::RpcServer> server;

  std::mutex mutex;  // guards the fields below
  std::condition_variable changed;
  std::vector<host::PeerMessage> heard;
  int batches_heard = 0;
  std::string notes;
  bool held = false;
};

/// Gives every station all addresses, and waits until all are connected to each other. Station i is
/// node i + 1.
inline void connect_all(const std::vector<Station*>& stations) {
  std::vector<host::Endpoint> addresses;
  addresses.reserve(stations.size());
  for (const Station* station : stations) {
    addresses.push_back(station->server->address());
  }
  for (Station* station : stations) {
    station->peers_at(addresses);
  }
  for (Station* one : stations) {
    for (const Station* other : stations) {
      one->wait_until([&] { return one == other || one->transport->connected(other->self); });
    }
  }
}

}  // namespace kv::server
