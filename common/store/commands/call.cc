#include "common/store/commands/call.h"

#include <algorithm>
#include <limits>

#include "common/core/check.h"
#include "common/core/lasting.h"
#include "common/core/number_text.h"

namespace kv::commands {
namespace {

char small(char byte) {
  return byte >= 'A' && byte <= 'Z' ? static_cast<char>(byte | 0x20) : byte;
}

bool is_word(ByteView word, std::string_view name) {
  return std::ranges::equal(word, name, {}, small);
}

/// The last eight letters, in lower case.
std::uint64_t ending_of(ByteView name) {
  std::uint64_t ending = 0;
  for (const char letter : name) {
    ending = ending << 8 | static_cast<std::uint8_t>(small(letter));
  }
  return ending;
}

std::size_t first_slot_of(std::uint64_t ending, unsigned bits) {
  constexpr std::uint64_t golden_ratio = 0x9e3779b97f4a7c15;
  return static_cast<std::size_t>(ending * golden_ratio >> (64 - bits));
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

std::optional<ItemKind> kind_wanted_by(Keys keys) {
  switch (keys) {
    case Keys::a_string:
      return ItemKind::string;
    case Keys::a_hash:
      return ItemKind::hash;
    case Keys::a_set:
      return ItemKind::set;
    case Keys::a_sorted_set:
      return ItemKind::sorted_set;
    default:
      return std::nullopt;
  }
}

/// Whether the first key holds the right kind of value, or nothing.
bool finds_its_kind(const CommandInfo& command, const Call& call) {
  const std::optional<ItemKind> kind = kind_wanted_by(command.keys);
  if (!kind) {
    return true;
  }
  const std::optional<Item>& item = call.items.pin(call[1]);
  return !item || item->kind == kind;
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
    has_any_ = true;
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

void Call::answer_string(ByteView value) {
  items.budget().spend_from_level_2(work_of_an_answer);
  if (items.budget().answer(out.out().size() + value.size())) {
    out.bulk(value);
  } else {
    out.null();
  }
}

void Call::answer_null() {
  items.budget().spend_from_level_2(work_of_an_answer);
  out.null();
}

void Call::foresee_answers(std::uint64_t work, std::uint64_t count, std::uint64_t bytes) {
  constexpr std::uint64_t frame_bytes = 4;  // at least, beyond those of a stored string
  Budget& budget = items.budget();
  const std::uint64_t all_bytes = bytes + count * frame_bytes;
  if (budget.foresee(work + count * work_of_an_answer + all_bytes * work_of_an_answer_byte, 1) &&
      budget.counts_all_work()) {
    budget.answer(out.out().size() + static_cast<std::size_t>(all_bytes));
  }
}

std::optional<std::int64_t> Call::integer(std::size_t number) const {
  return wire::integer_of(words[number]);
}

std::string in_small_letters(ByteView name) {
  std::string letters{name};
  std::ranges::transform(letters, letters.begin(), small);
  return letters;
}

CommandTable::CommandTable(const std::vector<std::vector<CommandInfo>>& topics)
    : by_name_(std::size_t{1} << slot_bits) {
  for (const std::vector<CommandInfo>& topic : topics) {
    all_.append_range(topic);
  }
  std::ranges::sort(all_, {}, &CommandInfo::name);
  check(all_.size() <= by_name_.size() / 2);
  for (CommandInfo& command : all_) {
    command.notice = notice_of_command(command.name);
    check(command.name.size() <= name_bytes_max);
    check(command.options.size() <= GivenOptions::declared_max);
    std::size_t slot = first_slot_of(ending_of(command.name), slot_bits);
    while (by_name_[slot].command != nullptr) {
      slot = (slot + 1) % (1U << slot_bits);
    }
    by_name_[slot] = {ending_of(command.name), &command};
  }
}

const CommandInfo* CommandTable::find(ByteView name) const {
  if (name.size() > name_bytes_max) {
    return nullptr;
  }
  const std::uint64_t ending = ending_of(name);
  for (std::size_t slot = first_slot_of(ending, slot_bits);;
       slot = (slot + 1) % (1U << slot_bits)) {
    const CommandInfo* const command = by_name_[slot].command;
    if (command == nullptr ||
        (by_name_[slot].ending == ending && command->name.size() == name.size() &&
         (name.size() <= sizeof ending || is_word(name, command->name)))) {
      return command;
    }
  }
}

const CommandTable& builtin_commands() {
  static const Lasting<CommandTable> table{std::vector<std::vector<CommandInfo>>{
      string_commands(), number_commands(), hash_commands(), set_commands(), sorted_set_commands(),
      range_commands(), key_commands()}};
  return *table;
}

std::string wrong_count_error(std::string_view command) {
  return "ERR wrong number of arguments for '" + in_small_letters(command) + "' command";
}

bool takes(const CommandInfo& command, std::size_t words) {
  return command.words < 0 ? words >= static_cast<std::size_t>(-command.words)
                           : words == static_cast<std::size_t>(command.words);
}

void run(const CommandInfo& command, Call& call) {
  constexpr std::size_t work_of_a_command = 32;
  constexpr std::size_t work_of_a_word = 8;
  call.items.budget().spend_from_level_2(work_of_a_command + work_of_a_word * call.size());
  if (!takes(command, call.size())) {
    return call.out.error(wrong_count_error(command.name));
  }
  if (!read_options(command, call)) {
    return;
  }
  if (command.keys == Keys::all) {
    call.items.prefetch(std::span{call.words}.subspan(1));
  }
  if (finds_its_kind(command, call)) {
    call.items.notify_as(command.notice);
    command.run(call);
  } else {
    call.out.error(wrong_type_error);
  }
  call.items.unpin();
}

std::array<int, 3> key_positions(Keys keys) {
  switch (keys) {
    case Keys::one:
    case Keys::a_string:
    case Keys::a_hash:
    case Keys::a_set:
    case Keys::a_sorted_set:
      return {1, 1, 1};
    case Keys::two:
      return {1, 2, 1};
    case Keys::all:
      return {1, -1, 1};
    case Keys::pairs:
      return {1, -1, 2};
    case Keys::none:
    case Keys::every:
    case Keys::counted:
      break;
  }
  return {0, 0, 0};
}

std::optional<std::uint64_t> read_pop_count(Call& call) {
  const std::int64_t count = call.size() == 2 ? 1 : call.integer(2).value_or(-1);
  if (call.size() > 3 || count < 0) {
    call.out.error(call.size() > 3 ? syntax_error : "ERR value is out of range, must be positive");
    return std::nullopt;
  }
  return static_cast<std::uint64_t>(count);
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
