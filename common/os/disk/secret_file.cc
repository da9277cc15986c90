#include "common/os/disk/secret_file.h"

#include <algorithm>
#include <vector>

#include "common/core/bytes.h"
#include "common/core/secret_text.h"
#include "common/os/disk/whole_file.h"

namespace kv::host {
namespace {

constexpr std::size_t secret_bytes_max = std::size_t{64} * 1024;

/// As PowerShell's `>` writes it.
bool is_utf16(ByteView text) {
  return (text.starts_with("\xff\xfe") || text.starts_with("\xfe\xff")) && text.contains('\0');
}

}  // namespace

Result<std::string> read_secret_file(std::string_view flag, const std::string& path) {
  if (path.empty()) {
    return std::string{};
  }
  const std::string named = std::string{flag} + ": " + path + " ";
  auto read = read_whole_file(path, secret_bytes_max);
  if (!read) {
    return Error{named + read.error().message};
  }
  std::string& secret = *read;
  if (secret.starts_with("\xef\xbb\xbf")) {
    secret.erase(0, 3);
  }
  secret = std::string{without_blanks(secret)};
  if (secret.empty()) {
    return Error{named + "is empty"};
  }
  if (is_utf16(secret)) {
    return Error{named + "is UTF-16: save it as UTF-8"};
  }
  const std::vector<ByteView> values = values_of_secret(secret);
  if (values.size() > secret_values_max || std::ranges::any_of(values, &ByteView::empty)) {
    return Error{named + "needs one value before its line '" + std::string{secret_separator} +
                 "', and one after it"};
  }
  return read;
}

Result<std::string> read_password_file(const std::string& path) {
  auto read = read_secret_file("--password-file", path);
  if (!read) {
    return read;
  }
  for (const ByteView value : values_of_secret(*read)) {
    if (value.size() > password_bytes_max ||
        value.find_first_of(ByteView{"\r\n\0", 3}) != ByteView::npos) {
      return Error{"--password-file: " + path + " must have one line of text, of at most " +
                   std::to_string(password_bytes_max) +
                   " bytes. A second password follows a line '" + std::string{secret_separator} +
                   "'"};
    }
  }
  return read;
}

}  // namespace kv::host
