#include "phase2_rpc/callbacks.h"

#include <utility>

#include "common/os/process/standard_output.h"

namespace kv::rpc {
namespace {

thread_local ExceptionRelay* current_relay = nullptr;

}  // namespace

std::string describe_exception(std::string_view who) {
  try {
    throw;
  } catch (const std::exception& thrown) {
    return std::string{who} + " failed: " + thrown.what();
  } catch (...) {
    return std::string{who} + " failed";
  }
}

void report_failure(std::string_view why) {
  host::print_warning({"quintet rpc: ", why});
}

ExceptionRelay::ExceptionRelay() : outer_(std::exchange(current_relay, this)) {}

ExceptionRelay::~ExceptionRelay() {
  current_relay = outer_;
}

void ExceptionRelay::keep_or_report(std::string_view who) {
  if (current_relay != nullptr && !current_relay->kept_) {
    current_relay->kept_ = std::current_exception();
  } else {
    report_failure(describe_exception(who));
  }
}

void send_notice(const std::function<void(Level, std::string_view)>& notice, Level level,
                 std::string_view fields) {
  if (notice) {
    run_callback("a Notice", [&] { notice(level, fields); });
  }
}

}  // namespace kv::rpc
