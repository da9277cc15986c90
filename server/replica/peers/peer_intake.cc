#include "server/replica/peers/peer_intake.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/os/clock.h"
#include "common/replica/members/descent.h"
#include "common/replica/members/handshake.h"
#include "common/wire/frame.h"
#include "common/wire/logfmt.h"
#include "phase2_rpc/transport/cluster_secret.h"

namespace kv::server {
namespace {

constexpr const char* frames_refused =
    "a batch of messages is damaged, or names the wrong sender or receiver: if this repeats, check "
    "--peers, --routes and any proxy between the replicas";

/// Returns the address in a canonical form, because the table compares addresses as text. Returns
/// an empty string if `text` is not an address.
std::string normal_address(const std::string& text) {
  const auto endpoint = host::read_endpoint(text);
  return endpoint && !endpoint->off ? host::to_text(*endpoint) : "";
}

PeerTable::Addresses addresses_of(const std::vector<host::Peer>& peers) {
  PeerTable::Addresses addresses;
  for (const host::Peer& peer : peers) {
    addresses[peer.node] = peer.rpc.off ? std::string{} : host::to_text(peer.rpc);
  }
  return addresses;
}

bool is_handshake(ByteView message) {
  return message.starts_with(wire::handshake_tag);
}

}  // namespace

PeerIntake::PeerIntake(const PeerOptions& options, rpc::Dispatcher& dispatcher, PeerNotice notice)
    : options_(options),
      notice_(std::move(notice)),
      returns_(options.queue_bytes_max, options.own_clock),
      table_(options.self, addresses_of(options.routes)) {
  if (!options.restored_from.empty()) {
    table_.set_restored();
  }
  dispatcher.add(peer_hello.id, peer_hello.name, peer_hello.safety, {.comes_first = true},
                 rpc::Dispatcher::Handler{[this](const rpc::CallContext& context, ByteView body) {
                   return on_hello(context, body);
                 }});
  dispatcher.add(peer_messages_method, peer_messages_name, rpc::Safety::never, {},
                 rpc::Dispatcher::Handler{[this](const rpc::CallContext& context, ByteView body) {
                   return on_batch(context, body);
                 }});
  dispatcher.watch_arriving(peer_messages_method, [this](const rpc::Caller& caller, ByteView body) {
    on_arriving(caller, body);
  });
  dispatcher.add(peer_poll.id, peer_poll.name, peer_poll.safety, {},
                 rpc::Dispatcher::LateHandler{[this](const rpc::CallContext& context, ByteView body,
                                                     rpc::Dispatcher::Respond respond) {
                   on_poll(context, body, std::move(respond));
                 }});
}

// --- the transport's calls -----------------------------------------------------------------------

void PeerIntake::know(const std::vector<host::Peer>& peers) {
  const WriteLock lock{table_mutex_};
  table_.know(addresses_of(peers));
}

void PeerIntake::meet(MemberList members) {
  for (std::vector<Member>* const some : {&members.members, &members.invited}) {
    for (Member& member : *some) {
      member.address = normal_address(member.address);
    }
  }
  const WriteLock lock{table_mutex_};
  table_.meet(members);
  after_change();
}

void PeerIntake::start(host::PeerTransport::OnMessages on_messages) {
  const WriteLock lock{delivery_mutex_};
  on_messages_ = std::move(on_messages);
}

void PeerIntake::stop() {
  {
    const WriteLock lock{delivery_mutex_};
    on_messages_ = nullptr;
  }
  stopped_ = true;
  returns_.close_unless([](PeerTable::Connection) { return false; });
}

void PeerIntake::tick() {
  {
    const WriteLock lock{table_mutex_};
    table_.tick(host::run_now());
    after_change();
  }
  returns_.close_unless([this](PeerTable::Connection connection) {
    const ReadLock lock{table_mutex_};
    return table_.is_return_path(connection);
  });
}

/// Updates the copies of the table's state that the sending thread reads without the lock.
void PeerIntake::after_change() {
  uses_only_links_ = table_.uses_only_links();
  awaits_invitation_ = table_.awaits_invitation();
  if (auto dials = table_.dials(); dials != dials_) {
    dials_ = std::move(dials);
    news_ = true;
    std::erase_if(resps_, [this](const auto& each) QUINTET_REQUIRES(table_mutex_) {
      return !dials_.contains(each.first);
    });
  }
}

std::vector<PeerEndpoints> PeerIntake::endpoints() const {
  const ReadLock lock{table_mutex_};
  std::vector<PeerEndpoints> peers;
  for (const auto& [node, addresses] : dials_) {
    PeerEndpoints peer{.node = node, .at = {}};
    for (const std::string& address : addresses) {
      if (auto endpoint = host::read_endpoint(address)) {
        peer.at.push_back(std::move(*endpoint));
      }
    }
    if (!peer.at.empty()) {
      peers.push_back(std::move(peer));
    }
  }
  return peers;
}

bool PeerIntake::divert(const Send& send, std::uint64_t msg) {
  if (send.message.size() > peer_message_bytes_max) {
    return false;  // the link drops an oversized message, and logs it
  }
  std::optional<PeerTable::Connection> path;
  if (!awaits_invitation_ || is_handshake(send.message)) {
    const ReadLock lock{table_mutex_};
    path = table_.return_path(send.to);
    if (!path && table_.uses_link(send.to)) {
      return false;
    }
  }
  const wire::Frame frame{.from = options_.self, .to = send.to, .msg = msg, .body = send.message};
  if (!path || !returns_.add(*path, frame)) {
    ++dropped_;
  }
  return true;
}

void PeerIntake::record_own_turn(Duration length) {
  if (length >= stalled_after) {
    own_stall_at_ = host::run_now();
  }
}

void PeerIntake::set_own_resp(const RespReport& report) {
  const WriteLock lock{table_mutex_};
  own_resp_ = report;
}

void PeerIntake::add_to(PeerCounts& counts) const {
  counts.batches_refused += refused_;
  counts.messages_dropped += dropped_;
}

/// Adds the callers' signs of life to `contacts`. There are three kinds. A hello shows that a peer
/// is back, a moment before this replica's own link to that peer connects. A peer's messages count
/// only while that link is up, because otherwise the peer can't be answered. And while this
/// replica's loop is busy, connected peers count as alive, because their messages may be waiting
/// unread.
void PeerIntake::add_to(PeerContacts& contacts) const {
  const ReadLock lock{table_mutex_};
  contacts.any_stall_at = contacts.own_stall_at = own_stall_at_;
  contacts.resps = resps_;
  for (const auto& [node, caller] : calls_) {
    contacts.calls[node] = caller.call;
    const auto link = std::ranges::find(contacts.links, node, &PeerContact::node);
    if (link == contacts.links.end()) {
      continue;
    }
    contacts.any_stall_at = std::max(contacts.any_stall_at, caller.stall_at.load());
    link->polled = table_.polled_at(node);
    if (!caller.call.refusal && link->fault != LinkFault::refused) {
      link->heard = std::max(link->heard, caller.call.at);
    }
    if (link->connected_since != never) {
      link->heard = std::max(
          {link->heard, caller.sent_at.load(std::memory_order_relaxed), contacts.own_stall_at});
    }
  }
}

// --- links ---------------------------------------------------------------------------------------

Handshake PeerIntake::own() const {
  const ReadLock lock{table_mutex_};
  return table_.own();
}

PeerPoll PeerIntake::poll_for(NodeId node, const host::Endpoint& endpoint) const {
  const ReadLock lock{table_mutex_};
  return {.handshake = table_.own(),
          .invites = table_.invites(node, host::to_text(endpoint)),
          .from = options_.self,
          .clock = options_.own_clock(),
          .trouble = options_.own_trouble(),
          .resp = own_resp_};
}

PeerTable::Verdict PeerIntake::on_welcome(NodeId node, const host::Endpoint& endpoint,
                                          const Handshake& handshake) {
  const WriteLock lock{table_mutex_};
  const PeerTable::Verdict verdict = table_.on_welcome(node, host::to_text(endpoint), handshake);
  after_change();
  return verdict;
}

void PeerIntake::on_link_lost(NodeId node) {
  const WriteLock lock{table_mutex_};
  table_.on_link_lost(node);
  after_change();
}

void PeerIntake::on_resp(NodeId node, const Handshake& handshake, const RespReport& report) {
  const WriteLock lock{table_mutex_};
  record_resp(node, handshake, report, report.takes_writes);
}

void PeerIntake::record_resp(NodeId node, const Handshake& handshake,
                             const std::optional<RespReport>& report, bool takes_writes) {
  const std::uint64_t cluster = table_.own().list.cluster;
  const std::uint64_t its = handshake.list.cluster;
  // Two processes may claim the same node number, such as a member and a replica with an empty
  // disk. Prefer the member: ignore a report without a cluster ID if one with a cluster ID has just
  // arrived.
  const auto known = resps_.find(node);
  const bool is_stand_in = its == 0 && known != resps_.end() && known->second.cluster != 0 &&
                           host::run_now() - known->second.at < stalled_after;
  if (!dials_.contains(node) || (cluster != 0 && its != 0 && its != cluster) || is_stand_in) {
    return;
  }
  const DiskOfMember* const listed = handshake.list.find(options_.self);
  resps_[node] = {.at = host::run_now(),
                  .report = report,
                  .takes_writes = takes_writes,
                  .cluster = its,
                  .disk = handshake.disk,
                  .rpc_address = handshake.address,
                  .lists_this_replica = listed != nullptr && listed->address == options_.address};
}

bool PeerIntake::is_stalled(Instant now, NodeId node) const {
  const ReadLock lock{table_mutex_};
  const auto call = calls_.find(node);
  const Instant peers = call == calls_.end() ? Instant{} : call->second.stall_at.load();
  const Instant last = std::max(own_stall_at_.load(), peers);
  return last != Instant{} && now - last < stalled_after;
}

void PeerIntake::hear(NodeId from, const Handshake& handshake) {
  if (handshake.disk != 0) {
    std::vector<host::PeerMessage> messages{
        {.from = from, .msg = 0, .bytes = wire::encode_handshake(handshake)}};
    deliver(messages);
  }
}

void PeerIntake::hear_returned(NodeId from, ByteView frames) {
  std::vector<host::PeerMessage> messages;
  if (!take_frames(frames, messages) || (!messages.empty() && messages.front().from != from)) {
    log_refusal(frames_refused);
    return;
  }
  if (uses_link(from)) {
    deliver(messages);
  }
}

void PeerIntake::hear_transfer(NodeId from, wire::LinkEvent event) {
  if (uses_link(from)) {
    deliver_signal(from, event);
  }
}

void PeerIntake::hear_refusal(NodeId node, const host::Endpoint& endpoint) {
  bool has_ended = false;
  {
    const WriteLock lock{table_mutex_};
    has_ended = table_.on_refused(node, host::to_text(endpoint));
  }
  // Only Paxos and Raft get this signal, because only they have a leader to give up on.
  constexpr std::uint32_t first_phase_with_leader = 4;
  if (has_ended && options_.phase >= first_phase_with_leader) {
    deliver_signal(node, wire::LinkEvent::refused);
  }
}

bool PeerIntake::uses_link(NodeId node) const {
  const ReadLock lock{table_mutex_};
  return table_.uses_link(node);
}

// --- hellos --------------------------------------------------------------------------------------

rpc::CallResult PeerIntake::on_hello(const rpc::CallContext& context, ByteView body) {
  const auto hello = wire::decode<PeerHello>(body);
  if (!hello) {
    return refuse(rpc::Code::invalid_argument,
                  "the first message from the connecting replica (its hello) is malformed: check "
                  "that all replicas run compatible versions");
  }
  const std::string who = "node " + std::to_string(hello->from.value);
  const bool trusted = options_.secret.empty() || context.trusted;
  // The hello may show that this replica has founded a second cluster by mistake
  // (second_cluster.h). Check that first: the two clusters may have different --peers, so the
  // comparison of flags below would refuse the hello.
  if (trusted && hello->listed_here && hello->to == options_.self &&
      hello->phase == options_.phase && hello->cluster == options_.cluster &&
      options_.hooks.on_listed) {
    options_.hooks.on_listed(own(), hello->handshake.list);
  }
  const Result<> matches = trusted ? check_hello(*hello) : Result<>{Error{lacks_secret}};
  PeerWelcome welcome{.node = options_.self, .versions = peer_versions};
  if (!matches) {
    welcome.refusal = who + matches.error().message;
    record_hello(*hello, Error{welcome.refusal});
    log_refusal(welcome.refusal);
    return trusted ? rpc::CallResult{.body = wire::encode(welcome)}
                   : rpc::failure(rpc::Code::unauthenticated, rpc::Executed::no, welcome.refusal);
  }
  PeerTable::Verdict verdict;
  {
    const WriteLock lock{table_mutex_};
    verdict = table_.on_hello(host::run_now(), context.caller.connection, hello->from,
                              hello->handshake, normal_address(hello->address));
    welcome.resp = own_resp_;
    after_change();
  }
  if (verdict.delivers_handshake) {
    hear(hello->from, hello->handshake);
  }
  std::optional<Error> refusal;
  if (verdict.refusal) {
    welcome.refusal = with_remedy(*verdict.refusal);
    refusal = {who + ": " + welcome.refusal, verdict.reason};
    log_refusal(refusal->message);
  }
  record_hello(*hello, refusal);
  welcome.handshake = own();
  if (!options_.secret.empty()) {
    welcome.proof = rpc::prove_secret(options_.current_secret(), hello->nonce, welcome_purpose);
  }
  return {.body = wire::encode(welcome)};
}

/// Fails if the caller's version or flags don't match this replica's. The error says what differs
/// and what to do. It continues a sentence that begins with "node N".
Result<> PeerIntake::check_hello(const PeerHello& hello) const {
  const std::uint32_t self = options_.self.value;
  if (const auto versions = refusal_of_versions(hello.versions)) {
    return Error{" runs " + *versions};
  }
  if (hello.phase != 0 && options_.phase != 0 && hello.phase != options_.phase) {
    return Error{
        fmt::format(" is a phase{}_server, but node {} is a phase{}_server: start the same program "
                    "at every address in --peers",
                    hello.phase, self, options_.phase)};
  }
  if (hello.cluster != options_.cluster) {
    return Error{
        fmt::format(" belongs to cluster {}, but the replica that it called belongs to {}: give "
                    "all replicas the same --cluster",
                    hello.cluster, options_.cluster)};
  }
  if (hello.to != options_.self) {
    return Error{
        fmt::format(" expects node {} at this address, but node {} answers: correct the caller's "
                    "--peers or --routes, or the "
                    "--node at that address",
                    hello.to.value, self)};
  }
  const Handshake handshake = own();
  if (Result<> same = check_same_backup(
          {hello.from, !hello.founders.empty(), hello.restored_from, hello.handshake},
          {options_.self, !options_.founders.empty(), options_.restored_from, handshake});
      !same) {
    return same.error();
  }
  const std::uint64_t cluster = handshake.list.cluster;
  const bool same_cluster = cluster != 0 && cluster == hello.handshake.list.cluster;
  if (!same_cluster && !hello.founders.empty() && !options_.founders.empty() &&
      hello.founders != options_.founders) {
    return Error{mismatch_of_founders(hello.founders, options_.self, options_.founders,
                                      !options_.restored_from.empty())};
  }
  if (!hello.choices.empty() && !options_.choices.empty() && hello.choices != options_.choices) {
    return Error{difference_of(hello.choices, options_.choices)};
  }
  return {};
}

std::string PeerIntake::difference_of(const std::string& theirs, const std::string& ours) const {
  return fmt::format(" was started with {}, node {} with {}: give all replicas the same flags",
                     theirs, options_.self.value, ours);
}

void PeerIntake::record_hello(const PeerHello& hello, const std::optional<Error>& refusal) {
  const Instant now = host::run_now();
  const WriteLock lock{table_mutex_};
  if (calls_.size() >= PeerTable::callers_max) {
    std::erase_if(calls_, [this](const auto& each) QUINTET_REQUIRES(table_mutex_) {
      return !dials_.contains(each.first);
    });
  }
  PeerCall& call = calls_[hello.from].call;
  call.at = now;
  call.has_empty_disk = hello.founders.empty() && is_of_an_empty_disk(hello.handshake);
  const DiskOfMember* const own = hello.handshake.list.find(options_.self);
  call.awaits_restore_of = !refusal && own != nullptr && own->disk == 0 ? hello.restored_from : "";
  if (refusal && (!call.refusal || call.refusal->message != refusal->message)) {
    call.refused_since = now;
  }
  call.refusal = refusal;
  call.difference.reset();
  if (!hello.advised.empty() && hello.advised != options_.advised) {
    call.difference =
        "node " + std::to_string(hello.from.value) + difference_of(hello.advised, options_.advised);
  }
}

// --- polls and messages --------------------------------------------------------------------------

/// A poll needs no check of the secret: the table only holds connections whose hello has proved it.
void PeerIntake::on_poll(const rpc::CallContext& context, ByteView body,
                         rpc::Dispatcher::Respond respond) {
  const auto poll = wire::decode<PeerPoll>(body);
  if (!poll) {
    return respond(refuse(rpc::Code::invalid_argument,
                          "a replica's request for the messages that wait for it (a poll) is "
                          "malformed: check that all replicas run compatible versions"));
  }
  const PeerTable::Connection connection = context.caller.connection;
  std::optional<std::string_view> refusal;
  bool returns = false;
  bool is_heard = false;
  Handshake own;
  std::optional<RespReport> resp;
  {
    const WriteLock lock{table_mutex_};
    refusal = table_.on_poll(host::run_now(), connection, poll->handshake, poll->invites);
    after_change();
    returns = table_.is_return_path(connection);
    is_heard = table_.hears(connection, poll->from);
    if (const auto last = calls_.find(poll->from); is_heard && last != calls_.end()) {
      PeerCall& call = last->second.call;
      call.trouble_at = host::run_now();
      if (std::exchange(call.trouble, poll->trouble) != poll->trouble) {
        call.trouble_since = call.trouble_at;
      }
    }
    own = table_.own();
    resp = own_resp_;
    // Record a caller's Redis address only if the caller has this replica's cluster ID. The check
    // is needed because a replica with an empty disk accepts callers of any cluster. Such a replica
    // learns Redis addresses from the peers that it dials.
    if (is_heard && poll->handshake.list.cluster == own.list.cluster) {
      record_resp(poll->from, poll->handshake, poll->resp,
                  poll->resp ? poll->resp->takes_writes : poll->trouble == PeerTrouble::none);
    }
  }
  if (refusal) {
    return respond(
        rpc::failure(rpc::Code::failed_precondition, rpc::Executed::no, std::string{*refusal}));
  }
  if (is_heard) {
    options_.on_clock(poll->from, poll->clock);
  }
  if (!returns) {
    return respond(
        {.body = wire::encode(PeerPollAnswer{
             .handshake = own, .frames = {}, .clock = options_.own_clock(), .resp = resp})});
  }
  returns_.hold(connection, std::move(respond), own, resp);
  if (stopped_) {  // an open poll would delay the RPC server's stop
    returns_.close_unless([](PeerTable::Connection) { return false; });
  }
}

rpc::CallResult PeerIntake::on_batch(const rpc::CallContext& context, ByteView body) {
  if (!options_.secret.empty() && !context.trusted) {
    return refuse(rpc::Code::unauthenticated,
                  "the sender of a batch of messages does not know this cluster's secret: give all "
                  "replicas the same --cluster-secret");
  }
  std::vector<host::PeerMessage> messages;
  if (!take_frames(body, messages)) {
    return refuse(rpc::Code::data_loss, frames_refused);
  }
  if (messages.empty()) {
    return {};
  }
  if (!hear_caller(context.arrived, context.caller.connection, messages.front().from)) {
    return refuse(rpc::Code::data_loss, frames_refused);
  }
  hear_if_stalled(context.arrived, messages.front());  // a busy signal is always alone in its batch
  deliver(messages);
  return {};
}

/// The secret needs no check here: the table only accepts connections whose hello has proved it.
void PeerIntake::on_arriving(const rpc::Caller& caller, ByteView body) {
  const std::optional<NodeId> from = wire::sender_of_frame(body);
  if (from && hear_caller(host::run_now(), caller.connection, *from)) {
    deliver_signal(*from, wire::LinkEvent::arriving);
  }
}

/// Records a sign of life from the caller. Returns false if `from` may not send over this
/// connection.
bool PeerIntake::hear_caller(Instant now, PeerTable::Connection connection, NodeId from) {
  if (!uses_only_links_) {
    const WriteLock lock{table_mutex_};
    table_.on_bytes(now, connection);
  }
  const ReadLock lock{table_mutex_};
  if (!table_.hears(connection, from)) {
    return false;
  }
  if (const auto call = calls_.find(from); call != calls_.end()) {
    call->second.sent_at.store(now, std::memory_order_relaxed);
  }
  return true;
}

void PeerIntake::hear_if_stalled(Instant now, const host::PeerMessage& message) {
  const auto signal = wire::link_signal_in(message.bytes);
  if (!signal || signal->busy_for() < stalled_after) {
    return;
  }
  const ReadLock lock{table_mutex_};
  if (const auto call = calls_.find(message.from); call != calls_.end()) {
    call->second.stall_at = now;
  }
}

void PeerIntake::deliver_signal(NodeId from, wire::LinkEvent event) {
  if (options_.phase == 0) {
    // The replica runs a user's own protocol, which would mistake this notice about the connection
    // for one of its messages.
    return;
  }
  std::vector<host::PeerMessage> messages{
      {.from = from, .msg = 0, .bytes = wire::encode_link_signal({.event = event})}};
  deliver(messages);
}

/// Returns false unless all frames are whole, from one node, and for this replica.
bool PeerIntake::take_frames(ByteView body, std::vector<host::PeerMessage>& messages) const {
  wire::Frame frame;
  while (!body.empty()) {
    if (wire::take_frame(body, frame) != wire::FrameVerdict::whole || frame.to != options_.self ||
        (!messages.empty() && frame.from != messages.front().from)) {
      return false;
    }
    messages.push_back({.from = frame.from, .msg = frame.msg, .bytes = Bytes{frame.body}});
  }
  return true;
}

void PeerIntake::deliver(std::vector<host::PeerMessage>& messages) {
  if (awaits_invitation_) {
    std::erase_if(messages, [](const auto& message) { return !is_handshake(message.bytes); });
  }
  const ReadLock lock{delivery_mutex_};
  if (on_messages_ && !messages.empty()) {
    on_messages_(messages);
  }
}

rpc::CallResult PeerIntake::refuse(rpc::Code code, const std::string& why) {
  log_refusal(why);
  return rpc::failure(code, rpc::Executed::no, why);
}

/// Counts a refusal and logs it, at most once per notice_interval, because a refused peer keeps
/// calling.
void PeerIntake::log_refusal(const std::string& why) {
  ++refused_;
  const Instant now = host::run_now();
  Instant due = next_notice_;
  if (now >= due && next_notice_.compare_exchange_strong(due, now + notice_interval)) {
    notice_(Level::warn, wire::LogFields{}.add(wire::Event::peer_refused).add("why", why).text());
  }
}

}  // namespace kv::server
