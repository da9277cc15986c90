#include "tools/playground/views/view.h"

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
      std::string text;
      for_each_command(command, [&text](const Command& each) {
        (text += text.empty() ? "" : ", ") += text_of(each);
      });
      return text;
    }
    case Verb::get:
    case Verb::erase:
      return std::string{name_of(command.verb)} + ' ' + command.key;
  }
  return "?";
}

}  // namespace kv::playground
