#include "server/replica/peers/peer_transport.h"

#include <algorithm>
#include <utility>

#include <boost/asio/post.hpp>

#include "common/os/process/thread_name.h"
#include "server/replica/peers/peer_intake.h"
#include "server/replica/peers/peer_link.h"

namespace kv::server {

namespace asio = boost::asio;

// --- sending -------------------------------------------------------------------------------------

/// Only the sending thread changes links_, so it reads them without the lock.
void RpcPeerTransport::send(std::vector<Send>& sends,
                            std::uint64_t first_msg) QUINTET_LOCKS_UNCHECKED {
  if (intake_->take_news()) {
    update_links();  // a peer has another address now
  }
  const bool diverts = !intake_->uses_only_links();
  for (std::uint64_t msg = first_msg; const Send& send : sends) {
    PeerLink* const link = diverts && intake_->divert(send, msg) ? nullptr : link_to(send.to);
    if (link != nullptr) {
      link->gather(send.message, msg);
    }
    ++msg;
  }
  for (const auto& link : links_) {
    link->flush();
  }
  sends.clear();
  if (diverts) {
    intake_->flush();
  }
}

void RpcPeerTransport::send_busy(Duration length) {
  intake_->record_own_turn(length);
  const Bytes message = wire::encode_link_signal(wire::LinkSignal::busy(length));
  const MutexLock lock{mutex_};
  for (const auto& link : links_) {
    if (intake_->uses_only_links() || !intake_->divert({link->peer(), message}, 0)) {
      link->send_alone(message);
    }
  }
  intake_->flush();
}

// --- the links -----------------------------------------------------------------------------------

void RpcPeerTransport::know(const std::vector<host::Peer>& peers) {
  intake_->know(peers);
  MemberList list;
  for (const host::Peer& peer : peers) {
    list.members.push_back({.node = peer.node, .address = {}});
  }
  meet(list);
}

void RpcPeerTransport::meet(const MemberList& list) {
  intake_->meet(list);
  update_links();
  // A poll tells a new node that this cluster is adding it. The node ignores the cluster's messages
  // until then.
  const MutexLock lock{mutex_};
  for (const Member& member : list.invited) {
    if (PeerLink* const link = link_to(member.node)) {
      asio::post(loop_, [link = link->shared_from_this()] { link->poll(); });
    }
  }
}

/// Opens a link to each peer that has none, and closes all other links.
void RpcPeerTransport::update_links() {
  const std::vector<PeerEndpoints> peers = intake_->endpoints();
  const MutexLock lock{mutex_};
  std::erase_if(links_, [&](const std::shared_ptr<PeerLink>& link) {
    const bool stays = std::ranges::contains(peers, link->endpoints());
    if (!stays) {
      close_soon(link);
    }
    return !stays;
  });
  for (const PeerEndpoints& peer : peers) {
    if (link_to(peer.node) == nullptr) {
      links_.push_back(std::make_shared<PeerLink>(loop_, options_, peer, *intake_, notice_));
      if (started_) {
        connect_soon(links_.back());
      }
    }
  }
}

/// There are few links, so a linear search is faster than a map.
PeerLink* RpcPeerTransport::link_to(NodeId peer) const {
  const auto found =
      std::ranges::find_if(links_, [peer](const auto& link) { return link->peer() == peer; });
  return found == links_.end() ? nullptr : found->get();
}

void RpcPeerTransport::connect_soon(const std::shared_ptr<PeerLink>& link) {
  asio::post(loop_, [link] { link->connect(); });
}

/// Closes a link on the loop's thread. The second post keeps the link alive until its cancelled
/// operations have run, because close() queues them first.
void RpcPeerTransport::close_soon(const std::shared_ptr<PeerLink>& link) {
  asio::post(loop_, [this, link] {
    link->close();
    asio::post(loop_, [link] {});
  });
}

// --- start and stop ------------------------------------------------------------------------------

/// The timer is created here on purpose: an Asio loop opens its descriptors at its first use. If
/// descriptors are lacking, that must fail now, and not later when a peer is added.
RpcPeerTransport::RpcPeerTransport(Options options, rpc::Dispatcher& dispatcher, Notice notice)
    : options_(std::move(options)),
      notice_(std::move(notice)),
      intake_(std::make_unique<PeerIntake>(options_, dispatcher, notice_)),
      loop_(1),
      timer_(loop_) {}

RpcPeerTransport::~RpcPeerTransport() {
  stop();
}

void RpcPeerTransport::start(OnMessages on_messages) {
  intake_->start(std::move(on_messages));
  const MutexLock lock{mutex_};
  started_ = true;
  for (const auto& link : links_) {
    connect_soon(link);
  }
  thread_ = std::thread{[this] {
    host::name_this_thread("peers");
    tick();
    loop_.run();
  }};
}

/// Ticks the PeerIntake periodically. The pending timer also keeps the loop running when it has no
/// other work.
void RpcPeerTransport::tick() {
  constexpr Duration interval = std::chrono::milliseconds{500};
  intake_->tick();
  timer_.expires_after(interval);
  timer_.async_wait([this](boost::system::error_code cancelled) {
    if (!cancelled) {
      tick();
    }
  });
}

void RpcPeerTransport::stop() {
  intake_->stop();
  if (!thread_.joinable()) {
    return;
  }
  asio::post(loop_, [this] {
    const MutexLock lock{mutex_};
    for (const auto& link : links_) {
      link->close();
    }
    loop_.stop();
  });
  thread_.join();
}

// --- for other threads ---------------------------------------------------------------------------

bool RpcPeerTransport::connected(NodeId peer) const {
  const MutexLock lock{mutex_};
  const PeerLink* const link = link_to(peer);
  return link != nullptr && link->ready();
}

void RpcPeerTransport::set_own_resp(const RespReport& report) {
  intake_->set_own_resp(report);
}

PeerCounts RpcPeerTransport::counts() const {
  PeerCounts counts;
  {
    const MutexLock lock{mutex_};
    for (const auto& link : links_) {
      link->add_to(counts);
    }
  }
  intake_->add_to(counts);
  return counts;
}

PeerContacts RpcPeerTransport::contacts() const {
  PeerContacts contacts;
  {
    const MutexLock lock{mutex_};
    for (const auto& link : links_) {
      contacts.links.push_back(link->contact());
      contacts.links.back().routed =
          std::ranges::contains(options_.routes, link->peer(), &host::Peer::node);
    }
  }
  intake_->add_to(contacts);
  return contacts;
}

}  // namespace kv::server
