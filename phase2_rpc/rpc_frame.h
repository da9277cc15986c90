// The RPC frame: a header of 24 bytes, then metadata, then a body. docs/PROTOCOL.md is normative.
//
//   0  payload_bytes  u32   length of metadata and body
//   4  version        u8    1
//   5  type           u8    FrameType
//   6  flags          u8    frame_one_way, frame_idempotent, frame_not_executed
//   7  code           u8    an answer's Code
//   8  method         u16
//   10 metadata_bytes u16   length of the metadata
//   12 timeout_us    u32   the call's timeout: the time left, so clocks need not agree
//   16 id             u64   the call ID, which the answer repeats
//
// All numbers are little-endian.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/core/bytes.h"
#include "common/core/result.h"
#include "common/core/time.h"
#include "common/kv/command.h"
#include "phase2_rpc/code.h"

namespace kv::rpc {

inline constexpr std::size_t header_bytes = 24;
inline constexpr std::uint8_t protocol_version = 1;
inline constexpr std::size_t payload_bytes_max = 8 * 1024 * 1024;
inline constexpr std::size_t metadata_bytes_max = 4096;
inline constexpr std::size_t hello_bytes_max = 4096;  // from a client

enum class FrameType : std::uint8_t { hello = 1, request, answer, cancel, ping, pong, go_away };
constexpr FrameType last_of(FrameType) {
  return FrameType::go_away;
}

inline constexpr std::uint8_t frame_one_way = 1;       // request: wants no answer
inline constexpr std::uint8_t frame_idempotent = 2;    // request: a second execution does no harm
inline constexpr std::uint8_t frame_not_executed = 4;  // answer: the handler did not run

/// The timeout in the header of a call without a deadline.
inline constexpr std::uint32_t timeout_unlimited_us = UINT32_MAX;

struct FrameHeader {
  std::uint32_t payload_bytes = 0;
  FrameType type = FrameType::ping;
  std::uint8_t flags = 0;
  Code code = Code::ok;
  std::uint16_t method = 0;
  std::uint16_t metadata_bytes = 0;
  std::uint32_t timeout_us = timeout_unlimited_us;  // the timeout
  std::uint64_t id = 0;

  bool operator==(const FrameHeader&) const = default;
};

void append_header(Bytes& out, const FrameHeader& header);

/// Appends a complete frame and fills in the two lengths. They must be within the limits above.
void append_frame(Bytes& out, FrameHeader header, ByteView metadata, ByteView body);

/// Decodes header_bytes bytes. Fails if they are not a valid header.
Result<FrameHeader> read_header(ByteView bytes);

struct Frame {
  FrameHeader header;
  ByteView metadata;
  ByteView body;
};

/// Splits a byte stream into frames.
class FrameStream {
 public:
  /// Calls on_frame(const Frame&) for each complete frame, in order. Its views are valid during the
  /// call. Returns false, with the reason in error(), if the bytes are not frames. Don't use the
  /// stream after that.
  template <typename OnFrame>
  bool feed(ByteView bytes, OnFrame&& on_frame) {
    return feed(bytes, on_frame, [] { return true; });
  }

  /// The same, but stops when may_continue() returns false before a frame. That frame and the rest
  /// stay here, and the next feed() continues with them.
  template <typename OnFrame, typename MayContinue>
  bool feed(ByteView bytes, OnFrame&& on_frame, MayContinue&& may_continue) {
    Bytes kept;
    if (std::exchange(stopped_, false)) {
      kept.swap(partial_);
      kept.append(bytes);
      bytes = kept;
    } else if (!partial_.empty()) {
      top_up(bytes, header_bytes);
      const std::size_t needed = whole_frame_bytes(partial_);
      top_up(bytes, needed);
      if (needed == 0 || partial_.size() < needed) {
        return !error_;
      }
      kept.swap(partial_);
      on_frame(split(kept));
    }
    while (const std::size_t needed = whole_frame_bytes(bytes)) {
      if (needed > bytes.size()) {
        reserve_buffer(bytes.size(), needed);
        break;
      }
      if (!may_continue()) {
        stopped_ = true;
        break;
      }
      on_frame(split(bytes.substr(0, needed)));
      bytes.remove_prefix(needed);
    }
    partial_.assign(bytes);
    return !error_;
  }

  /// Whether complete frames wait for the next feed(), which may have no new bytes.
  bool stopped() const { return stopped_; }
  const std::optional<Error>& error() const { return error_; }
  bool in_the_middle() const { return !partial_.empty(); }
  std::size_t held_bytes() const { return partial_.size(); }
  /// Returns the frame that is arriving, with as much of its body as has come, or nothing before
  /// the body begins. Its views are valid until the next feed().
  std::optional<Frame> incomplete() const;

 private:
  /// Moves bytes from the front of `bytes` until partial_ has `size` of them.
  void top_up(ByteView& bytes, std::size_t size);
  void reserve_buffer(std::size_t arrived, std::size_t frame_bytes);

  /// Returns the length of the frame at the front of `bytes`, or 0 if its header is incomplete or
  /// invalid. An invalid header sets error_.
  std::size_t whole_frame_bytes(ByteView bytes);
  Frame split(ByteView whole) const;

  Bytes partial_;
  FrameHeader header_;  // of the last measured frame
  bool stopped_ = false;
  std::optional<Error> error_;
};

/// A server's feature: the name of the memory in which it remembers operations with an origin.
/// Servers with the same name share this memory. Without the feature, a client can't know.
inline constexpr std::uint32_t feature_memory = 1;
/// A client's feature, in its second hello: the proof of the password (cluster_secret.h).
inline constexpr std::uint32_t feature_password = 2;

/// The first message of each side. Unknown features are skipped.
struct Hello {
  struct Feature {
    std::uint32_t id = 0;
    Bytes value;

    bool operator==(const Feature&) const = default;
    static void fields(auto& self, auto& visit) {
      visit("id", self.id);
      visit("value", self.value);
    }
  };

  std::uint64_t calls_in_flight_max = 0;
  std::uint64_t bytes_in_flight_max = 0;
  Bytes nonce;  // for the proof of the secret: see cluster_secret.h
  Bytes proof;  // in a second hello: the proof for the other side's nonce
  std::vector<Feature> features;

  bool operator==(const Hello&) const = default;
  static void fields(auto& self, auto& visit) {
    visit("calls_in_flight_max", self.calls_in_flight_max);
    visit("bytes_in_flight_max", self.bytes_in_flight_max);
    visit("nonce", self.nonce);
    visit("proof", self.proof);
    visit("features", self.features);
  }
};

/// The IDs that accompany a request: one for the logs, and one by which a server recognizes a
/// retry.
struct Metadata {
  static constexpr std::size_t entries_max = 64;
  static constexpr std::size_t client_bytes_max = 256;  // of the origin

  std::string op;  // the client's operation that caused this call: the trace ID
  Origin origin;   // the server executes a write with this ID at most once

  struct Entry {
    std::string key;
    std::string value;

    bool operator==(const Entry&) const = default;
    static void fields(auto& self, auto& visit) {
      visit("key", self.key);
      visit("value", self.value);
    }
  };
  std::vector<Entry> entries;

  bool empty() const { return op.empty() && origin.client.empty() && entries.empty(); }
  bool operator==(const Metadata&) const = default;
  static void fields(auto& self, auto& visit) {
    visit("op", self.op);
    visit("origin", self.origin);
    visit("entries", self.entries);
  }
};

/// Returns the header's timeout for `deadline`. It is at least 1, and at most what the field holds.
std::uint32_t timeout_us(Instant now, Instant deadline);

/// Returns the deadline for a header's timeout that arrived at `now`.
Instant deadline_of(Instant now, std::uint32_t timeout);

}  // namespace kv::rpc
