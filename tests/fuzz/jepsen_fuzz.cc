// The files of Jepsen, in each form. What they give are possible operations.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <tuple>

#include "common/checker/jepsen_history.h"
#include "common/core/bytes.h"
#include "common/core/check.h"

namespace kv::sim {
namespace {

void run(ByteView text, checker::JepsenReader::Form form) {
  std::uint64_t lines = 0;
  checker::JepsenReader reader{
      form, [&lines](const checker::Operation& operation, std::uint64_t line) {
        check(line >= 1 && line <= lines && operation.call <= operation.returned);
        check(operation.verb != Verb::put || operation.result != Status::not_found);
      }};
  while (!text.empty()) {
    const ByteView line = text.substr(0, text.find('\n'));
    text.remove_prefix(std::min(line.size() + 1, text.size()));
    std::ignore = checker::JepsenReader::form_of(line);
    std::ignore = reader.read(line, ++lines);
  }
  std::ignore = reader.finish();
}

}  // namespace
}  // namespace kv::sim

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* bytes, std::size_t size) {
  using Form = kv::checker::JepsenReader::Form;
  for (const Form form : {Form::maps, Form::columns, Form::log}) {
    kv::sim::run({reinterpret_cast<const char*>(bytes), size}, form);
  }
  return 0;
}
