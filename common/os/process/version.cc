#include "common/os/process/version.h"

namespace kv::host {

std::string_view version() {
  return QUINTET_VERSION;
}

std::string version_line(std::string_view program) {
  std::string line = "quintet " QUINTET_VERSION;
  if (!program.empty()) {
    line.append(" (").append(program).append(")");
  }
  constexpr std::string_view commit = QUINTET_COMMIT;
  if (!commit.empty()) {
    line.append(" commit ").append(commit);
  }
  return line;
}

}  // namespace kv::host
