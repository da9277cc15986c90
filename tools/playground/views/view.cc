#include "tools/playground/views/view.h"

#include "common/core/joined.h"
#include "common/kv/command_group.h"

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
    case Verb::read_group:
    case Verb::write_group: {
      std::vector<std::string> texts;
      for_each_command(command, [&texts](const Command& each) { texts.push_back(text_of(each)); });
      return joined(texts, ", ");
    }
    case Verb::get:
    case Verb::erase:
      return std::string{name_of(command.verb)} + ' ' + command.key;
  }
  return "?";
}

}  // namespace kv::playground
