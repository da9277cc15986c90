// The terminal, pipe or file that a program was started with. On a terminal, LineEditor
// provides editing and history (arrow keys, Ctrl-R …); the history lasts as long as the process. If
// only the input is a terminal (`client | tee log`), the simple editing keys of the kernel work.
//
// Input arrives unchanged: tabs, bytes that are not UTF-8, lines of up to input_line_bytes_max, and
// text that is typed while an operation runs.
//
// It also watches a descriptor for the end, so that a signal interrupts a wait for input.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "common/client/keyboard.h"
#include "common/client/line_display.h"
#include "common/client/line_editor.h"
#include "common/client/terminal.h"
#include "common/wire/text_encoding.h"

namespace kv::client {

class StandardTerminal final : public Terminal {
 public:
  /// `stop` becomes readable when the client should end, and is not read here; -1: never. `input`
  /// is -1 if no line will be read. No descriptor is closed. Lines can be edited if input and
  /// output are terminals and the locale (LC_CTYPE) uses UTF-8. The prompt
  /// appears if the input is a terminal.
  StandardTerminal(int input, int output, int stop);
  ~StandardTerminal() override;

  std::optional<std::string> read_line(std::string_view prompt) override;
  bool is_typed() const override { return keyboard_ != nullptr; }
  std::string_view unread() override;
  /// After a signal it gives up where it would have to wait, and prints nothing more.
  void print(std::string_view text) override;
  std::optional<std::string_view> ended() const override;
  /// The error number behind ended() == "output_closed"; else 0.
  int output_error() const { return output_error_; }
  /// The error number behind ended() == "input_failed"; else 0.
  int input_error() const { return input_error_; }

  static constexpr int history_lines_max = LineEditor::history_lines_max;

 private:
  bool take_terminal();
  std::optional<std::string> read_edited_line(std::string_view shown);
  void show_edited_line();
  bool wait_for_input();
  bool read_key(char& key);
  std::optional<std::string> read_plain_line();
  bool fill_buffer();

  int input_;
  int output_;
  int stop_;
  int input_error_ = 0;
  int output_error_ = 0;
  bool output_given_up_ = false;
  bool input_ended_ = false;
  wire::TextDecoder decoder_;  // for pipes and files, which may begin with a byte-order mark
  std::string buffer_;         // decoded
  std::string_view unread_;    // the end of buffer_, which is not returned yet
  char line_end_ = '\0';       // not known yet

  std::unique_ptr<Keyboard> keyboard_;  // if the input is a terminal
  std::optional<LineEditor> editor_;    // if lines can be edited
  LineDisplay display_;
  std::string prompt_;  // of the edited line
  struct TypedLine;     // used without the editor
  std::unique_ptr<TypedLine> typed_;
};

}  // namespace kv::client
