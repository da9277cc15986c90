// The client's half of Redis's protocol, RESP2: it writes requests, and reads answers in bounded
// memory.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <span>
#include <vector>

#include "common/core/bytes.h"
#include "common/core/result.h"
#include "common/kv/command.h"

namespace kv::copy {

/// A pipeline.
class Requests {
 public:
  Requests& add(std::initializer_list<ByteView> words, std::span<const ByteView> more_words = {});

  ByteView bytes() const { return bytes_; }
  std::size_t count() const { return count_; }

 private:
  Bytes bytes_;
  std::size_t count_ = 0;
};

struct RespAnswer {
  enum class Kind : std::uint8_t { status, error, integer, bulk, null, array, dropped };

  Kind kind = Kind::null;
  std::int64_t number = 0;  // an integer, or the whole length of a bulk string
  Bytes text;
  std::vector<RespAnswer> elements;

  bool operator==(const RespAnswer&) const = default;
  /// Of a bulk string that is too long, `text` has only the beginning.
  bool is_cut() const {
    return kind == Kind::bulk && text.size() < static_cast<std::size_t>(number);
  }
  bool is_error(ByteView beginning = "") const {
    return kind == Kind::error && text.starts_with(beginning);
  }
};
using RespAnswers = std::vector<RespAnswer>;

/// Reads the answers to one pipeline.
class RespAnswerReader {
 public:
  /// A longer bulk string is cut to `cut_bytes`.
  static constexpr std::size_t bulk_bytes_max = value_bytes_max;
  static constexpr std::size_t cut_bytes = 256;
  /// Of all answers. Beyond it, each further array and bulk string becomes Kind::dropped.
  static constexpr std::size_t kept_bytes_max = 16 * 1024 * 1024;
  static constexpr std::size_t line_bytes_max = 4096;
  static constexpr std::size_t depth_max = 4;

  /// Takes the next bytes, cut anywhere. Don't call it after a failure.
  Result<> feed(ByteView bytes);

  /// Those that are complete.
  RespAnswers& answers() { return answers_; }

 private:
  struct OpenArray {
    RespAnswer array;
    std::int64_t missing = 0;
  };

  bool take_line(ByteView line);
  bool take_bulk_bytes(ByteView& bytes);
  void complete(RespAnswer answer);

  RespAnswers answers_;
  std::vector<OpenArray> open_;
  Bytes line_;
  RespAnswer bulk_;
  std::uint64_t bulk_missing_ = 0;  // with its CR and LF
  std::size_t kept_bytes_ = 0;
};

}  // namespace kv::copy
