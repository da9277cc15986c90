#include "common/dialects/parsers/resp.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "common/core/number_text.h"
#include "common/wire/text/resp_reader.h"

namespace kv::dialects {
namespace {

constexpr std::string_view line_end = "\r\n";
/// A reader keeps the memory for so many words between requests, and notes where so many begin.
constexpr std::size_t words_kept_max = 1024;

/// Parses the number between the kind's byte and CR LF.
std::optional<std::int64_t> length_in(ByteView line) {
  return wire::integer_of(line);
}

bool is_blank(char byte) {
  return byte == ' ' || (byte >= '\t' && byte <= '\r') || byte == '\0';
}

/// The byte that a backslash and `byte` mean in double quotes.
char escaped(char byte) {
  switch (byte) {
    case 'n':
      return '\n';
    case 'r':
      return '\r';
    case 't':
      return '\t';
    case 'b':
      return '\b';
    case 'a':
      return '\a';
    default:
      return byte;
  }
}

/// Removes a quoted word from the front of `line`, which begins with the quote. False if the
/// closing quote is missing, or a character other than a blank follows it.
bool take_quoted(ByteView& line, Bytes& out) {
  const char quote = line.front();
  line.remove_prefix(1);
  while (!line.empty() && line.front() != quote) {
    const char byte = line.front();
    if (unsigned char code = 0;
        quote == '"' && line.size() >= 4 && line.starts_with("\\x") &&
        std::from_chars(line.data() + 2, line.data() + 4, code, 16).ptr == line.data() + 4) {
      out.push_back(static_cast<char>(code));
      line.remove_prefix(4);
    } else if (byte == '\\' && line.size() >= 2 && (quote == '"' || line[1] == '\'')) {
      out.push_back(quote == '"' ? escaped(line[1]) : '\'');
      line.remove_prefix(2);
    } else {
      out.push_back(byte);
      line.remove_prefix(1);
    }
  }
  if (line.empty()) {
    return false;
  }
  line.remove_prefix(1);
  return line.empty() || is_blank(line.front());
}

}  // namespace

ByteView take_resp_answer(ByteView& answers) {
  std::size_t at = 0;
  for (std::size_t missing = 1; missing > 0 && at < answers.size(); --missing) {
    const wire::RespPart part = wire::read_resp_part(answers.substr(at));
    at = part.is_whole() ? at + part.bytes : answers.size();
    if (part.is_aggregate() && part.length > 0) {
      missing += static_cast<std::size_t>(part.length) * (part.mark == '%' ? 2 : 1);
    }
  }
  const ByteView answer = answers.substr(0, at);
  answers.remove_prefix(answer.size());
  return answer;
}

// --- requests ------------------------------------------------------------------------------------

void RespReader::next() {
  if (at_ == 0 && scanned_ == 0) {
    return;  // nothing was read yet
  }
  at_ = scanned_ = 0;
  begun_ = inline_ = is_too_long_ = has_length_ = false;
  words_left_ = 0;
  forget_words();
  if (unquoted_.capacity() > resp_line_bytes_max) {
    free_bytes(unquoted_);
  }
  unquoted_.clear();
}

void RespReader::forget_words() {
  found_.clear();
  words_.clear();
  words_of_ = nullptr;
  further_words_ = 0;
  if (std::max(found_.capacity(), words_.capacity()) > words_kept_max) [[unlikely]] {
    found_.shrink_to_fit();
    words_.shrink_to_fit();
  }
}

/// It keeps a partial head, and the line end behind a word.
std::size_t RespReader::skip(std::size_t bytes) {
  if (!is_too_long_) {
    return 0;
  }
  const std::size_t of_word = has_length_ ? std::min(length_, bytes - at_) : 0;
  length_ -= of_word;
  scanned_ -= std::min(scanned_, at_ + of_word);
  return std::exchange(at_, 0) + of_word;
}

RespReader::Found RespReader::look(ByteView bytes, const RespLimits& limits) {
  if (why_) {
    return Found::broken;  // also in later calls: nothing after the error can be read
  }
  const Found found = look_on(bytes, limits);
  if (limits.skips) {
    return found;
  }
  const std::size_t needed = found == Found::whole ? at_ : std::max(at_ + length_, bytes.size());
  return found != Found::broken && needed > limits.bytes ? broken("too big a request") : found;
}

RespReader::Found RespReader::look_on(ByteView bytes, const RespLimits& limits) {
  if (std::size_t count = 0; !begun_ && take_short_head(bytes, '*', count)) [[likely]] {
    if (count > limits.words) {
      return broken("invalid multibulk length");
    }
    begun_ = true;
    words_left_ = count;
  }
  if (!begun_) {
    const std::optional<ByteView> line = take_line(bytes);
    if (!line) {
      return why_ ? Found::broken : Found::partial;
    }
    begun_ = true;
    if (line->empty() || line->front() != '*') {
      return look_at_line(*line);
    }
    const std::optional<std::int64_t> count = length_in(line->substr(1));
    if (!count || *count > static_cast<std::int64_t>(limits.words)) {
      return broken("invalid multibulk length");
    }
    words_left_ = *count > 0 ? static_cast<std::size_t>(*count) : 0;
  }
  while (words_left_ > 0) {
    if (const Found found = look_at_word(bytes, limits); found != Found::whole) {
      return found;
    }
    --words_left_;
  }
  return Found::whole;
}

/// The next line without its end, which is CR LF or LF.
std::optional<ByteView> RespReader::take_line(ByteView bytes) {
  const std::size_t end = bytes.find('\n', std::max(at_, scanned_));
  if (end == ByteView::npos) {
    scanned_ = bytes.size();
    if (bytes.size() - at_ > resp_line_bytes_max) {
      why_ = begun_ ? "too big bulk count string" : "too big inline request";
    }
    return std::nullopt;
  }
  ByteView line = bytes.substr(at_, end - at_);
  if (line.ends_with('\r')) {
    line.remove_suffix(1);
  }
  at_ = end + 1;
  return line;
}

RespReader::Found RespReader::look_at_line(ByteView line) {
  inline_ = true;
  if (line.size() > resp_line_bytes_max) {
    return broken("too big inline request");
  }
  return split(line) ? Found::whole : broken("unbalanced quotes in request");
}

/// Words are copied: quotes and escapes are not part of them.
bool RespReader::split(ByteView line) {
  for (;;) {
    while (!line.empty() && is_blank(line.front())) {
      line.remove_prefix(1);
    }
    if (line.empty()) {
      return true;
    }
    const std::size_t begin = unquoted_.size();
    while (!line.empty() && !is_blank(line.front())) {
      if (line.front() == '"' || line.front() == '\'') {
        if (!take_quoted(line, unquoted_)) {
          return false;
        }
        break;
      }
      unquoted_.push_back(line.front());
      line.remove_prefix(1);
    }
    found_.push_back({.begin = begin, .bytes = unquoted_.size() - begin});
  }
}

RespReader::Found RespReader::look_at_word(ByteView bytes, const RespLimits& limits) {
  if (!has_length_ && take_short_head(bytes, '$', length_)) [[likely]] {
    if (length_ > limits.word_bytes) {
      return broken("invalid bulk length");
    }
    has_length_ = true;
  }
  if (!has_length_) {
    const std::optional<ByteView> line = take_line(bytes);
    if (!line) {
      return why_ ? Found::broken : Found::partial;
    }
    if (!line->starts_with('$')) {
      return broken("expected '$', got something else");
    }
    const std::optional<std::int64_t> length = length_in(line->substr(1));
    if (!length || *length < 0 || *length > static_cast<std::int64_t>(limits.word_bytes)) {
      return broken("invalid bulk length");
    }
    has_length_ = true;
    length_ = static_cast<std::size_t>(*length);
  }
  const std::size_t end = at_ + length_ + line_end.size();
  if (end > limits.bytes && limits.skips) [[unlikely]] {
    is_too_long_ = true;
    forget_words();
  }
  if (bytes.size() < end) {
    return Found::partial;
  }
  if (found_.size() == words_kept_max) [[unlikely]] {
    ++further_words_;
  } else if (!is_too_long_) {
    Word& word = found_.emplace_back();  // a copy of both fields would wait for their stores
    word.begin = at_;
    word.bytes = end - at_ - line_end.size();
  }
  at_ = end;
  has_length_ = false;
  length_ = 0;
  return Found::whole;
}

const std::vector<ByteView>& RespReader::words(ByteView bytes) {
  if (words_of_ == bytes.data()) {
    return words_;
  }
  const ByteView from = inline_ ? ByteView{unquoted_} : bytes;
  words_of_ = bytes.data();
  words_.clear();
  for (const Word& word : found_) {
    words_.push_back(from.substr(word.begin, word.bytes));
  }
  if (further_words_ > 0) [[unlikely]] {
    add_further_words(bytes);
  }
  return words_;
}

/// look() has checked their heads.
void RespReader::add_further_words(ByteView bytes) {
  words_.reserve(found_.size() + further_words_);
  bytes.remove_prefix(found_.back().begin + found_.back().bytes + line_end.size());
  for (std::size_t left = further_words_; left > 0; --left) {
    std::size_t length = 0;
    std::from_chars(bytes.data() + 1, bytes.data() + bytes.size(), length);
    bytes.remove_prefix(bytes.find('\n') + 1);
    words_.push_back(bytes.substr(0, length));
    bytes.remove_prefix(length + line_end.size());
  }
}

}  // namespace kv::dialects
