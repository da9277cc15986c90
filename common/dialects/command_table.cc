#include "common/dialects/command_table.h"

#include <algorithm>

#include "common/core/lasting.h"
#include "common/store/commands/replay.h"

namespace kv::dialects {
namespace {

const commands::CommandTable& table() {
  static const Lasting<commands::CommandTable> table{
      std::vector<std::vector<commands::CommandInfo>>{
          commands::builtin_commands().all(), client_commands(), config_commands(),
          decimal_commands(), event_commands(), info_commands(), object_commands(),
          server_commands(), sentinel_commands(), table_commands(), script_commands()}};
  return *table;
}

/// Only COMMAND runs both alone and with a subcommand.
bool has_subcommands(const commands::CommandInfo& command) {
  return command.run == nullptr || command.name == "command";
}

void refuse_unknown(const commands::Call& call) {
  if (const commands::CommandInfo* const command = command_named(call[0]);
      command != nullptr && has_subcommands(*command)) {
    std::string name{command->name};
    std::ranges::transform(name, name.begin(), [](char letter) { return letter & ~0x20; });
    return call.out.error("ERR unknown subcommand '" +
                          std::string{call[1].substr(0, commands::shown_bytes_max)} + "'. Try " +
                          name + " HELP.");
  }
  std::string arguments;
  for (std::size_t i = 1; i < call.size() && arguments.size() < commands::shown_bytes_max; ++i) {
    const ByteView shown = call[i].substr(
        0, std::min(commands::shown_bytes_max - arguments.size(), call[i].find('\0')));
    arguments.append("'").append(shown).append("' ");
  }
  call.out.error("ERR unknown command '" +
                 std::string{call[0].substr(0, commands::shown_bytes_max)} +
                 "', with args beginning with: " + arguments);
}

}  // namespace

bool is_http(const std::vector<ByteView>& words) {
  const auto is_first = [&words](std::string_view name) {
    return words[0].size() == name.size() && (words[0][0] | 0x20) == name[0] &&
           commands::in_small_letters(words[0]) == name;
  };
  return !words.empty() && (is_first("post") || is_first("host:"));
}

const std::vector<commands::CommandInfo>& all_commands() {
  return table().all();
}

const commands::CommandInfo* command_named(ByteView name) {
  return table().find(name);
}

const commands::CommandInfo* command_of(const std::vector<ByteView>& words) {
  const commands::CommandInfo* const command = command_named(words[0]);
  if (command == nullptr || command->name.contains('|')) {
    return nullptr;
  }
  if (words.size() == 1 || !has_subcommands(*command)) {
    return command;
  }
  return command_named(std::string{command->name}.append("|").append(
      words[1].substr(0, commands::CommandTable::name_bytes_max)));
}

std::vector<const commands::CommandInfo*> subcommands_of(std::string_view name) {
  const std::string prefix = std::string{name} + '|';
  std::vector<const commands::CommandInfo*> found;
  for (const commands::CommandInfo& command : all_commands()) {
    if (command.name.starts_with(prefix)) {
      found.push_back(&command);
    }
  }
  return found;
}

std::string unknown_in_script_error(const std::vector<ByteView>& words) {
  std::string name{words[0].substr(0, commands::shown_bytes_max)};
  if (const commands::CommandInfo* const command = command_named(words[0]);
      command != nullptr && has_subcommands(*command) && words.size() > 1) {
    name.append(" ").append(words[1].substr(0, commands::shown_bytes_max));
  }
  std::ranges::replace_if(
      name, [](char byte) { return static_cast<unsigned char>(byte) < ' '; }, ' ');
  return "ERR Unknown Redis command called from script: '" + name + "'";
}

void call(DoorCall& call) {
  const commands::CommandInfo* const command = command_of(call.words);
  if (command == nullptr) {
    return refuse_unknown(call);
  }
  if (command->access == commands::Access::script) {
    return commands::run(*command, call);
  }
  commands::Workspace& items = call.items;
  const std::uint64_t seed = items.seed();
  const bool is_recorded = command->access == commands::Access::writes &&
                           commands::builtin_commands().find(command->name) != nullptr;
  if (is_recorded && items.commit_size() != nullptr) {
    items.commit_size()->add_command(call.words);
  }
  items.budget().run_command([&] { commands::run(*command, call); });
  if (is_recorded) {
    commands::record_command(items, call.words, items.seed() != seed ? seed : 0);
  }
}

}  // namespace kv::dialects
