#include "tools/judge/diagnosis/stack_traces.h"

#include <algorithm>
#include <initializer_list>
#include <utility>

#include "tools/judge/excerpt.h"

namespace kv::judge {
namespace {

using Phrases = std::initializer_list<std::string_view>;

constexpr std::size_t reason_bytes_max = 400;
/// Other threads may print up to this many lines in the middle of a trace.
constexpr std::uint64_t lines_between_max = 50;
/// An exception's message may have several lines, so its first frame may follow up to this many
/// lines later.
constexpr std::uint64_t message_lines_max = 30;
/// Node prints the location of an error, the source line, a marker, an empty line, and the
/// exception.
constexpr std::uint64_t source_location_lines_max = 4;

bool has_phrase(std::string_view line, Phrases phrases) {
  return std::ranges::any_of(phrases,
                             [line](std::string_view each) { return line.contains(each); });
}

bool begins_with_phrase(std::string_view line, Phrases phrases) {
  return std::ranges::any_of(phrases,
                             [line](std::string_view each) { return line.starts_with(each); });
}

/// Removes the line's indentation, and also the bars that Python draws before the traces of an
/// exception group.
std::string_view without_indent(std::string_view line) {
  return line.substr(std::min(line.find_first_not_of(" \t|"), line.size()));
}

bool is_indented(std::string_view line) {
  return line.starts_with(' ') || line.starts_with('\t');
}

/// Returns "KeyError" for the line "KeyError: 'term'". Returns an empty string if the line does not
/// begin with the name of a class.
std::string_view class_name_in(std::string_view line) {
  const auto is_in_name = [](char each) {
    return (each >= 'a' && each <= 'z') || (each >= 'A' && each <= 'Z') ||
           (each >= '0' && each <= '9') || std::string_view{"_.$<>"}.contains(each);
  };
  const std::string_view name{line.begin(), std::ranges::find_if_not(line, is_in_name)};
  const std::string_view rest = line.substr(name.size());
  const bool is_class =
      std::ranges::any_of(name, [](char each) { return each >= 'a' && each <= 'z'; }) &&
      ((name.front() >= 'A' && name.front() <= 'Z') || has_phrase(name, {"."}));
  return is_class && (rest.empty() || rest.starts_with(':')) ? name : "";
}

bool is_go_function(std::string_view line) {
  const std::string_view name = line.substr(0, line.find('('));
  return line.ends_with(')') && !has_phrase(name, {" "}) &&
         (has_phrase(name, {"."}) || name == "panic");
}

/// Whether this is one of the lines that runtimes print around the reason of a trace, such as a
/// frame or a note.
bool is_filler_of_trace(std::string_view line) {
  return line.empty() || is_indented(line) || is_go_function(line) ||
         begins_with_phrase(line, {"}", "Node.js v", "(Use `node ", "note: ", "stack backtrace:",
                                   "goroutine ", "created by ", "[signal ", "exit status "});
}

/// Whether the text ends with a line number, as "a.js:3" and "a.sh: line 3" do.
bool ends_with_line_number(std::string_view text) {
  const std::string_view before = text.substr(0, text.find_last_not_of("0123456789") + 1);
  return before.size() < text.size() && (before.ends_with(':') || before.ends_with(" line "));
}

/// Whether Ruby, a shell or Java refuses a source file in this line, which names the location.
bool is_syntax_error(std::string_view line) {
  const std::size_t end = line.find(has_phrase(line, {".java:"}) ? ": error: " : ": syntax error");
  return end != std::string_view::npos && ends_with_line_number(line.substr(0, end));
}

/// Whether this line alone says why a program or a thread ends.
bool is_fatal_line(std::string_view line) {
  const bool is_of_ruby = has_phrase(line, {":in `", ":in '"}) && has_phrase(line, {"': "});
  return is_of_ruby || is_syntax_error(line) ||
         begins_with_phrase(line, {"panic: ", "fatal error: ", "Exception in thread \"",
                                   "terminate called ", "libc++abi: ", "FATAL ERROR: ",
                                   "Fatal Python error: ", "Unhandled exception"}) ||
         has_phrase(line, {": Assertion `", "ERROR: AddressSanitizer"});
}

}  // namespace

void StackTraces::read(std::string_view line, std::uint64_t number) {
  line.remove_suffix(line.ends_with('\r') ? 1 : 0);
  if (begin_trace(line, number) || continue_trace(line)) {
    other_lines_ = 0;
    last_words_.clear();
    exception_.clear();
    if (last_->text.size() < text_bytes_max) {
      last_->text.append(line).append("\n");
    }
    return;
  }
  if (is_filler_of_trace(line)) {
    if (awaits_ == Awaits::nothing && is_indented(line) && !without_indent(line).empty()) {
      last_words_.assign(without_indent(line));
    }
    return;
  }
  awaits_ = ++other_lines_ > lines_between_max ? Awaits::nothing : awaits_;
  last_words_.assign(line);
  last_unindented_.assign(line);
  if (begins_with_phrase(line, {"/", "file://"}) && ends_with_line_number(line)) {
    source_location_.assign(line);
    source_location_line_ = number;
  }
  if (has_phrase(line, {"Error", "Exception"})) {
    exception_.assign(line);
    exception_line_ = number;
  }
}

bool StackTraces::begin_trace(std::string_view line, std::uint64_t number) {
  const bool has_no_reason = awaits_ == Awaits::python_exception || awaits_ == Awaits::next_line;
  // Python prints no "Traceback" for a syntax error in the main file.
  if (line.starts_with("  File \"") && ends_with_line_number(line) &&
      awaits_ != Awaits::python_exception) {
    open({.line = number}, Awaits::python_exception);
    return continue_python_trace(line);
  }
  if (is_indented(line) && !line.starts_with("  + Exception Group")) {
    const bool has_exception = !exception_.empty() && number <= exception_line_ + message_lines_max;
    const bool is_first_frame = without_indent(line).starts_with("at ") && has_exception;
    if (is_first_frame) {
      open({.line = exception_line_, .text = exception_ + "\n"}, Awaits::frames);
      add_reason(exception_);
      if (exception_.ends_with(':') && last_unindented_ != exception_) {
        add_reason(last_unindented_);
      }
      if (exception_.starts_with("SyntaxError") &&
          exception_line_ <= source_location_line_ + source_location_lines_max) {
        last_->location = excerpt_of(source_location_, reason_bytes_max);
      }
      read_frame(without_indent(line));
    }
    return is_first_frame;
  }
  if (has_phrase(line, {"Traceback (most recent call last):"})) {
    // The line "Exception in thread" may have opened this trace already.
    if (awaits_ != Awaits::python_exception) {
      open({.line = number}, Awaits::python_exception);
    }
  } else if (has_phrase(line, {"Exception in thread "}) && line.ends_with(':') &&
             !has_phrase(line, {"\""})) {
    open({.line = number, .ends_a_thread = true}, Awaits::python_exception);
  } else if (has_phrase(line, {"> terminated with exception"})) {  // Ruby
    open({.line = number, .ends_a_thread = true}, Awaits::next_line);
  } else if (has_phrase(line, {"thread '"}) &&
             has_phrase(line, {" panicked at ", " has overflowed its stack"})) {  // Rust
    open({.line = number, .ends_a_thread = !has_phrase(line, {"thread 'main'"})},
         line.ends_with(':') ? Awaits::next_line : Awaits::frames);
    add_reason(line);
  } else if (!(has_no_reason && other_lines_ == 0) && is_fatal_line(line)) {
    const bool is_of_thread =
        line.starts_with("Exception in thread ") && !has_phrase(line, {"thread \"main\""});
    open({.line = number, .ends_a_thread = is_of_thread}, Awaits::frames);
    add_reason(line);
  } else {
    return false;
  }
  return true;
}

void StackTraces::open(StackTrace trace, Awaits awaits) {
  if (last_ && first() == &*last_) {
    first_ = std::move(last_);
  }
  last_ = std::move(trace);
  awaits_ = awaits;
}

bool StackTraces::continue_trace(std::string_view line) {
  const std::string_view words = without_indent(line);
  switch (awaits_) {
    case Awaits::nothing:
      return false;
    case Awaits::python_exception:
    case Awaits::likelier_exception:
      return continue_python_trace(line);
    case Awaits::next_line:
      add_reason(words);
      awaits_ = Awaits::frames;
      return true;
    case Awaits::frames:
      break;
  }
  const bool is_in_group =
      line.starts_with("    | ") && !line.starts_with("    |  ") && !class_name_in(words).empty();
  if (is_in_group || line.starts_with("Caused by: ") ||
      (other_lines_ == 0 && begins_with_phrase(words, {"what():", "left:", "right:"}))) {
    add_reason(words);
    return true;
  }
  if (is_indented(line)) {
    read_frame(words);
  }
  // Once an unrelated line has come between, an indented line may belong to the program's own log.
  return other_lines_ == 0 && is_filler_of_trace(line);
}

/// A Python trace ends with the line that names the exception. A log line of another thread, such
/// as "Sent: …", looks the same. So a name without "Error" or "Exception" counts as the exception
/// only until a line with one of those words follows.
bool StackTraces::continue_python_trace(std::string_view line) {
  const std::string_view words = without_indent(line);
  if (words.starts_with("File \"")) {
    if (last_->location.empty() || !has_phrase(words, {"/lib/python"})) {
      last_->location = excerpt_of(words, reason_bytes_max);
    }
    awaits_ = Awaits::python_exception;
    return true;
  }
  const bool is_in_group = line.starts_with("  | ") && !line.starts_with("  |  ");
  const std::string_view name = is_in_group || !is_indented(line) ? class_name_in(words) : "";
  const bool is_sure = has_phrase(name, {"Error", "Exception"});
  const bool follows_frames = awaits_ == Awaits::python_exception && !last_->location.empty();
  if (is_sure || (!name.empty() && follows_frames)) {
    last_->reason = excerpt_of(words, reason_bytes_max);
    awaits_ = is_sure ? Awaits::frames : Awaits::likelier_exception;
    return true;
  }
  return is_indented(line) && awaits_ == Awaits::python_exception;
}

void StackTraces::add_reason(std::string_view words) {
  std::string& reason = last_->reason;
  if (reason.size() < reason_bytes_max) {
    reason += (reason.empty() ? "" : " ") + excerpt_of(words, reason_bytes_max);
  }
}

void StackTraces::read_frame(std::string_view frame) {
  const bool is_frame = frame.starts_with("at ") || has_phrase(frame, {".go:"});
  const bool is_of_runtime = has_phrase(
      frame, {"/runtime/", "/rustc/", "at java.base/", "node:internal", "(node:", "<anonymous>)"});
  if (last_->location.empty() && is_frame && !is_of_runtime) {
    last_->location = excerpt_of(frame, reason_bytes_max);
  }
}

void StackTraces::restart() {
  awaits_ = Awaits::nothing;
  last_words_.clear();
  exception_.clear();
}

const StackTrace* StackTraces::first() const {
  return !first_ || (last_->ends_a_thread && !first_->ends_a_thread) ? last() : &*first_;
}

std::string StackTraces::last_words() const {
  return excerpt_of(last_words_, reason_bytes_max);
}

}  // namespace kv::judge
