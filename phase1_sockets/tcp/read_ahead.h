// Keeps the requests of a client that sends a whole pipeline before it reads.
//
// Such a client blocks in send() if we stop reading. It then never takes the answers that we wait
// to send: a deadlock. So a connection goes on reading while its unsent answers block it. It does
// not execute those requests yet, and so its answers stay within their budget.
#pragma once

#include <cstddef>
#include <functional>
#include <list>
#include <memory>

#include "common/core/bytes.h"
#include "common/os/net/event_loop.h"
#include "phase1_sockets/tcp/connection_protocol.h"
#include "phase1_sockets/tcp/read_ahead_budget.h"

namespace kv::sockets {

/// A TcpStream has one only from its first blocked input until it has taken all of it. Use it from
/// the loop's thread.
class ReadAhead {
 public:
  /// The loop calls `turn` when read() may get space again. `socket` is the client's.
  ReadAhead(LoopContext& context, ReadAheadBudget& budget, host::Again& turn, int socket);
  ReadAhead(const ReadAhead&) = delete;
  ReadAhead& operator=(const ReadAhead&) = delete;
  ~ReadAhead();

  /// Keeps the bytes of one call of `receive`. It makes no call if it has reached a limit of
  /// TcpLimits, or memory lacks.
  void read(const std::function<ByteView()>& receive);
  /// From now on, read() does nothing.
  void stop() { is_stopped_ = true; }
  /// Returns true if read() should follow soon. At the shared limit it asks for a turn by itself.
  bool wants_turn() const { return !is_full() && !is_stopped_ && !retry_.armed(); }
  /// Removes the oldest bytes, as many as one recv() brings. They are valid until the turn ends.
  ByteView take();
  std::size_t bytes() const { return bytes_; }
  /// Call it at the connection's deadline. Returns true if it waits for space that others will
  /// free.
  bool extends_timeout();
  /// Logs which limit has stopped the client, if one has. Call it before a timeout closes.
  void warn_of_limit(const LoggedClient& client) const;

 private:
  /// The shared limit counts whole blocks. One long string would take up to thrice its size.
  static constexpr std::size_t block_bytes = 8 * 1024;
  static constexpr std::size_t block_capacity = block_bytes - 1;  // a string ends with NUL
  /// Other threads free the shared memory, and no event reports that.
  static constexpr Duration retry_interval = std::chrono::milliseconds{200};
  /// A connection in the budget's queue looks this often whether its client has stopped sending.
  static constexpr Duration pause_check_interval = std::chrono::milliseconds{250};

  bool is_full() const { return bytes_ >= TcpLimits::pipeline_bytes_max; }
  std::size_t memory_bytes() const { return blocks_.size() * block_bytes; }
  bool has_unread_input() const;
  static std::list<Bytes> allocate_blocks();
  void keep(ByteView bytes, std::list<Bytes>& spare);
  void on_reserve_taken(std::size_t bytes);
  void check_pause();

  LoopContext& context_;
  ReadAheadBudget& budget_;
  host::Again& turn_;
  const int socket_;
  ReadAheadClaim claim_;
  std::list<Bytes> blocks_;
  std::size_t bytes_ = 0;
  std::size_t reserve_bytes_ = 0;    // allocated as the holder of the reserve
  bool lacks_shared_space_ = false;  // at the last read()
  bool is_stopped_ = false;
  Duration paused_for_{};
  host::Alarm retry_;
  host::Alarm pause_check_;  // armed while the claim is in the budget's queue
  /// A task from another thread may arrive after this object has gone. It holds a weak pointer.
  const std::shared_ptr<ReadAhead*> self_ = std::make_shared<ReadAhead*>(this);
};

}  // namespace kv::sockets
