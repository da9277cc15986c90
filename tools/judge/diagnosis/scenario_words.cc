#include "tools/judge/diagnosis/scenario_words.h"

#include <algorithm>

#include "tools/judge/names.h"

namespace kv::judge {

std::string scenario_words(std::string_view words) {
  if (words.find_first_of("0123456789") == 0) {
    words.remove_prefix(std::min(words.find(' '), words.size() - 1) + 1);
  }
  std::string text;
  while (!words.empty()) {
    // A bare number is a node. All other numbers have a unit, or follow a "=".
    const std::string_view word = words.substr(0, words.find_first_of(" ,|):"));
    const std::uint32_t node = wire::integer_of<std::uint32_t>(word).value_or(0);
    if (constexpr std::string_view noun = "node "; node != 0 && text.ends_with(noun)) {
      text.resize(text.size() - noun.size());
    }
    text += node == 0 ? std::string{word} : node_name({node});
    text += words.substr(word.size(), 1);
    words.remove_prefix(std::min(word.size() + 1, words.size()));
  }
  return text;
}

}  // namespace kv::judge
