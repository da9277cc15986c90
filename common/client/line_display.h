// Shows a prompt and a line that is being edited. It returns what to write to the terminal, which
// is only what has changed: typing at the end of the line is a plain echo.
//
// The line wraps. Of a line that does not fit the window, it shows the part around the cursor.
// Bytes that are not printable appear as ^A or \xe9.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace kv::client {

class LineDisplay {
 public:
  /// With one row, the output has no escape sequences.
  struct Size {
    std::size_t columns = 80;
    std::size_t rows = 24;

    bool operator==(const Size&) const = default;
  };

  /// Nothing is shown, and the terminal's cursor is at the beginning of an empty row.
  void begin(Size size);
  /// Erases what is shown, if the size has changed.
  std::string resize(Size size);
  /// `label` is the prompt. `cursor` is an offset in `text`. The locale (LC_CTYPE) gives the
  /// characters' widths.
  std::string show(std::string_view label, std::string_view text, std::size_t cursor);
  /// Goes to the row below the line.
  std::string end_line();

 private:
  /// The bytes for each column, row after row. The second column of a wide character has none.
  using Cells = std::vector<std::string>;
  struct Picture {
    Cells cells;
    std::size_t cursor = 0;
    bool has_cursor = false;
  };

  Picture picture_of(std::string_view label, std::string_view text, std::size_t cursor) const;
  void add_character(Cells& cells, std::string_view character) const;
  void move_to(std::size_t cell, std::string& out);
  std::size_t cells_max() const;

  Size size_;
  Cells shown_;
  std::size_t at_ = 0;  // the cell of the terminal's cursor
};

}  // namespace kv::client
