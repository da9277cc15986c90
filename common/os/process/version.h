// The version of this program.
#pragma once

#include <string>
#include <string_view>

namespace kv::host {

/// The release: "0.2.0".
std::string_view version();

/// What `PROGRAM --version` prints: "quintet 0.2.0 (tcp_client) commit 1a2b3c4". Without `program`
/// the part in brackets is missing; without Git history, the commit.
std::string version_line(std::string_view program);

}  // namespace kv::host
