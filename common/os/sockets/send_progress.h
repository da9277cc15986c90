// Watches whether a TCP connection makes progress. A successful write says little: the kernel
// accepts megabytes at once, and a slow link may need minutes for them.
#pragma once

#include <cstdint>

#include "common/core/time.h"

namespace kv::host {

/// How many bytes the other machine has acknowledged since the connection began; 0 if the kernel
/// does not report it.
std::uint64_t acknowledged_bytes(int socket);

/// For one socket. Use it from one thread.
class SendProgress {
 public:
  /// With fewer bytes in flight a link is never called slow: they may also belong to a program that
  /// hangs.
  static constexpr int backlog_bytes_min = 16 * 1024;
  /// On a slow link, a receiver with little buffer space accepts bytes at most this far apart.
  static constexpr Duration gulp_interval_max = std::chrono::seconds{10};

  /// Asks the kernel.
  void look(int socket, Instant now);

  // Results of the last look():

  /// When the other machine last acknowledged bytes, as far as look() saw.
  Instant arrived_at() const { return arrived_at_; }
  /// Many bytes are in flight, and their number falls, however slowly. So the other side is alive,
  /// but its answer will take time.
  bool gets_on() const { return gets_on_; }
  /// For how long bytes have been in flight without any acknowledgement from the other machine.
  /// Zero if only its program does not read.
  Duration unacknowledged() const { return unacknowledged_; }

 private:
  std::uint64_t arrived_bytes_ = 0;
  Instant arrived_at_{};
  Instant in_flight_since_{};  // or since the last acknowledgement
  Duration unacknowledged_{};
  bool gets_on_ = false;
};

}  // namespace kv::host
