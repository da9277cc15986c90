#include "phase1_sockets/tcp/tcp_share.h"

#include <utility>

#include "common/core/check.h"
#include "common/dialects/memcache_conversation.h"
#include "common/dialects/resp_conversation.h"
#include "phase1_sockets/line_connection.h"
#include "server/dialects/command_connection.h"

namespace kv::sockets {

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
            .line_password = std::move(line_password),
            .read_ahead_budget = &occupancy.read_ahead_budget},
      arrivals_(*context.loop, [this](Accepted& accepted) { start_serving(accepted); }),
      check_(*context.loop, [this] { check_clients(); }) {
  occupancy.read_ahead_budget.set_limit(limits.read_ahead_bytes_max);
}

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
    start_serving(accepted);
  } else {
    arrivals_.put(std::move(accepted));
  }
}

void TcpShare::start_serving(Accepted& accepted) {
  if (draining_) {
    --(accepted.refused ? occupancy_.refused : occupancy_.connections);
    return;
  }
  Connection* const connection = make_connection(accepted).release();
  connections_.push_back(*connection);
  check_.arm(home_.limits.check_interval);
  if (accepted.refused) {
    return connection->closer().refuse(refusal_in(accepted.protocol));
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
  check(connection.unanswered() == 0);  // no reply can reach the destroyed connection
  if (connection.closer().is_refused()) {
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
void TcpShare::for_each(void (GracefulClose::*step)()) {
  for (auto next = connections_.begin(); next != connections_.end();) {
    std::invoke(step, next++->closer());
  }
}

void TcpShare::check_clients() {
  for_each(&GracefulClose::check_client);
  if (!connections_.empty()) {
    check_.arm(draining_ ? Duration{stop_check_interval} : home_.limits.check_interval);
  }
}

void TcpShare::drain(std::function<void()> done) {
  draining_ = true;
  for_each(&GracefulClose::drain);
  if (connections_.empty()) {
    return done();
  }
  drained_ = std::move(done);
  check_.disarm();
  check_clients();
}

void TcpShare::stop_executing() {
  for_each(&GracefulClose::stop_executing);
}

/// Clients of the line protocol stay, because UNAVAILABLE already sends them to another server. A
/// close could only make the outcome of their next write unknown.
void TcpShare::dismiss(std::uint64_t last_id) {
  for (auto next = connections_.begin(); next != connections_.end();) {
    Connection& connection = *next++;
    const auto* const client = dynamic_cast<CommandConnection*>(&connection);
    if (connection.id() <= last_id && client != nullptr && !client->follows_sentinel()) {
      connection.closer().drain();
    }
  }
}

void TcpShare::cut_off(std::uint64_t last_id) {
  for (auto next = connections_.begin(); next != connections_.end();) {
    Connection& connection = *next++;
    if (connection.id() <= last_id && dynamic_cast<CommandConnection*>(&connection) != nullptr) {
      connection.closer().stop_executing();
    }
  }
  dismiss(last_id);
}

void TcpShare::end_all() {
  for_each(&GracefulClose::close_now);
}

}  // namespace kv::sockets
