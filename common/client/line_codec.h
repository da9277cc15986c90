// A client's side of the line protocol on its two wires: commands become requests, and received
// bytes become answer lines. It uses no socket.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "common/core/bytes.h"
#include "common/core/result.h"
#include "common/kv/command.h"
#include "common/wire/text/line.h"

namespace kv::client {

enum class Framing : std::uint8_t {
  stream,    // TCP: an answer ends at its LF
  datagram,  // UDP: each datagram is one answer, with or without its LF
};

class LineCodec {
 public:
  explicit LineCodec(Framing framing) : framing_(framing) {}

  Framing framing() const { return framing_; }

  /// Replaces `request`. Fails with EINVAL or EMSGSIZE if this wire can't carry the command.
  Result<> encode(const Command& command, Bytes& request) const;

  /// Takes what one read has returned. A datagram replaces the one before it.
  void feed(ByteView received);

  /// The next complete answer, without its line end. It is valid until feed() or clear().
  std::optional<ByteView> next_line();

  /// What next_line() has not returned yet. The caller limits its size.
  ByteView unread() const { return ByteView{input_}.substr(read_bytes_); }

  void clear();

 private:
  ByteView take(std::size_t bytes);

  Framing framing_;
  Bytes input_;
  std::size_t read_bytes_ = 0;
  bool has_datagram_ = false;  // an empty datagram is a line too
};

/// Whether `answer` has the ID of the request from `origin`, or both have none.
inline bool has_id_of(const wire::LineAnswer& answer, const Origin& origin) {
  return answer.origin.client == origin.client && answer.origin.sequence == origin.sequence;
}

}  // namespace kv::client
