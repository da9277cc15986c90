// Answers in Redis's protocol. They read the same whole and byte by byte.
#include <cstddef>
#include <cstdint>

#include "common/core/check.h"
#include "tools/copy/resp_client_codec.h"

namespace kv::copy {
namespace {

void run(ByteView bytes) {
  RespAnswerReader whole;
  const bool is_valid = whole.feed(bytes).has_value();
  RespAnswerReader bytewise;
  std::size_t read = 0;
  while (read < bytes.size() && bytewise.feed(bytes.substr(read, 1))) {
    ++read;
  }
  check(is_valid == (read == bytes.size()));
  check(whole.answers() == bytewise.answers());
}

}  // namespace
}  // namespace kv::copy

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* bytes, std::size_t size) {
  kv::copy::run({reinterpret_cast<const char*>(bytes), size});
  return 0;
}
