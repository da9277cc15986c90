#include "phase1_sockets/tcp_server.h"

#include <fcntl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <utility>

#include "common/commands/memcache_conversation.h"
#include "common/commands/resp_conversation.h"
#include "common/core/check.h"
#include "common/wire/logfmt.h"
#include "phase1_sockets/dialects/command_connection.h"
#include "phase1_sockets/line_connection.h"

namespace kv::sockets {

namespace {

std::string_view refusal_in(Protocol protocol) {
  switch (protocol) {
    case Protocol::line:
      return too_many_connections;
    case Protocol::resp:
      return too_many_resp_connections;
    case Protocol::memcache:
      break;
  }
  return too_many_memcache_connections;
}

Descriptor open_spare() {
  return Descriptor{::open("/dev/null", O_RDONLY | O_CLOEXEC)};
}

}  // namespace

TcpServer::TcpServer(LoopContext& context, Descriptor listening, std::vector<TcpShare*> shares,
                     Occupancy& occupancy, Protocol protocol, boost::asio::ssl::context* tls)
    : context_(context),
      listening_(std::move(listening)),
      shares_(std::move(shares)),
      occupancy_(occupancy),
      protocol_(protocol),
      tls_(tls),
      spare_(open_spare()),
      retry_(*context.loop, [this] { event_add(event_.get(), nullptr); }) {
  event_ = context.loop->watch<&TcpServer::accept_some>(listening_, *this);
}

void TcpServer::accept_some() {
  for (int i = 0; i < accepts_per_turn && accept_one(); ++i) {
  }
}

/// False when no more connections are waiting.
bool TcpServer::accept_one() {
  host::SocketAddress peer;
  peer.length = sizeof peer.storage;
  Descriptor socket{::accept4(listening_.number(), reinterpret_cast<sockaddr*>(&peer.storage),
                              &peer.length, SOCK_NONBLOCK | SOCK_CLOEXEC)};
  if (socket.open() && !host::is_for_clients(socket.number())) {
    note_exhaustion(EMFILE);
    refuse(socket);
    return true;
  }
  if (socket.open()) {
    exhausted_ = false;
    hand_on(std::move(socket), peer);
    return true;
  }
  switch (errno) {
    case EAGAIN:
      return false;
    case EMFILE:
    case ENFILE:
    case ENOBUFS:
    case ENOMEM:
      on_exhaustion(errno);
      return false;
    default:
      return true;  // this client has gone already
  }
}

void TcpServer::hand_on(Descriptor socket, const host::SocketAddress& peer) {
  bool refused = false;
  if (occupancy_.connections >= occupancy_.connections_max) {
    refused = true;
    context_.counters.connections_refused.add();
    wire::LogFields line;
    line.add("event", "refused").add("from", host::to_text(peer));
    line.add("connections", occupancy_.connections_max);
    context_.log.write(Level::warn, line.text());
    if (occupancy_.refused >= Occupancy::refused_max) {
      return;
    }
    ++occupancy_.refused;
  } else {
    ++occupancy_.connections;
  }
  TcpShare& share = *shares_[next_share_];
  next_share_ = (next_share_ + 1) % shares_.size();
  share.adopt({.socket = std::move(socket),
               .peer = peer,
               .protocol = protocol_,
               .tls = tls_,
               .refused = refused});
}

void TcpServer::note_exhaustion(int error) {
  if (!std::exchange(exhausted_, true)) {
    wire::LogFields line;
    line.add("event", "descriptors_exhausted").add("why", std::strerror(error));
    context_.log.write(Level::error, line.text());
  }
}

/// The listener would remain ready, and accept() would fail again and again. So it pauses for a
/// while. One client is told the reason, with the spare descriptor.
void TcpServer::on_exhaustion(int error) {
  note_exhaustion(error);
  spare_.close();
  refuse_one();
  spare_ = open_spare();
  event_del(event_.get());
  retry_.arm(retry_after);
}

void TcpServer::refuse_one() {
  const Descriptor socket{::accept4(listening_.number(), nullptr, nullptr, SOCK_NONBLOCK)};
  if (socket.open()) {
    refuse(socket);
  }
}

void TcpServer::refuse(const Descriptor& socket) {
  context_.counters.connections_refused.add();
  // Best effort: whether it arrives or not, the client is told to go.
  const std::string_view why = tls_ == nullptr ? refusal_in(protocol_) : std::string_view{};
  [[maybe_unused]] const auto sent = ::send(socket.number(), why.data(), why.size(), MSG_NOSIGNAL);
  ::shutdown(socket.number(), SHUT_WR);
}

// --- the connections of one loop -----------------------------------------------------------------

TcpShare::TcpShare(LoopContext& context, const TcpLimits& limits, Occupancy& occupancy,
                   const commands::Server& server, PasswordCheck line_password)
    : context_(context),
      occupancy_(occupancy),
      server_(server),
      home_{.context = context,
            .limits = limits,
            .late = {*context.loop,
                     [](LateReply& late) {
                       late.connection->deliver(late.number, late.reply, late.room);
                     }},
            .remove = [this](Connection& connection) { remove(connection); },
            .line_password = std::move(line_password)},
      arrivals_(*context.loop, [this](Accepted& accepted) { take(accepted); }),
      check_(*context.loop, [this] { check_clients(); }) {}

TcpShare::~TcpShare() {
  drained_ = nullptr;
  end_all();
  home_.late.deliver();
  connections_.clear_and_dispose([](Connection* last) {
    check(last->unanswered() == 0);
    delete last;
  });
}

void TcpShare::adopt(Accepted accepted) {
  if (context_.loop->is_here()) {
    take(accepted);
  } else {
    arrivals_.put(std::move(accepted));
  }
}

void TcpShare::take(Accepted& accepted) {
  if (draining_) {
    --(accepted.refused ? occupancy_.refused : occupancy_.connections);
    return;
  }
  Connection* const connection = make_connection(accepted).release();
  connections_.push_back(*connection);
  check_.arm(home_.limits.check_interval);
  if (accepted.refused) {
    return connection->refuse(refusal_in(accepted.protocol));
  }
  context_.counters.connections.add();
  context_.counters.connections_total.add();
  connection->open();
}

std::unique_ptr<Connection> TcpShare::make_connection(Accepted& accepted) {
  ClientSocket client{.socket = std::move(accepted.socket),
                      .peer = host::to_text(accepted.peer),
                      .id = occupancy_.last_id.fetch_add(1, std::memory_order_relaxed) + 1,
                      .tls = accepted.tls};
  if (accepted.protocol == Protocol::line) {
    return std::make_unique<LineConnection>(home_, std::move(client));
  }
  if (accepted.protocol == Protocol::memcache) {
    return std::make_unique<CommandConnection>(
        home_, std::move(client), std::make_unique<commands::MemcacheConversation>(server_));
  }
  auto activity = std::make_shared<commands::ClientActivity>(host::run_now());
  auto conversation = std::make_unique<commands::RespConversation>(
      server_, commands::Client{.id = client.id,
                                .address = client.peer,
                                .reached = host::to_text(host::address_of(client.socket.number())),
                                .descriptor = client.socket.number(),
                                .activity = activity});
  return std::make_unique<CommandConnection>(home_, std::move(client), std::move(conversation),
                                             std::move(activity));
}

void TcpShare::remove(Connection& connection) {
  if (connection.refused()) {
    --occupancy_.refused;
  } else {
    --occupancy_.connections;
    context_.counters.connections.subtract(1);
  }
  connections_.erase_and_dispose(connections_.iterator_to(connection),
                                 [](Connection* gone) { delete gone; });
  if (connections_.empty() && drained_) {
    std::exchange(drained_, nullptr)();
  }
}

/// The step may remove its connection.
void TcpShare::for_each(void (Connection::*step)()) {
  for (auto next = connections_.begin(); next != connections_.end();) {
    std::invoke(step, *next++);
  }
}

void TcpShare::check_clients() {
  for_each(&Connection::check_client);
  if (!connections_.empty()) {
    check_.arm(draining_ ? Duration{stop_check_interval} : home_.limits.check_interval);
  }
}

void TcpShare::drain(std::function<void()> done) {
  draining_ = true;
  for_each(&Connection::drain);
  if (connections_.empty()) {
    return done();
  }
  drained_ = std::move(done);
  check_.disarm();
  check_clients();
}

void TcpShare::stop_executing() {
  for_each(&Connection::stop_executing);
}

/// A client of the line protocol moves on at UNAVAILABLE. A close could only make its next write
/// unknown.
void TcpShare::dismiss(std::uint64_t last_id) {
  for (auto next = connections_.begin(); next != connections_.end();) {
    Connection& connection = *next++;
    const auto* const client = dynamic_cast<CommandConnection*>(&connection);
    if (connection.id() <= last_id && client != nullptr && !client->follows_sentinel()) {
      connection.drain();
    }
  }
}

void TcpShare::cut_off(std::uint64_t last_id) {
  for (auto next = connections_.begin(); next != connections_.end();) {
    Connection& connection = *next++;
    if (connection.id() <= last_id && dynamic_cast<CommandConnection*>(&connection) != nullptr) {
      connection.stop_executing();
    }
  }
  dismiss(last_id);
}

void TcpShare::end_all() {
  for_each(&Connection::abandon);
}

}  // namespace kv::sockets
