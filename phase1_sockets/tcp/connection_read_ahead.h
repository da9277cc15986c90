// Keeps the requests of a client that sends a whole pipeline before it reads.
//
// Such a client blocks in send() if we stop reading. It then never takes the answers that we wait
// to send: a deadlock. So a connection goes on reading while its unsent answers block it. It does
// not execute those requests yet, and so its answers stay within their budget.
#pragma once

#include <cstddef>
#include <deque>

#include "common/core/bytes.h"
#include "common/os/net/event_loop.h"
#include "phase1_sockets/tcp/connection_protocol.h"

namespace kv::sockets {

/// A connection has one only from its first blocked input until it has taken all of it. Use it from
/// the loop's thread.
class ReadAhead {
 public:
  explicit ReadAhead(Connection& connection);
  ReadAhead(const ReadAhead&) = delete;
  ReadAhead& operator=(const ReadAhead&) = delete;
  ~ReadAhead();

  /// Receives and decrypts once, unless it has reached a limit of TcpLimits.
  void read();
  /// Returns true if read() should follow soon. At the shared limit it asks for a turn by itself.
  bool wants_turn() const { return !is_full() && !tls_has_replied_ && !retry_.armed(); }
  /// Removes the oldest bytes, as many as one recv() brings. They are valid until the turn ends.
  ByteView take();
  std::size_t bytes() const { return bytes_; }
  /// Logs which limit has stopped the client, if one has. Call it before a timeout closes.
  void warn_of_limit() const;

 private:
  /// The shared limit counts whole blocks. One long string would take up to thrice its size.
  static constexpr std::size_t block_bytes = 8 * 1024;
  /// Other threads free the shared memory, and no event reports that.
  static constexpr Duration retry_interval = std::chrono::milliseconds{200};

  bool is_full() const { return bytes_ >= TcpLimits::pipeline_bytes_max; }
  void keep(ByteView bytes);

  Connection& connection_;
  std::deque<Bytes> blocks_;
  std::size_t bytes_ = 0;
  bool lacks_shared_space_ = false;  // at the last read()
  bool tls_has_replied_ = false;
  Alarm retry_;
};

}  // namespace kv::sockets
