// The receiving half of the transport between replicas. This class serves the methods that peers
// call, and handles the input from this replica's own links. The PeerTable decides whose messages
// are accepted, and this class provides the table's lock and clock. Any thread may call every
// method.
#pragma once

#include <atomic>
#include <map>
#include <string>
#include <vector>

#include "common/core/mutex.h"
#include "common/core/result.h"
#include "common/replica/members/peer_table.h"
#include "common/replica/threads/peer_transport.h"
#include "common/wire/link_signal.h"
#include "phase2_rpc/server/dispatcher.h"
#include "server/replica/peers/peer_contact.h"
#include "server/replica/peers/peer_messages.h"
#include "server/replica/peers/peer_options.h"
#include "server/replica/peers/return_queues.h"

namespace kv::server {

class PeerIntake {
 public:
  /// Adds the peers' RPC methods to `dispatcher`, which must not be serving yet.
  PeerIntake(const PeerOptions& options, rpc::Dispatcher& dispatcher, PeerNotice notice);

  // For the transport:

  void know(const std::vector<host::Peer>& peers);
  void meet(MemberList members);
  void start(host::PeerTransport::OnMessages on_messages);
  /// Waits for running calls of on_messages, and answers the open polls.
  void stop();
  /// Call it a few times a second.
  void tick();

  /// Returns the nodes to dial, with their addresses.
  std::vector<PeerEndpoints> endpoints() const;
  /// Whether endpoints() has changed since the last call.
  bool take_news() { return news_.exchange(false); }
  /// True if every message goes over the connection that this replica opened to its receiver, so
  /// divert() is not needed. The call takes no lock.
  bool uses_only_links() const { return uses_only_links_; }
  /// Returns false if the message must go over the connection that this replica opened. Otherwise
  /// the message was dropped, or was queued until flush() for a connection that the receiver
  /// opened.
  bool divert(const Send& send, std::uint64_t msg);
  void flush() { returns_.flush(); }

  /// Records that this replica has worked on one iteration of its loop for `length`.
  void record_own_turn(Duration length);

  void set_own_resp(const RespReport& report);

  void add_to(PeerCounts& counts) const;
  void add_to(PeerContacts& contacts) const;

  // A PeerLink calls the following methods, and may hold its own lock meanwhile.

  Handshake own() const;
  PeerPoll poll_for(NodeId node, const host::Endpoint& endpoint) const;
  PeerTable::Verdict on_welcome(NodeId node, const host::Endpoint& endpoint,
                                const Handshake& handshake);
  void on_link_lost(NodeId node);
  /// Records a report from the process that was dialled as `node`.
  void on_resp(NodeId node, const Handshake& handshake, const RespReport& report);
  /// Whether this replica or `node` is busy with one long iteration of its loop. Pings may then go
  /// unanswered, because the same thread may run the loop and read the connections.
  bool is_stalled(Instant now, NodeId node) const;

  // A PeerLink calls the following methods without its lock, because the replica may answer at once
  // through that link.

  /// Passes the handshake to the replica as a message.
  void hear(NodeId from, const Handshake& handshake);
  /// Delivers the frames in the answer to a poll.
  void hear_returned(NodeId from, ByteView frames);
  /// Call it when bytes of a long message move over a connection that this replica opened, and that
  /// the peer also uses for its own messages.
  void hear_transfer(NodeId from, wire::LinkEvent event);
  /// Call it when the peer's port has refused a connection.
  void hear_refusal(NodeId node, const host::Endpoint& endpoint);

 private:
  struct LastCall {
    PeerCall call;
    std::atomic<Instant> sent_at{Instant{}};  // when the caller's last messages arrived
    /// When the caller last reported that its loop was busy for stalled_after or longer.
    std::atomic<Instant> stall_at{Instant{}};
  };

  static constexpr Duration notice_interval = std::chrono::seconds{1};

  rpc::CallResult on_hello(const rpc::CallContext& context, ByteView body);
  void on_poll(const rpc::CallContext& context, ByteView body, rpc::Dispatcher::Respond respond);
  rpc::CallResult on_batch(const rpc::CallContext& context, ByteView body);
  void on_arriving(const rpc::Caller& caller, ByteView body);
  bool uses_link(NodeId node) const;
  bool hear_caller(Instant now, PeerTable::Connection connection, NodeId from);
  void hear_if_stalled(Instant now, const host::PeerMessage& message);
  void deliver_signal(NodeId from, wire::LinkEvent event);
  bool take_frames(ByteView body, std::vector<host::PeerMessage>& messages) const;
  void deliver(std::vector<host::PeerMessage>& messages);
  void record_resp(NodeId node, const Handshake& handshake, const std::optional<RespReport>& report,
                   bool takes_writes) QUINTET_REQUIRES(table_mutex_);
  void after_change() QUINTET_REQUIRES(table_mutex_);
  rpc::CallResult refuse(rpc::Code code, const std::string& why);
  void log_refusal(const std::string& why);
  void record_hello(const PeerHello& hello, const std::optional<Error>& refusal);
  Result<> check_hello(const PeerHello& hello) const;
  std::string difference_of(const std::string& theirs, const std::string& ours) const;

  const PeerOptions options_;
  const PeerNotice notice_;
  ReturnQueues returns_;
  SharedMutex delivery_mutex_;
  host::PeerTransport::OnMessages on_messages_ QUINTET_GUARDED_BY(delivery_mutex_);
  mutable SharedMutex table_mutex_;  // on_messages_ may take this lock to change the table
  PeerTable table_ QUINTET_GUARDED_BY(table_mutex_);
  std::map<NodeId, std::vector<std::string>> dials_ QUINTET_GUARDED_BY(table_mutex_);
  std::map<NodeId, LastCall> calls_ QUINTET_GUARDED_BY(table_mutex_);
  std::optional<RespReport> own_resp_ QUINTET_GUARDED_BY(table_mutex_);
  std::map<NodeId, PeerResp> resps_ QUINTET_GUARDED_BY(table_mutex_);
  std::atomic<bool> news_{false};
  std::atomic<bool> uses_only_links_{true};
  std::atomic<bool> awaits_invitation_{false};
  std::atomic<bool> stopped_{false};
  std::atomic<std::uint64_t> refused_{0};
  std::atomic<std::uint64_t> dropped_{0};
  std::atomic<Instant> own_stall_at_{Instant{}};
  std::atomic<Instant> next_notice_{Instant{}};
};

}  // namespace kv::server
