#include "common/dialects/parsers/memcache.h"

#include <algorithm>
#include <array>
#include <utility>

namespace kv::dialects {
namespace {

constexpr char first_binary_byte = '\x80';
constexpr std::size_t data_end_bytes = 2;
/// memcached keeps the length of the data with its end in an `int`.
constexpr std::size_t length_max = INT32_MAX - data_end_bytes;
/// So much of a long line's list of words stays allocated for the next request.
constexpr std::size_t kept_words_max = 256;

/// Whether the line begins with a command that takes any number of keys.
bool is_get_line(ByteView line) {
  constexpr std::array<ByteView, 4> verbs{"get ", "gets ", "gat ", "gats "};
  constexpr std::size_t blanks_max = 100;
  line.remove_prefix(std::min(line.substr(0, blanks_max).find_first_not_of(' '), blanks_max));
  return std::ranges::any_of(verbs, [line](ByteView verb) { return line.starts_with(verb); });
}

/// The number of the word that has the length of the data after the line; 0: there is no data.
std::size_t length_word_of(ByteView verb) {
  constexpr std::array<ByteView, 6> storing{"set", "add", "replace", "append", "prepend", "cas"};
  if (std::ranges::contains(storing, verb)) {
    return 4;
  }
  return verb == "ms" ? 2 : 0;
}

void split(ByteView line, std::vector<ByteView>& words) {
  words.clear();
  if (line.size() > memcache_line_bytes_max) [[unlikely]] {  // doubling would take thrice as much
    const auto blanks = static_cast<std::size_t>(std::ranges::count(line, ' '));
    words.reserve(std::min(blanks + 1, line.size() - blanks));
  }
  for (;;) {
    line.remove_prefix(std::min(line.find_first_not_of(' '), line.size()));
    if (line.empty()) {
      return;
    }
    const ByteView word = line.substr(0, line.find(' '));
    words.push_back(word);
    line.remove_prefix(word.size());
  }
}

ByteView without_end(ByteView line) {
  line.remove_suffix(line.ends_with('\n') ? 1 : 0);
  line.remove_suffix(line.ends_with('\r') ? 1 : 0);
  return line;
}

}  // namespace

void MemcacheReader::next() {
  scanned_ = line_bytes_ = data_bytes_ = bytes_ = 0;
  has_data_ = false;
  to_pass_ = pass_after_;
  pass_after_ = 0;
  skips_line_ = std::exchange(skips_line_after_, false);
  if (words_.capacity() > kept_words_max) [[unlikely]] {
    words_ = std::vector<ByteView>{};
  }
}

void MemcacheReader::skip_line(ByteView bytes) {
  const std::size_t end = bytes.find('\n', scanned_);
  skips_line_after_ = end == ByteView::npos;
  bytes_ = skips_line_after_ ? bytes.size() : end + 1;
}

MemcacheReader::Found MemcacheReader::look(ByteView bytes) {
  if (to_pass_ > 0) {
    bytes_ = std::min(to_pass_, bytes.size());
    pass_after_ = to_pass_ - bytes_;
    return Found::passed;
  }
  if (skips_line_) {
    skip_line(bytes);
    return Found::passed;
  }
  if (bytes.starts_with(first_binary_byte)) {
    return Found::binary;
  }
  if (line_bytes_ == 0) {
    const std::size_t end = bytes.find('\n', scanned_);
    if (std::min(end, bytes.size()) >= memcache_get_line_bytes_max && is_get_line(bytes)) {
      skip_line(bytes);
      return Found::too_many_keys;
    }
    if (end == ByteView::npos) {
      scanned_ = bytes.size();
      return bytes.size() > memcache_line_bytes_max && !is_get_line(bytes) ? Found::endless
                                                                           : Found::partial;
    }
    line_bytes_ = end + 1;
    split(without_end(bytes.substr(0, line_bytes_)), words_);
    const std::size_t word = words_.empty() ? 0 : length_word_of(words_[0]);
    const auto length = word > 0 && words_.size() > word
                            ? wire::memcache_number_of<std::uint32_t>(words_[word])
                            : std::nullopt;  // a command that is malformed has no data
    has_data_ = length.has_value();
    data_bytes_ = length.value_or(0);
  }
  bytes_ = line_bytes_;
  return has_data_ ? look_at_data(bytes) : Found::whole;
}

MemcacheReader::Found MemcacheReader::look_at_data(ByteView bytes) {
  if (data_bytes_ > length_max) {
    return Found::bad_length;
  }
  const std::size_t end = line_bytes_ + data_bytes_;
  if (data_bytes_ > memcache_data_bytes_max) {
    bytes_ = std::min(end + data_end_bytes, bytes.size());
    pass_after_ = end + data_end_bytes - bytes_;
    return Found::too_long;
  }
  if (bytes.size() < end + data_end_bytes) {
    return Found::partial;
  }
  if (bytes.substr(end, data_end_bytes) == "\r\n") {
    bytes_ = end + data_end_bytes;
    return Found::whole;
  }
  const std::size_t line_end = bytes.find('\n', end);
  if (line_end == ByteView::npos && bytes.size() - end < memcache_line_bytes_max) {
    return Found::partial;
  }
  bytes_ = line_end == ByteView::npos ? bytes.size() : line_end + 1;
  return Found::bad_data;
}

const std::vector<ByteView>& MemcacheReader::words(ByteView bytes) {
  split(without_end(bytes.substr(0, line_bytes_)), words_);
  return words_;
}

}  // namespace kv::dialects
