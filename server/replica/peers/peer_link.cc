#include "server/replica/peers/peer_link.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include <boost/asio/buffer.hpp>

#include "common/os/clock.h"
#include "common/wire/fields.h"
#include "common/wire/logfmt.h"
#include "phase2_rpc/transport/cluster_secret.h"
#include "server/replica/peers/peer_messages.h"

namespace kv::server {

namespace asio = boost::asio;
using asio::ip::tcp;
using boost::system::error_code;

namespace {

/// If a peer accepts a connection but never answers the hello with its welcome, the next connection
/// waits twice as long for the welcome. The timeout doubles at most this many times.
constexpr std::size_t welcome_doublings_max = 1;
/// A peer that has not welcomed a connection within this time counts as silent.
constexpr Duration welcome_usual_max = std::chrono::milliseconds{800};

/// The interval of polls, which also serve as pings. Two polls may be open: the peer holds one
/// while the next is on its way.
constexpr Duration poll_interval = std::chrono::milliseconds{180};
constexpr std::size_t polls_open_max = 2;

/// With TLS, at most this many bytes are encrypted at a time, because the sender waits meanwhile.
constexpr std::size_t link_sealed_bytes_max = 256 * 1024;

constexpr const char* why_peer_closed = "the peer closed the connection";

/// Returns the error for a call that the peer has refused.
Error refusal_in(const rpc::CallResult& result) {
  return result.code != rpc::Code::unimplemented
             ? Error{result.why, result.reason}
             : Error{
                   "the server at that address is not a replica of phases 3 to 5: start the same "
                   "program at every address in --peers"};
}

}  // namespace

PeerLink::PeerLink(asio::io_context& loop, const PeerOptions& options, PeerEndpoints peer,
                   PeerIntake& intake, PeerNotice notice)
    : loop_(loop),
      options_(options),
      peer_(std::move(peer)),
      intake_(intake),
      notice_(std::move(notice)),
      timer_(loop),
      dialer_(loop),
      socket_(loop),
      random_(options.seed + peer_.node.value),
      back_off_({.first = options.retry_first, .longest = options.retry_max}),
      contact_{.node = peer_.node, .address = host::to_text(endpoint()), .heard = host::run_now()} {
}

PeerContact PeerLink::contact() const {
  const MutexLock lock{mutex_};
  PeerContact contact = contact_;
  contact.answered = contact.heard;
  if (ready_ || greeting_since_ <= host::run_now() - welcome_usual_max) {
    contact.fault = LinkFault::silent;
  }
  return contact;
}

void PeerLink::add_to(PeerCounts& counts) const {
  counts.connects += connects_;
  counts.calls += calls_;
  counts.messages_dropped += dropped_;
}

// --- connecting ----------------------------------------------------------------------------------

void PeerLink::connect() {
  if (closing_ || state_ != State::idle) {
    return;
  }
  state_ = State::connecting;
  // Each attempt dials one IP address. So all addresses of a host name are tried in rotation,
  // whatever makes them fail.
  dialer_.dial({.server = endpoint(),
                .first_address = attempts_,
                .addresses_max = 1,
                .timeout = options_.connect_timeout},
               [this](Result<rpc::Dialer::Connected> dialed) { on_dialed(std::move(dialed)); });
}

void PeerLink::on_dialed(Result<rpc::Dialer::Connected> dialed) {
  const bool is_refused = !dialed && dialed.error().code == std::errc::connection_refused;
  if (is_refused) {
    const MutexLock lock{mutex_};
    contact_.port_closed_at = host::run_now();
  }
  if (!dialed) {
    // The replica takes a refused connection as a sign that the peer has ended. So report it only
    // for the IP address that worked before: the peer may never have listened at the other
    // addresses of its host name.
    if (is_refused && attempts_ == attempts_when_up_) {
      intake_.hear_refusal(peer_.node, endpoint());
    }
    fail(dialed.error());
    return;
  }
  socket_ = std::move(dialed->socket);
  rpc::ClientCore::Options core{.bytes_in_flight_max = options_.queue_bytes_max,
                                .keep_alive = options_.keep_alive};
  if (!options_.secret.empty()) {
    core.prove = [this](ByteView nonce) {
      return rpc::prove_secret(options_.current_secret(), nonce);
    };
  }
  state_ = State::greeting;
  progress_ = {};
  arm(host::run_now() +
      options_.hello_timeout * (1 << std::min(failed_handshakes_++, welcome_doublings_max)));
  {
    const MutexLock lock{mutex_};
    greeting_since_ = host::run_now();
    core_.emplace(core, greeting_since_);
    stream_.emplace(socket_.native_handle(), options_.tls.get(), host::TlsSide::client,
                    link_sealed_bytes_max, endpoint().host);
    write_locked();
  }
  read();
}

/// Closes the connection. After a pause, another attempt follows.
void PeerLink::fail(const Error& error) {
  timer_.cancel();
  dialer_.cancel();
  error_code ignored;  // the socket is closed even after an error
  {
    const MutexLock lock{mutex_};
    record_failure_locked(error);
    ++generation_;
    ready_ = false;
    if (stream_ && !waits_until_writable_ && stream_->held_bytes() == 0) {
      std::ignore = stream_->end_output();  // sends close_notify, or the alert of a refusal
    }
    stream_.reset();
    socket_.shutdown(boost::asio::socket_base::shutdown_send,
                     ignored);  // a forked child may keep the socket open
    socket_.close(ignored);
    core_.reset();
    waits_until_writable_ = greeted_ = is_return_path_ = false;
    failed_.reset();
  }
  intake_.on_link_lost(peer_.node);
  const bool was_up = std::exchange(state_, State::idle) == State::up;
  if (closing_) {
    return;
  }
  if (was_up || !std::exchange(has_logged_unreachable_, true)) {
    notice_(Level::warn, wire::LogFields{}
                             .add(was_up ? wire::Event::peer_lost : wire::Event::peer_unreachable)
                             .add("peer", peer_.node.value)
                             .add("at", host::to_text(endpoint()))
                             .add("why", error.message)
                             .text());
  }
  if (!was_up && ++attempts_ >= dialer_.address_count()) {
    attempts_ = 0;
    ++endpoint_index_;
  }
  arm(host::run_now() + back_off_.next(random_));
}

void PeerLink::record_failure_locked(const Error& error) {
  const Instant silent_since = state_ == State::up ? contact_.heard : greeting_since_;
  greeting_since_ = contact_.connected_since = never;
  contact_.address = host::to_text(endpoint());
  contact_.failure = error;
  if (std::exchange(refused_, false)) {
    contact_.fault = LinkFault::refused;
  } else if (silent_since <= host::run_now() - options_.hello_timeout) {
    contact_.fault = LinkFault::silent;
  } else if (state_ != State::greeting || core_->server_is_leaving()) {
    contact_.fault = LinkFault::unreachable;
  } else if (greeted_ && !options_.secret.empty()) {
    // A server closes the connection without an answer when the proof of the secret is wrong.
    contact_.fault = LinkFault::refused;
    contact_.failure = Error{
        "the peer does not accept this replica's secret: give all replicas the same "
        "--cluster-secret. If the cluster runs without --cluster-secret, give all replicas the "
        "same --password-file"};
  } else {
    contact_.fault = LinkFault::foreign;
  }
  if (contact_.fault == LinkFault::refused) {
    contact_.refused_at = host::run_now();
  }
}

void PeerLink::close() {
  closing_ = true;
  fail({"closing"});
}

/// Closes the connection if it has failed. `generation` identifies the connection (see
/// generation_). Returns true if the connection is still open.
bool PeerLink::end_if_failed(std::uint64_t generation) {
  if (generation != generation_) {
    return false;
  }
  std::optional<Error> error;
  {
    const MutexLock lock{mutex_};
    error = failed_;
  }
  if (error) {
    fail(*error);
  }
  return !error;
}

void PeerLink::arm(Instant due) {
  timer_.expires_at(host::steady_time_of(due));
  timer_.async_wait([this, generation = generation_](error_code cancelled) {
    if (!cancelled && generation == generation_) {
      on_timer();
    }
  });
}

void PeerLink::on_timer() {
  switch (state_) {
    case State::idle:
      connect();
      return;
    case State::connecting:
      return;  // the dialer has the timeout
    case State::greeting:
      fail({"the peer accepts connections, but does not answer the hello in time"});
      return;
    case State::up:
      check_live_connection(host::run_now());
      return;
  }
}

/// Checks that a connected peer is alive and that sent data is acknowledged. Also sends the poll or
/// ping that is due.
void PeerLink::check_live_connection(Instant now) {
  progress_.look(socket_.native_handle(), now);
  const bool is_stalled = intake_.is_stalled(now, peer_.node);
  if (!is_stalled && progress_.unacknowledged() >= options_.unacknowledged_max) {
    fail({"the peer's machine has not acknowledged the sent data in time"});
    return;
  }
  Instant next = never;
  {
    const MutexLock lock{mutex_};
    if (progress_.gets_on() || is_stalled) {
      // The peer counts as alive without a ping. A ping would wait behind the data in flight, or
      // for the replica whose event loop is in one long iteration.
      core_->alive(now);
      contact_.heard = now;
    }
    if (now >= poll_at_) {
      poll_locked();
    }
    if (core_->tick(now)) {
      write_locked();
      // Once everything is sent, free the two large buffers that a catch-up leaves: the stream's
      // and the core's.
      if (!waits_until_writable_ && !failed_ && !core_->has_output() &&
          stream_->send(*core_) == rpc::SocketStream::Sent::all) {
        stream_->release_buffers();
        Bytes released;
        core_->swap_output(released);
      }
      next = std::min({core_->wake_at(), poll_at_, now + options_.unacknowledged_max / 4});
    } else {
      failed_ = core_->error();
    }
  }
  if (end_if_failed(generation_)) {
    arm(next);
  }
}

// --- input from the peer -------------------------------------------------------------------------

void PeerLink::read() {
  socket_.async_read_some(asio::buffer(input_),
                          [this, generation = generation_](error_code error, std::size_t count) {
                            if (generation != generation_) {
                              return;
                            }
                            if (error == asio::error::eof) {
                              fail({why_peer_closed});
                            } else if (error) {
                              fail({error.message(), error});
                            } else {
                              on_input(count);
                            }
                          });
}

void PeerLink::on_input(std::size_t count) {
  bool welcome = false;
  const std::uint64_t generation = generation_;
  {
    const MutexLock lock{mutex_};
    hear_locked({input_.data(), count});
    write_locked();
    welcome = ready_ && state_ == State::greeting;
    if (ready_) {
      contact_.heard = host::run_now();
    }
    if (welcome) {
      greeting_since_ = never;
      contact_.connected_since = contact_.heard;
      contact_.address = host::to_text(endpoint());
    }
  }
  if (welcome) {
    state_ = State::up;
    attempts_when_up_ = attempts_;
    has_logged_unreachable_ = false;
    back_off_.reset();
    failed_handshakes_ = 0;
    ++connects_;
    notice_(Level::info, wire::LogFields{}
                             .add(wire::Event::peer_connected)
                             .add("peer", peer_.node.value)
                             .add("at", host::to_text(endpoint()))
                             .text());
    arm(host::run_now() + std::min(options_.keep_alive.silence_max, poll_interval));
  }
  deliver_to_intake();
  if (end_if_failed(generation)) {
    read();
  }
}

/// Passes the received input to the PeerIntake. The lock is not held during those calls, because
/// the replica may answer at once through this link.
void PeerLink::deliver_to_intake() {
  std::optional<Handshake> handshake;
  std::vector<Bytes> returned;
  std::optional<wire::LinkEvent> transfer;
  {
    const MutexLock lock{mutex_};
    handshake = std::exchange(peer_handshake_, std::nullopt);
    transfer = transfer_locked();
    returned.swap(returned_);
  }
  if (handshake) {
    intake_.hear(peer_.node, *handshake);
  }
  for (const Bytes& frames : returned) {
    intake_.hear_returned(peer_.node, frames);
  }
  if (transfer) {
    intake_.hear_transfer(peer_.node, *transfer);
  }
}

/// Returns the event to report if the last input shows that a long message is being transferred, in
/// either direction. The outgoing direction matters if the peer sends its messages in the answers
/// to polls. The polls wait behind this replica's long message, so the peer can't send, and would
/// seem dead. Its answers to pings show that it is alive and receiving.
std::optional<wire::LinkEvent> PeerLink::transfer_locked() {
  if (!ready_ || contact_.heard < report_at_) {
    return std::nullopt;
  }
  const bool is_arriving = core_->in_the_middle();
  if (!is_arriving && !(is_return_path_ && returned_.empty())) {
    return std::nullopt;
  }
  report_at_ = contact_.heard + wire::arriving_interval;
  return is_arriving ? wire::LinkEvent::arriving : wire::LinkEvent::receiving;
}

void PeerLink::hear_locked(ByteView arrived) {
  const ByteView plain = stream_->decode(arrived);
  // Process the decrypted bytes before handling a TLS failure, because those bytes may say why the
  // peer ends the connection.
  if (!core_->feed(host::run_now(), plain)) {
    failed_ = core_->error();
  } else if (core_->server_is_leaving()) {
    failed_ = Error{"the peer is stopping"};
  } else if (stream_->tls_failure()) {
    failed_ = failed_ ? failed_ : stream_->tls_failure();
  } else if (stream_->input_ended()) {
    failed_ = failed_.value_or(Error{why_peer_closed});
  } else if (core_->greeted() && !std::exchange(greeted_, true)) {
    say_hello_locked();
  }
}

/// Sends peer.hello. Call this only after the server's RPC hello has arrived, so that the proof of
/// the secret is sent first.
void PeerLink::say_hello_locked() {
  nonce_ = options_.secret.empty() ? Bytes{} : rpc::draw_nonce();
  const Handshake own = intake_.own();
  const bool listed_here = options_.hooks.is_listed_at &&
                           options_.hooks.is_listed_at(own, peer_.node, host::to_text(endpoint()));
  const Bytes hello = wire::encode(PeerHello{.cluster = options_.cluster,
                                             .from = options_.self,
                                             .to = peer_.node,
                                             .founders = options_.founders,
                                             .choices = options_.choices,
                                             .handshake = own,
                                             .address = options_.address,
                                             .phase = options_.phase,
                                             .advised = options_.advised,
                                             .versions = peer_versions,
                                             .nonce = nonce_,
                                             .listed_here = listed_here,
                                             .restored_from = options_.restored_from});
  const Instant now = host::run_now();
  rpc::CallResult refusal;
  const auto on_welcome = [this](rpc::CallResult&& result)
                              QUINTET_REQUIRES(mutex_) { hear_welcome_locked(result); };
  if (!core_->start(now,
                    {.method = peer_hello.id,
                     .body = hello,
                     .deadline = never,  // the link's own timer limits the wait
                     .idempotent = true},
                    on_welcome, refusal)) {
    failed_ = refusal_in(refusal);
  }
}

/// ClientCore::feed() calls this, so the lock is held.
void PeerLink::hear_welcome_locked(const rpc::CallResult& result) {
  if (result.code != rpc::Code::ok) {
    refused_ = true;
    failed_ = refusal_in(result);
    return;
  }
  const auto welcome = wire::decode<PeerWelcome>(result.body);
  if (!welcome) {
    failed_ = Error{
        "the peer's answer to this replica's first message (the hello) is malformed: check that "
        "all replicas run compatible versions"};
    return;
  }
  const Error refusal{welcome->refusal, reason_in(welcome->refusal)};
  if (const auto why = refusal_of_versions(welcome->versions)) {
    failed_ = Error{"it runs " + *why};
  } else if (!options_.secret.empty() && !rpc::secret_is_proved(options_.current_secret(), nonce_,
                                                                welcome->proof, welcome_purpose)) {
    failed_ = welcome->refusal.empty() ? Error{std::string{"it"} + lacks_secret} : refusal;
  } else if (!welcome->refusal.empty() && welcome->handshake.disk == 0) {
    // Don't report this welcome to the PeerTable. Otherwise this replica would also stop sending to
    // the node over the connection that the node opened.
    failed_ = refusal;
  } else {
    const PeerTable::Verdict verdict =
        intake_.on_welcome(peer_.node, endpoint(), welcome->handshake);
    if (options_.hooks.on_welcome) {
      options_.hooks.on_welcome(intake_.own(), peer_.node, welcome->handshake.disk,
                                host::to_text(endpoint()));
    }
    if (welcome->resp) {
      intake_.on_resp(peer_.node, welcome->handshake, *welcome->resp);
    }
    if (verdict.delivers_handshake) {
      peer_handshake_ = welcome->handshake;
    }
    if (!welcome->refusal.empty()) {
      failed_ = refusal;
    } else {
      failed_ = verdict.refusal
                    ? std::optional{Error{with_remedy(*verdict.refusal), verdict.reason}}
                    : std::nullopt;
    }
  }
  refused_ = failed_.has_value();
  if (!refused_) {
    ready_ = true;
    // Poll before any message is sent. A new node ignores this cluster's messages until a poll has
    // told it that the cluster is adding it.
    poll_locked();
  }
}

void PeerLink::poll() {
  const MutexLock lock{mutex_};
  if (ready_) {
    poll_locked();
    write_locked();
  }
}

/// Sends a poll. A poll that can't start now is skipped, because the next one follows soon.
void PeerLink::poll_locked() {
  const Instant now = host::run_now();
  poll_at_ = now + poll_interval;
  if (core_->calls_in_flight() >= polls_open_max) {
    return;
  }
  const Bytes poll = wire::encode(intake_.poll_for(peer_.node, endpoint()));
  rpc::CallResult refusal;
  std::ignore = core_->start(
      now, {.method = peer_poll.id, .metadata = {}, .body = poll},
      [this, now](rpc::CallResult&& result)
          QUINTET_REQUIRES(mutex_) { hear_poll_answer_locked(result, now); },
      refusal);
}

/// ClientCore::feed() calls this, so the lock is held. A refusal closes the connection, and the
/// next hello gives both sides the detailed reason.
void PeerLink::hear_poll_answer_locked(const rpc::CallResult& result, Instant asked_at) {
  if (result.code != rpc::Code::ok) {
    failed_ = result.code == rpc::Code::failed_precondition ? refusal_in(result) : failed_;
    return;
  }
  auto answer = wire::decode<PeerPollAnswer>(result.body);
  if (!answer) {
    failed_ = Error{
        "the peer's answer to a request for waiting messages (a poll) is malformed: check that all "
        "replicas run compatible versions"};
    return;
  }
  const auto refusal = answer->handshake
                           ? intake_.on_welcome(peer_.node, endpoint(), *answer->handshake).refusal
                           : std::nullopt;
  is_return_path_ = !answer->frames.empty();
  if (!refusal && answer->clock) {
    options_.on_clock_answer(peer_.node, *answer->clock, asked_at);
    options_.on_clock(peer_.node, *answer->clock);
  }
  if (!refusal && answer->handshake && answer->resp) {
    intake_.on_resp(peer_.node, *answer->handshake, *answer->resp);
  }
  if (refusal) {
    failed_ = Error{std::string{*refusal}};
  } else if (is_return_path_) {
    returned_.push_back(std::move(answer->frames));
    poll_locked();
  }
}

void PeerLink::await_writable(std::uint64_t generation) {
  if (generation != generation_) {
    return;
  }
  socket_.async_wait(tcp::socket::wait_write, [this, generation](error_code error) {
    if (generation != generation_) {
      return;
    }
    if (error) {
      fail({error.message(), error});
      return;
    }
    const MutexLock lock{mutex_};
    waits_until_writable_ = false;
    write_locked();
  });
}

}  // namespace kv::server
