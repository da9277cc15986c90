#include "tools/load/load_record.h"

#include <fmt/format.h>
#include <sys/epoll.h>

#include <algorithm>
#include <cerrno>
#include <random>
#include <utility>

#include "common/client/certainty.h"

namespace kv::load {
namespace {

constexpr Nanoseconds record_tick = std::chrono::milliseconds{5};
constexpr Nanoseconds pause_step = std::chrono::milliseconds{10};
constexpr std::uint32_t pause_steps_max = 10;
constexpr std::size_t history_chunk_bytes = 256 * 1024;

checker::HistoryTime history_time(Moment moment) {
  return checker::HistoryTime{moment.time_since_epoch()};
}

bool was_executed(Status status) {
  return client::certainty_of(status) == client::Certainty::executed;
}

TrialMix mix_of(const Plan& plan) {
  return {.run = fmt::format("{:08x}", std::random_device{}()),
          .keys = plan.mix.keys,
          .skew = plan.mix.skew,
          .value_bytes = plan.mix.value_bytes,
          .gets_percent = plan.mix.gets_percent,
          .deletes_percent = plan.mix.deletes_percent,
          .swaps_percent = plan.mix.swaps_percent,
          // With UDP, only an ID distinguishes a late datagram from the answer to a later request.
          .with_ids = plan.mix.with_ids || plan.target.transport == Transport::udp,
          .seed = plan.mix.seed};
}

}  // namespace

// --- the history ---------------------------------------------------------------------------------

Result<> HistoryFile::open(const std::string& path) {
  file_.reset(std::fopen(path.c_str(), "we"));
  if (!file_) {
    return Error{errno_text(path)};
  }
  return {};
}

void HistoryFile::add(const checker::Operation& operation, const std::string& id) {
  checker::append_json(pending_, operation);
  std::string more;
  if (!id.empty()) {
    more += ",\"id\":\"" + id + "\"";
  }
  if (first_) {
    const auto wall = std::chrono::system_clock::now().time_since_epoch();
    const Nanoseconds offset = wall - Clock::now().time_since_epoch();
    more += ",\"wall_ns\":" + std::to_string(offset.count());
    first_ = false;
  }
  pending_.insert(pending_.size() - std::string_view{"}\n"}.size(), more);
  if (pending_.size() >= history_chunk_bytes) {
    flush();
  }
}

void HistoryFile::flush() {
  if (file_ && std::fwrite(pending_.data(), 1, pending_.size(), file_.get()) != pending_.size()) {
    failed_ = true;
  }
  pending_.clear();
}

bool HistoryFile::close() {
  flush();
  if (file_ && std::fclose(file_.release()) != 0) {
    failed_ = true;
  }
  return !failed_;
}

// --- the run -------------------------------------------------------------------------------------

RecordLoad::RecordLoad(const Plan& plan, Descriptor epoll,
                       std::vector<host::SocketAddress> addresses)
    : plan_(plan), epoll_(std::move(epoll)), addresses_(std::move(addresses)), mix_(mix_of(plan)) {
  clients_.reserve(plan.clients);
  TrialMix reading = mix_;
  reading.gets_percent = 100;
  reading.deletes_percent = reading.swaps_percent = 0;
  const auto framing = tcp() ? client::Framing::stream : client::Framing::datagram;
  for (std::uint32_t i = 0; i < plan.clients; ++i) {
    clients_.emplace_back(i < plan.readers ? reading : mix_, i, framing);
    clients_.back().target = i % addresses_.size();
  }
  if (plan.target.transport == Transport::rpc) {
    rpc_.emplace(plan_);
  }
}

Result<> RecordLoad::connect_all() {
  return history_.open(plan_.history);
}

RecordLoad::Index RecordLoad::index_of(const Client& client) const {
  return static_cast<Index>(&client - clients_.data());
}

Outcome RecordLoad::run() {
  outcome_ = Outcome{};
  interrupts_.emplace();
  const double used_before = processor_seconds();
  const Pacer::Plan pace = pace_of(plan_);
  begun_ = last_end_ = progress_at_ = pace.begin;
  play(pace);
  outcome_.seconds = seconds_between(begun_, last_end_);
  outcome_.busy = (processor_seconds() - used_before) / seconds_between(begun_, Clock::now());
  if (plan_.read_back && !interrupted_) {
    read_back();
  }
  outcome_.reconnects += rpc_ ? rpc_->take_reconnects() : 0;
  outcome_.history_lost = !history_.close();
  interrupts_.reset();
  return std::exchange(outcome_, Outcome{});
}

void RecordLoad::play(const Pacer::Plan& pace) {
  Pacer pacer{pace};
  loop(
      [&](Client& client, Moment now) {
        const Pacer::Leave leave = pacer.take(now, 1);
        if (leave.count == 0) {
          return false;
        }
        client.trial.begin(history_time(now));
        begin_common(client, leave.due, now);
        return true;
      },
      [&] { return !pacer.is_over(Clock::now()); });
  outcome_.not_started = pacer.is_open_loop() && !interrupted_ ? pacer.due(pace.end) : 0;
}

/// Reads every key once from every target: acknowledged writes must be there.
void RecordLoad::read_back() {
  const std::uint64_t all = mix_.keys * addresses_.size();
  std::uint64_t next = 0;
  loop(
      [&](Client& client, Moment now) {
        if (next == all) {
          return false;
        }
        const std::size_t target = next % addresses_.size();
        if (client.target != target) {
          hang_up(client);
        }
        client.target = target;
        client.stays = true;
        client.trial.begin_read(history_time(now), next / addresses_.size());
        begin_common(client, now, now);
        ++next;
        return true;
      },
      [&] { return next < all; });
}

/// Gives idle clients work while there is more, and waits until all of it has ended.
void RecordLoad::loop(const std::function<bool(Client&, Moment)>& begin,
                      const std::function<bool()>& more) {
  std::vector<epoll_event> events(256);
  Moment tick_at = Clock::now() + record_tick;
  while (true) {
    Moment now = Clock::now();
    const bool wanted = !interrupted_ && more();
    for (Client& client : clients_) {
      if (!wanted || (client.step == Step::idle && !begin(client, now))) {
        break;
      }
    }
    if (busy_ == 0 && (!wanted || interrupted_)) {
      return;
    }
    wait(plan_.rate > 0 ? std::chrono::microseconds{200} : record_tick, events);
    now = Clock::now();
    if (now >= tick_at) {
      interrupted_ |= interrupts_->came();
      on_tick(now);
      tick_at = now + record_tick;
    }
  }
}

void RecordLoad::wait(Nanoseconds timeout, std::vector<epoll_event>& events) {
  if (rpc_) {
    rpc_->wait(timeout);
    for (Client& client : clients_) {
      take_call(client);
    }
    return;
  }
  const int count = wait_for_events(epoll_, events, timeout);
  for (int i = 0; i < count; ++i) {
    const epoll_event& event = events[static_cast<std::size_t>(i)];
    on_ready(clients_[event.data.u32], event.events);
  }
}

void RecordLoad::begin_common(Client& client, Moment due, Moment now) {
  ++busy_;
  client.due = due;
  client.attempts = 0;
  client.give_up_at = now + plan_.timeout;
  attempt(client, now);
}

void RecordLoad::attempt(Client& client, Moment now) {
  ++client.attempts;
  outcome_.retransmissions += client.attempts > 1 ? 1 : 0;
  client.deadline = std::min(now + plan_.attempt_timeout, client.give_up_at);
  if (rpc_) {
    client.step = Step::asked;
    return rpc_->start(index_of(client), client.target, client.trial.command());
  }
  client.driver.drop_input();
  if (const Result<> started = client.driver.start(client.trial.command()); !started) {
    return fail_attempt(client, "cannot send: " + started.error().code.message(), now);
  }
  if (client.driver.is_open()) {
    client.step = Step::asked;
    return send_rest(client, now);
  }
  if (const Result<> opened = open_socket(client); !opened) {
    return fail_attempt(client, "cannot connect: " + opened.error().message, now);
  }
  client.step = tcp() ? Step::connecting : Step::asked;
  if (!tcp()) {
    send_rest(client, now);
  }
}

Result<> RecordLoad::open_socket(Client& client) {
  if (const Result<> begun = client.driver.connect(addresses_[client.target], plan_.access,
                                                   dialed_host(plan_.target, client.target));
      !begun) {
    return begun.error();
  }
  epoll_event event{};
  event.events = EPOLLIN | EPOLLOUT | EPOLLRDHUP | EPOLLET;
  event.data.u32 = index_of(client);
  if (epoll_ctl(epoll_.number(), EPOLL_CTL_ADD, client.driver.socket().number(), &event) != 0) {
    return client::socket_error(errno);
  }
  return {};
}

void RecordLoad::send_rest(Client& client, Moment now) {
  if (const Result<> sent = client.driver.send(); !sent) {
    fail_attempt(client, "cannot send: " + sent.error().message, now);
  }
}

void RecordLoad::on_ready(Client& client, std::uint32_t events) {
  const Moment now = Clock::now();
  if (client.step == Step::connecting) {
    if ((events & (EPOLLERR | EPOLLHUP)) != 0 ||
        client::connection_error(client.driver.socket()) != 0) {
      return fail_attempt(client, "cannot connect", now);
    }
    if ((events & EPOLLOUT) == 0) {
      return;
    }
    const Result<bool> greeted = client.driver.greet();
    if (!greeted) {
      return fail_attempt(client, "cannot connect: " + greeted.error().message, now);
    }
    if (!*greeted) {
      return;
    }
    outcome_.reconnects += std::exchange(client.was_connected, true) ? 1 : 0;
    client.step = Step::asked;
  }
  if (client.step == Step::asked && (events & EPOLLOUT) != 0) {
    send_rest(client, now);
  }
  if ((events & (EPOLLIN | EPOLLRDHUP | EPOLLHUP | EPOLLERR)) != 0 && client.driver.is_open()) {
    receive(client);
  }
}

void RecordLoad::receive(Client& client) {
  while (client.driver.is_open()) {
    const Result<bool> received = client.driver.receive();
    // Read the time after the answer: intervals in a history must not be too short.
    const Moment now = Clock::now();
    if (!received) {
      if (client.step != Step::asked) {
        return client.driver.close();
      }
      const Error& error = received.error();
      return fail_attempt(
          client, error.code ? "lost: " + error.message : "the server closed a connection", now);
    }
    if (!*received) {
      return;
    }
    while (const auto line = client.driver.next_line()) {
      if (!take_line(client, *line, now)) {
        return;
      }
    }
  }
}

/// False if the connection can't be used any more.
bool RecordLoad::take_line(Client& client, ByteView line, Moment now) {
  wire::LineAnswer answer;
  const bool read = wire::parse_line_answer(line, answer);
  if (client.step != Step::asked || !read || !client.trial.is_mine(answer)) {
    ++outcome_.unsolicited;
    if (tcp() && client.step == Step::asked) {
      fail_attempt(client, "the server sent an answer without a request", now);
    }
    return !tcp();
  }
  take_answer(client, answer, now);
  return true;
}

void RecordLoad::take_call(Client& client) {
  auto result = client.step == Step::asked ? rpc_->take(index_of(client)) : std::nullopt;
  if (!result) {
    return;
  }
  const Moment now = Clock::now();  // after the answer, as in receive()
  if (result->outcome != client::Outcome::answered) {
    return fail_attempt(client, result->why, now);
  }
  const Command& command = client.trial.command();
  const bool has_value = command.verb == Verb::get && result->reply.status == Status::ok;
  take_answer(client,
              {.origin = command.origin, .reply = std::move(result->reply), .has_value = has_value},
              now);
}

void RecordLoad::take_answer(Client& client, const wire::LineAnswer& answer, Moment now) {
  if (!was_executed(answer.reply.status) && !outcome_.first_error) {
    outcome_.first_error = std::string{name_of(answer.reply.status)} + " " + answer.reply.why;
  }
  if (client.trial.answered(answer) == Trial::Next::over) {
    finish(client, now);
  } else {
    pause(client, now);
  }
}

/// Closes the client's connection. True if an attempt is under way and may have reached the server.
/// Half a line counts too. A server must not execute it, but a history relies on no server.
bool RecordLoad::hang_up(Client& client) {
  if (rpc_) {
    return rpc_->close(index_of(client)) && client.step == Step::asked;
  }
  const bool was_sent = client.driver.sent() != sockets::ClientDriver::Sent::nothing;
  client.driver.close();
  return was_sent && client.step == Step::asked;
}

void RecordLoad::fail_attempt(Client& client, const std::string& why, Moment now) {
  if (!outcome_.first_error) {
    outcome_.first_error = why;
  }
  if (client.trial.attempt_failed(hang_up(client)) == Trial::Next::over) {
    return finish(client, now);
  }
  pause(client, now);
}

/// Before the next attempt, at the next target.
void RecordLoad::pause(Client& client, Moment now) {
  if (!client.stays) {
    move_to_next_target(client);
  }
  client.step = Step::pausing;
  client.deadline = now + std::min(client.attempts, pause_steps_max) * pause_step;
}

void RecordLoad::move_to_next_target(Client& client) {
  client.target = (client.target + 1) % addresses_.size();
  hang_up(client);
}

void RecordLoad::finish(Client& client, Moment now) {
  history_.add(client.trial.end(history_time(now)), client.trial.id());
  count(client, now);
  last_end_ = now;
  --busy_;
  client.step = Step::idle;
  if (!was_executed(client.trial.result()) && !client.stays) {
    // Another server may work. And a server that refuses at once should not be asked without a
    // pause.
    move_to_next_target(client);
  }
}

void RecordLoad::count(const Client& client, Moment now) {
  if (client.stays) {
    ++outcome_.read_back;
    outcome_.read_back_failed += was_executed(client.trial.result()) ? 0 : 1;
    return;
  }
  if (was_executed(client.trial.result())) {
    ++outcome_.ops;
    outcome_.latency.record(now - client.due);
  } else {
    ++outcome_.errors;
    outcome_.count_status(client.trial.result());
  }
}

void RecordLoad::on_tick(Moment now) {
  for (Client& client : clients_) {
    if (client.step == Step::idle || now < client.deadline) {
      continue;
    }
    if (interrupted_ || now >= client.give_up_at) {
      // It hangs up, because its answer may still come.
      static_cast<void>(client.trial.attempt_failed(hang_up(client)));
      client.trial.give_up();
      finish(client, now);
    } else if (client.step == Step::pausing) {
      attempt(client, now);
    } else {
      fail_attempt(client, "no answer in time", now);
    }
  }
  report_progress(now);
}

void RecordLoad::report_progress(Moment now) {
  if (plan_.progress && now >= progress_at_) {
    outcome_.seconds = seconds_between(begun_, now);
    plan_.progress(outcome_);
    progress_at_ = now + progress_interval;
  }
}

}  // namespace kv::load
