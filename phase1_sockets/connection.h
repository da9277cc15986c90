// One TCP connection: its socket and unsent output. The classes derived from it know the protocols:
// LineConnection, and CommandConnection for Redis's and memcached's clients.
//
// In each turn of the loop it reads once, submits the requests, and sends all answers with one
// call. One edge-triggered event, registered once, reports input, room for output, and the client's
// end. A read that does not fill the buffer has emptied the socket; if the event reported the FIN,
// one more read finds it. While too much output waits, the connection reads nothing. So a client
// that does not take its answers stops itself.
//
// A connection ends in steps, so that no answer is lost: it executes no more requests, sends all
// answers and its own end, and drops input until the client closes (tcp_peer.h).
#pragma once

#include <event2/event.h>
#include <event2/event_struct.h>

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include <boost/intrusive/list.hpp>

#include "common/host/sockets/tls_pipe.h"
#include "common/net/tcp_peer.h"
#include "phase1_sockets/line_conversation.h"
#include "phase1_sockets/loop/loop_context.h"

namespace kv::sockets {

struct TcpLimits {
  /// With more output waiting for the client, its requests are not read. This includes late answers
  /// that wait for their turn or are on their way from other threads: an answer without room is
  /// dropped, and the request is repeated later. It may be exceeded by one answer (with a late
  /// service, two) and by the short answers of open requests. Answers inside the service are only
  /// limited by the number of open requests (LineConversation).
  std::size_t output_bytes_max = 1024 * 1024;
  /// Requests of one connection before the others get their turn.
  std::size_t requests_per_turn = 512;
  /// For has_vanished(), and how often it is called.
  Duration silence_max = peer_silence_max;
  Duration check_interval = vanish_check_interval;
  /// In the place of output_bytes_max, until the client has given the password.
  static constexpr std::size_t stranger_output_bytes_max = 16 * 1024;
  /// Values up to this size always have room: repeating the request would save nothing.
  static constexpr std::size_t short_value_bytes = 1024;
  /// At its deadline, an incomplete request gets more time if it has grown by so many bytes.
  static constexpr std::size_t request_step_bytes = 4096;
  /// While a stop still executes requests, the kernel queues no more than this for a client. So the
  /// server is never further ahead of a slow reader than the rest of the stop can deliver.
  static constexpr int draining_queue_bytes = 128 * 1024;
};

class Connection;
class TcpShare;

/// Whether a late reply has room. `reserved`: it was counted before.
enum class ReplyRoom : std::uint8_t { none, some, reserved };

/// A reply from another thread, on its way to the connection's loop.
struct LateReply {
  Connection* connection;  // exists until all its requests are answered
  std::uint64_t number;
  Reply reply;
  ReplyRoom room;
};

/// What the connections of one loop share.
struct ConnectionHome {
  LoopContext& context;
  const TcpLimits limits;
  Inbox<LateReply> late;
  /// Destroys the connection.
  std::function<void(Connection&)> remove;
  /// For the line protocol and the legacy one. Empty: they ask for none.
  PasswordCheck line_password = {};
};

/// An accepted client.
struct ClientSocket {
  Descriptor socket;
  std::string peer;
  std::uint64_t id = 0;
  boost::asio::ssl::context* tls = nullptr;  // null: in plain
};

/// Created and destroyed by a TcpShare, on the loop's thread.
class Connection : private Again,
                   private Waiter,
                   public boost::intrusive::list_base_hook<boost::intrusive::tag<TcpShare>> {
 public:
  Connection(ConnectionHome& home, ClientSocket client);
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;
  virtual ~Connection();

  /// Starts the conversation. The connection may be gone after this call, and after every call
  /// below.
  void open();
  /// Sends `line` as the reason, and closes. With TLS it only closes.
  void refuse(std::string_view line);
  /// Answers the complete requests that have arrived by now, then closes.
  void drain();
  /// Drops the requests that have not begun, answers the others, then closes.
  void stop_executing();
  /// Closes if the client has vanished, or, after drain(), if it has everything and is silent. No
  /// event reports these, so call it regularly.
  void check_client();
  /// Closes now. Answers that the kernel does not take are lost.
  void abandon();

  using Room = ReplyRoom;
  /// A reply from another thread, or outside of a turn.
  virtual void deliver(std::uint64_t number, const Reply& reply, Room room) = 0;

  std::uint64_t id() const { return id_; }
  bool refused() const { return refused_; }
  /// Submitted requests whose reply is still to come: the connection lives until then.
  virtual std::size_t unanswered() const = 0;

 protected:
  using State = LineConversation::State;

  // --- the protocol's part, for derived classes ---

  /// Reads more input. Appends answers to `out`.
  virtual State feed(ByteView bytes, Bytes& out) = 0;
  /// No more bytes will come.
  virtual void end_input() = 0;
  /// The same, but an incomplete request gets no answer.
  virtual void close_input() = 0;
  /// Nothing waits for an answer, and no answer waits for its turn.
  virtual bool quiet() const = 0;
  /// After the last answer: whether feed() would do nothing before more bytes come. `state` is its
  /// last result.
  virtual bool is_idle(State state) const = 0;
  /// The client waits for changes, so it need not send anything.
  virtual bool is_listening() const { return false; }
  virtual std::size_t parked_bytes() const = 0;
  /// The size of the input that is incomplete or was not read yet.
  virtual std::size_t held_bytes() const = 0;
  /// Whether the input so far is ambiguous. After another byte, or some time without one, decide()
  /// settles it.
  virtual bool hesitates() const { return false; }
  virtual void decide() {}
  /// The turn is over, and there is room for so many bytes of answers.
  virtual void on_room(std::size_t) {}
  /// held() has changed.
  virtual void on_held(std::size_t) {}
  /// How it ended by itself: `exit`, `oversized`; empty if it did not.
  virtual std::string_view why_over() const = 0;

  // --- for use by derived classes ---

  /// Appends outside of feed(): the next turn sends it.
  Bytes& unsent() { return tls_ ? tls_->answers : unsent_; }
  /// On the service's thread. If the reply is short, no other is missing, and the loop sleeps, this
  /// thread delivers and sends it. Otherwise the reply goes to the loop's inbox.
  void pass_on(std::uint64_t number, const Reply& reply, Room room);
  /// After an answer outside of feed().
  void go_on_later();
  /// Calls feed() as soon as there is room for answers, also without input.
  void feed_again();
  void publish_held();
  bool open_still() const { return socket_.open(); }
  /// The size of the answers that it holds. Any thread.
  std::size_t held() const { return held_; }
  Speaker speaker() const;
  std::size_t output_bytes_max() const {
    return is_stranger_ ? TcpLimits::stranger_output_bytes_max : home_.limits.output_bytes_max;
  }

  ConnectionHome& home_;
  LoopContext& context_;
  std::size_t requests_left_ = 0;  // of this turn
  std::size_t requests_done_ = 0;  // in this turn
  bool is_stranger_ = false;       // it has yet to give the password; feed() clears it

 private:
  /// Encrypts answers and decrypts input.
  struct Tls {
    explicit Tls(boost::asio::ssl::context& context) : pipe(context, host::TlsSide::server) {}
    host::TlsPipe pipe;
    Bytes answers;  // not encrypted yet: until the end of the turn
  };

  static void on_event(evutil_socket_t, short what, void* self);
  void again() override;
  void on_deadline(Wait wait) override;

  void serve();
  void end(std::string_view why);
  ByteView receive();
  ByteView decrypt(ByteView received);
  bool encrypt();
  void send_last(host::TlsPipe& pipe);
  bool send_output(Bytes& out);
  void keep_unsent(Bytes& out, std::size_t sent);
  void go_on();
  void send_as_visitor();
  void finish_input();
  void take_leave();
  void discard_input();
  void set_deadline();
  void wait_for(Wait wait, bool anew);
  std::uint64_t bytes_moved(Wait wait) const;
  bool has_moved(Wait wait) const;
  bool backlogged() const;
  std::string_view ending() const;

  Descriptor socket_;
  event event_{};
  Bytes unsent_;              // as it goes to the socket
  std::unique_ptr<Tls> tls_;  // null: in plain
  const std::string peer_;
  const std::uint64_t id_;
  State state_ = State::need_input;
  Wait wait_ = Wait::idle;
  std::uint64_t moved_ = 0;           // bytes_moved() when the wait began
  std::atomic<std::size_t> held_{0};  // output, as it is published
  std::uint32_t arrived_bytes_ = 0;   // what drain() found in the socket, and is still unread
  bool waits_ = false;
  bool readable_ = false;        // a read may find something
  bool fin_announced_ = false;   // read until it is found
  bool may_hide_reset_ = false;  // the last call on the socket was a read that found bytes
  bool heard_ = false;           // since the last check_client()
  bool blocked_ = false;         // the kernel took less than it was offered
  bool progressed_ = false;      // the client took something in this turn
  bool leaving_ = false;         // the last byte was sent
  bool input_over_ = false;
  bool draining_ = false;
  bool refused_ = false;
  std::optional<Wait> expired_;   // the deadline that ended the input
  const char* broken_ = nullptr;  // the socket failed; the reason
};

}  // namespace kv::sockets
