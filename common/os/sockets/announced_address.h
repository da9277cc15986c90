// Reads the address that a server names to its clients (--announce).
#pragma once

#include <string_view>

#include "common/core/result.h"
#include "common/os/sockets/address.h"

namespace kv::host {

/// `HOST[:PORT]` or `[IPv6][:PORT]`. The port is 0 if there is none. Fails for an address that no
/// client can connect to, such as a wildcard. It asks no name server.
Result<Endpoint> read_announced_address(std::string_view text);

}  // namespace kv::host
