#include "common/client/line_codec.h"

#include <system_error>
#include <utility>

namespace kv::client {

Result<> LineCodec::encode(const Command& command, Bytes& request) const {
  request.clear();
  if (!wire::fits_line(command)) {
    return Error{"the line protocol cannot carry this key or value",
                 std::make_error_code(std::errc::invalid_argument)};
  }
  wire::append_line_request(request, command);
  if (framing_ == Framing::datagram && request.size() > wire::datagram_bytes_max) {
    return Error{"the request is too long for a UDP datagram: send it over TCP",
                 std::make_error_code(std::errc::message_size)};
  }
  return {};
}

void LineCodec::feed(ByteView received) {
  has_datagram_ = framing_ == Framing::datagram;
  input_.erase(0, has_datagram_ ? input_.size() : read_bytes_);
  read_bytes_ = 0;
  input_.append(received);
}

std::optional<ByteView> LineCodec::next_line() {
  if (std::exchange(has_datagram_, false)) {
    return take(input_.size());
  }
  const std::size_t end = unread().find('\n');
  if (end == ByteView::npos) {
    return std::nullopt;
  }
  return take(end + 1);
}

void LineCodec::clear() {
  input_.clear();
  read_bytes_ = 0;
  has_datagram_ = false;
}

/// The next `bytes` of the input, without their line end.
ByteView LineCodec::take(std::size_t bytes) {
  ByteView line = unread().substr(0, bytes);
  read_bytes_ += bytes;
  if (line.ends_with('\n')) {
    line.remove_suffix(1);
  }
  if (line.ends_with('\r')) {
    line.remove_suffix(1);
  }
  return line;
}

}  // namespace kv::client
