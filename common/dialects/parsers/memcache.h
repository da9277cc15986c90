// memcached's text protocol: a line of words, followed by a block of data for some commands.
//
// The codec has no buffer: the caller keeps the bytes of an incomplete request.
#pragma once

#include <cstdint>
#include <vector>

#include "common/core/bytes.h"
#include "common/core/number_text.h"
#include "common/store/commands/memcache_commands.h"

namespace kv::dialects {

inline constexpr std::size_t memcache_key_bytes_max = commands::memcache_key_bytes_max;
inline constexpr std::size_t memcache_line_bytes_max = 64 * 1024;
/// Of a line of get, gets, gat or gats, with its end. Its request still fits into one program.
inline constexpr std::size_t memcache_get_line_bytes_max = 4'000'000;
/// A longer block is skipped, because no store would accept it.
inline constexpr std::size_t memcache_data_bytes_max = 1024 * 1024;

/// Reads one request at a time.
class MemcacheReader {
 public:
  enum class Found : std::uint8_t {
    whole,          // words(), data() and bytes() have it; next() moves on to the next one
    partial,        // incomplete: call look() again with more bytes
    too_long,       // the data is too long; bytes() counts the part that has arrived
    passed,         // more of that data, or of too many keys: don't answer
    bad_data,       // no line end after the data; bytes() reaches to the next one
    binary,         // the first byte of the binary protocol, which is not supported
    endless,        // the line is too long
    bad_length,     // the data would have 2 GiB or more, so none is expected
    too_many_keys,  // a get's line is too long; bytes() counts the part that has arrived
  };

  /// `bytes` always begins where the request begins.
  Found look(ByteView bytes);

  /// They point into `bytes`, which must be those of the last look().
  const std::vector<ByteView>& words(ByteView bytes);
  ByteView data(ByteView bytes) const { return bytes.substr(line_bytes_, data_bytes_); }
  std::size_t bytes() const { return bytes_; }
  /// Whether nothing of the next request was read.
  bool is_before_request() const { return line_bytes_ == 0 && to_pass_ == 0 && !skips_line_; }
  void next();

 private:
  Found look_at_data(ByteView bytes);
  void skip_line(ByteView bytes);

  std::size_t scanned_ = 0;     // bytes that have no line end
  std::size_t line_bytes_ = 0;  // with its end; 0: not known yet
  std::size_t data_bytes_ = 0;
  bool has_data_ = false;
  bool skips_line_ = false;        // the bytes up to the next line end belong to a refused get
  bool skips_line_after_ = false;  // the same, after next()
  std::size_t bytes_ = 0;
  std::size_t to_pass_ = 0;     // bytes of too long data to skip before the next request
  std::size_t pass_after_ = 0;  // the same, after next()
  std::vector<ByteView> words_;
};

}  // namespace kv::dialects
