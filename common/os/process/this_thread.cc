#include "common/os/process/this_thread.h"

#include <pthread.h>

#include <array>
#include <string>

#include "common/wire/logfmt.h"

namespace kv::host {
namespace {

thread_local std::string op_of_scope;

std::string read_thread_name() {
  std::array<char, 16> name{};
  const bool is_known = ::pthread_getname_np(::pthread_self(), name.data(), name.size()) == 0;
  std::string value;
  wire::append_logfmt_value(value, is_known ? name.data() : "unknown");
  return value;
}

}  // namespace

std::string_view logged_thread_name() {
  static thread_local const std::string name = read_thread_name();
  return name;
}

void OperationScope::name(std::string_view op) {
  op_of_scope = op;
  is_named = true;
}

std::string_view OperationScope::op() {
  return is_named ? std::string_view{op_of_scope} : std::string_view{};
}

}  // namespace kv::host
