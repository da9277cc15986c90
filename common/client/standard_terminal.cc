#include "common/client/standard_terminal.h"

#include <langinfo.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <utility>

#include "common/client/end_signal.h"
#include "common/client/typed_text.h"

namespace kv::client {
namespace {

bool readable_now(int descriptor) {
  pollfd entry{.fd = descriptor, .events = POLLIN, .revents = 0};
  return poll(&entry, 1, 0) > 0;
}

bool knows_escape_sequences() {
  const char* const kind = std::getenv("TERM");
  return kind != nullptr && *kind != '\0' && std::string_view{kind} != "dumb";
}

LineDisplay::Size window_size(int terminal) {
  if (!knows_escape_sequences()) {
    return {.columns = 4096, .rows = 1};
  }
  winsize size{};
  if (ioctl(terminal, TIOCGWINSZ, &size) != 0 || size.ws_col < 2 || size.ws_row == 0) {
    return {};
  }
  return {.columns = size.ws_col, .rows = size.ws_row};
}

bool is_control_byte(char byte) {
  return static_cast<unsigned char>(byte) < ' ' && byte != '\t';
}

}  // namespace

// --- a terminal without an editor ----------------------------------------------------------------

/// The editing keys of the kernel's line mode, without its limit of 4,095 bytes.
struct StandardTerminal::TypedLine {
  explicit TypedLine(StandardTerminal& owner) : terminal(owner) {}

  std::optional<std::string> read() {
    text.clear();
    for (char key = 0; terminal.read_key(key);) {
      const cc_t* const keys = terminal.keyboard_->found().c_cc;
      const auto is = [&](int which) {
        return keys[which] != _POSIX_VDISABLE && static_cast<cc_t>(key) == keys[which];
      };
      if (std::exchange(quoted, false)) {
        add(key);
        continue;
      }
      if (key == '\n' || (is(VEOF) && !text.empty())) {
        show(key == '\n' ? "\n" : "");
        return text;
      } else if (is(VEOF)) {
        return std::nullopt;
      } else if (is(VLNEXT)) {
        quoted = true;
      } else if (is(VWERASE)) {
        erase_word();
      } else if (is(VERASE) || is(VKILL)) {
        do {
          text.empty() ? void() : erase_character();
        } while (is(VKILL) && !text.empty());
      } else {
        add(key);
      }
    }
    return std::nullopt;
  }

  void add(char key) {
    if (text.size() <= input_line_bytes_max) {
      text += key;
    }
    // As in the kernel, an arrow key shows as ^[[A. It is part of the line, so it must be visible.
    show(is_control_byte(key) ? std::string{'^', static_cast<char>(key + '@')} : std::string{key});
  }

  void erase_character() {
    show(is_control_byte(text.back()) ? "\b\b  \b\b" : "\b \b");
    text.resize(previous_character(text, text.size()));
  }
  void erase_word() {
    while (text.ends_with(' ')) {
      erase_character();
    }
    while (!text.empty() && !text.ends_with(' ')) {
      erase_character();
    }
  }

  /// To the terminal with the keyboard; the program's output goes elsewhere.
  void show(std::string_view echo) {
    if (!is_blocked) {
      is_blocked =
          write(terminal.input_, echo.data(), echo.size()) < 0 && is_signalled(terminal.stop_);
    }
  }

  StandardTerminal& terminal;
  std::string text;
  bool is_blocked = false;  // the terminal takes no echo, and the client should end
  bool quoted = false;      // the next key is an ordinary character
};

// --- the terminal --------------------------------------------------------------------------------

StandardTerminal::StandardTerminal(int input, int output, int stop)
    : input_(input), output_(output), stop_(stop) {
  if (isatty(input_) != 0) {
    keyboard_ = std::make_unique<Keyboard>(input_, stop_);
    if (keyboard_->is_ours()) {
      take_terminal();  // now, so that input before the first prompt is kept
    }
  }
}

StandardTerminal::~StandardTerminal() = default;

/// False if the client should end, or will never get the terminal.
bool StandardTerminal::take_terminal() {
  if (!keyboard_->wait_until_ours()) {
    return false;
  }
  keyboard_->listen();
  if (editor_ || typed_) {
    return true;
  }
  if (isatty(output_) != 0 && std::string_view{nl_langinfo(CODESET)} == "UTF-8") {
    editor_.emplace();
  } else {
    typed_ = std::make_unique<TypedLine>(*this);
  }
  return true;
}

std::optional<std::string> StandardTerminal::read_line(std::string_view shown) {
  if (ended()) {
    return std::nullopt;
  }
  if (keyboard_) {
    if (!take_terminal()) {
      return std::nullopt;
    }
    keyboard_->take_changes();  // the next line is shown from its beginning
  }
  if (editor_) {
    return read_edited_line(shown);
  }
  if (typed_) {
    print(shown);
    return typed_->read();
  }
  return read_plain_line();
}

std::optional<std::string> StandardTerminal::read_edited_line(std::string_view shown) {
  using Result = LineEditor::Result;
  prompt_ = shown;
  display_.begin(window_size(output_));
  Result result = Result::edited;
  bool has_rung = false;  // a refused paste rings once
  for (char key = 0; result != Result::entered && result != Result::input_ended && read_key(key);) {
    const bool was_quoting = editor_->is_quoting();
    result = editor_->feed(key);
    if (editor_->is_quoting() != was_quoting) {
      keyboard_->listen(!was_quoting);
    }
    if (result == Result::refused && !has_rung) {
      print("\a");
    } else if (result == Result::clear_screen && knows_escape_sequences()) {
      print("\x1b[H\x1b[2J");
      display_.begin(window_size(output_));
    }
    has_rung = result == Result::refused;
  }
  if (keyboard_->is_ours()) {
    show_edited_line();
    print(display_.end_line());
  }
  std::string line = editor_->take_line();
  return result == Result::entered ? std::optional{std::move(line)} : std::nullopt;
}

void StandardTerminal::show_edited_line() {
  const auto& searched = editor_->searched();
  print(display_.resize(window_size(output_)));
  print(display_.show(searched ? "search for '" + *searched + "': " : prompt_, editor_->text(),
                      editor_->cursor()));
}

void StandardTerminal::print(std::string_view text) {
  while (!text.empty() && output_error_ == 0 && !output_given_up_) {
    const ssize_t count = write(output_, text.data(), text.size());
    if (count >= 0) {
      text.remove_prefix(static_cast<std::size_t>(count));
    } else if (errno == EAGAIN) {
      pollfd entries[] = {{.fd = output_, .events = POLLOUT, .revents = 0},
                          {.fd = stop_, .events = POLLIN, .revents = 0}};
      poll(entries, 2, -1);
    } else if (errno != EINTR) {
      output_error_ = errno;
    }
    // Another attempt would wait again. In the background it may stop the process again.
    output_given_up_ = !text.empty() && is_signalled(stop_);
  }
}

std::optional<std::string_view> StandardTerminal::ended() const {
  if (output_error_ != 0) {
    return "output_closed";
  }
  if (input_error_ != 0) {
    return "input_failed";
  }
  return is_signalled(stop_) ? std::optional<std::string_view>{"signal"} : std::nullopt;
}

std::string_view StandardTerminal::unread() {
  if (!keyboard_ && unread_.empty() && readable_now(input_)) {
    fill_buffer();
  }
  return unread_;
}

/// False when the client should end.
bool StandardTerminal::wait_for_input() {
  for (;;) {
    const int changes = keyboard_ ? keyboard_->changes() : -1;
    pollfd entries[] = {{.fd = input_, .events = POLLIN, .revents = 0},
                        {.fd = stop_, .events = POLLIN, .revents = 0},
                        {.fd = changes, .events = POLLIN, .revents = 0}};
    int count = editor_ ? poll(entries, 3, 0) : 0;
    if (count == 0) {
      if (editor_) {
        show_edited_line();  // only now, so that a paste is shown once
      }
      count = poll(entries, 3, -1);
    }
    if (count < 0 && errno == EINTR) {
      continue;
    }
    if (count <= 0 || entries[1].revents != 0) {
      return false;
    }
    if (entries[2].revents == 0) {
      return true;
    }
    if (!keyboard_->take_changes()) {
      continue;
    }
    if (!take_terminal()) {
      return false;
    }
    if (editor_) {  // the shell has used the terminal
      print("\r");
      display_.begin(window_size(output_));
    }
  }
}

/// Reads one byte. The next ones are for the next reader, which may be the shell. False at the end.
bool StandardTerminal::read_key(char& key) {
  while (wait_for_input()) {
    const ssize_t count = read(input_, &key, 1);
    if (count >= 0 || (errno != EINTR && errno != EAGAIN)) {
      return count > 0;
    }
  }
  return false;
}

std::optional<std::string> StandardTerminal::read_plain_line() {
  std::string line;
  bool any = false;
  for (;;) {
    if (unread_.empty() && !fill_buffer()) {
      return any && !ended() ? std::optional{line} : std::nullopt;
    }
    any = true;
    const std::size_t length = std::min(unread_.find(line_end_), unread_.size());
    const std::size_t bytes_left = input_line_bytes_max + 1 - line.size();
    line.append(unread_, 0, std::min(length, bytes_left));
    const bool whole = length < unread_.size();
    unread_.remove_prefix(whole ? length + 1 : length);
    if (whole) {
      return line;
    }
  }
}

/// Call it when nothing is unread. False at the end of input, or when the client should end.
bool StandardTerminal::fill_buffer() {
  buffer_.clear();
  // A long first line may have a CR within it. Its LF must be seen before CR counts as a line end.
  const auto wants_more = [this] {
    return buffer_.empty() || (line_end_ == '\0' && buffer_.find('\n') == buffer_.npos &&
                               buffer_.size() <= input_line_bytes_max && readable_now(input_));
  };
  while (!input_ended_ && wants_more() && wait_for_input()) {
    char chunk[16 * 1024];
    const ssize_t count = read(input_, chunk, sizeof chunk);
    if (count > 0) {
      buffer_ += decoder_.decode({chunk, static_cast<std::size_t>(count)});
    } else if (count == 0 || errno == EBADF) {  // nohup gives an input that is only for writing
      input_ended_ = true;
    } else if (errno != EINTR && errno != EAGAIN) {
      input_error_ = errno;
      input_ended_ = true;
    }
  }
  if (line_end_ == '\0' && !buffer_.empty()) {
    const bool old_mac =
        buffer_.find('\n') == buffer_.npos && buffer_.find('\r') < buffer_.size() - 1;
    line_end_ = old_mac ? '\r' : '\n';
  }
  unread_ = buffer_;
  return !unread_.empty();
}

}  // namespace kv::client
