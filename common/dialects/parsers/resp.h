// Redis's protocol: the requests. RespWriter writes the answers.
//
// The codec has no buffer: the caller keeps the bytes of an incomplete request.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "common/core/bytes.h"
#include "common/dialects/parsers/short_request.h"
#include "common/wire/text/resp_writer.h"

namespace kv::dialects {

/// How large a request may be. Clients that have not given the password have the small limits.
struct RespLimits {
  std::size_t words = 64 * 1024;
  std::size_t word_bytes = 8 * 1024 * 1024;
  std::size_t bytes = 8 * 1024 * 1024;  // in all
  /// A request beyond `bytes` is skipped, and the next one can be read. Otherwise it is broken.
  bool skips = false;
};
/// Only bytes limit a request. Higher numbers than these two are taken for garbage.
inline constexpr RespLimits resp_limits_of_clients{
    .words = INT32_MAX, .word_bytes = INT32_MAX, .bytes = 32 * 1024 * 1024, .skips = true};
inline constexpr RespLimits resp_limits_of_strangers{
    .words = 10, .word_bytes = 16 * 1024, .bytes = 64 * 1024};
inline constexpr std::size_t resp_line_bytes_max = 64 * 1024;

/// Removes the first of the answers that a RespWriter has written, and returns it.
ByteView take_resp_answer(ByteView& answers);

/// Reads one request at a time: an array of words, or an inline line of words between blanks, some
/// of them in quotes.
class RespReader {
 public:
  enum class Found : std::uint8_t {
    whole,    // words() and bytes() have it; next() moves on to the next one
    partial,  // incomplete: call look() again with more bytes
    broken,   // why() has the reason; nothing after it can be read
  };

  /// `bytes` always begins where the request begins. Parts that were read before are not read
  /// again, even if the request comes in many small pieces.
  Found look(ByteView bytes, const RespLimits& limits);

  /// Whether it has read a part of a request.
  bool has_begun() const { return begun_; }
  /// Whether it skips this request: see RespLimits::skips. Such a request has no words.
  bool is_too_long() const { return is_too_long_; }
  /// After look() has found `bytes` of a partial request: returns how many of them the caller must
  /// drop. The request then begins behind those. It is 0 unless the request is too long.
  std::size_t skip(std::size_t bytes);

  /// The words of a complete request; none for an empty line. They point into `bytes`, or, if they
  /// were quoted, into this reader.
  const std::vector<ByteView>& words(ByteView bytes);
  /// How many bytes the whole request takes.
  std::size_t bytes() const { return at_; }
  std::string_view why() const { return why_.value_or(""); }
  /// Moves on to the next request, which begins after this one.
  void next();

 private:
  struct Word {
    std::size_t begin = 0;
    std::size_t bytes = 0;
  };

  bool take_short_head(ByteView bytes, char kind, std::size_t& number) {
    const std::size_t taken = short_head_bytes(bytes.substr(at_), kind, number);
    at_ += taken;
    return taken > 0;
  }
  std::optional<ByteView> take_line(ByteView bytes);
  Found look_on(ByteView bytes, const RespLimits& limits);
  Found look_at_line(ByteView line);
  Found look_at_word(ByteView bytes, const RespLimits& limits);
  bool split(ByteView line);
  void add_further_words(ByteView bytes);
  void forget_words();
  Found broken(std::string_view why) {
    why_ = why;
    return Found::broken;
  }

  std::size_t at_ = 0;       // bytes that were read
  std::size_t scanned_ = 0;  // bytes that are known to hold no further line end
  bool begun_ = false;       // the number of words is known
  bool inline_ = false;
  bool is_too_long_ = false;
  bool has_length_ = false;  // of the next word
  std::size_t length_ = 0;
  std::size_t words_left_ = 0;
  std::vector<Word> found_;        // of a long array, only the first ones
  std::size_t further_words_ = 0;  // words() finds these again
  std::vector<ByteView> words_;
  const char* words_of_ = nullptr;  // the bytes into which words_ point
  Bytes unquoted_;                  // an inline line's words, one after the other
  std::optional<std::string_view> why_;
};

}  // namespace kv::dialects
