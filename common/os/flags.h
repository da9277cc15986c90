// The command line. A program declares its flags with defaults and help texts. This class parses
// them, and handles --help, --version and errors.
//
//   host::Flags flags{"tcp_client", "Talks the line protocol over TCP."};
//   std::string server;
//   Duration timeout = std::chrono::seconds{2};
//   flags.add_positional("HOST", server, "the server's name or address");
//   flags.add("--timeout", timeout, "how long to wait for each answer");
//   if (const auto exit_code = flags.parse(argc, argv)) {
//     return *exit_code;
//   }
//
// A target's value at its declaration is the default, and --help shows it. Targets must outlive
// parse(). A repeated list is joined. Of a repeated single value, the last one counts.
// `--flag value` and `--flag=value` are the same. An empty value is an error, since it mostly comes
// from an unset shell variable. So is a value that looks like a flag; write `--flag=--other` if you
// mean it.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/core/ids.h"
#include "common/core/level.h"
#include "common/core/result.h"
#include "common/core/time.h"
#include "common/os/sockets/address.h"

namespace kv::host {

/// A number of bytes: `4096`, `64KiB`, `16MiB`, `2GiB`.
struct ByteCount {
  std::uint64_t value = 0;
  bool operator==(const ByteCount&) const = default;
};

/// A role that crashes and restarts at random. Both times are means of exponential distributions.
struct RoleFailure {
  std::string role;  // one of role_names
  Duration up{};
  Duration down{};
  bool operator==(const RoleFailure&) const = default;
};

/// What --fail accepts before the `=`.
inline constexpr std::string_view role_names[] = {
    "acceptor", "proposer", "learner", "coordinator", "participant", "raft", "all"};

struct Peer {
  NodeId node;
  Endpoint rpc;
  bool operator==(const Peer&) const = default;
};

struct Range {
  std::uint64_t least = 0;
  std::uint64_t most = UINT64_MAX;
};

// Parsers for single values.
Result<Duration> read_duration(std::string_view text);  // 250us, 500ms, 2s, 1m, 1h
Result<ByteCount> read_bytes(std::string_view text);
Result<std::uint64_t> read_number(std::string_view text, Range range);
Result<std::vector<RoleFailure>> read_role_failures(std::string_view text);
Result<std::vector<Peer>> read_peers(std::string_view text);
Result<std::vector<Endpoint>> read_endpoints(std::string_view text);

/// Sets `target` to a parser's value, which must fit. After an error, `target` is unchanged.
template <typename Target, typename T>
Result<> assign(Target& target, Result<T> read) {
  if (!read) {
    return read.error();
  }
  target = static_cast<Target>(std::move(*read));
  return {};
}

/// Returns a Flags::Reader that assigns the value of the parser `read` to `target`.
template <typename Target, typename T>
auto reader_of(Target& target, Result<T> (*read)(std::string_view)) {
  return [&target, read](std::string_view text) { return assign(target, read(text)); };
}

class Flags {
 public:
  /// Parses a value into its target.
  using Reader = std::function<Result<>(std::string_view text)>;

  Flags(std::string program, std::string purpose);
  Flags(const Flags&) = delete;
  Flags& operator=(const Flags&) = delete;
  ~Flags();

  void add(const std::string& name, std::string& target, const std::string& help,
           const std::string& shape = "TEXT");
  void add(const std::string& name, Endpoint& target, const std::string& help);
  void add(const std::string& name, Duration& target, const std::string& help);
  void add(const std::string& name, ByteCount& target, const std::string& help);
  void add(const std::string& name, Level& target, const std::string& help);
  void add(const std::string& name, std::uint64_t& target, Range range, const std::string& help);
  void add(const std::string& name, std::uint32_t& target, Range range, const std::string& help);
  void add(const std::string& name, std::optional<std::uint64_t>& target, const std::string& help);
  void add(const std::string& name, std::vector<RoleFailure>& target, const std::string& help);
  void add(const std::string& name, std::vector<Peer>& target, const std::string& help);

  /// A flag without a value. The target becomes true if the flag is there.
  void add_switch(const std::string& name, bool& target, const std::string& help);

  /// One of `words`. The target holds the default, which must be one of them.
  void add_choice(const std::string& name, std::string& target, std::vector<std::string> words,
                  const std::string& help);

  /// For all other types. `initial` is the default as --help shows it.
  void add_value(const std::string& name, const std::string& shape, const std::string& initial,
                 const Reader& reader, const std::string& help);

  /// For a list with commas. The reader gets all occurrences of the flag, joined by commas.
  void add_list(const std::string& name, const std::string& shape, const std::string& initial,
                const Reader& reader, const std::string& help);

  /// A second occurrence of this declared flag is an error.
  void allow_once(const std::string& name);
  /// Any other flag or argument beside this declared flag is an error, which ends with `why`.
  void allow_alone(const std::string& name, const std::string& why);

  /// --help lists the flags that are declared from now on under this heading. A heading may come
  /// again. Headings stand in the order of their first use.
  void topic(const std::string& heading);
  /// --help lists these declared flags before all topics. It adds to earlier calls.
  void show_first(const std::vector<std::string>& names);

  /// For a flag that came with a shared group: --help omits it, and its use is this error.
  void refuse(const std::string& name, const std::string& why);

  // Required arguments without a name, in this order.
  void add_positional(const std::string& shape, std::string& target, const std::string& help);
  void add_positional(const std::string& shape, Endpoint& target, const std::string& help);
  void add_positional(const std::string& shape, std::vector<Endpoint>& target,
                      const std::string& help);

  /// An argument without a name that may be left out, after the required ones.
  void add_optional(const std::string& shape, const Reader& reader, const std::string& help);

  /// Any number of further arguments, after all others.
  void add_rest(const std::string& shape, std::vector<std::string>& target,
                const std::string& help);

  /// If an argument is one too many, the error goes on with the sentence that `advice` returns for
  /// that argument. It may return the empty string.
  void advise_on_surplus(std::function<std::string(std::string_view argument)> advice);

  /// Adds a step that runs after all flags are parsed, in the order of declaration. It can set
  /// defaults that depend on other flags, and refuse combinations by returning an Error.
  void finally(std::function<Result<>()> step);
  /// For such a step: whether the command line has this declared flag.
  bool was_given(const std::string& name) const;

  /// Nothing if the program should continue. Otherwise its exit status: 0 after --help and
  /// --version (1 if the text could not be written), 2 after an error, which is one line on
  /// standard error. A terminal gets both wrapped to its width.
  std::optional<int> parse(int argc, const char* const* argv);

  /// The same, but it writes to `output` and `error`. `arguments` has no program name.
  std::optional<int> parse(std::vector<std::string> arguments, std::string& output,
                           std::string& error);

  static constexpr int exit_wrong_flag = 2;
  static constexpr int exit_output_lost = 1;  // of --help or --version

 private:
  struct Parser;  // CLI11, compiled once
  std::unique_ptr<Parser> parser_;
};

}  // namespace kv::host
