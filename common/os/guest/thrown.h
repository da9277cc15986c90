// A program's callback may throw anything, and the library's threads must survive that.
#pragma once

#include <exception>
#include <string>

namespace kv::host {

/// Call it inside `catch (...)`.
inline std::string why_callback_failed() {
  try {
    throw;
  } catch (const std::exception& error) {
    return std::string{"a callback has thrown: "} + error.what();
  } catch (...) {
    return "a callback has thrown something that is no std::exception";
  }
}

}  // namespace kv::host
