// The file of `make compare SCRIPT=FILE`: a client's script, with lines that switch the transport,
// and lines that kill and restart a server. logs/README.md has the rules.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "common/core/result.h"

namespace kv::cluster {

inline constexpr std::size_t script_bytes_max = std::size_t{16} * 1024 * 1024;

struct ScriptLine {
  enum class Kind : std::uint8_t {
    operation,
    tcp,
    udp,
    default_transport,
    kill,
    kill_leader,
    kill_acceptor,
    restart,
  };

  Kind kind = Kind::operation;
  std::size_t number = 0;  // in the file, from 1
  std::string text;        // an operation's line is unchanged, so that a client can read it

  // Of an operation:
  std::string key{};
  std::string verb{};  // the words before the key: "PUT", or "PUTFOR 500"
  bool writes = false;
};

/// The lines that do something. It has an operation, and each restart has an earlier kill to undo.
using Script = std::vector<ScriptLine>;

/// An Error begins with the path, and names the first wrong line.
Result<Script> read_script(const std::string& path);

}  // namespace kv::cluster
