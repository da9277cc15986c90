// Recognizes the first line of an HTTP request at a port for keys.
//
// A web page or a web hook can be made to send one there. `PUT /x HTTP/1.1` is also a request of
// the line protocol, and a body can have any commands. So such a connection executes nothing.
#pragma once

#include <algorithm>
#include <cstddef>

#include "common/core/bytes.h"

namespace kv::wire {

/// Whether `bytes` begin with a whole line `METHOD TARGET HTTP/n.n`. The method has letters and
/// hyphens. The target is `*`, a path, a URL, or a host and a port.
constexpr bool begins_with_http_request(ByteView bytes) {
  const std::size_t end = bytes.find('\n');
  if (end == ByteView::npos) {
    return false;
  }
  ByteView line = bytes.substr(0, end);
  line.remove_suffix(line.ends_with('\r') ? 1 : 0);
  const std::size_t first = line.find(' ');
  const std::size_t second = first == ByteView::npos ? first : line.find(' ', first + 1);
  if (first == 0 || second == ByteView::npos) {
    return false;
  }
  const ByteView method = line.substr(0, first);
  const ByteView target = line.substr(first + 1, second - first - 1);
  const ByteView version = line.substr(second + 1);
  const auto fits_method = [](char byte) {
    return byte == '-' || ((byte | 0x20) >= 'a' && (byte | 0x20) <= 'z');
  };
  return version.size() == ByteView{"HTTP/1.1"}.size() && version.starts_with("HTTP/") &&
         std::ranges::all_of(method, fits_method) &&
         (target.starts_with('/') || target == "*" || target.contains("://") ||
          method == "CONNECT");
}

}  // namespace kv::wire
