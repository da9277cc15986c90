// Declares each verb once. Parsers, printers, counters, help texts, logs and RPC read this table.
//
// A verb's effect is in run_verb() of store/commands/execute.cc. "Add a command" in
// docs/ARCHITECTURE.md has the steps for a new one.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <string_view>
#include <utility>

namespace kv {

/// Journals and wires store these numbers, so a new verb goes at the end.
enum class Verb : std::uint8_t {
  get,
  put,
  erase,
  compare_and_set,
  batch,
  ping,
  scan,
  // Erases those keys of `writes` that have expired. If it has a `key`, it then reads that key with
  // the verb whose name is in `expected`, or else with get.
  expire,
  view,    // `value` is a program that only reads: see program.h
  update,  // any program
  backup,  // a read that no client's dialect has: see backup/backup_source.h
  // `value` has several commands. Only a replica's host makes them: see kv/command_group.h
  read_group,
  write_group,
};

/// One row of the table.
struct VerbSpec {
  enum class Access : std::uint8_t { reads, writes };
  /// The fields of a Command that the verb uses.
  enum class Arguments : std::uint8_t {
    key,
    key_value,
    key_old_new,  // `key`, `expected` and `value`
    none,
    guards_and_writes,
    encoded,  // a format of its own: see Verb
  };
  /// What the store can answer, apart from failures.
  enum class Answer : std::uint8_t {
    ok = 1,          // 0 means that the row has left it out
    ok_if_found,     // OK or NOT_FOUND
    ok_if_equal,     // OK, NOT_FOUND or CONFLICT
    value_if_found,  // VALUE or NOT_FOUND
    encoded_value,   // a format of its own, which no line carries
  };
  struct Method {
    std::uint16_t id = 0;  // 0: clients can't ask for the verb
    std::string_view name{};
  };
  struct Line {
    std::string_view word{};   // empty: the verb has no request line
    std::string_view help{};   // what the clients' HELP says behind the arguments
    std::string_view usage{};  // the error for wrong arguments. It ends with ": " and the form

    /// "PUT key value"
    constexpr std::string_view form() const { return usage.substr(usage.rfind(':') + 2); }
  };

  std::string_view name;  // in logs and metrics
  Access access;
  Arguments arguments;
  Answer answer;
  Method method{};  // of RPC
  Line line{};
  Verb verb{};  // verb_table fills it in
};

// The rows stand in a switch, so that a verb without a row does not compile.
#pragma GCC diagnostic push
#pragma GCC diagnostic error "-Wswitch"
constexpr VerbSpec declaration_of(Verb verb) {
  using enum VerbSpec::Access;
  using enum VerbSpec::Arguments;
  using enum VerbSpec::Answer;
  // clang-format off
  switch (verb) {
    case Verb::get: return {"get", reads, key, value_if_found, {16, "kv.get"},
        {"GET", "shows the value", "GET takes a key and nothing else: GET key"}};
    case Verb::put: return {"put", writes, key_value, ok, {17, "kv.put"},
        {"PUT", "stores the value; it may have blanks",
         "PUT takes a key and a value: PUT key value"}};
    case Verb::erase: return {"delete", writes, key, ok_if_found, {18, "kv.delete"},
        {"DELETE", "removes the key; also DEL", "DELETE takes a key and nothing else: DELETE key"}};
    case Verb::compare_and_set: return {"cas", writes, key_old_new, ok_if_equal, {19, "kv.cas"},
        {"CAS", "stores new if the key holds old",
         "CAS takes exactly three words: CAS key old new"}};
    case Verb::batch: return {"batch", writes, guards_and_writes, ok_if_equal, {20, "kv.batch"}};
    case Verb::ping: return {"ping", reads, none, ok, {1, "server.health"},
        {"PING", "asks whether the server answers", "PING takes nothing: PING"}};
    case Verb::scan: return {"scan", reads, encoded, encoded_value, {21, "kv.scan"}};
    case Verb::expire: return {"expire", writes, encoded, encoded_value};
    case Verb::view: return {"view", reads, encoded, encoded_value};
    case Verb::update: return {"update", writes, encoded, encoded_value};
    case Verb::backup: return {"backup", reads, encoded, encoded_value};
    case Verb::read_group: return {"read_group", reads, encoded, encoded_value};
    case Verb::write_group: return {"write_group", writes, encoded, encoded_value};
  }
  // clang-format on
  return {};
}
#pragma GCC diagnostic pop

inline constexpr Verb last_verb = [] {
  std::uint8_t number = UINT8_MAX;
  while (declaration_of(Verb{number}).name.empty()) {
    --number;
  }
  return Verb{number};
}();

constexpr Verb last_of(Verb) {
  return last_verb;
}

/// The rows, in the order of the enum.
inline constexpr auto verb_table = [] {
  std::array<VerbSpec, static_cast<std::size_t>(last_of(Verb{})) + 1> table{};
  for (std::size_t number = 0; number < table.size(); ++number) {
    table[number] = declaration_of(static_cast<Verb>(number));
    table[number].verb = static_cast<Verb>(number);
  }
  return table;
}();

/// `verb` must be at most last_of(). Decoders check that.
constexpr const VerbSpec& spec_of(Verb verb) {
  return verb_table[std::to_underlying(verb)];
}

constexpr std::string_view name_of(Verb verb) {
  return spec_of(verb).name;
}

constexpr bool changes_something(Verb verb) {
  return spec_of(verb).access == VerbSpec::Access::writes;
}

/// True if the verb touches Command::key, and no other key.
constexpr bool has_one_key(Verb verb) {
  return spec_of(verb).arguments <= VerbSpec::Arguments::key_old_new;
}

constexpr bool reads_one_key(Verb verb) {
  return has_one_key(verb) && !changes_something(verb);
}

constexpr bool takes_value(Verb verb) {
  return has_one_key(verb) && spec_of(verb).arguments != VerbSpec::Arguments::key;
}

constexpr bool answers_with_value(Verb verb) {
  return spec_of(verb).answer == VerbSpec::Answer::value_if_found;
}

/// Calls `visit(name, bytes)` for the key and the values of a Command, in the order of its line.
void for_each_argument(const auto& command, auto visit) {
  if (has_one_key(command.verb)) {
    visit("key", command.key);
  }
  if (spec_of(command.verb).arguments == VerbSpec::Arguments::key_old_new) {
    visit("old", command.expected);
  }
  if (takes_value(command.verb)) {
    visit("value", command.value);
  }
}

// clang-format off
static_assert(std::ranges::all_of(verb_table, [](const VerbSpec& spec) {
  const VerbSpec::Line& line = spec.line;
  const auto capital = [](char letter) { return letter - 'a' + 'A'; };
  const bool has_line = std::ranges::equal(line.word, spec.name, {}, {}, capital) &&
      !line.help.empty() && line.usage.contains(": ") && line.form().starts_with(line.word);
  return has_one_key(spec.verb) || spec.verb == Verb::ping ? has_line : line.word.empty();
}), "a verb of one key needs a line: its name in capitals, a help text and a usage");

// RPC's access log takes the verb from the method's name. The IDs below 16 are RPC's own.
static_assert(std::ranges::all_of(verb_table, [](const VerbSpec& spec) {
  const auto [id, name] = spec.method;
  const auto has_id = [&spec](const VerbSpec& other) { return other.method.id == spec.method.id; };
  return !has_one_key(spec.verb) || (name.starts_with("kv.") && name.substr(3) == spec.name &&
                                     id >= 16 && std::ranges::count_if(verb_table, has_id) == 1);
}), "a verb of one key needs a method: a free ID from 16 on, and the name kv.NAME");

// A session keeps no value for the retry of a write, and Verb::expire uses a read's `expected`.
static_assert(std::ranges::all_of(verb_table, [](const VerbSpec& spec) {
  return reads_one_key(spec.verb)
      ? answers_with_value(spec.verb) && spec.arguments != VerbSpec::Arguments::key_old_new
      : !answers_with_value(spec.verb) && spec.answer != VerbSpec::Answer{};
}), "a read of one key takes at most one value and answers with one; others need another answer");
// clang-format on

}  // namespace kv
