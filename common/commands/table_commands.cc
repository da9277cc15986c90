// COMMAND and HELP: what the table of commands says, for clients.
#include <algorithm>
#include <cctype>

#include "common/commands/command_table.h"

namespace kv::commands {
namespace {

bool is_subcommand(const CommandInfo& command) {
  return command.name.find('|') != std::string_view::npos;
}

std::size_t main_command_count() {
  return all_commands().size() -
         static_cast<std::size_t>(std::ranges::count_if(all_commands(), is_subcommand));
}

std::vector<std::string_view> flags_of(const CommandInfo& command) {
  switch (command.access) {
    case Access::reads:
      return {"readonly"};
    case Access::writes:
      return {command.keys == Keys::none ? "pubsub" : "write"};
    case Access::connection:
      return {"noscript"};
    case Access::script:
      return {"noscript", "movablekeys"};
    case Access::server:
      break;
  }
  return {};
}

void describe(wire::RespWriter& out, const CommandInfo& command) {
  out.array(10);
  out.bulk(command.name);
  out.integer(command.words);
  const std::vector<std::string_view> flags = flags_of(command);
  out.array(flags.size());
  for (const std::string_view flag : flags) {
    out.simple(flag);
  }
  for (const int place : key_places(command.keys)) {
    out.integer(place);
  }
  out.array(0);  // categories of access control
  out.array(0);  // tips
  out.array(0);  // specifications of keys
  const std::vector<const CommandInfo*> subcommands = subcommands_of(command.name);
  out.array(subcommands.size());
  for (const CommandInfo* const subcommand : subcommands) {
    describe(out, *subcommand);
  }
}

void describe_all(Call& call) {
  call.out.array(main_command_count());
  for (const CommandInfo& command : all_commands()) {
    if (!is_subcommand(command)) {
      describe(call.out, command);
    }
  }
}

void command_info(Call& call) {
  if (call.size() == 2) {
    return describe_all(call);
  }
  call.out.array(call.size() - 2);
  for (std::size_t i = 2; i < call.size(); ++i) {
    const CommandInfo* const command = command_named(call[i]);
    if (command == nullptr) {
      call.out.null();
    } else if (call.items.budget().answer(call.out.out().size())) {
      describe(call.out, *command);
    }
  }
}

void command_count(Call& call) {
  call.out.integer(static_cast<std::int64_t>(main_command_count()));
}

void command_list(Call& call) {
  if (call.size() > 2) {
    return call.out.error("ERR COMMAND LIST takes no filter");
  }
  call.out.array(all_commands().size());
  for (const CommandInfo& command : all_commands()) {
    call.out.bulk(command.name);
  }
}

/// No command has documentation here. redis-cli asks when it starts.
void command_docs(Call& call) {
  call.out.map(0);
}

}  // namespace

void help(Call& call) {
  const std::vector<const CommandInfo*> subcommands = subcommands_of(in_small_letters(call[0]));
  call.out.array(subcommands.size());
  for (const CommandInfo* const subcommand : subcommands) {
    std::string line;
    for (const char letter : subcommand->name) {
      line += letter == '|' ? ' ' : static_cast<char>(std::toupper(letter));
    }
    call.out.simple(line);
  }
}

std::vector<CommandInfo> table_commands() {
  using enum Access;
  return {
      {"command", -1, describe_all, server},      {"command|count", 2, command_count, server},
      {"command|docs", -2, command_docs, server}, {"command|help", 2, help, server},
      {"command|info", -2, command_info, server}, {"command|list", -2, command_list, server},
  };
}

}  // namespace kv::commands
