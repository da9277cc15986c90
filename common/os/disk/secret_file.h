// A secret that a flag names a file for.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "common/core/result.h"

namespace kv::host {

/// The secret is what `path` holds, without what editors add and nobody sees: a byte-order mark,
/// and blanks and line ends around it. It may have two values (common/core/secret_text.h). An empty
/// path gives the empty secret. An error begins with the flag.
Result<std::string> read_secret_file(std::string_view flag, const std::string& path);

inline constexpr std::size_t password_bytes_max = 1024;

/// As read_secret_file(), for --password-file. Every protocol must be able to carry the password,
/// so each value is one line of at most password_bytes_max bytes.
Result<std::string> read_password_file(const std::string& path);

}  // namespace kv::host
