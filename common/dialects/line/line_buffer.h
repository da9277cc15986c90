// Step 2 of a request over TCP: finds a line in the received bytes.
//
// TCP has no message boundaries, so a request ends with LF. One recv() may bring half a line, or
// many lines:
//
//   recv() brings      find_line() gives    keep_rest() keeps
//   "PUT a 1\nGE"      "PUT a 1\n"          "GE"
//   "T a\n"            "GET a\n"            nothing
#pragma once

#include <cstddef>
#include <optional>

#include "common/core/bytes.h"

namespace kv::dialects {

/// Each connection has one. It takes memory only while it keeps a rest.
class LineBuffer {
 public:
  LineBuffer() = default;
  LineBuffer(const LineBuffer&) = delete;
  LineBuffer& operator=(const LineBuffer&) = delete;

  /// Puts received bytes behind the rest. They must stay valid until keep_rest().
  void add(ByteView received) {
    if (rest_.empty()) {
      unread_ = received;  // the usual case needs no copy
    } else if (!received.empty()) {
      rest_.erase(0, rest_.size() - unread_.size());
      unread_ = rest_.append(received);
    }
  }

  /// Returns the next line with its LF, or nothing if the line is partial.
  std::optional<ByteView> find_line() {
    const std::size_t end = unread_.find('\n', searched_bytes_);
    if (end == ByteView::npos) {
      searched_bytes_ = unread_.size();
      return std::nullopt;
    }
    return ByteView{unread_.data(), end + 1};
  }

  /// Removes a request from the front.
  void consume(std::size_t bytes) {
    unread_.remove_prefix(bytes);
    searched_bytes_ = 0;
  }

  /// Copies the unread bytes, because the next recv() overwrites them.
  void keep_rest() {
    if (unread_.empty() && !rest_.empty()) {
      free_bytes(rest_);
    } else if (!unread_.empty() && rest_.empty()) {
      unread_ = rest_.assign(unread_);
    }
  }

  void clear() {
    consume(unread_.size());
    keep_rest();
  }

  ByteView unread() const { return unread_; }
  /// Returns true if find_line() has found the next line partial before.
  bool continues_line() const { return searched_bytes_ != 0; }

 private:
  Bytes rest_;                      // a partial line waits here for the next recv()
  ByteView unread_;                 // the end of rest_, or of the received bytes
  std::size_t searched_bytes_ = 0;  // so many unread bytes have no LF
};

}  // namespace kv::dialects
