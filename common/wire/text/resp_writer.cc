#include "common/wire/text/resp_writer.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>

#include "common/core/number_text.h"

namespace kv::wire {
namespace {

constexpr ByteView line_end = "\r\n";

}  // namespace

void RespWriter::head(char kind, std::int64_t number) {
  char text[24];
  text[0] = kind;
  char* const end = std::to_chars(text + 1, text + sizeof text - 2, number).ptr;
  end[0] = '\r';
  end[1] = '\n';
  out_.append(text, static_cast<std::size_t>(end + 2 - text));
}

void RespWriter::simple(std::string_view text) {
  out_.push_back('+');
  out_.append(text).append(line_end);
}

void RespWriter::error(std::string_view text) {
  out_.push_back('-');
  const std::size_t begin = out_.size();
  out_ += text;
  std::replace_if(
      out_.begin() + static_cast<std::ptrdiff_t>(begin), out_.end(),
      [](char byte) { return byte == '\r' || byte == '\n'; }, ' ');
  out_ += line_end;
}

void RespWriter::integer(std::int64_t number) {
  head(':', number);
}

void RespWriter::bulk(ByteView bytes) {
  append_joined(out_, ByteView{"$"}, NumberText{bytes.size()}.text(), line_end, bytes, line_end);
}

void RespWriter::bulks(std::initializer_list<ByteView> words,
                       std::span<const ByteView> more_words) {
  array(words.size() + more_words.size());
  const auto write = [this](ByteView word) { bulk(word); };
  std::ranges::for_each(words, write);
  std::ranges::for_each(more_words, write);
}

void RespWriter::null() {
  out_ += version_ == 3 ? "_\r\n" : "$-1\r\n";
}

void RespWriter::null_array() {
  out_ += version_ == 3 ? "_\r\n" : "*-1\r\n";
}

void RespWriter::array(std::size_t elements) {
  head('*', static_cast<std::int64_t>(elements));
}

void RespWriter::set(std::size_t elements) {
  head(version_ == 3 ? '~' : '*', static_cast<std::int64_t>(elements));
}

void RespWriter::map(std::size_t pairs) {
  head(version_ == 3 ? '%' : '*', static_cast<std::int64_t>(version_ == 3 ? pairs : 2 * pairs));
}

void RespWriter::push(std::size_t elements) {
  head(version_ == 2 ? '*' : '>', static_cast<std::int64_t>(elements));
}

void RespWriter::boolean(bool value) {
  if (version_ == 3) {
    out_ += value ? "#t\r\n" : "#f\r\n";
  } else {
    integer(value ? 1 : 0);
  }
}

void RespWriter::number(double value) {
  std::array<char, 32> text{};
  digits({text.data(), std::to_chars(text.data(), text.data() + text.size(), value).ptr});
}

void RespWriter::number_in_full(double value) {
  // Most scores are whole. As integers they get the same digits many times faster, except for -0.
  constexpr double exact_integer_max = 1e15;
  if (std::abs(value) < exact_integer_max && (value != 0 || !std::signbit(value))) {
    if (const auto whole = static_cast<std::int64_t>(value); static_cast<double>(whole) == value) {
      return digits(NumberText{whole}.text());
    }
  }
  std::array<char, 32> text{};
  const auto written =
      std::to_chars(text.data(), text.data() + text.size(), value, std::chars_format::general, 17);
  digits({text.data(), written.ptr});
}

void RespWriter::digits(ByteView text) {
  if (version_ == 3) {
    out_.append(1, ',').append(text).append(line_end);
  } else {
    bulk(text);
  }
}

}  // namespace kv::wire
