#include "common/commands/command_table.h"

#include <algorithm>
#include <limits>
#include <unordered_map>

#include "common/core/check.h"
#include "common/core/hash.h"
#include "common/wire/number_text.h"

namespace kv::commands {
namespace {

char small(char byte) {
  return byte >= 'A' && byte <= 'Z' ? static_cast<char>(byte | 0x20) : byte;
}

bool is_word(ByteView word, std::string_view name) {
  return std::ranges::equal(word, name, {}, small);
}

constexpr std::size_t name_bytes_max = 24;
constexpr std::size_t shown_bytes_max = 128;

using Table = std::unordered_map<std::string_view, const CommandInfo*>;

const Table& table() {
  static const Table table = [] {
    Table made;
    for (const CommandInfo& command : all_commands()) {
      check(command.name.size() <= name_bytes_max);
      check(command.options.size() <= GivenOptions::declared_max);
      made.emplace(command.name, &command);
    }
    return made;
  }();
  return table;
}

/// Only COMMAND runs both alone and with a subcommand.
bool has_subcommands(const CommandInfo& command) {
  return command.run == nullptr || command.name == "command";
}

void refuse_unknown(const Call& call) {
  if (const CommandInfo* const command = command_named(call[0]);
      command != nullptr && has_subcommands(*command)) {
    std::string name{command->name};
    std::ranges::transform(name, name.begin(), [](char letter) { return letter & ~0x20; });
    return call.out.error("ERR unknown subcommand '" +
                          std::string{call[1].substr(0, shown_bytes_max)} + "'. Try " + name +
                          " HELP.");
  }
  std::string arguments;
  for (std::size_t i = 1; i < call.size() && arguments.size() < shown_bytes_max; ++i) {
    const ByteView shown =
        call[i].substr(0, std::min(shown_bytes_max - arguments.size(), call[i].find('\0')));
    arguments.append("'").append(shown).append("' ");
  }
  call.out.error("ERR unknown command '" + std::string{call[0].substr(0, shown_bytes_max)} +
                 "', with args beginning with: " + arguments);
}

/// False: it has answered with an error.
bool read_options(const CommandInfo& command, Call& call) {
  if (command.options.empty()) {
    return true;
  }
  const auto first = static_cast<std::size_t>(-command.words);
  const std::size_t end = call.options.read(call.words, first, command.options);
  if (end < call.size()) {
    call.out.error(command.names_unknown_options
                       ? "ERR Unsupported option " +
                             std::string{call[end].substr(0, shown_bytes_max)}
                       : syntax_error);
  }
  return end == call.size();
}

/// Whether the first key holds the right kind of value, or nothing.
bool finds_its_kind(const CommandInfo& command, const Call& call) {
  if (command.keys != Keys::a_string && command.keys != Keys::a_hash) {
    return true;
  }
  const std::optional<Item> item = call.items.get(call[1]);
  return !item || (item->kind == ItemKind::hash) == (command.keys == Keys::a_hash);
}

}  // namespace

std::size_t GivenOptions::read(const std::vector<ByteView>& words, std::size_t first,
                               std::span<const Option> declared) {
  declared_ = declared;
  for (std::size_t at = first; at < words.size(); ++at) {
    const auto option = std::ranges::find_if(
        declared, [word = words[at]](const Option& each) { return is_word(word, each.name); });
    if (option == declared.end() || (option->has_value && at + 1 == words.size())) {
      return at;
    }
    at += option->has_value ? 1 : 0;
    given_[static_cast<std::size_t>(option - declared.begin())] = &words[at];
  }
  return words.size();
}

std::optional<ByteView> GivenOptions::operator[](std::string_view name) const {
  const auto option = std::ranges::find(declared_, name, &Option::name);
  check(option != declared_.end());
  const ByteView* const given = given_[static_cast<std::size_t>(option - declared_.begin())];
  if (given == nullptr) {
    return std::nullopt;
  }
  return option->has_value ? *given : ByteView{};
}

bool Call::is(std::size_t number, std::string_view name) const {
  return is_word(words[number], name);
}

void Call::answer(std::optional<ByteView> value) {
  if (value && items.budget().answer(out.out().size() + value->size())) {
    out.bulk(*value);
  } else {
    out.null();
  }
}

std::uint64_t Call::random() {
  const std::uint64_t seed = hash_of(client.address, client.id) + items.first_ms();
  return hash_of(std::to_string(items.count_draw()), seed ^ client.request << 44);
}

std::optional<std::int64_t> Call::integer(std::size_t number) const {
  return wire::integer_of(words[number]);
}

std::string in_small_letters(ByteView name) {
  std::string letters{name};
  std::ranges::transform(letters, letters.begin(), small);
  return letters;
}

bool is_http(const std::vector<ByteView>& words) {
  constexpr std::size_t longest = 5;
  const std::string first = words.empty() ? "" : in_small_letters(words[0].substr(0, longest + 1));
  return first == "post" || first == "host:";
}

const std::vector<CommandInfo>& all_commands() {
  static const std::vector<CommandInfo> all = [] {
    std::vector<CommandInfo> made;
    for (const auto& topic : {string_commands(), number_commands(), hash_commands(), key_commands(),
                              server_commands(), table_commands(), script_commands()}) {
      made.insert(made.end(), topic.begin(), topic.end());
    }
    std::ranges::sort(made, {}, &CommandInfo::name);
    return made;
  }();
  return all;
}

const CommandInfo* command_named(ByteView name) {
  char letters[name_bytes_max];
  if (name.size() > name_bytes_max) {
    return nullptr;
  }
  std::ranges::transform(name, letters, small);
  const auto found = table().find(std::string_view{letters, name.size()});
  return found == table().end() ? nullptr : found->second;
}

const CommandInfo* command_of(const std::vector<ByteView>& words) {
  const CommandInfo* const command = command_named(words[0]);
  if (command == nullptr || command->name.find('|') != std::string_view::npos) {
    return nullptr;
  }
  if (words.size() == 1 || !has_subcommands(*command)) {
    return command;
  }
  return command_named(
      std::string{command->name}.append("|").append(words[1].substr(0, name_bytes_max)));
}

std::vector<const CommandInfo*> subcommands_of(std::string_view name) {
  const std::string prefix = std::string{name} + '|';
  std::vector<const CommandInfo*> found;
  for (const CommandInfo& command : all_commands()) {
    if (command.name.starts_with(prefix)) {
      found.push_back(&command);
    }
  }
  return found;
}

std::string wrong_count_error(std::string_view command) {
  return "ERR wrong number of arguments for '" + in_small_letters(command) + "' command";
}

bool takes(const CommandInfo& command, std::size_t words) {
  return command.words < 0 ? words >= static_cast<std::size_t>(-command.words)
                           : words == static_cast<std::size_t>(command.words);
}

void call(Call& call) {
  const CommandInfo* const command = command_of(call.words);
  if (command == nullptr) {
    return refuse_unknown(call);
  }
  if (!takes(*command, call.size())) {
    return call.out.error(wrong_count_error(command->name));
  }
  if (!read_options(*command, call)) {
    return;
  }
  if (!finds_its_kind(*command, call)) {
    return call.out.error(wrong_type_error);
  }
  command->run(call);
}

std::optional<std::uint64_t> end_of(std::int64_t number, TimeUnit unit, std::uint64_t from_ms) {
  constexpr std::int64_t most = std::numeric_limits<std::int64_t>::max();
  const std::int64_t step = unit == TimeUnit::seconds ? 1000 : 1;
  if (number <= 0 || number > (most - static_cast<std::int64_t>(from_ms)) / step) {
    return std::nullopt;
  }
  return from_ms + static_cast<std::uint64_t>(number * step);
}

}  // namespace kv::commands
