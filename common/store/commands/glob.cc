#include "common/store/commands/glob.h"

#include <cstdint>
#include <utility>

namespace kv::commands {
namespace {

/// Takes one element that is no star off the front of `pattern`: whether `byte` is one of its.
bool matches_one(ByteView& pattern, char byte) {
  const auto take = [&pattern] {
    const char first = pattern.front();
    pattern.remove_prefix(1);
    return first;
  };
  const auto take_plain = [&] {
    const char first = take();
    return first == '\\' && !pattern.empty() ? take() : first;
  };
  if (pattern.front() == '?') {
    take();
    return true;
  }
  if (pattern.front() != '[') {
    return take_plain() == byte;
  }
  take();
  const bool inverted = pattern.starts_with('^');
  if (inverted) {
    take();
  }
  bool found = false;
  while (!pattern.empty() && pattern.front() != ']') {
    auto low = static_cast<std::uint8_t>(take_plain());
    auto high = low;
    if (pattern.size() >= 2 && pattern[0] == '-' && pattern[1] != ']') {
      take();
      high = static_cast<std::uint8_t>(take_plain());
    }
    if (low > high) {
      std::swap(low, high);
    }
    const auto wanted = static_cast<std::uint8_t>(byte);
    found = found || (wanted >= low && wanted <= high);
  }
  if (!pattern.empty()) {
    take();  // the closing bracket
  }
  return found != inverted;
}

}  // namespace

bool matches_glob(ByteView pattern, ByteView text, Budget& budget) {
  // This pays for one pass over the pattern. Each further one costs what it reads.
  if (!budget.spend_on_pattern(pattern.size())) {
    return false;
  }
  // Behind the last star, and the text that it has not taken: where to begin again.
  ByteView again_pattern;
  ByteView again_text;
  bool has_star = false;
  for (;;) {
    if (pattern.starts_with('*')) {
      pattern.remove_prefix(1);
      if (pattern.empty()) {
        return true;
      }
      has_star = true;
      again_pattern = pattern;
      again_text = text;
      continue;
    }
    if (text.empty()) {
      return pattern.empty();
    }
    if (!pattern.empty() && matches_one(pattern, text.front())) {
      text.remove_prefix(1);
      continue;
    }
    const std::size_t read_bytes = again_pattern.size() - pattern.size();
    if (!has_star || again_text.empty() || !budget.spend_on_pattern(read_bytes) ||
        !budget.spend_from_level_2(1)) {
      return false;
    }
    again_text.remove_prefix(1);  // the star takes one byte more
    pattern = again_pattern;
    text = again_text;
  }
}

}  // namespace kv::commands
