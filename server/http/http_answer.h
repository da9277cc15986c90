// The little HTTP that the operators' pages need, without a socket: a request's bytes come in, and
// the whole answer goes out. Every answer has its length, and says that the connection closes.
#pragma once

#include <cstddef>
#include <functional>
#include <optional>
#include <string>

#include "common/core/bytes.h"
#include "common/core/time.h"

namespace kv::server {

/// The loop's thread calls these, once for each request.
struct HttpPages {
  std::function<std::string()> metrics;  // Prometheus text, version 0.0.4
  std::function<std::string()> status;   // JSON
  /// Says in one line why no write could succeed, if none could.
  std::function<std::optional<std::string>()> why_unhealthy;
};

struct HttpLimits {
  int connections_max = 64;
  int reserved_max = 4;  // connections with reserved descriptors
  std::size_t header_bytes_max = std::size_t{8} * 1024;
  std::size_t body_bytes_max = 1024;  // no page needs a body
  Duration connection_deadline = std::chrono::seconds{10};
  Duration sweep_interval = std::chrono::seconds{1};  // closes those that have their page
};

/// Returns the answer to the first request in `input`, or nothing while its headers are incomplete.
/// It does not wait for a body, since no page needs one.
std::optional<Bytes> answer_http(ByteView input, const HttpPages& pages, const HttpLimits& limits);

}  // namespace kv::server
