// The module that the page loads: Run behind functions that take only numbers, as WebAssembly
// needs.
//
// The page writes text to input(), calls a function, and reads output(): events, or an error. Times
// are microseconds. A module has one run, so the page loads one for each protocol. If a check()
// fails, the module traps and cannot be used any more.
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <exception>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include <boost/throw_exception.hpp>

#include "common/core/result.h"
#include "tools/playground/run.h"

namespace {

std::string input;
std::string output;
std::unique_ptr<kv::playground::Run> run;

kv::Duration micros(double at) {
  return kv::Duration{static_cast<kv::Duration::rep>(at)};
}

/// True on success. Otherwise the output has the error.
template <typename T>
bool report(const kv::Result<T>& result) {
  output = result ? "" : result.error().message;
  return result.has_value();
}

}  // namespace

namespace boost {
/// Boost's containers call it instead of throwing: too long, or no memory.
void throw_exception(const std::exception&) {
  std::abort();
}
}  // namespace boost

#pragma clang diagnostic ignored "-Wunknown-attributes"  // the linter's target is not WebAssembly
#define EXPORT(name) extern "C" __attribute__((export_name(#name)))

/// Makes room for that many bytes.
EXPORT(input) char* input_for(std::size_t bytes) {
  input.resize(bytes);
  return input.data();
}
EXPORT(output) const char* output_bytes() {
  return output.data();
}
EXPORT(output_size) std::size_t output_size() {
  return output.size();
}

/// Input: the program with its flags, then the scenario. On false, the output says why.
EXPORT(begin) bool begin_run(std::size_t program_bytes, double seed) {
  const std::string_view text = input;
  auto made = kv::playground::Run::make(text.substr(0, program_bytes), text.substr(program_bytes),
                                        static_cast<std::uint64_t>(seed));
  run = made ? std::move(*made) : nullptr;
  return report(made);
}

/// Input: a line that begins with `at`. On false, the output says why.
EXPORT(act) bool act() {
  return report(run->act(input));
}

EXPORT(end_fault) bool end_fault(std::uint32_t number, double at) {
  return report(run->end_fault(number, micros(at)));
}

/// Output: the events since the last call, if `with_events`.
EXPORT(run_until) void run_until(double at, bool with_events) {
  run->run_until(micros(at));
  output.clear();
  if (with_events) {
    output = run->events();
  }
  run->forget_events();
}

EXPORT(fingerprint) void fingerprint() {
  output = run->fingerprint();
}
