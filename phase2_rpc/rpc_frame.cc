#include "phase2_rpc/rpc_frame.h"

#include <algorithm>
#include <bit>
#include <cstring>

#include "common/core/check.h"

namespace kv::rpc {
namespace {

template <typename T>
void put_number(char* at, T value) {
  static_assert(std::endian::native == std::endian::little);
  std::memcpy(at, &value, sizeof value);
}

template <typename T>
T get_number(const char* at) {
  T value;
  std::memcpy(&value, at, sizeof value);
  return value;
}

}  // namespace

void append_header(Bytes& out, const FrameHeader& header) {
  char bytes[header_bytes];
  put_number(bytes, header.payload_bytes);
  put_number(bytes + 4, protocol_version);
  put_number(bytes + 5, static_cast<std::uint8_t>(header.type));
  put_number(bytes + 6, header.flags);
  put_number(bytes + 7, static_cast<std::uint8_t>(header.code));
  put_number(bytes + 8, header.method);
  put_number(bytes + 10, header.metadata_bytes);
  put_number(bytes + 12, header.timeout_us);
  put_number(bytes + 16, header.id);
  out.append(bytes, sizeof bytes);
}

void append_frame(Bytes& out, FrameHeader header, ByteView metadata, ByteView body) {
  check(metadata.size() <= metadata_bytes_max);
  check(metadata.size() + body.size() <= payload_bytes_max);
  header.metadata_bytes = static_cast<std::uint16_t>(metadata.size());
  header.payload_bytes = static_cast<std::uint32_t>(metadata.size() + body.size());
  append_header(out, header);
  if (!metadata.empty()) {
    out.append(metadata);
  }
  out.append(body);
}

Result<FrameHeader> read_header(ByteView bytes) {
  check(bytes.size() >= header_bytes);
  const char* at = bytes.data();
  const auto version = get_number<std::uint8_t>(at + 4);
  const auto type = get_number<std::uint8_t>(at + 5);
  const auto code = get_number<std::uint8_t>(at + 7);
  const FrameHeader header{
      .payload_bytes = get_number<std::uint32_t>(at),
      .type = static_cast<FrameType>(type),
      .flags = get_number<std::uint8_t>(at + 6),
      .code = static_cast<Code>(code),
      .method = get_number<std::uint16_t>(at + 8),
      .metadata_bytes = get_number<std::uint16_t>(at + 10),
      .timeout_us = get_number<std::uint32_t>(at + 12),
      .id = get_number<std::uint64_t>(at + 16),
  };
  if (version != protocol_version) {
    return Error{"frame of version " + std::to_string(version) + ", this side speaks 1"};
  }
  if (type < 1 || type > static_cast<std::uint8_t>(last_of(FrameType{}))) {
    return Error{"frame of unknown type " + std::to_string(type)};
  }
  if (code > static_cast<std::uint8_t>(last_of(Code{}))) {
    return Error{"frame with unknown code " + std::to_string(code)};
  }
  if (header.payload_bytes > payload_bytes_max) {
    return Error{"frame of " + std::to_string(header.payload_bytes) + " bytes, the limit is " +
                 std::to_string(payload_bytes_max)};
  }
  if (header.metadata_bytes > header.payload_bytes || header.metadata_bytes > metadata_bytes_max) {
    return Error{"frame whose metadata is too long"};
  }
  return header;
}

/// Each growth copies what has arrived, so partial_ grows in large steps. It does not trust the
/// header alone, or a few bytes could claim megabytes.
void FrameStream::reserve_buffer(std::size_t arrived, std::size_t frame_bytes) {
  constexpr std::size_t growth = 16;
  if (arrived > partial_.capacity()) {
    partial_.reserve(std::min(frame_bytes, growth * arrived));
  }
}

void FrameStream::top_up(ByteView& bytes, std::size_t size) {
  const std::size_t missing = size - std::min(size, partial_.size());
  const ByteView taken = bytes.substr(0, missing);
  reserve_buffer(partial_.size() + taken.size(), size);
  partial_.append(taken);
  bytes.remove_prefix(taken.size());
}

std::size_t FrameStream::whole_frame_bytes(ByteView bytes) {
  if (bytes.size() < header_bytes) {
    return 0;
  }
  const auto header = read_header(bytes.substr(0, header_bytes));
  if (!header) {
    error_ = header.error();
    return 0;
  }
  header_ = *header;
  return header_bytes + header_.payload_bytes;
}

Frame FrameStream::split(ByteView whole) const {
  check(whole.size() == header_bytes + header_.payload_bytes);
  return {.header = header_,
          .metadata = whole.substr(header_bytes, header_.metadata_bytes),
          .body = whole.substr(header_bytes + header_.metadata_bytes)};
}

std::optional<Frame> FrameStream::incomplete() const {
  const std::size_t body_at = header_bytes + header_.metadata_bytes;
  if (stopped_ || error_ || partial_.size() <= body_at) {
    return std::nullopt;
  }
  return Frame{.header = header_, .metadata = {}, .body = ByteView{partial_}.substr(body_at)};
}

std::uint32_t timeout_us(Instant now, Instant deadline) {
  if (deadline == never) {
    return timeout_unlimited_us;
  }
  const auto left = (std::max(deadline, now) - now).count();
  return static_cast<std::uint32_t>(
      std::clamp<std::int64_t>(left, 1, std::int64_t{timeout_unlimited_us} - 1));
}

Instant deadline_of(Instant now, std::uint32_t timeout) {
  return timeout == timeout_unlimited_us ? never : now + Duration{timeout};
}

}  // namespace kv::rpc
