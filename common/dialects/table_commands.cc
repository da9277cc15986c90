// COMMAND and HELP: what the table of commands says, for clients.
#include <algorithm>
#include <cctype>

#include "common/core/number_text.h"
#include "common/core/plain_locale.h"
#include "common/dialects/command_table.h"
#include "common/store/commands/glob.h"

namespace kv::dialects {
namespace {

bool is_subcommand(const commands::CommandInfo& command) {
  return command.name.contains('|');
}

std::size_t main_command_count() {
  return all_commands().size() -
         static_cast<std::size_t>(std::ranges::count_if(all_commands(), is_subcommand));
}

std::vector<std::string_view> flags_of(const commands::CommandInfo& command) {
  switch (command.access) {
    case commands::Access::reads:
      return {"readonly"};
    case commands::Access::writes:
      return {command.keys == commands::Keys::none ? "pubsub" : "write"};
    case commands::Access::connection:
      return {"noscript"};
    case commands::Access::script:
      return {"noscript", "movablekeys"};
    case commands::Access::server:
      break;
  }
  return {};
}

/// The keys of a subcommand come after its name.
std::array<int, 3> key_positions_of(const commands::CommandInfo& command) {
  const auto [first, last, step] = commands::key_positions(command.keys);
  const int shift = is_subcommand(command) && step != 0 ? 1 : 0;
  return {first + shift, last + shift, step};
}

void describe(wire::RespWriter& out, const commands::CommandInfo& command) {
  out.array(10);
  out.bulk(command.name);
  out.integer(command.words);
  const std::vector<std::string_view> flags = flags_of(command);
  out.array(flags.size());
  for (const std::string_view flag : flags) {
    out.simple(flag);
  }
  for (const int position : key_positions_of(command)) {
    out.integer(position);
  }
  out.array(0);  // categories of access control
  out.array(0);  // tips
  out.array(0);  // specifications of keys
  const std::vector<const commands::CommandInfo*> subcommands = subcommands_of(command.name);
  out.array(subcommands.size());
  for (const commands::CommandInfo* const subcommand : subcommands) {
    describe(out, *subcommand);
  }
}

void describe_all(commands::Call& call) {
  call.out.array(main_command_count());
  for (const commands::CommandInfo& command : all_commands()) {
    if (!is_subcommand(command)) {
      describe(call.out, command);
    }
  }
}

void command_info(commands::Call& call) {
  if (call.size() == 2) {
    return describe_all(call);
  }
  call.out.array(call.size() - 2);
  for (std::size_t i = 2; i < call.size(); ++i) {
    const commands::CommandInfo* const command = command_named(call[i]);
    if (command == nullptr) {
      call.out.null();
    } else if (call.items.budget().answer(call.out.out().size())) {
      describe(call.out, *command);
    }
  }
}

void command_count(commands::Call& call) {
  call.out.integer(static_cast<std::int64_t>(main_command_count()));
}

/// COMMAND LIST [FILTERBY PATTERN pattern | FILTERBY MODULE name]
void command_list(commands::Call& call) {
  const bool has_filter = call.size() == 5 && call.is(2, "filterby");
  if (has_filter && call.is(3, "aclcat")) {
    return call.out.error("ERR commands have no categories: there are no access control lists");
  }
  if (call.size() > 2 && !(has_filter && (call.is(3, "pattern") || call.is(3, "module")))) {
    return call.out.error(commands::syntax_error);
  }
  const std::string pattern = has_filter ? commands::in_small_letters(call[4]) : "*";
  std::vector<std::string_view> names;
  if (!has_filter || !call.is(3, "module")) {
    for (const commands::CommandInfo& command : all_commands()) {
      if (commands::matches_glob(pattern, command.name, call.items.budget())) {
        names.push_back(command.name);
      }
    }
  }
  call.out.array(names.size());
  for (const std::string_view name : names) {
    call.out.bulk(name);
  }
}

/// The command has keys, and takes so many words.
std::vector<ByteView> keys_among(const std::vector<ByteView>& words,
                                 const commands::CommandInfo& command) {
  if (command.keys == commands::Keys::counted) {
    const std::size_t count = wire::integer_of<std::size_t>(words[2]).value_or(0);
    const auto first = words.begin() + 3;
    return {first, first + static_cast<std::ptrdiff_t>(count <= words.size() - 3 ? count : 0)};
  }
  const auto [first, last, step] = key_positions_of(command);
  const std::size_t end = last < 0 ? words.size() : static_cast<std::size_t>(last) + 1;
  std::vector<ByteView> keys;
  for (auto i = static_cast<std::size_t>(first); i < end; i += static_cast<std::size_t>(step)) {
    keys.push_back(words[i]);
  }
  return keys;
}

void command_getkeys(commands::Call& call) {
  const std::vector<ByteView> words{call.words.begin() + 2, call.words.end()};
  const commands::CommandInfo* const command = command_of(words);
  if (command == nullptr) {
    return call.out.error("ERR Invalid command specified");
  }
  if (command->keys == commands::Keys::none || command->keys == commands::Keys::every) {
    return call.out.error("ERR The command has no key arguments");
  }
  if (!commands::takes(*command, words.size())) {
    return call.out.error("ERR Invalid number of arguments specified for command");
  }
  const std::vector<ByteView> keys = keys_among(words, *command);
  call.out.array(keys.size());
  for (const ByteView key : keys) {
    call.answer(key);
  }
}

}  // namespace

void help(commands::Call& call) {
  const PlainLocale locale;
  const std::vector<const commands::CommandInfo*> subcommands =
      subcommands_of(commands::in_small_letters(call[0]));
  call.out.array(subcommands.size());
  for (const commands::CommandInfo* const subcommand : subcommands) {
    std::string line;
    for (const char letter : subcommand->name) {
      line += letter == '|' ? ' ' : static_cast<char>(std::toupper(letter));
    }
    call.out.simple(line);
  }
}

std::vector<commands::CommandInfo> table_commands() {
  using enum commands::Access;
  return {
      {"command", -1, describe_all, server},
      {"command|count", 2, command_count, server},
      {"command|docs", -2, command_docs, server},
      {"command|help", 2, help, server},
      {"command|info", -2, command_info, server},
      {"command|list", -2, command_list, server},
      {"command|getkeys", -4, command_getkeys, server},
  };
}

}  // namespace kv::dialects
