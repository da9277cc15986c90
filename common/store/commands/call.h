// Redis's commands about keys, each a function over a Workspace, and the table that declares
// them.
//
// The table says how many words a command has, which options it takes, where its keys are and
// whether it writes. Any other request is refused before a function sees it. A command writes its
// answer. If that is an error, it changes nothing in the transaction.
//
// Every replica runs these functions, also when it replays its journal. So what a command writes
// must depend only on its words and its transaction, and may change only with a new feature level
// (feature_level.h). The commands of the connection and scripts are in common/dialects.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "common/core/bytes.h"
#include "common/store/commands/workspace.h"
#include "common/wire/text/resp_writer.h"

namespace kv::commands {

/// An option that a command takes.
struct Option {
  std::string_view name;  // in lower case
  bool has_value = false;
};

/// The options that a request has. Of a repeated one the last counts.
class GivenOptions {
 public:
  static constexpr std::size_t declared_max = 8;

  /// Reads the words from `first` on. Returns the index of the first one that is not `declared`
  /// or lacks its value, or else the number of words.
  std::size_t read(const std::vector<ByteView>& words, std::size_t first,
                   std::span<const Option> declared);

  /// The value of the option; empty if it takes none. `name` must be a declared one.
  std::optional<ByteView> operator[](std::string_view name) const;
  bool has(std::string_view name) const { return has_any_ && (*this)[name].has_value(); }

 private:
  std::span<const Option> declared_;
  bool has_any_ = false;
  std::array<const ByteView*, declared_max> given_{};  // the value, or else the name
};

struct Call {
  const std::vector<ByteView>& words;  // the command's name first
  Workspace& items;
  wire::RespWriter& out;
  GivenOptions options{};  // set by run()

  std::size_t size() const { return words.size(); }
  ByteView operator[](std::size_t number) const { return words[number]; }
  /// Whether that word is `name`, in any letter case.
  bool is(std::size_t number, std::string_view name) const;
  std::optional<std::int64_t> integer(std::size_t number) const;
  /// Answers with the value or with null, within the request's budget.
  [[gnu::always_inline]] void answer(const std::optional<ByteView>& value) {
    value ? answer_string(*value) : answer_null();
  }
  void answer_string(ByteView value);
  void answer_null();
  /// From level 2 on, refuses the request if it can't afford `work` and then so many answers with
  /// so many bytes in all.
  void foresee_answers(std::uint64_t work, std::uint64_t count, std::uint64_t bytes);
};

// From level 2 on; see Budget::spend().
inline constexpr std::size_t work_of_an_answer = 4;
inline constexpr std::size_t work_of_a_score = 32;
/// A store's answer is copied several times on its way to the client.
inline constexpr std::size_t work_of_an_answer_byte = 1;

inline constexpr const char* syntax_error = "ERR syntax error";
inline constexpr const char* wrong_type_error =
    "WRONGTYPE Operation against a key holding the wrong kind of value";
inline constexpr const char* integer_error = "ERR value is not an integer or out of range";

enum class Access : std::uint8_t {
  reads,       // keys
  writes,      // keys, and may read them; not in read-only scripts
  server,      // touches no key
  connection,  // the same, and scripts can't call it
  script,      // does what its script does; scripts can't call it
};

/// Which words of a command are keys.
enum class Keys : std::uint8_t {
  none,
  one,       // the first, of any kind
  a_string,  // the first; it holds a string, or nothing
  a_hash,
  a_set,
  a_sorted_set,
  two,
  all,
  pairs,    // every second word
  every,    // it is about all keys of a database
  counted,  // as many as the third word says
};

struct CommandInfo {
  std::string_view name;  // in lower case; "client|id" is a subcommand of "client"
  int words;              // with its name; negative: at least so many
  void (*run)(Call&);     // null: it has only subcommands
  Access access;
  Keys keys = Keys::none;
  std::span<const Option> options;     // if any: all words after the necessary ones
  bool names_unknown_options = false;  // in its error, as Redis does for a few commands
  Notice notice = Notice::none;        // set by the table
};

/// Finds commands by their names, in any letter case.
class CommandTable {
 public:
  static constexpr std::size_t name_bytes_max = 32;

  explicit CommandTable(const std::vector<std::vector<CommandInfo>>& topics);
  CommandTable(const CommandTable&) = delete;
  CommandTable& operator=(const CommandTable&) = delete;

  /// Null if there is none.
  const CommandInfo* find(ByteView name) const;
  /// Sorted by name.
  const std::vector<CommandInfo>& all() const { return all_; }

 private:
  struct Slot {
    std::uint64_t ending = 0;  // the last eight letters of the name
    const CommandInfo* command = nullptr;
  };
  static constexpr unsigned slot_bits = 10;

  std::vector<CommandInfo> all_;
  std::vector<Slot> by_name_;  // a hash table with linear probing
};

/// The commands that a store executes.
const CommandTable& builtin_commands();

// By topic.
std::vector<CommandInfo> string_commands();
std::vector<CommandInfo> number_commands();
std::vector<CommandInfo> hash_commands();
std::vector<CommandInfo> set_commands();
std::vector<CommandInfo> sorted_set_commands();
std::vector<CommandInfo> range_commands();
std::vector<CommandInfo> key_commands();

/// Whether it can be called with so many words.
bool takes(const CommandInfo& command, std::size_t words);
/// Runs the command, or answers with the error.
void run(const CommandInfo& command, Call& call);
/// The first word that is a key, the last one (-1: the last of all), and the step between them.
std::array<int, 3> key_positions(Keys keys);

std::string wrong_count_error(std::string_view command);
/// In lower case, as in CommandInfo.
std::string in_small_letters(ByteView name);
/// How much of a client's word an error shows.
inline constexpr std::size_t shown_bytes_max = 128;

/// The options of FLUSHDB and SCRIPT FLUSH. They tell Redis when to free memory, and change no
/// answer.
inline constexpr std::array<Option, 2> flush_options{{{"async"}, {"sync"}}};

/// The end of an item that is given as EX, PX, EXAT or PXAT; nothing if it is out of range.
enum class TimeUnit : std::uint8_t { seconds, milliseconds };
std::optional<std::uint64_t> end_of(std::int64_t number, TimeUnit unit, std::uint64_t from_ms);

/// `old` + `amount`. Nothing: it has answered with an error, which is `why` if `old` is no number.
std::optional<Bytes> sum_of_integers(Call& call, ByteView old, std::int64_t amount,
                                     std::string_view why);

/// The count of SPOP or ZPOPMIN; 1 without one. Nothing: it has answered with an error.
std::optional<std::uint64_t> read_pop_count(Call& call);

/// Of HSCAN, SSCAN and ZSCAN.
inline constexpr std::array<Option, 2> content_scan_options{{{"match", true}, {"count", true}}};

/// What these and SCAN have in common.
struct ScanRequest {
  std::uint64_t cursor = 0;
  std::uint64_t count = 0;
  ByteView pattern;
};
/// Nothing: it has answered with an error.
std::optional<ScanRequest> read_scan_request(Call& call, ByteView cursor_text);
/// So many words must follow.
void begin_scan_answer(Call& call, std::uint64_t next_cursor, std::size_t words);

}  // namespace kv::commands
