// Decides whether the server can serve a new client. It refuses the client if it has too many
// connections, or if the process is short of descriptors.
#pragma once

#include <atomic>
#include <string_view>

#include "common/os/sockets/address.h"
#include "phase1_sockets/loop/loop_context.h"
#include "phase1_sockets/tcp/read_ahead_budget.h"

namespace kv::sockets {

/// Counts the connections of all loops, to limit them.
struct Occupancy {
  explicit Occupancy(std::size_t most) : connections_max(most) {}

  /// This many refused clients may be reading the reason. The server closes others without one.
  static constexpr std::size_t refused_max = 64;

  const std::size_t connections_max;
  std::atomic<std::size_t> connections{0};
  std::atomic<std::size_t> refused{0};
  std::atomic<std::uint64_t> last_id{0};
  ReadAheadBudget read_ahead_budget;
};

/// The line protocol's text for a refused client.
inline constexpr std::string_view too_many_connections = "ERROR too many connections\n";

/// Each listener has one. Use it from the listener's thread.
class Admission {
 public:
  enum class Verdict : std::uint8_t {
    serve,
    refuse,  // a Connection sends the reason, and closes gracefully
    close,   // the caller closes the socket at once
  };

  /// `refusal` is the text for a client that finds no descriptor. It must outlive this object.
  Admission(LoopContext& context, Occupancy& occupancy, std::string_view refusal);

  /// Counts the client in the Occupancy, unless the verdict is `close`.
  Verdict admit(const host::Descriptor& socket, const host::SocketAddress& peer);
  /// Call it when accept() lacks descriptors or memory. It refuses one waiting client.
  void refuse_next(const host::Descriptor& listening, int error);

 private:
  void log_exhaustion(int error);
  void refuse(const host::Descriptor& socket);

  LoopContext& context_;
  Occupancy& occupancy_;
  const std::string_view refusal_;
  host::Descriptor spare_;     // refuse_next() frees this descriptor for its accept()
  bool is_exhausted_ = false;  // the log already has a line about this shortage
};

}  // namespace kv::sockets
