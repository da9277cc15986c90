// Frames a message between replicas: a header of fixed width, then the message.
//
// Little-endian: magic "QTF1" (4) · body length (4) · from (4) · to (4) · msg (8) · checksum (8) ·
// body. The checksum covers the header too, so a flipped bit can't change the content, the sender
// or the receiver. `msg` is the ID in the log lines of both ends.
#pragma once

#include <cstdint>
#include <optional>

#include "common/core/bytes.h"
#include "common/core/ids.h"

namespace kv::wire {

inline constexpr std::size_t frame_header_bytes = 32;
inline constexpr std::size_t frame_body_bytes_max = 16 * 1024 * 1024;

struct Frame {
  NodeId from;
  NodeId to;
  std::uint64_t msg = 0;
  ByteView body;

  bool operator==(const Frame&) const = default;
};

/// Appends `frame`; check() that its body is at most frame_body_bytes_max long.
void append_frame(Bytes& out, const Frame& frame);

enum class FrameVerdict : std::uint8_t {
  whole,    // taken from the stream
  partial,  // incomplete; nothing was taken
  damaged,  // no frame. The next one can't be found: close the connection
};

/// Takes one frame from the front of `stream`. Its body points into the stream's bytes.
FrameVerdict take_frame(ByteView& stream, Frame& frame);

/// The sender that the first frame of `stream` names, if its header is there. No checksum has
/// confirmed it yet.
std::optional<NodeId> sender_of_frame(ByteView stream);

}  // namespace kv::wire
