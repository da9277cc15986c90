// Carries messages between replicas over RPC: one connection to each peer, and one one-way call for
// each batch of messages to that peer.
//
// The sending thread writes to the sockets directly, so sending wakes no other thread. The
// transport's own thread connects, says hello, pings, and writes the bytes that a full socket did
// not accept. The RPC server's threads receive messages from peers, a batch at a time.
//
// The transport dials an unreachable peer again and again, with pauses below retry_max. Meanwhile
// messages for that peer go back over the peer's own connection, or are dropped.
// common/replica/members/peer_table.h has the rules.
#pragma once

#include <memory>
#include <thread>
#include <vector>

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>

#include "common/core/mutex.h"
#include "common/os/flags.h"
#include "common/replica/threads/peer_transport.h"
#include "phase2_rpc/server/dispatcher.h"
#include "server/replica/peers/peer_contact.h"
#include "server/replica/peers/peer_options.h"

namespace kv::server {

class PeerIntake;
class PeerLink;

class RpcPeerTransport final : public host::PeerTransport {
 public:
  using Options = PeerOptions;
  using Notice = PeerNotice;

  /// Adds the peers' RPC methods to `dispatcher`, which must not be serving yet. The transport and
  /// the dispatcher must outlive the RPC server. Several threads call `notice`.
  RpcPeerTransport(Options options, rpc::Dispatcher& dispatcher, Notice notice);
  ~RpcPeerTransport() override;  // calls stop()

  /// Sets the addresses of all replicas; this replica's own entry is ignored. Call it before
  /// start(). Until this call, no peer's messages are accepted.
  void know(const std::vector<host::Peer>& peers);

  void meet(const MemberList& list) override;
  void start(OnMessages on_messages) override;
  void send(std::vector<Send>& sends, std::uint64_t first_msg) override;
  /// True if the connection that this replica opened to `peer` is up. A connection that the peer
  /// opened does not count.
  bool connected(NodeId peer) const override;
  bool lends_threads() const override { return true; }
  bool carries_link_signals() const override { return options_.phase != 0; }
  void send_busy(Duration length) override;
  void stop() override;

  PeerCounts counts() const;
  /// Any thread may call this.
  PeerContacts contacts() const;
  /// Sets the report that the peers get with the next polls. Any thread may call this.
  void set_own_resp(const RespReport& report);

 private:
  void update_links();
  PeerLink* link_to(NodeId peer) const QUINTET_REQUIRES(mutex_);
  void connect_soon(const std::shared_ptr<PeerLink>& link);
  void close_soon(const std::shared_ptr<PeerLink>& link);
  void tick();

  const Options options_;
  const Notice notice_;
  std::unique_ptr<PeerIntake> intake_;
  boost::asio::io_context loop_;
  boost::asio::steady_timer timer_;
  mutable Mutex mutex_;
  std::vector<std::shared_ptr<PeerLink>> links_ QUINTET_GUARDED_BY(mutex_);
  bool started_ QUINTET_GUARDED_BY(mutex_) = false;
  std::thread thread_;
};

}  // namespace kv::server
