#include "common/wire/logfmt_reader.h"

#include <charconv>
#include <chrono>
#include <cstring>

namespace kv::wire {
namespace {

/// Returns the seconds since 1970 of "2026-11-20T12:00:00", or a negative number for other text.
std::int64_t second_of(std::string_view time) {
  bool is_valid =
      time[4] == '-' && time[7] == '-' && time[10] == 'T' && time[13] == ':' && time[16] == ':';
  const auto part = [&](std::size_t at, std::size_t digits, unsigned most) {
    const std::uint64_t number = number_of(time.substr(at, digits)).value_or(UINT64_MAX);
    is_valid = is_valid && number <= most;
    return is_valid ? static_cast<int>(number) : 0;
  };
  const auto date = std::chrono::year{part(0, 4, 9999)} / part(5, 2, 12) / part(8, 2, 31);
  const int of_day = (part(11, 2, 23) * 60 + part(14, 2, 59)) * 60 + part(17, 2, 60);
  return is_valid && date.ok()
             ? std::chrono::sys_seconds{std::chrono::sys_days{date}}.time_since_epoch().count() +
                   of_day
             : -1;
}

}  // namespace

std::optional<std::int64_t> TimeReader::read(std::string_view line) {
  constexpr std::size_t second_bytes = 19;  // without the fraction
  constexpr std::size_t fraction_bytes = 6;
  if (line.size() < timestamp_bytes || line[second_bytes] != '.' ||
      line[timestamp_bytes - 1] != 'Z') {
    return std::nullopt;
  }
  if (second_ < 0 || std::memcmp(line.data(), second_text_, second_bytes) != 0) {
    std::memcpy(second_text_, line.data(), second_bytes);
    second_ = second_of(line);
    if (second_ < 0) {
      return std::nullopt;
    }
  }
  const auto fraction = number_of(line.substr(second_bytes + 1, fraction_bytes));
  return fraction ? std::optional{second_ * 1'000'000 + static_cast<std::int64_t>(*fraction)}
                  : std::nullopt;
}

std::optional<std::string_view> find_field(std::string_view fields, std::string_view name) {
  for (Field field; next_field(fields, field);) {
    if (field.name == name) {
      return field.value;
    }
  }
  return std::nullopt;
}

std::string unquoted(std::string_view value) {
  if (value.size() < 2 || value.front() != '"') {
    return std::string{value};
  }
  value = value.substr(1, value.size() - 2);
  std::string text;
  for (std::size_t i = 0; i < value.size(); ++i) {
    if (value[i] != '\\' || i + 1 == value.size()) {
      text += value[i];
      continue;
    }
    const char kind = value[++i];
    if (const std::size_t digits = kind == 'x' ? 2 : kind == 'u' ? 4 : 0; digits == 0) {
      text += kind == 'n' ? '\n' : kind == 'r' ? '\r' : kind == 't' ? '\t' : kind;
    } else if (i + digits < value.size()) {  // \xNN and \u00NN stand for the byte NN
      i += digits;
      unsigned char byte = 0;
      std::from_chars(&value[i] - 1, &value[i] + 1, byte, 16);
      text += static_cast<char>(byte);
    }
  }
  return text;
}

std::string text_in(std::string_view fields, std::string_view name) {
  return unquoted(find_field(fields, name).value_or(""));
}

std::optional<std::uint64_t> number_of(std::string_view value) {
  std::uint64_t number = 0;
  const auto [end, failure] = std::from_chars(value.data(), value.data() + value.size(), number);
  return failure == std::errc{} && end == value.data() + value.size() ? std::optional{number}
                                                                      : std::nullopt;
}

}  // namespace kv::wire
