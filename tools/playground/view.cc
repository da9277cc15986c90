#include "tools/playground/view.h"

namespace kv::playground {

std::string text_of(const Command& command) {
  switch (command.verb) {
    case Verb::put:
    case Verb::compare_and_set:
      return command.key + " = " + command.value;
    case Verb::batch:
      return std::to_string(command.writes.size()) + " keys at once";
    case Verb::ping:
    case Verb::scan:
    case Verb::expire:
    case Verb::view:
    case Verb::update:
    case Verb::backup:
      return "nothing";
    case Verb::get:
    case Verb::erase:
      return std::string{name_of(command.verb)} + ' ' + command.key;
  }
  return "?";
}

}  // namespace kv::playground
