// Finds panics and uncaught exceptions in a program's standard error, among the program's log
// lines. The parser knows the trace formats of Python, Go, Rust, Java, Node, Ruby, C and C++.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace kv::judge {

struct StackTrace {
  std::uint64_t line = 0;      // the number of the trace's first line
  bool ends_a_thread = false;  // the trace ends a thread other than the main thread
  std::string reason{};        // the error message, without control characters
  std::string location{};      // the program's innermost frame, unless `reason` names it
  std::string text{};          // the whole trace, as the program printed it
};

/// Keeps two traces: the first, which often causes the others, and the last. If a later trace ends
/// a thread and the first did not, the later trace counts as the first, because the program may
/// have caught the earlier exception.
class StackTraces {
 public:
  static constexpr std::size_t text_bytes_max = std::size_t{64} * 1024;

  /// Takes the next line, without its line end. `number` must rise from call to call.
  void read(std::string_view line, std::uint64_t number);
  /// Call this when the program starts again, so that no new line continues an earlier trace.
  void restart();

  /// first() and last() return null if there is no trace. The pointers are valid until the next
  /// read().
  const StackTrace* first() const;
  const StackTrace* last() const { return last_ ? &*last_ : nullptr; }
  /// Returns the last line without control characters, or an empty string if that line belongs to a
  /// trace.
  std::string last_words() const;

 private:
  /// The part of the latest trace that the parser expects next.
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

  std::optional<StackTrace> first_;  // the first of the traces before last_
  std::optional<StackTrace> last_;
  Awaits awaits_ = Awaits::nothing;
  std::uint64_t other_lines_ = 0;  // unrelated lines since the latest line of the trace
  std::string last_words_;
  // Java and Node print an exception like any other line. Only the frames after it show that a
  // trace has begun.
  std::string exception_;
  std::uint64_t exception_line_ = 0;
  /// Node prints the location of a syntax error, such as "/a.js:3", a few lines above the
  /// exception.
  std::string source_location_;
  std::uint64_t source_location_line_ = 0;
  std::string last_unindented_;  // this line may be the exception's message
};

}  // namespace kv::judge
