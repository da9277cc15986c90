// The inside of an RpcClient: its calls and its mail (rpc_client.cc), and its connections
// (rpc_client_connection.cc). Only for these two files.
#pragma once

#include <array>
#include <atomic>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/steady_timer.hpp>

#include "common/core/check.h"
#include "common/core/mutex.h"
#include "common/host/sockets/send_progress.h"
#include "phase2_rpc/rpc_client.h"
#include "phase2_rpc/transport/cluster_secret.h"
#include "phase2_rpc/transport/dialer.h"
#include "phase2_rpc/transport/loop_turns.h"
#include "phase2_rpc/transport/socket_stream.h"

namespace kv::rpc {

namespace asio = boost::asio;
using boost::asio::ip::tcp;
using boost::system::error_code;

/// A call that waits for a connection, is in flight, or waits for a retry.
struct RpcClient::Pending {
  explicit Pending(Impl& its_client) : client(its_client) {}
  Pending(Impl& its_client, Request its_request, Instant its_deadline, Done its_done,
          BackOff its_back_off)
      : client(its_client),
        request(std::move(its_request)),
        deadline(its_deadline),
        done(std::move(its_done)),
        back_off(its_back_off) {}

  Impl& client;
  CallNumber number = 0;
  Request request;
  Instant deadline{};
  Done done;
  BackOff back_off{BackOff::Options{}};
  Instant not_before{};
  bool one_way = false;
  bool sent = false;  // a server may have executed it …
  Bytes sent_to;      // … and this is that server's memory

  std::size_t bytes() const { return request.metadata.size() + request.body.size(); }

  /// It may only go to a server that would recognize it.
  bool wants_who_remembers() const { return sent && request.safety == Safety::once; }
};

/// Ended calls, kept for their memory. For the loop's thread only.
class RpcClient::SparePendings {
 public:
  static constexpr std::size_t spare_max = 256;
  static constexpr std::size_t body_bytes_kept_max = 4096;

  void keep(std::unique_ptr<Pending> pending) {
    pending->done = nullptr;
    if (spare_.size() < spare_max && pending->request.body.capacity() <= body_bytes_kept_max) {
      spare_.push_back(std::move(pending));
    }
  }

  /// The empty request of the call that take() returns next.
  Request& room(Impl& client) {
    if (spare_.empty()) {
      spare_.push_back(std::make_unique<Pending>(client));
    }
    Request& request = spare_.back()->request;
    request.metadata.clear();
    request.body.clear();
    return request;
  }
  std::unique_ptr<Pending> take() {
    std::unique_ptr<Pending> pending = std::move(spare_.back());
    spare_.pop_back();
    return pending;
  }

 private:
  std::vector<std::unique_ptr<Pending>> spare_;
};

/// One attempt to reach a server, and its conversation. Its operations on the loop keep it alive,
/// and it keeps its client alive. So an old connection can't affect the next one.
struct RpcClient::Connection : std::enable_shared_from_this<RpcClient::Connection> {
  explicit Connection(std::shared_ptr<Impl> its_client);

  void on_dialed(Result<Dialer::Connected> dialed);
  void greet();
  bool tick(Instant now);
  void end(const std::string& why);
  void close();

  // The stream:
  void read();
  void on_read(error_code error, std::size_t count);
  void take_frames(ByteView bytes);
  std::string why_of(error_code error) const;
  void look_for_hang_up();
  void write();
  void write_early();
  void stop_sending();

  bool is_open() const { return state == State::greeting || state == State::up; }
  bool takes_calls() const {
    return (state == State::up || (state == State::greeting && sends_before_hello)) && sends &&
           !core->server_is_leaving();
  }
  bool takes(const Pending& call) const {
    return takes_calls() && (state == State::up || !call.wants_who_remembers());
  }
  /// It must be up within connect_patience; otherwise it is given up.
  bool must_be_up_in_time() const {
    return state == State::connecting || (state == State::greeting && !sends_before_hello);
  }

  const std::shared_ptr<Impl> client;
  tcp::socket socket;                  // from the dialer
  std::optional<SocketStream> stream;  // once the socket is connected
  std::optional<ClientCore> core;      // the same
  /// greeting: connected, with TLS if used, but the server has not said hello.
  enum class State : std::uint8_t { connecting, greeting, up, ended } state = State::connecting;
  bool sends_before_hello = false;  // see may_send_before_hello()
  host::SendProgress progress;
  std::array<char, 64 * 1024> input;
  bool sends = true;             // false: the connection ends when its input is read
  bool writing = false;          // it waits for room in the socket
  std::size_t calls_unsent = 0;  // from the callbacks of one read
};

/// Only the loop's thread uses this, except the mail. Each operation on the loop keeps it alive,
/// because the loop may outlive it.
struct RpcClient::Impl : std::enable_shared_from_this<RpcClient::Impl> {
  Impl(const Options& its_options, RpcLoop& its_loop, Notice its_notice)
      : options(its_options),
        drive(its_loop.drive()),
        notice(std::move(its_notice)),
        loop(its_loop.io()),
        turns(its_loop.turns()),
        timer(loop),
        dialer(loop),
        random(its_options.seed),
        reconnect(its_options.back_off) {
    check(!options.servers.empty());
    if (options.tls_context) {
      tls = options.tls_context;
    } else if (options.tls.wanted()) {
      if (auto opened = host::open_tls(options.tls, host::TlsSide::client)) {
        tls = std::move(*opened);
      } else {
        why_unusable = opened.error().message;
      }
    }
    if (!options.secret.empty()) {
      options.core.prove = [secret = options.secret](ByteView nonce) {
        return prove_secret(secret, nonce);
      };
    }
    if (!options.password.empty()) {
      options.core.prove_password = [password = options.password](ByteView nonce) {
        return prove_secret(password, nonce, password_purpose);
      };
    }
  }

  // Connections, on the loop's thread (rpc_client_connection.cc):
  void connect();
  void on_greeted(Connection& connection);
  void end(std::shared_ptr<Connection> connection, const std::string& why);
  void part_if_told(std::shared_ptr<Connection> connection);
  void leave_current();

  // Calls:
  CallNumber post(std::unique_ptr<Pending>& pending);
  CallNumber post_or_refuse(std::unique_ptr<Pending> pending);
  void cancel(CallNumber number);
  bool send_in_turn(Instant now, std::unique_ptr<Pending>& pending);
  void promise_to_look();
  bool take_mail();
  void cancel_all(std::vector<CallNumber>& numbers, std::vector<std::unique_ptr<Pending>>& taken);
  void admit(Instant now, std::unique_ptr<Pending> pending);
  bool has_room_for(std::size_t bytes, std::size_t held) const;
  void wait(std::unique_ptr<Pending> pending);
  void send(Instant now, std::unique_ptr<Pending> pending);
  bool start(Instant now, std::unique_ptr<Pending>& pending, CallResult& refusal);
  void ended(std::unique_ptr<Pending> pending, CallResult&& result, const ClientCore& core);
  void send_waiting(Instant now);
  void arm();
  void on_timer();
  void give_up_all();
  static void end_as_closing(const Pending& pending, Executed executed);

  /// A server that has not said hello may be frozen, may refuse our certificate (TLS 1.3), or may
  /// not know yet that we know the secret. So calls wait for its hello. With a single server that
  /// can refuse nothing, they need not wait: the protocol allows it, and the first call saves a
  /// round trip.
  bool may_send_before_hello() const {
    return options.servers.size() == 1 && !tls && !options.core.prove &&
           !options.core.prove_password && !options.waits_for_hello;
  }
  bool takes_calls() const { return current && current->takes_calls(); }

  Options options;
  const Drive drive;
  const Notice notice;
  std::string why_unusable;
  std::shared_ptr<asio::ssl::context> tls;
  asio::io_context& loop;
  LoopTurns& turns;
  asio::steady_timer timer;
  Dialer dialer;  // for the current connection
  Random random;

  std::shared_ptr<Connection> current;  // gets the calls once it is up
  /// Their servers are stopping. They still have calls to answer.
  std::vector<std::shared_ptr<Connection>> parting;
  std::size_t server = 0;
  BackOff reconnect;
  Instant heard_at{};  // when a server last sent something
  /// Without a current connection: the earliest next attempt. With one: its deadline.
  Instant connect_at{};
  std::size_t tries_in_vain = 0;  // since the last hello of a server
  bool closing = false;
  Bytes server_memory;       // from the last hello
  std::string last_failure;  // of a connection, since the last hello of a server

  bool in_turn() const { return turn_of_this_thread == this; }
  /// The client whose callbacks run on this thread.
  static thread_local const Impl* turn_of_this_thread;
  SparePendings spare;

  std::list<std::unique_ptr<Pending>> waiting;
  std::atomic<std::size_t> waiting_bytes{0};  // only the loop's thread changes it
  RetryBudget budget;
  Instant armed_for = never;

  // Numbers start at 1 and need no lock: every second one is for calls from callbacks, on the
  // loop's thread.
  static constexpr CallNumber number_step = 2;
  CallNumber next_number_in_turn = 1;

  Mutex mutex;
  std::vector<std::unique_ptr<Pending>> mail QUINTET_GUARDED_BY(mutex);
  std::size_t mail_bytes QUINTET_GUARDED_BY(mutex) = 0;
  std::vector<CallNumber> given_up QUINTET_GUARDED_BY(mutex);
  CallNumber next_number QUINTET_GUARDED_BY(mutex) = 2;
  bool mail_posted QUINTET_GUARDED_BY(mutex) = false;

  std::atomic<bool> connected{false};
  std::atomic<std::uint64_t> started{0};
  std::atomic<std::uint64_t> retried{0};
  std::atomic<std::uint64_t> retried_in_doubt{0};
  std::atomic<std::uint64_t> connects{0};
  std::atomic<std::uint64_t> unasked{0};
};

}  // namespace kv::rpc
