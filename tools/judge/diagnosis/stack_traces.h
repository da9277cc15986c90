// Finds panics and uncaught exceptions in a program's standard error, between its other lines. It
// knows the forms of Python, Go, Rust, Java, Node, Ruby, C and C++.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace kv::judge {

struct StackTrace {
  std::uint64_t line = 0;      // where it begins
  bool ends_a_thread = false;  // another than the main one
  std::string reason{};        // without control characters
  std::string place{};         // the innermost frame of the program, if the reason does not name it
  std::string text{};          // as it was printed
};

/// It keeps two traces: the first, which often causes the others, and the last. The first that ends
/// a thread replaces an earlier one, which the program may have caught.
class StackTraces {
 public:
  static constexpr std::size_t text_bytes_max = std::size_t{64} * 1024;

  /// The next line, without its end. `number` rises.
  void read(std::string_view line, std::uint64_t number);
  /// The program starts again: no line continues an earlier one.
  void restart();

  /// Null if there is none. They are valid until the next line.
  const StackTrace* first() const;
  const StackTrace* last() const { return last_ ? &*last_ : nullptr; }
  /// The last line, unless it belongs to a trace. It has no control characters.
  std::string last_words() const;

 private:
  /// What the last trace still lacks.
  enum class Awaits : std::uint8_t {
    nothing,
    python_exception,
    likelier_exception,
    next_line,
    frames
  };

  bool begin_trace(std::string_view line, std::uint64_t number);
  void open(StackTrace trace, Awaits awaits);
  bool continue_trace(std::string_view line);
  bool continue_python_trace(std::string_view line);
  void add_reason(std::string_view words);
  void read_frame(std::string_view frame);

  std::optional<StackTrace> first_;  // of those before last_
  std::optional<StackTrace> last_;
  Awaits awaits_ = Awaits::nothing;
  std::uint64_t other_lines_ = 0;  // since the last one of the trace
  std::string last_words_;
  // Java and Node print an exception like any other line. Only the frames after it tell.
  std::string exception_;
  std::uint64_t exception_line_ = 0;
  std::string last_unindented_;  // may be the exception's message
};

}  // namespace kv::judge
