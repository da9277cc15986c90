#include "common/client/line_editor.h"

#include <algorithm>
#include <utility>

#include "common/client/terminal.h"
#include "common/client/typed_text.h"

namespace kv::client {
namespace {

constexpr Key backspace_key = 0x7f;

/// The byte that the key adds to a text.
std::optional<char> text_of_key(Key key) {
  const bool plain = key == '\t' || (key >= ' ' && key <= 0xff && key != backspace_key);
  return plain || (key & quoted_key) != 0 ? std::optional{static_cast<char>(key & 0xff)}
                                          : std::nullopt;
}

}  // namespace

LineEditor::Result LineEditor::feed(char byte) {
  if (searched_ && byte == ctrl('[')) {  // Esc ends a search, and may begin an arrow key
    last_searched_ = *std::exchange(searched_, std::nullopt);
    after_search_ = true;
    decoder_.feed(byte);
    return Result::edited;
  }
  if (std::exchange(after_search_, false) && byte != '[' && byte != 'O') {
    decoder_ = {};
  }
  const std::optional<Key> key = decoder_.feed(byte);
  if (!key) {
    return Result::edited;
  }
  if (const auto result = press_in_search(*key)) {
    return *result;
  }
  const int digit = (*key & ~with_alt) - '0';
  if (digit >= 0 && digit <= 9 && (repeats_ > 0 || (*key & with_alt) != 0)) {
    repeats_ = std::min(repeats_ * 10 + digit, repeats_max);
    return Result::edited;
  }
  // A repeated byte would tear its character apart.
  const int repeats = std::exchange(repeats_, 0);
  const int times = (*key & 0x80) != 0 ? 1 : repeats;
  const Result result = press(*key);
  for (int done = 1; done < times && result == Result::edited && press(*key) == result;) {
    ++done;
  }
  return result;
}

std::string LineEditor::take_line() {
  if (!text_.empty() && (history_.empty() || history_.front() != text_)) {
    history_.push_front(text_);
    history_bytes_ += text_.size();
  }
  while (history_.size() > history_lines_max || history_bytes_ > history_bytes_max) {
    history_bytes_ -= history_.back().size();
    history_.pop_back();
  }
  cursor_ = mark_ = age_ = 0;
  draft_.clear();
  return std::exchange(text_, {});
}

LineEditor::Result LineEditor::press(Key key) {
  if (key != (with_alt | 'p') && key != (with_alt | 'n')) {
    prefix_.clear();
  }
  if (const auto byte = text_of_key(key)) {
    return insert({&*byte, 1}) ? Result::edited : Result::refused;
  }
  if (key == '\n' || key == '\r') {
    return Result::entered;
  }
  if (key == ctrl('D') && text_.empty()) {
    return Result::input_ended;
  }
  if (key == ctrl('L')) {
    return Result::clear_screen;
  }
  return move(key) || change(key) || recall(key) ? Result::edited : Result::refused;
}

// --- the keys: each function returns false if it did nothing -------------------------------------

bool LineEditor::move(Key key) {
  switch (key) {
    case ctrl('A'):
      cursor_ = 0;
      return true;
    case ctrl('E'):
      cursor_ = text_.size();
      return true;
    case ctrl('B'):
      cursor_ = previous_character(text_, cursor_);
      return true;
    case ctrl('F'):
      cursor_ = next_character(text_, cursor_);
      return true;
    case with_alt | 'b':
      cursor_ = previous_word(text_, cursor_);
      return true;
    case with_alt | 'f':
      cursor_ = next_word_end(text_, cursor_);
      return true;
    case ctrl('@'):
      mark_ = cursor_;
      return true;
    case with_ctrl_x | ctrl('X'):
      mark_ = std::exchange(cursor_, std::min(mark_, text_.size()));
      return true;
    default:
      return false;
  }
}

bool LineEditor::change(Key key) {
  const std::size_t mark = std::min(mark_, text_.size());
  switch (key) {
    case backspace_key:
    case ctrl('H'):
      return erase(previous_character(text_, cursor_), cursor_);
    case delete_key:
    case ctrl('D'):
      return erase(cursor_, next_character(text_, cursor_));
    case ctrl('K'):
      return cut(cursor_, text_.size());
    case ctrl('U'):
      return cut(0, text_.size());
    case ctrl('W'):
    case with_alt | backspace_key:
    case with_alt | ctrl('H'):
      return cut(previous_word(text_, cursor_), cursor_);
    case with_alt | 'd':
      return cut(cursor_, next_word_end(text_, cursor_));
    case with_alt | 'w':
      cut_ =
          text_.substr(std::min(mark, cursor_), std::max(mark, cursor_) - std::min(mark, cursor_));
      return true;
    case ctrl('Y'):
      mark_ = cursor_;
      return insert(cut_);
    case with_alt | ctrl('_'): {
      const std::size_t word = previous_word(text_, cursor_);
      return insert(text_.substr(word, cursor_ - word));
    }
    case ctrl('T'):
      return transpose();
    case with_alt | 'u':
    case with_alt | 'l':
    case with_alt | 'c':
      return change_case(static_cast<char>(key & 0xff));
    default:
      return false;
  }
}

bool LineEditor::recall(Key key) {
  if (key == ctrl('R')) {
    searched_.emplace();
    age_before_search_ = age_;
    return true;
  }
  const bool older = key == ctrl('P') || key == (with_alt | 'p');
  if (!older && key != ctrl('N') && key != (with_alt | 'n')) {
    return false;
  }
  if ((key & with_alt) != 0 && prefix_.empty()) {
    prefix_ = text_.substr(0, cursor_);
  }
  for (std::size_t age = age_; older ? age < history_.size() : age > 0;) {
    age = older ? age + 1 : age - 1;
    if (line_at(age).starts_with(prefix_)) {
      show_line(age);
      return true;
    }
  }
  return false;
}

/// Nothing if there is no search, or if the key ends it and then has its usual meaning.
std::optional<LineEditor::Result> LineEditor::press_in_search(Key key) {
  if (!searched_) {
    return std::nullopt;
  }
  bool found = true;
  if (const auto byte = text_of_key(key)) {
    *searched_ += *byte;
    found = search(false);
  } else if (key == ctrl('R')) {
    const bool again = !searched_->empty();
    searched_ = again ? *searched_ : last_searched_;
    found = search(again);
  } else if (key == backspace_key || key == ctrl('H')) {
    searched_->resize(previous_character(*searched_, searched_->size()));
    show_line(age_before_search_);
    found = search(false);
  } else if (key == ctrl('G')) {
    searched_.reset();
    show_line(age_before_search_);
  } else {
    last_searched_ = *std::exchange(searched_, std::nullopt);
    return std::nullopt;
  }
  return found ? Result::edited : Result::refused;
}

/// Goes to the newest line with the searched text, from the shown line on.
bool LineEditor::search(bool skips_current) {
  for (std::size_t age = age_ + (skips_current ? 1 : 0); age <= history_.size(); ++age) {
    if (const std::size_t at = line_at(age).rfind(*searched_); at != std::string::npos) {
      show_line(age);
      cursor_ = at;
      return true;
    }
  }
  return false;
}

// --- the text ------------------------------------------------------------------------------------

/// At the limit the line is so long that the console refuses it.
bool LineEditor::insert(std::string_view bytes) {
  bytes = bytes.substr(0, input_line_bytes_max + 1 - text_.size());
  text_.insert(cursor_, bytes);
  cursor_ += bytes.size();
  return !bytes.empty();
}

bool LineEditor::erase(std::size_t from, std::size_t to) {
  text_.erase(from, to - from);
  cursor_ = from;
  return from < to;
}

bool LineEditor::cut(std::size_t from, std::size_t to) {
  if (from < to) {
    cut_ = text_.substr(from, to - from);
  }
  return erase(from, to);
}

/// Exchanges the characters around the cursor, or the last two of the line.
bool LineEditor::transpose() {
  const std::size_t end = next_character(text_, cursor_);
  const std::size_t middle = previous_character(text_, end);
  if (middle == 0) {
    return false;
  }
  char* const bytes = text_.data();
  std::rotate(bytes + previous_character(text_, middle), bytes + middle, bytes + end);
  cursor_ = end;
  return true;
}

/// Of the letters A to Z up to the end of the word. `how`: upper, lower, or capitalized.
bool LineEditor::change_case(char how) {
  bool upper = how != 'l';
  for (const std::size_t end = next_word_end(text_, cursor_); cursor_ < end; ++cursor_) {
    const char lower = static_cast<char>(text_[cursor_] | 0x20);
    if (lower >= 'a' && lower <= 'z') {
      text_[cursor_] = upper ? static_cast<char>(lower - 'a' + 'A') : lower;
      upper = how == 'u';
    }
  }
  return true;
}

const std::string& LineEditor::line_at(std::size_t age) const {
  if (age == age_) {
    return text_;
  }
  return age == 0 ? draft_ : history_[age - 1];
}

/// Changes to a line of the history are lost when it is left.
void LineEditor::show_line(std::size_t age) {
  if (age_ == 0) {
    draft_ = text_;
  }
  if (age != age_) {
    text_ = line_at(age);
    age_ = age;
  }
  cursor_ = text_.size();
}

}  // namespace kv::client
