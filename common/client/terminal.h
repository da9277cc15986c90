// The console's input and output: lines in, text out.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace kv::client {

/// Longer lines are cut after one more byte, so that the reader can tell.
inline constexpr std::size_t input_line_bytes_max = 2 * 1024 * 1024;

class Terminal {
 public:
  Terminal() = default;
  Terminal(const Terminal&) = delete;
  Terminal& operator=(const Terminal&) = delete;
  virtual ~Terminal() = default;

  /// The next line without its line end; nothing at the end of input or after ended(). The prompt
  /// is shown only to people, not if the input is a pipe or a file.
  virtual std::optional<std::string> read_line(std::string_view prompt) = 0;

  /// Whether a person types the lines. Otherwise they come from a pipe or a file.
  virtual bool is_typed() const { return false; }

  /// The beginning of what a pipe or file has after the last line that was read. It never waits.
  /// The text is valid until the next read.
  virtual std::string_view unread() { return {}; }

  virtual void print(std::string_view text) = 0;

  /// Why to stop before the input ends: "signal", "output_closed" or "input_failed".
  virtual std::optional<std::string_view> ended() const = 0;
};

}  // namespace kv::client
