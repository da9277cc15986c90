// What a server tells about itself on /healthz, and to clients that look for a server.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

namespace kv {

struct ServerHealth {
  enum class Offer : std::uint8_t { nothing, reads, writes };

  /// Why no write can succeed now, in one line. Empty: the server is healthy.
  std::string why;
  /// What a client may come here for. It can be `writes` despite `why`: a write waits for a short
  /// election, and a full store takes deletes.
  Offer offer = Offer::writes;
  /// It serves nothing, and that has lasted.
  bool is_out = false;
  /// Its clients would do better at another replica.
  bool dismisses_clients = false;
  std::size_t other_voters = 0;
};

}  // namespace kv
