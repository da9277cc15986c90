#include "common/wire/logfmt_reader.h"

#include <charconv>

namespace kv::wire {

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

}  // namespace kv::wire
