#include "replica_server/peer_transport.h"

#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <map>
#include <mutex>
#include <set>
#include <shared_mutex>
#include <thread>
#include <utility>

#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>

#include "common/core/check.h"
#include "common/host/clock.h"
#include "common/host/thread_name.h"
#include "common/wire/frame.h"
#include "common/wire/introduction.h"
#include "common/wire/logfmt.h"
#include "replica_server/peer_link.h"
#include "replica_server/peer_messages.h"

namespace kv::rpc {

namespace asio = boost::asio;

namespace {

std::string text_of(const std::vector<NodeId>& nodes) {
  std::string text;
  for (const NodeId node : nodes) {
    text += (text.empty() ? "" : ",") + std::to_string(node.value);
  }
  return text;
}

}  // namespace

// --- what comes in -------------------------------------------------------------------------------

/// The methods that peers call, on the RPC server's threads.
class RpcPeerTransport::Intake {
 public:
  Intake(const Options& options, Dispatcher& dispatcher, Notice notice);

  void know(std::vector<NodeId> peers, const Introduction& own) {
    const std::lock_guard lock{peers_mutex_};
    if (own.list.cluster == 0 || own.list.cluster != own_.list.cluster) {
      guests_.clear();
    } else {
      guests_.insert(peers_.begin(), peers_.end());  // removed peers may not know it yet
    }
    peers_ = std::move(peers);
    own_ = own;
  }
  Introduction own() const {
    const std::shared_lock lock{peers_mutex_};
    return own_;
  }
  /// Passes it to the replica as a message.
  void hear(NodeId from, const Introduction& introduction);
  /// The addresses that peers report themselves.
  std::map<NodeId, std::string> announced() const {
    const std::shared_lock lock{peers_mutex_};
    return announced_;
  }
  /// Whether they have changed since the last call.
  bool take_news() { return news_.exchange(false); }
  void start(OnMessages on_messages) {
    const std::lock_guard lock{mutex_};
    on_messages_ = std::move(on_messages);
  }
  void stop() {
    const std::lock_guard lock{mutex_};  // waits for running calls of on_messages_
    on_messages_ = nullptr;
  }
  std::uint64_t refused() const { return refused_; }
  void add_to(PeerContacts& contacts) const;

 private:
  struct Caller {
    PeerCall call;
    std::atomic<Instant> sent_at{Instant{}};  // its last messages
  };

  CallResult on_hello(const CallContext& context, ByteView body);
  CallResult on_batch(const CallContext& context, ByteView body);
  bool take_frames(ByteView body, std::vector<host::PeerMessage>& messages) const;
  CallResult refuse(Code code, const std::string& why);
  void note_refusal(const std::string& why);
  void note_call(const PeerHello& hello, const std::string& refusal);
  void note_messages(NodeId from);
  std::string mismatch_of(const PeerHello& hello) const;
  std::string difference_of(const std::string& theirs, const std::string& ours) const;
  std::string refusal_of(const PeerHello& hello);
  bool knows_locked(NodeId node) const {
    return std::ranges::find(peers_, node) != peers_.end() || guests_.contains(node);
  }
  bool knows(NodeId node) const {
    const std::shared_lock lock{peers_mutex_};
    return knows_locked(node);
  }

  static constexpr Duration notice_interval = std::chrono::seconds{1};
  static constexpr std::size_t callers_max = 256;  // then strangers are forgotten

  const Options options_;
  const Notice notice_;
  std::shared_mutex mutex_;  // guards on_messages_
  OnMessages on_messages_;
  mutable std::shared_mutex peers_mutex_;  // guards the next five; on_messages_ may change them
  std::vector<NodeId> peers_;
  std::set<NodeId>
      guests_;  // other nodes of this cluster: they may know more about it than this replica
  Introduction own_;
  std::map<NodeId, std::string> announced_;
  std::map<NodeId, Caller> callers_;
  std::atomic<bool> news_{false};
  std::atomic<std::uint64_t> refused_{0};
  std::atomic<Instant> next_notice_{Instant{}};
};

RpcPeerTransport::Intake::Intake(const Options& options, Dispatcher& dispatcher, Notice notice)
    : options_(options), notice_(std::move(notice)) {
  dispatcher.add(peer_hello.id, peer_hello.name, peer_hello.safety, {.comes_first = true},
                 Dispatcher::Handler{[this](const CallContext& context, ByteView body) {
                   return on_hello(context, body);
                 }});
  dispatcher.add(peer_messages_method, peer_messages_name, Safety::never, {},
                 Dispatcher::Handler{[this](const CallContext& context, ByteView body) {
                   return on_batch(context, body);
                 }});
}

CallResult RpcPeerTransport::Intake::on_hello(const CallContext& context, ByteView body) {
  const auto hello = wire::decode<PeerHello>(body);
  if (!hello) {
    return refuse(Code::invalid_argument, "a hello is malformed");
  }
  const std::string who = "node " + std::to_string(hello->from.value);
  const bool trusted = options_.secret.empty() || context.trusted;
  const std::string mismatch =
      trusted ? mismatch_of(*hello)
              : " does not know this cluster's secret: give all replicas the same --cluster-secret";
  PeerWelcome welcome{
      .node = options_.self, .commands = commands_version, .versions = peer_versions};
  if (!mismatch.empty()) {
    welcome.refusal = who + mismatch;
    note_call(*hello, welcome.refusal);
    const CallResult error =
        refuse(trusted ? Code::failed_precondition : Code::unauthenticated, welcome.refusal);
    // Version 0.1.0 takes every welcome for a yes.
    return trusted && hello->versions.newest != 0 ? CallResult{.body = wire::encode(welcome)}
                                                  : error;
  }
  hear(hello->from, hello->introduction);
  std::string refusal = refusal_of(*hello);
  if (!refusal.empty()) {
    refusal += ": check --node, --peers and --data of both";
    note_refusal(who + ": " + refusal);
  }
  note_call(*hello, refusal.empty() ? "" : who + ": " + refusal);
  welcome.introduction = own();
  welcome.refusal = refusal;
  return {.body = wire::encode(welcome)};
}

/// How the caller's flags differ, and what to do. The text follows "node N". Empty: they fit.
std::string RpcPeerTransport::Intake::mismatch_of(const PeerHello& hello) const {
  const std::uint32_t self = options_.self.value;
  if (const std::string versions = refusal_of_versions(hello.versions); !versions.empty()) {
    return " runs " + versions;
  }
  if (hello.phase != 0 && options_.phase != 0 && hello.phase != options_.phase) {
    return fmt::format(
        " is a phase{}_server, node {} a phase{}_server: start the same program for all --peers",
        hello.phase, self, options_.phase);
  }
  if (hello.cluster != options_.cluster) {
    return fmt::format(" is of cluster {}, this is {}: give all replicas the same --cluster",
                       hello.cluster, options_.cluster);
  }
  if (hello.to != options_.self) {
    return fmt::format(
        " looks for node {}, this is node {}: correct the caller's --peers or --routes, or the "
        "--node at that address",
        hello.to.value, self);
  }
  const std::uint64_t cluster = own().list.cluster;
  const bool same_cluster = cluster != 0 && cluster == hello.introduction.list.cluster;
  if (!same_cluster && !hello.founders.empty() && !options_.founders.empty() &&
      hello.founders != options_.founders) {
    return fmt::format(
        " was started with --peers of nodes {}, node {} with {}: give all replicas the same. A new "
        "member of a running cluster needs --join and an empty --data",
        text_of(hello.founders), self, text_of(options_.founders));
  }
  if (!hello.choices.empty() && !options_.choices.empty() && hello.choices != options_.choices) {
    return difference_of(hello.choices, options_.choices);
  }
  const std::string commands = refusal_of_commands(hello.commands);
  return commands.empty() ? "" : " runs " + commands;
}

std::string RpcPeerTransport::Intake::difference_of(const std::string& theirs,
                                                    const std::string& ours) const {
  return fmt::format(" was started with {}, node {} with {}: give all replicas the same", theirs,
                     options_.self.value, ours);
}

void RpcPeerTransport::Intake::note_call(const PeerHello& hello, const std::string& refusal) {
  const Instant now = host::run_now();
  const std::lock_guard lock{peers_mutex_};
  if (callers_.size() >= callers_max) {
    std::erase_if(callers_, [this](const auto& each) { return !knows_locked(each.first); });
  }
  Caller& caller = callers_[hello.from];
  PeerCall& call = caller.call;
  call.at = now;
  if (std::exchange(call.refusal, refusal) != refusal) {
    call.refused_since = now;
  }
  const bool differs = !hello.advised.empty() && hello.advised != options_.advised;
  call.difference = differs ? "node " + std::to_string(hello.from.value) +
                                  difference_of(hello.advised, options_.advised)
                            : "";
}

void RpcPeerTransport::Intake::note_messages(NodeId from) {
  const std::shared_lock lock{peers_mutex_};
  if (const auto caller = callers_.find(from); caller != callers_.end()) {
    caller->second.sent_at.store(host::run_now(), std::memory_order_relaxed);
  }
}

/// A hello shows that a peer is back, a moment before the link to it connects. Its messages count
/// only while it can be answered.
void RpcPeerTransport::Intake::add_to(PeerContacts& contacts) const {
  const std::shared_lock lock{peers_mutex_};
  for (const auto& [node, caller] : callers_) {
    contacts.calls[node] = caller.call;
    const auto link = std::ranges::find(contacts.links, node, &PeerContact::node);
    if (link == contacts.links.end()) {
      continue;
    }
    if (caller.call.refusal.empty()) {
      link->heard = std::max(link->heard, caller.call.at);
    }
    if (link->connected_since != never) {
      link->heard = std::max(link->heard, caller.sent_at.load(std::memory_order_relaxed));
    }
  }
}

/// Replicas of one cluster accept each other even if one does not know yet that the other has
/// joined.
std::string RpcPeerTransport::Intake::refusal_of(const PeerHello& hello) {
  const std::lock_guard lock{peers_mutex_};
  const char* const why = refusal_between(hello.from, hello.introduction, options_.self, own_);
  if (why != nullptr) {
    return why;
  }
  const bool same_cluster =
      own_.list.cluster != 0 && own_.list.cluster == hello.introduction.list.cluster;
  const bool joins = own_.disk != 0 && own_.standing == DiskStanding::waiting;
  if (!knows_locked(hello.from)) {
    if (!same_cluster && !joins) {
      return "it is not one of this replica's peers";
    }
    guests_.insert(hello.from);
  }
  if (!hello.address.empty() && announced_[hello.from] != hello.address) {
    announced_[hello.from] = hello.address;
    news_ = true;
  }
  return {};
}

void RpcPeerTransport::Intake::hear(NodeId from, const Introduction& introduction) {
  if (introduction.disk == 0) {
    return;
  }
  std::vector<host::PeerMessage> messages{
      {.from = from, .msg = 0, .bytes = wire::encode_introduction(introduction)}};
  const std::shared_lock lock{mutex_};
  if (on_messages_) {
    on_messages_(messages);
  }
}

CallResult RpcPeerTransport::Intake::on_batch(const CallContext& context, ByteView body) {
  if (!options_.secret.empty() && !context.trusted) {
    return refuse(Code::unauthenticated, "a stranger does not know this cluster's secret");
  }
  std::vector<host::PeerMessage> messages;
  const std::shared_lock lock{mutex_};
  if (!take_frames(body, messages)) {
    return refuse(Code::data_loss, "messages are damaged, or not from and to these replicas");
  }
  if (!messages.empty()) {
    note_messages(messages.front().from);
  }
  if (on_messages_) {
    on_messages_(messages);
  }
  return {};
}

bool RpcPeerTransport::Intake::take_frames(ByteView body,
                                           std::vector<host::PeerMessage>& messages) const {
  wire::Frame frame;
  while (!body.empty()) {
    if (wire::take_frame(body, frame) != wire::FrameVerdict::whole || frame.to != options_.self ||
        (messages.empty() ? !knows(frame.from) : frame.from != messages.front().from)) {
      return false;
    }
    messages.push_back({.from = frame.from, .msg = frame.msg, .bytes = Bytes{frame.body}});
  }
  return true;
}

CallResult RpcPeerTransport::Intake::refuse(Code code, const std::string& why) {
  note_refusal(why);
  return failure(code, Executed::no, why);
}

/// Limits the log lines for a peer that is refused again and again.
void RpcPeerTransport::Intake::note_refusal(const std::string& why) {
  ++refused_;
  const Instant now = host::run_now();
  Instant due = next_notice_;
  if (now >= due && next_notice_.compare_exchange_strong(due, now + notice_interval)) {
    notice_(Level::warn, wire::LogFields{}.add("event", "peer_refused").add("why", why).text());
  }
}

// --- what goes out -------------------------------------------------------------------------------

class RpcPeerTransport::Links {
 public:
  Links(Options options, Introductions introductions, Notice notice)
      : options_(std::move(options)),
        introductions_(std::move(introductions)),
        notice_(std::move(notice)),
        loop_(1) {
    // A loop opens its descriptors at its first use. That must fail now, not when a peer is added.
    const asio::steady_timer first_use{loop_};
  }
  Links(const Links&) = delete;
  Links& operator=(const Links&) = delete;
  ~Links() { stop(); }

  /// Closes links to other nodes and keeps existing ones. `peers` is without this replica.
  void reach(const std::vector<PeerPlaces>& peers) {
    const std::lock_guard lock{mutex_};
    std::erase_if(links_, [&](const std::shared_ptr<PeerLink>& link) {
      const bool stays = std::ranges::find(peers, link->places()) != peers.end();
      if (!stays) {
        close_soon(link);
      }
      return !stays;
    });
    for (const PeerPlaces& peer : peers) {
      if (link_to(peer.node) == nullptr) {
        links_.push_back(
            std::make_shared<PeerLink>(loop_, options_, peer, introductions_, notice_));
        if (started_) {
          connect_soon(links_.back());
        }
      }
    }
  }

  void start() {
    const std::lock_guard lock{mutex_};
    started_ = true;
    for (const auto& link : links_) {
      connect_soon(link);
    }
    thread_ = std::thread{[this] {
      host::name_this_thread("peers");
      const auto work = asio::make_work_guard(loop_);
      loop_.run();
    }};
  }

  void stop() {
    if (!thread_.joinable()) {
      return;
    }
    asio::post(loop_, [this] {
      const std::lock_guard lock{mutex_};
      for (const auto& link : links_) {
        link->close();
      }
      loop_.stop();
    });
    thread_.join();
  }

  void send(std::vector<Send>& sends, std::uint64_t msg) {
    for (const Send& send : sends) {
      if (PeerLink* const link = link_to(send.to)) {
        link->gather(send.message, msg);
      }
      ++msg;
    }
    sends.clear();
    for (const auto& link : links_) {
      link->flush();
    }
  }

  /// There are few, so a search is faster than a map.
  PeerLink* link_to(NodeId peer) const {
    const auto found =
        std::ranges::find_if(links_, [peer](const auto& link) { return link->peer() == peer; });
    return found == links_.end() ? nullptr : found->get();
  }

  bool ready(NodeId peer) const {
    const std::lock_guard lock{mutex_};
    const PeerLink* const link = link_to(peer);
    return link != nullptr && link->ready();
  }

  PeerCounts counts() const {
    const std::lock_guard lock{mutex_};
    PeerCounts counts;
    for (const auto& link : links_) {
      link->add_to(counts);
    }
    return counts;
  }

  std::vector<PeerContact> contacts() const {
    const std::lock_guard lock{mutex_};
    std::vector<PeerContact> contacts;
    contacts.reserve(links_.size());
    for (const auto& link : links_) {
      contacts.push_back(link->contact());
      contacts.back().routed = std::ranges::find(options_.routes, link->peer(),
                                                 &host::Peer::node) != options_.routes.end();
    }
    return contacts;
  }

 private:
  void connect_soon(const std::shared_ptr<PeerLink>& link) {
    asio::post(loop_, [link] { link->connect(); });
  }

  /// It is destroyed when its operations on the loop have ended, which are queued before the last
  /// post.
  void close_soon(const std::shared_ptr<PeerLink>& link) {
    asio::post(loop_, [this, link] {
      link->close();
      asio::post(loop_, [link] {});
    });
  }

  const Options options_;
  const Introductions introductions_;
  const Notice notice_;
  asio::io_context loop_;
  /// Guards links_. Only the sending thread changes it, and reads it without the lock.
  mutable std::mutex mutex_;
  std::vector<std::shared_ptr<PeerLink>> links_;
  bool started_ = false;
  std::thread thread_;
};

// --- the transport -------------------------------------------------------------------------------

RpcPeerTransport::~RpcPeerTransport() {
  stop();
}

RpcPeerTransport::RpcPeerTransport(Options options, Dispatcher& dispatcher, Notice notice)
    : self_(options.self),
      routes_(options.routes),
      intake_(std::make_unique<Intake>(options, dispatcher, notice)),
      links_(std::make_unique<Links>(
          std::move(options),
          Introductions{.own = [this] { return intake_->own(); },
                        .heard =
                            [this](NodeId from, const Introduction& introduction) {
                              intake_->hear(from, introduction);
                            }},
          std::move(notice))) {}

void RpcPeerTransport::know(const std::vector<host::Peer>& peers) {
  known_ = peers;
  MemberList list;
  for (const host::Peer& peer : peers) {
    list.members.push_back({.node = peer.node, .address = {}});
  }
  meet(list);
}

void RpcPeerTransport::meet(const MemberList& list) {
  members_ = list.members;
  std::erase_if(members_, [this](const Member& member) { return member.node == self_; });
  std::vector<NodeId> nodes;
  for (const Member& member : members_) {
    nodes.push_back(member.node);
  }
  intake_->know(std::move(nodes), list.introduction);
  reach();
}

void RpcPeerTransport::reach() {
  std::vector<PeerPlaces> peers;
  for (const Member& member : members_) {
    if (std::vector<host::Endpoint> places = places_of(member); !places.empty()) {
      peers.push_back({.node = member.node, .at = std::move(places)});
    }
  }
  links_->reach(peers);
}

std::vector<host::Endpoint> RpcPeerTransport::places_of(const Member& member) const {
  std::vector<host::Endpoint> places;
  const auto add = [&places](const host::Endpoint& place) {
    if (!place.off && std::ranges::find(places, place) == places.end()) {
      places.push_back(place);
    }
  };
  const auto route = std::ranges::find(routes_, member.node, &host::Peer::node);
  if (route != routes_.end()) {
    add(route->rpc);
    return places;
  }
  const std::map<NodeId, std::string> announced = intake_->announced();
  const auto own_word = announced.find(member.node);
  for (const std::string& text :
       {own_word == announced.end() ? "" : own_word->second, member.address}) {
    host::Endpoint place;
    if (!text.empty() && host::read_endpoint(text, place).empty()) {
      add(place);
    }
  }
  const auto known = std::ranges::find(known_, member.node, &host::Peer::node);
  if (known != known_.end()) {
    add(known->rpc);
  }
  return places;
}

void RpcPeerTransport::start(OnMessages on_messages) {
  intake_->start(std::move(on_messages));
  links_->start();
}

void RpcPeerTransport::send(std::vector<Send>& sends, std::uint64_t first_msg) {
  if (intake_->take_news()) {
    reach();  // a peer has another address now
  }
  links_->send(sends, first_msg);
}

bool RpcPeerTransport::connected(NodeId peer) const {
  return links_->ready(peer);
}

void RpcPeerTransport::stop() {
  intake_->stop();
  links_->stop();
}

PeerCounts RpcPeerTransport::counts() const {
  PeerCounts counts = links_->counts();
  counts.batches_refused = intake_->refused();
  return counts;
}

PeerContacts RpcPeerTransport::contacts() const {
  PeerContacts contacts{.links = links_->contacts()};
  intake_->add_to(contacts);
  return contacts;
}

}  // namespace kv::rpc
