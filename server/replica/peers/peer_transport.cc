#include "server/replica/peers/peer_transport.h"

#include <algorithm>
#include <thread>
#include <utility>

#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>

#include "common/core/mutex.h"
#include "common/os/process/thread_name.h"
#include "server/replica/peers/peer_intake.h"
#include "server/replica/peers/peer_link.h"

namespace kv::rpc {

namespace asio = boost::asio;

// --- the links -----------------------------------------------------------------------------------

class RpcPeerTransport::Links {
 public:
  /// The timer is created here on purpose: an Asio loop opens its descriptors at its first use. If
  /// descriptors are lacking, that must fail now, and not later when a peer is added.
  Links(Options options, PeerIntake& intake, Notice notice)
      : options_(std::move(options)),
        intake_(intake),
        notice_(std::move(notice)),
        loop_(1),
        timer_(loop_) {}
  Links(const Links&) = delete;
  Links& operator=(const Links&) = delete;
  ~Links() { stop(); }

  /// Opens a link to each of `peers` that has none, and closes all other links. `peers` must not
  /// include this replica.
  void reach(const std::vector<PeerPlaces>& peers) {
    const MutexLock lock{mutex_};
    std::erase_if(links_, [&](const std::shared_ptr<PeerLink>& link) {
      const bool stays = std::ranges::find(peers, link->places()) != peers.end();
      if (!stays) {
        close_soon(link);
      }
      return !stays;
    });
    for (const PeerPlaces& peer : peers) {
      if (link_to(peer.node) == nullptr) {
        links_.push_back(std::make_shared<PeerLink>(loop_, options_, peer, intake_, notice_));
        if (started_) {
          connect_soon(links_.back());
        }
      }
    }
  }

  /// Polls `peer` at once. A poll tells a new node that this cluster is adding it. The node ignores
  /// the cluster's messages until then.
  void poll_soon(NodeId peer) {
    const MutexLock lock{mutex_};
    if (PeerLink* const link = link_to(peer)) {
      asio::post(loop_, [link = link->shared_from_this()] { link->poll(); });
    }
  }

  void start() {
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

  void stop() {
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

  /// Only the sending thread changes links_, so it reads them without the lock.
  void send(std::vector<Send>& sends, std::uint64_t msg) QUINTET_LOCKS_UNCHECKED {
    const bool diverts = !intake_.uses_only_links();
    for (const Send& send : sends) {
      PeerLink* const link = diverts && intake_.divert(send, msg) ? nullptr : link_to(send.to);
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
      intake_.flush();
    }
  }

  /// Any thread may call this.
  void send_to_all(const Bytes& message) {
    const MutexLock lock{mutex_};
    for (const auto& link : links_) {
      if (intake_.uses_only_links() || !intake_.divert({link->peer(), message}, 0)) {
        link->send_alone(message);
      }
    }
    intake_.flush();
  }

  /// There are few links, so a linear search is faster than a map.
  PeerLink* link_to(NodeId peer) const QUINTET_REQUIRES(mutex_) {
    const auto found =
        std::ranges::find_if(links_, [peer](const auto& link) { return link->peer() == peer; });
    return found == links_.end() ? nullptr : found->get();
  }

  bool ready(NodeId peer) const {
    const MutexLock lock{mutex_};
    const PeerLink* const link = link_to(peer);
    return link != nullptr && link->ready();
  }

  PeerCounts counts() const {
    const MutexLock lock{mutex_};
    PeerCounts counts;
    for (const auto& link : links_) {
      link->add_to(counts);
    }
    return counts;
  }

  std::vector<PeerContact> contacts() const {
    const MutexLock lock{mutex_};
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
  static constexpr Duration tick_interval = std::chrono::milliseconds{500};

  /// Ticks the PeerIntake periodically. The pending timer also keeps the loop running when it has
  /// no other work.
  void tick() {
    intake_.tick();
    timer_.expires_after(tick_interval);
    timer_.async_wait([this](boost::system::error_code cancelled) {
      if (!cancelled) {
        tick();
      }
    });
  }

  void connect_soon(const std::shared_ptr<PeerLink>& link) {
    asio::post(loop_, [link] { link->connect(); });
  }

  /// Closes a link on the loop's thread. The second post keeps the link alive until its cancelled
  /// operations have run, because close() queues them first.
  void close_soon(const std::shared_ptr<PeerLink>& link) {
    asio::post(loop_, [this, link] {
      link->close();
      asio::post(loop_, [link] {});
    });
  }

  const Options options_;
  PeerIntake& intake_;
  const Notice notice_;
  asio::io_context loop_;
  asio::steady_timer timer_;
  mutable Mutex mutex_;
  std::vector<std::shared_ptr<PeerLink>> links_ QUINTET_GUARDED_BY(mutex_);
  bool started_ QUINTET_GUARDED_BY(mutex_) = false;
  std::thread thread_;
};

// --- the transport -------------------------------------------------------------------------------

RpcPeerTransport::~RpcPeerTransport() {
  stop();
}

RpcPeerTransport::RpcPeerTransport(Options options, Dispatcher& dispatcher, Notice notice)
    : knows_phase_(options.phase != 0),
      intake_(std::make_unique<PeerIntake>(options, dispatcher, notice)),
      links_(std::make_unique<Links>(std::move(options), *intake_, std::move(notice))) {}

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
  links_->reach(intake_->places());
  for (const Member& member : list.invited) {
    links_->poll_soon(member.node);
  }
}

void RpcPeerTransport::start(OnMessages on_messages) {
  intake_->start(std::move(on_messages));
  links_->start();
}

void RpcPeerTransport::send(std::vector<Send>& sends, std::uint64_t first_msg) {
  if (intake_->take_news()) {
    links_->reach(intake_->places());  // a peer has another address now
  }
  links_->send(sends, first_msg);
}

void RpcPeerTransport::send_busy(Duration length) {
  intake_->see_own_turn(length);
  links_->send_to_all(wire::encode_link_signal(wire::LinkSignal::busy(length)));
}

bool RpcPeerTransport::connected(NodeId peer) const {
  return links_->ready(peer);
}

void RpcPeerTransport::stop() {
  intake_->stop();
  links_->stop();
}

void RpcPeerTransport::set_own_resp(const RespReport& report) {
  intake_->set_own_resp(report);
}

PeerCounts RpcPeerTransport::counts() const {
  PeerCounts counts = links_->counts();
  intake_->add_to(counts);
  return counts;
}

PeerContacts RpcPeerTransport::contacts() const {
  PeerContacts contacts{.links = links_->contacts()};
  intake_->add_to(contacts);
  return contacts;
}

}  // namespace kv::rpc
