#include "tools/playground/views/view.h"

#include "common/core/joined.h"
#include "common/kv/command_group.h"

namespace kv::playground {

std::string text_of(const Command& command) {
  if (is_group(command.verb)) {
    std::vector<std::string> texts;
    for_each_command(command, [&texts](const Command& each) { texts.push_back(text_of(each)); });
    return joined(texts, ", ");
  }
  if (command.verb == Verb::batch) {
    return std::to_string(command.writes.size()) + " keys at once";
  }
  if (takes_value(command.verb)) {
    return command.key + " = " + command.value;
  }
  return has_one_key(command.verb) ? std::string{name_of(command.verb)} + ' ' + command.key
                                   : "nothing";
}

}  // namespace kv::playground
