#include "common/client/line_display.h"

#include <fmt/format.h>

#include <algorithm>
#include <cwchar>
#include <utility>

#include "common/client/typed_text.h"
#include "common/core/utf8.h"

namespace kv::client {
namespace {

/// A byte takes at most so many columns: \xe9.
constexpr std::size_t byte_columns_max = 4;

/// Negative if it is not printable.
int width_of(std::string_view character) {
  wchar_t wide = 0;
  std::mbstate_t state{};
  const std::size_t length = std::mbrtowc(&wide, character.data(), character.size(), &state);
  return length == character.size() && printable_utf8_length(character) > 0 ? wcwidth(wide) : -1;
}

std::string rows_up(std::size_t rows) {
  return rows == 0 ? "" : fmt::format("\x1b[{}A", rows);
}

}  // namespace

void LineDisplay::begin(Size size) {
  size_ = size;
  shown_.clear();
  at_ = 0;
}

std::string LineDisplay::resize(Size size) {
  if (size == size_) {
    return {};
  }
  // Some terminals wrap the rows again, and some don't. The smaller count erases no earlier output.
  const std::size_t rows = at_ / std::max(size.columns, size_.columns);
  begin(size);
  return "\r" + rows_up(rows) + "\x1b[J";
}

std::string LineDisplay::show(std::string_view label, std::string_view text, std::size_t cursor) {
  Picture picture = picture_of(label, text, cursor);
  if (!picture.has_cursor) {
    const std::size_t page = std::max<std::size_t>(cells_max() / (3 * byte_columns_max), 1);
    std::size_t first = (std::max<std::size_t>(cursor / page, 1) - 1) * page;
    first = cut_utf8(text, first).size();
    picture = picture_of("...", text.substr(first), cursor - first);
  }
  const std::size_t used = picture.cells.size();
  picture.cells.resize(std::max(used, shown_.size()), " ");
  const auto differs = std::ranges::mismatch(shown_, picture.cells).in1;
  const auto same = static_cast<std::size_t>(differs - shown_.begin());
  std::string out;
  if (same < picture.cells.size()) {
    move_to(same, out);
    shown_ = std::move(picture.cells);
    move_to(shown_.size(), out);
  }
  shown_.resize(used);
  move_to(picture.cursor, out);
  return out;
}

std::string LineDisplay::end_line() {
  std::string out;
  move_to(shown_.size(), out);
  out += at_ > 0 && at_ % size_.columns == 0 ? "" : "\n";
  begin(size_);
  return out;
}

LineDisplay::Picture LineDisplay::picture_of(std::string_view label, std::string_view text,
                                             std::size_t cursor) const {
  Picture picture;
  const auto add = [&](std::string_view from, std::size_t at) {
    const std::size_t end = next_character(from, at);
    add_character(picture.cells, from.substr(at, end - at));
    return end;
  };
  for (std::size_t at = 0; at < label.size() && picture.cells.size() < cells_max();) {
    at = add(label, at);
  }
  for (std::size_t at = 0; picture.cells.size() < cells_max(); at = add(text, at)) {
    if (!picture.has_cursor) {
      picture.cursor = picture.cells.size();
      picture.has_cursor = at >= cursor;
    }
    if (at == text.size()) {
      break;
    }
  }
  return picture;
}

void LineDisplay::add_character(Cells& cells, std::string_view character) const {
  const int width = width_of(character);
  if (width == 0 && !cells.empty()) {  // an accent
    cells[cells.size() - (cells.back().empty() ? 2 : 1)] += character;
  } else if (width > 0) {
    if (width > 1 && (cells.size() + 1) % size_.columns == 0) {
      cells.emplace_back(" ");  // a wide character can't be split
    }
    cells.emplace_back(character);
    cells.resize(cells.size() + (width > 1 ? 1 : 0));
  } else {
    for (const char each : character) {
      const auto byte = static_cast<unsigned char>(each);
      const std::string name = byte < 0x80 ? fmt::format("^{}", static_cast<char>(byte ^ 0x40))
                                           : fmt::format("\\x{:02x}", byte);
      for (const char letter : name) {
        cells.emplace_back(1, letter);
      }
    }
  }
}

/// Moves forwards by writing the cells again.
void LineDisplay::move_to(std::size_t cell, std::string& out) {
  if (const std::size_t row = cell / size_.columns; row < at_ / size_.columns) {
    out += "\r" + rows_up(at_ / size_.columns - row);
    at_ = row * size_.columns;
  }
  if (cell <= at_) {
    out.append(std::exchange(at_, cell) - cell, '\b');
    return;
  }
  while (at_ < cell) {
    out += shown_[at_++];
  }
  if (at_ % size_.columns == 0) {
    out += "\r\n";  // a terminal leaves its cursor in the last column
  }
}

/// The last character may exceed it, and then still fits the window.
std::size_t LineDisplay::cells_max() const {
  constexpr std::size_t reserve = 4 * byte_columns_max;
  return std::max(size_.columns * size_.rows, 2 * reserve) - reserve;
}

}  // namespace kv::client
