// The connection from one replica to one peer. A link connects, says hello, sends batches of
// messages, polls, and reconnects when the connection is lost. Include this header only from files
// that already use Asio.
#pragma once

#include <array>
#include <atomic>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/steady_timer.hpp>

#include "common/core/mutex.h"
#include "common/core/random.h"
#include "common/os/sockets/send_progress.h"
#include "common/replica/members/disk_identity.h"
#include "common/wire/frame.h"
#include "common/wire/link_signal.h"
#include "phase2_rpc/client/client_core.h"
#include "phase2_rpc/retry.h"
#include "phase2_rpc/transport/dialer.h"
#include "phase2_rpc/transport/socket_stream.h"
#include "server/replica/peers/peer_contact.h"
#include "server/replica/peers/peer_intake.h"
#include "server/replica/peers/peer_options.h"

namespace kv::server {

/// Call gather() and flush() from the sending thread. Any thread may call send_alone(), ready(),
/// contact() and add_to(). Call everything else from the loop's thread.
class PeerLink : public std::enable_shared_from_this<PeerLink> {
 public:
  PeerLink(boost::asio::io_context& loop, const PeerOptions& options, PeerEndpoints peer,
           PeerIntake& intake, PeerNotice notice);
  PeerLink(const PeerLink&) = delete;
  PeerLink& operator=(const PeerLink&) = delete;
  ~PeerLink() = default;

  NodeId peer() const { return peer_.node; }
  const PeerEndpoints& endpoints() const { return peer_; }
  bool ready() const { return ready_; }
  PeerContact contact() const;

  /// Adds a message for the next flush(). The message's bytes must stay valid until then.
  void gather(ByteView message, std::uint64_t msg);
  void flush();
  /// Sends a short message at once, ahead of the messages that wait for flush().
  void send_alone(ByteView message);

  void connect();
  /// Polls now, if the link is up.
  void poll();
  void close();

  void add_to(PeerCounts& counts) const;

 private:
  enum class State : std::uint8_t { idle, connecting, greeting, up };

  bool send_frames(std::span<const wire::Frame> frames, std::size_t bytes);

  // The loop's thread calls these, without the lock:
  void on_dialed(Result<rpc::Dialer::Connected> dialed);
  void read();
  void on_input(std::size_t count);
  void on_timer();
  void deliver_to_intake();
  const host::Endpoint& endpoint() const { return peer_.at[endpoint_index_ % peer_.at.size()]; }
  void check_live_connection(Instant now);
  void fail(const Error& error);
  bool end_if_failed(std::uint64_t generation);
  void arm(Instant due);
  void await_writable(std::uint64_t generation);

  void record_failure_locked(const Error& error) QUINTET_REQUIRES(mutex_);
  void say_hello_locked() QUINTET_REQUIRES(mutex_);
  void hear_welcome_locked(const rpc::CallResult& result) QUINTET_REQUIRES(mutex_);
  void poll_locked() QUINTET_REQUIRES(mutex_);
  void hear_poll_answer_locked(const rpc::CallResult& result, Instant asked_at)
      QUINTET_REQUIRES(mutex_);
  void hear_locked(ByteView arrived) QUINTET_REQUIRES(mutex_);
  std::optional<wire::LinkEvent> transfer_locked() QUINTET_REQUIRES(mutex_);
  void write_locked() QUINTET_REQUIRES(mutex_);

  boost::asio::io_context& loop_;
  const PeerOptions& options_;
  const PeerEndpoints peer_;
  PeerIntake& intake_;
  const PeerNotice notice_;

  // For the sending thread only:
  std::vector<wire::Frame> batch_;
  std::size_t batch_bytes_ = 0;  // includes the frames' headers

  // For the loop's thread only:
  boost::asio::steady_timer timer_;
  rpc::Dialer dialer_;
  boost::asio::ip::tcp::socket socket_;  // other threads send through stream_
  Random random_;
  rpc::BackOff back_off_;
  State state_ = State::idle;
  std::size_t endpoint_index_ = 0;  // the index of the current address in peer_.at
  std::size_t attempts_ = 0;        // failed attempts at the IP addresses of the current host name
  std::size_t attempts_when_up_ = 0;
  std::size_t failed_handshakes_ = 0;  // connections in a row that failed before they were ready
  host::SendProgress progress_;
  bool closing_ = false;
  bool has_logged_unreachable_ = false;  // the log already says that the peer is unreachable
  std::array<char, 4096> input_;

  mutable Mutex mutex_;
  /// Identifies the current connection, so that results of an earlier one are ignored. Only the
  /// loop's thread changes this number, under the lock. That thread may read it without the lock,
  /// but other threads need the lock.
  std::uint64_t generation_ = 0;
  std::optional<rpc::ClientCore> core_ QUINTET_GUARDED_BY(mutex_);
  std::optional<rpc::SocketStream> stream_ QUINTET_GUARDED_BY(mutex_);  // connects core_ to socket_
  /// True while the socket is full. The loop continues to write when the socket is writable.
  bool waits_until_writable_ QUINTET_GUARDED_BY(mutex_) = false;
  bool greeted_ QUINTET_GUARDED_BY(mutex_) = false;         // peer.hello was sent
  Bytes nonce_ QUINTET_GUARDED_BY(mutex_);                  // the nonce in that hello
  std::optional<Error> failed_ QUINTET_GUARDED_BY(mutex_);  // why the connection must close
  /// The peer's handshake, kept until deliver_to_intake() delivers it.
  std::optional<Handshake> peer_handshake_ QUINTET_GUARDED_BY(mutex_);
  /// The frames from the answers to polls, kept until deliver_to_intake() delivers them.
  std::vector<Bytes> returned_ QUINTET_GUARDED_BY(mutex_);
  Instant poll_at_ QUINTET_GUARDED_BY(mutex_) = never;
  /// The earliest time for the next call of PeerIntake::hear_transfer().
  Instant report_at_ QUINTET_GUARDED_BY(mutex_){};
  /// True if the last answer to a poll carried messages.
  bool is_return_path_ QUINTET_GUARDED_BY(mutex_) = false;
  /// True if the peer has answered the hello with a refusal.
  bool refused_ QUINTET_GUARDED_BY(mutex_) = false;
  /// Since when the connection has waited for the peer's welcome; `never` if it is not waiting.
  Instant greeting_since_ QUINTET_GUARDED_BY(mutex_) = never;
  PeerContact contact_ QUINTET_GUARDED_BY(mutex_);

  std::atomic<bool> ready_{false};
  std::atomic<std::uint64_t> connects_{0};
  std::atomic<std::uint64_t> calls_{0};
  std::atomic<std::uint64_t> dropped_{0};
};

}  // namespace kv::server
