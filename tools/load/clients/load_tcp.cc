#include "tools/load/clients/load_tcp.h"

#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

namespace kv::load {
namespace {

constexpr std::size_t receive_bytes = 64 * 1024;
constexpr std::size_t fill_batch_bytes = 64 * 1024;
constexpr std::size_t fill_depth_max = 64;
constexpr Nanoseconds reconnect_pause = std::chrono::milliseconds{100};

// Edge-triggered: the kernel need not check a drained socket again, and reports buffer space for
// output only after a failed send.
constexpr std::uint32_t events_wanted = EPOLLIN | EPOLLOUT | EPOLLRDHUP | EPOLLET;
constexpr std::uint32_t events_of_end = EPOLLRDHUP | EPOLLHUP | EPOLLERR;

constexpr int greeting_timeout_ms = 5000;

sockets::ClientChannel::Dialect channel_dialect_of(Dialect dialect) {
  using Spoken = sockets::ClientChannel::Dialect;
  return dialect == Dialect::resp       ? Spoken::resp
         : dialect == Dialect::memcache ? Spoken::memcache
                                        : Spoken::line;
}

}  // namespace

TcpLoad::TcpLoad(const Plan& plan, Descriptor epoll, std::vector<host::SocketAddress> addresses)
    : Driver(plan, std::move(epoll)),
      workload_(plan.mix),
      addresses_(std::move(addresses)),
      clients_(plan.clients),
      buffer_(receive_bytes, '\0') {}

Result<> TcpLoad::connect_all() {
  for (ClientIndex index = 0; index < clients_.size(); ++index) {
    Client& client = clients_[index];
    client.state = workload_.client(index);
    if (const Result<> opened = open_socket(index, Waiting::yes); !opened) {
      return opened.error();
    }
    if (const Result<> greeted = await_greeting(index); !greeted) {
      return Error{"cannot connect to " + host::to_text(address_of(index)) + ": " +
                   greeted.error().message};
    }
    client.link = Link::up;
    idle(index);
  }
  return {};
}

Result<> TcpLoad::open_socket(ClientIndex index, Waiting waiting) {
  auto socket = connect_watched(address_of(index), waiting, index, events_wanted);
  if (!socket) {
    return socket.error();
  }
  Client& client = clients_[index];
  client.socket = std::move(*socket);
  if (!plan().access.is_plain()) {
    client.channel = std::make_unique<sockets::ClientChannel>(
        client.socket.number(), plan().access, dialed_host(plan().target, index),
        channel_dialect_of(plan().mix.dialect));
  }
  return {};
}

Result<> TcpLoad::await_greeting(ClientIndex index) {
  Client& client = clients_[index];
  while (client.channel && !client.channel->is_ready()) {
    const Result<bool> greeted = client.channel->greet();
    if (!greeted) {
      return greeted.error();
    }
    pollfd awaited{.fd = client.socket.number(), .events = client.channel->awaited_events()};
    if (!*greeted && poll(&awaited, 1, greeting_timeout_ms) <= 0) {
      return Error{"it does not answer in time"};
    }
  }
  return {};
}

const host::SocketAddress& TcpLoad::address_of(ClientIndex index) const {
  return addresses_[index % addresses_.size()];
}

std::uint32_t TcpLoad::fill_depth() const {
  const std::size_t fitting = fill_batch_bytes / (plan().mix.value_bytes + Workload::key_bytes);
  return static_cast<std::uint32_t>(std::clamp<std::size_t>(fitting, 1, fill_depth_max));
}

void TcpLoad::start(ClientIndex index, const Pacer::Leave& leave, Moment) {
  Client& client = clients_[index];
  client.playing = true;
  client.batch = is_filling() ? workload_.fill(client.state, leave.first, leave.count)
                              : workload_.draw(client.state, leave.count);
  client.leave = leave;
  client.unsent = client.batch.requests();
  client.awaited = client.batch.answers();
  send_rest(index);
}

void TcpLoad::send_rest(ClientIndex index) {
  Client& client = clients_[index];
  while (client.channel && !client.unsent.empty()) {
    const Result<std::size_t> sent = client.channel->send(client.unsent);
    if (!sent || *sent == 0) {
      return;  // as below
    }
    client.unsent.remove_prefix(*sent);
  }
  while (!client.unsent.empty()) {
    const ssize_t sent =
        send(client.socket.number(), client.unsent.data(), client.unsent.size(), MSG_NOSIGNAL);
    if (sent < 0) {
      // The end of a connection is handled when it is read. Then all earlier answers have been
      // counted.
      return;
    }
    client.unsent.remove_prefix(static_cast<std::size_t>(sent));
  }
}

void TcpLoad::on_ready(ClientIndex index, std::uint32_t events) {
  Client& client = clients_[index];
  if (client.link == Link::connecting) {
    on_connected(index);
    return;
  }
  if (!client.unsent.empty() && (events & EPOLLOUT) != 0) {
    send_rest(index);
  }
  if ((events & (EPOLLIN | events_of_end)) != 0) {
    receive(index, events);
  }
}

void TcpLoad::receive(ClientIndex index, std::uint32_t events) {
  Client& client = clients_[index];
  if (client.channel) {
    return receive_through_channel(index);
  }
  while (client.link == Link::up) {
    const ssize_t got = recv(client.socket.number(), buffer_.data(), buffer_.size(), 0);
    if (got < 0 && (errno == EAGAIN || errno == EINTR)) {
      return;
    }
    if (got <= 0) {
      lose(index, got == 0 ? "the server closed a connection" : errno_text("a connection ended"));
      return;
    }
    const auto bytes = static_cast<std::size_t>(got);
    accept(index, ByteView{buffer_}.substr(0, bytes));
    if (bytes < buffer_.size() && (events & events_of_end) == 0) {
      return;  // drained: new data causes a new event
    }
  }
}

void TcpLoad::receive_through_channel(ClientIndex index) {
  Client& client = clients_[index];
  for (Bytes plain; client.link == Link::up; plain.clear()) {
    const Result<bool> received = client.channel->receive(plain);
    if (!received) {
      return lose(index, "a connection ended: " + received.error().message);
    }
    if (!*received) {
      return;
    }
    if (!plain.empty()) {
      accept(index, plain);
    }
  }
}

void TcpLoad::accept(ClientIndex index, ByteView bytes) {
  Client& client = clients_[index];
  if (!client.playing) {
    ++outcome().unsolicited;
    lose(index, "the server sent an answer without a request");
    return;
  }
  if (!client.received.empty()) {
    examine(index, bytes);
    return;
  }
  const bool right = bytes.size() <= client.awaited.size() &&
                     std::memcmp(bytes.data(), client.awaited.data(), bytes.size()) == 0;
  if (!right) {
    const ByteView all = client.batch.answers();
    client.received.assign(all.substr(0, all.size() - client.awaited.size()));
    examine(index, bytes);
    return;
  }
  client.awaited.remove_prefix(bytes.size());
  if (client.awaited.empty()) {
    outcome().ops += client.batch.count;
    finished(index, settle(client));
  }
}

/// There is an error in this batch: checks its answers one by one.
void TcpLoad::examine(ClientIndex index, ByteView bytes) {
  Client& client = clients_[index];
  client.received += bytes;
  while (client.examined_answers < client.batch.count) {
    const ByteView rest = ByteView{client.received}.substr(client.examined_bytes);
    const ByteView wanted = client.batch.answer(client.examined_answers);
    const std::size_t length = answer_bytes(plan().mix.dialect, rest, wanted);
    if (length == answer_unfinished) {
      return;
    }
    if (length == answer_malformed) {
      outcome().count_wrong_answer(plan().mix.dialect, rest, wanted);
      ++client.examined_answers;
      lose(index, "an answer has no recognizable end");
      return;
    }
    const ByteView got = rest.substr(0, length);
    if (got == wanted) {
      ++outcome().ops;
    } else {
      outcome().count_wrong_answer(plan().mix.dialect, got, wanted);
      client.state.record_wrong_answer(got);
    }
    client.examined_bytes += length;
    ++client.examined_answers;
  }
  const bool surplus = client.examined_bytes < client.received.size();
  const Moment now = settle(client);
  if (!surplus) {
    finished(index, now);
    return;
  }
  ++outcome().unsolicited;
  ended();
  lose(index, "the server sent an answer without a request");
}

/// The batch is answered: records its latencies and prepares for the next one.
Moment TcpLoad::settle(Client& client) {
  const Moment now = Clock::now();
  record_all(client.leave, now);
  forget_batch(client);
  return now;
}

void TcpLoad::forget_batch(Client& client) {
  client.playing = false;
  client.unsent = {};
  client.received.clear();
  client.examined_bytes = 0;
  client.examined_answers = 0;
}

void TcpLoad::lose(ClientIndex index, const std::string& why) {
  Client& client = clients_[index];
  if (client.playing) {
    give_up_batch(client, why);
    ended();
  } else {
    not_idle(index);  // it was waiting for its next batch
  }
  client.socket = Descriptor{};
  client.link = Link::down;
  client.reconnect_at = Clock::now() + reconnect_pause;
}

void TcpLoad::give_up_batch(Client& client, const std::string& why) {
  std::size_t answered = client.examined_answers;
  if (client.received.empty()) {  // everything so far was correct; it may contain complete answers
    const std::size_t matched = client.batch.answers().size() - client.awaited.size();
    for (std::size_t bytes = 0; answered < client.batch.count; ++answered) {
      bytes += client.batch.answer(answered).size();
      if (bytes > matched) {
        break;
      }
      ++outcome().ops;
    }
  }
  const std::size_t missing = client.batch.count - answered;
  outcome().unanswered += missing;
  outcome().count_error(missing, why);
  forget_batch(client);
}

void TcpLoad::on_tick(Moment now) {
  for (ClientIndex index = 0; index < clients_.size(); ++index) {
    if (clients_[index].link == Link::down && now >= clients_[index].reconnect_at) {
      reconnect(index, now);
    }
  }
}

void TcpLoad::reconnect(ClientIndex index, Moment now) {
  Client& client = clients_[index];
  client.reconnect_at = now + reconnect_pause;
  if (open_socket(index, Waiting::no)) {
    client.link = Link::connecting;
  }
}

void TcpLoad::on_connected(ClientIndex index) {
  Client& client = clients_[index];
  Result<bool> greeted = true;
  if (const int error = client::connection_error(client.socket); error != 0) {
    greeted = client::socket_error(error);
  } else if (client.channel) {
    greeted = client.channel->greet();
  }
  if (!greeted) {
    client.socket = Descriptor{};
    client.link = Link::down;
  }
  if (!greeted || !*greeted) {
    return;
  }
  ++outcome().reconnects;
  client.link = Link::up;
  idle(index);
}

void TcpLoad::abandon() {
  for (ClientIndex index = 0; index < clients_.size(); ++index) {
    if (clients_[index].playing) {
      lose(index, "no answer came");
    }
  }
}

}  // namespace kv::load
