// Redis's commands, each a function over a Transaction, and the table that declares them.
//
// The table says how many words a command has, which options and subcommands it takes, where its
// keys are and whether it writes. Any other request is refused before a function sees it.
//
// A command writes its answer. If that is an error, it changes nothing in the transaction. It may
// run again if other clients changed what it has read, so it keeps state only in its Client.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/commands/client_list.h"
#include "common/commands/script.h"
#include "common/commands/transaction.h"
#include "common/core/bytes.h"
#include "common/wire/resp.h"

namespace kv::commands {

/// The version whose commands and answers these are. Libraries choose their requests by it.
inline constexpr std::string_view redis_version = "7.0.15";
inline constexpr int redis_version_number = 0x07'00'0f;

/// What all conversations of a server share. Outlives them.
struct Server {
  std::string password;                                              // empty: no client needs one
  std::string version;                                               // of Quintet
  std::function<std::string()> info = [] { return std::string{}; };  // lines of INFO
  std::function<void()> reset_info = [] {};                          // its totals begin at 0
  ScriptCache* scripts = nullptr;
  mutable ClientList clients;
};

/// The client of a conversation.
struct Client {
  std::uint64_t id = 0;
  std::string address;
  int version = 2;  // of the protocol
  std::string name;
  bool trusted = false;       // it gave the password, or there is none
  bool leaves = false;        // it said QUIT
  std::uint64_t request = 0;  // rises with each
  std::string library;        // of CLIENT SETINFO
  std::string library_version;
  ScriptChanges scripts;   // of this request
  bool is_listed = false;  // Server::clients has its current line()

  /// As in CLIENT INFO and CLIENT LIST.
  std::string line() const;
};

/// The progress of a request that needs several steps, because it is too long for one batch.
struct Steps {
  std::uint64_t from = 0;  // what was done by the steps before
  std::int64_t counted = 0;
  bool more = false;  // another step follows, which begins with:
  std::uint64_t next_from = 0;
  std::int64_t next_counted = 0;

  /// Begins the next step. False: that was the last one.
  bool advance() {
    const bool another = more;
    *this = another ? Steps{.from = next_from, .counted = next_counted} : Steps{};
    return another;
  }
};

/// An option that a command takes.
struct Option {
  std::string_view name;  // in lower case
  bool has_value = false;
};

/// The options that a request has. Of a repeated one the last counts.
class GivenOptions {
 public:
  static constexpr std::size_t declared_max = 8;

  /// Reads the words from `first` on. Returns the place of the first one that is not `declared`
  /// or lacks its value, or else the number of words.
  std::size_t read(const std::vector<ByteView>& words, std::size_t first,
                   std::span<const Option> declared);

  /// The value of the option; empty if it takes none. `name` must be a declared one.
  std::optional<ByteView> operator[](std::string_view name) const;
  bool has(std::string_view name) const { return (*this)[name].has_value(); }

 private:
  std::span<const Option> declared_;
  std::array<const ByteView*, declared_max> given_{};  // the value, or else the name
};

struct Call {
  const std::vector<ByteView>& words;  // the command's name first
  Transaction& items;
  wire::RespWriter& out;
  Client& client;
  const Server& server;
  Steps* steps = nullptr;  // null: the command is one of several that happen together
  GivenOptions options;    // set by call()

  std::size_t size() const { return words.size(); }
  ByteView operator[](std::size_t number) const { return words[number]; }
  /// Whether that word is `name`, in any letter case.
  bool is(std::size_t number, std::string_view name) const;
  std::optional<std::int64_t> integer(std::size_t number) const;
  /// Answers with the value or with null, within the request's budget.
  void answer(std::optional<ByteView> value);
  /// Another one at each call, but the same sequence in each run of a request.
  std::uint64_t random();
};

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
  two,
  all,
  pairs,    // every second word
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
};

/// The commands and subcommands, sorted by name.
const std::vector<CommandInfo>& all_commands();
/// Null if there is none. `name` can be in any letter case.
const CommandInfo* command_named(ByteView name);
/// The command or subcommand that these words begin with; null if there is none.
const CommandInfo* command_of(const std::vector<ByteView>& words);
std::vector<const CommandInfo*> subcommands_of(std::string_view name);
/// Whether it can be called with so many words.
bool takes(const CommandInfo& command, std::size_t words);
/// Finds the command and runs it, or answers with the error.
void call(Call& call);

std::string wrong_count_error(std::string_view command);
/// In lower case, as in CommandInfo.
std::string in_small_letters(ByteView name);

/// Whether a browser sent this: a web page can make it connect to this port.
bool is_http(const std::vector<ByteView>& words);

// By topic.
std::vector<CommandInfo> string_commands();
std::vector<CommandInfo> number_commands();
std::vector<CommandInfo> hash_commands();
std::vector<CommandInfo> key_commands();
std::vector<CommandInfo> server_commands();
std::vector<CommandInfo> table_commands();
std::vector<CommandInfo> script_commands();

/// HELP of a command that has subcommands: lists them.
void help(Call& call);

/// The options of FLUSHDB and SCRIPT FLUSH. They tell Redis when to free memory, and change no
/// answer.
inline constexpr std::array<Option, 2> flush_options{{{"async"}, {"sync"}}};

/// The end of an item that is given as EX, PX, EXAT or PXAT; nothing if it is out of range.
enum class TimeUnit : std::uint8_t { seconds, milliseconds };
std::optional<std::uint64_t> end_of(std::int64_t number, TimeUnit unit, std::uint64_t from_ms);

/// A number as INCRBYFLOAT reads it. It can be infinite.
std::optional<long double> decimal_of(ByteView text);

/// `old` + `amount`, in the form that INCRBY and INCRBYFLOAT write. Nothing: it has answered with
/// an error, which is `why` if `old` is not a number.
std::optional<Bytes> sum_of_integers(Call& call, ByteView old, std::int64_t amount,
                                     std::string_view why);
std::optional<Bytes> sum_of_decimals(Call& call, ByteView old, ByteView amount,
                                     std::string_view why);

/// What SCAN and HSCAN have in common.
struct ScanRequest {
  std::uint64_t cursor = 0;
  std::uint64_t count = 0;
  ByteView pattern;
};
/// Nothing: it has answered with an error.
std::optional<ScanRequest> read_scan_request(Call& call, ByteView cursor_text);

}  // namespace kv::commands
