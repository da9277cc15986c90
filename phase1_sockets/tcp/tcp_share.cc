#include "phase1_sockets/tcp/tcp_share.h"

#include <utility>

#include "common/core/check.h"

namespace kv::sockets {

TcpShare::TcpShare(LoopContext& context, const TcpLimits& limits, Occupancy& occupancy,
                   dialects::PasswordCheck line_password)
    : context_(context),
      occupancy_(occupancy),
      shared_{.context = context,
              .limits = limits,
              .read_ahead_budget = occupancy.read_ahead_budget,
              .remove = [this](Connection& connection) { remove(connection); },
              .line_password = std::move(line_password)},
      arrivals_(*context.loop, [this](Accepted& accepted) { start_serving(accepted); }),
      check_(*context.loop, [this] { check_clients(); }) {
  occupancy.read_ahead_budget.set_limit(limits.read_ahead_bytes_max);
}

TcpShare::~TcpShare() {
  drained_ = nullptr;
  end_all();
  shared_.late_replies.deliver();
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
    --(accepted.refusal ? occupancy_.refused : occupancy_.connections);
    return;
  }
  ClientSocket client{.socket = std::move(accepted.socket),
                      .peer = host::to_text(accepted.peer),
                      .id = occupancy_.last_id.fetch_add(1, std::memory_order_relaxed) + 1,
                      .tls = accepted.tls};
  Connection* const connection = accepted.make_connection(shared_, std::move(client)).release();
  connections_.push_back(*connection);
  check_.arm(shared_.limits.check_interval);
  if (accepted.refusal) {
    return connection->refuse(*accepted.refusal);
  }
  context_.counters.connections.add();
  context_.counters.connections_total.add();
  connection->open();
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

void TcpShare::for_each(const std::function<void(Connection&)>& step) {
  for (auto next = connections_.begin(); next != connections_.end();) {
    step(*next++);
  }
}

void TcpShare::check_clients() {
  for_each([this](Connection& connection) {
    connection.closer().check_client(shared_.limits.silence_max);
  });
  if (!connections_.empty()) {
    check_.arm(draining_ ? Duration{host::stop_check_interval} : shared_.limits.check_interval);
  }
}

void TcpShare::drain(std::function<void()> done) {
  draining_ = true;
  for_each([](Connection& connection) { connection.closer().drain(); });
  if (connections_.empty()) {
    return done();
  }
  drained_ = std::move(done);
  check_.disarm();
  check_clients();
}

void TcpShare::stop_executing() {
  for_each([](Connection& connection) { connection.closer().stop_executing(); });
}

void TcpShare::end_all() {
  for_each([](Connection& connection) { connection.closer().close_now(); });
}

}  // namespace kv::sockets
