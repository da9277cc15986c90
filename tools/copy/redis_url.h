// The address of a server that speaks Redis's protocol: redis://[USER[:PASSWORD]@]HOST[:PORT][/DB].
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "common/core/result.h"
#include "common/os/sockets/address.h"

namespace kv::copy {

struct RedisUrl {
  host::Endpoint endpoint;
  bool has_tls = false;  // rediss://
  std::string user;
  std::string password;
  std::optional<std::uint32_t> database;
};

/// User and password may have %XX. An error repeats nothing of `text`, which may hold a password.
Result<RedisUrl> read_redis_url(std::string_view text);

}  // namespace kv::copy
