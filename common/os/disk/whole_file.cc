#include "common/os/disk/whole_file.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>

#include "common/os/process/descriptor.h"

namespace kv::host {

Result<Bytes> read_whole_file(const std::string& path, std::size_t bytes_max) {
  Bytes content;
  const Descriptor file{::open(path.c_str(), O_RDONLY | O_CLOEXEC)};
  ssize_t got = file.open() ? 1 : -1;
  while (got > 0 && content.size() <= bytes_max) {
    char chunk[16 * 1024];
    do {
      got = ::read(file.number(), chunk, sizeof chunk);
    } while (got < 0 && errno == EINTR);
    content.append(chunk, got > 0 ? static_cast<std::size_t>(got) : 0);
  }
  if (got < 0) {
    return Error{errno == EISDIR ? "is a folder, not a file"
                                 : std::string{"cannot be read: "} + std::strerror(errno)};
  }
  if (content.size() > bytes_max) {
    return Error{"has more than " + std::to_string(bytes_max) + " bytes"};
  }
  return content;
}

}  // namespace kv::host
