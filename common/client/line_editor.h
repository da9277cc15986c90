// Edits a line with the usual keys of Emacs, and keeps a history. It reads and shows nothing.
//
// We don't use libedit, because it changes long or non-ASCII lines. Beyond 1,024 characters its
// history makes NULs and its Ctrl-Y does nothing. It also drops a recalled line's last blank.
// Here a line is bytes, of any value and any number up to input_line_bytes_max + 1, and every key
// treats long lines like short ones.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>

#include "common/client/key_decoder.h"

namespace kv::client {

class LineEditor {
 public:
  /// Beyond either limit the oldest lines are forgotten.
  static constexpr std::size_t history_lines_max = 1000;
  static constexpr std::size_t history_bytes_max = std::size_t{64} * 1024 * 1024;
  /// Alt and digits repeat the next key, at most so often.
  static constexpr int repeats_max = 9999;

  enum class Result : std::uint8_t {
    edited,
    refused,       // the key has no meaning here, and changed nothing
    clear_screen,  // Ctrl-L
    entered,       // call take_line()
    input_ended,   // Ctrl-D on an empty line
  };

  Result feed(char byte);

  /// Adds the line to the history, and begins an empty one.
  std::string take_line();

  const std::string& text() const { return text_; }
  std::size_t cursor() const { return cursor_; }
  bool is_quoting() const { return decoder_.is_quoting(); }
  /// What was typed after Ctrl-R, while that search lasts.
  const std::optional<std::string>& searched() const { return searched_; }

 private:
  Result press(Key key);
  bool move(Key key);
  bool change(Key key);
  bool recall(Key key);
  std::optional<Result> press_in_search(Key key);
  bool search(bool skips_current);

  bool insert(std::string_view bytes);
  bool erase(std::size_t from, std::size_t to);
  bool cut(std::size_t from, std::size_t to);
  bool transpose();
  bool change_case(char how);
  const std::string& line_at(std::size_t age) const;
  void show_line(std::size_t age);

  KeyDecoder decoder_;
  int repeats_ = 0;  // 0: no digits were typed

  std::string text_;
  std::size_t cursor_ = 0;
  std::size_t mark_ = 0;  // may be beyond the text
  std::string cut_;       // for Ctrl-Y

  std::deque<std::string> history_;  // the newest comes first
  std::size_t history_bytes_ = 0;
  std::size_t age_ = 0;  // of the shown line: 0 is the new one, 1 the newest of the history
  std::string draft_;    // the new line, while an older one is shown
  std::string prefix_;   // for Alt-P and Alt-N; empty after any other key
  std::optional<std::string> searched_;
  std::string last_searched_;
  bool after_search_ = false;  // the last byte was the Esc that ended a search
  std::size_t age_before_search_ = 0;
};

}  // namespace kv::client
