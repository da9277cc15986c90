#include "common/os/flags.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <charconv>
#include <cstdio>
#include <span>
#include <sstream>
#include <utility>

#include <CLI/CLI.hpp>

#include "common/core/check.h"
#include "common/core/joined.h"
#include "common/core/text/wrapping.h"
#include "common/core/transformed.h"
#include "common/os/process/standard_output.h"
#include "common/os/process/version.h"

namespace kv::host {
namespace {

std::string in_quotes(std::string_view text) {
  return "'" + std::string{text} + "'";
}

struct Unit {
  std::string_view name;
  std::uint64_t factor;
};

constexpr Unit duration_units[] = {
    {"us", 1}, {"ms", 1'000}, {"s", 1'000'000}, {"m", 60'000'000}, {"h", 3'600'000'000}};
constexpr Unit byte_units[] = {{"", 1},
                               {"B", 1},
                               {"KiB", std::uint64_t{1} << 10},
                               {"MiB", std::uint64_t{1} << 20},
                               {"GiB", std::uint64_t{1} << 30}};

// Enough for every deadline, and small enough that sums of a few can't overflow.
constexpr std::uint64_t duration_max_us = std::uint64_t{3'600'000'000} * 24 * 365;

/// Parses a whole number with one of `units`, and returns their product. CLI11's AsNumberWithUnit
/// would read `s` as 1s, `010s` as 8s, and `-1` or an overflowing number as the largest one.
bool read_with_unit(std::string_view text, std::span<const Unit> units, std::uint64_t& product) {
  std::uint64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc{}) {
    return false;
  }
  const std::string_view name{end, static_cast<std::size_t>(text.data() + text.size() - end)};
  const auto unit = std::ranges::find(units, name, &Unit::name);
  return unit != units.end() && !__builtin_mul_overflow(number, unit->factor, &product);
}

std::string with_unit(std::uint64_t value, std::span<const Unit> units) {
  const Unit* best = &units.front();
  for (const Unit& unit : units) {
    if (value % unit.factor == 0 && value >= unit.factor) {
      best = &unit;
    }
  }
  return std::to_string(value / best->factor) + std::string{best->name};
}

/// Calls `read` for each part between commas, without blanks around it, and with the values so far.
template <typename T>
Result<std::vector<T>> read_list(std::string_view text, const auto& read) {
  std::vector<T> values;
  while (true) {
    const auto comma = text.find(',');
    std::string_view part = text.substr(0, comma);
    part.remove_prefix(std::min(part.find_first_not_of(' '), part.size()));
    part = part.substr(0, part.find_last_not_of(' ') + 1);
    Result<T> value =
        part.empty() ? Error{"there is an empty part between commas"} : read(part, values);
    if (!value) {
      return value.error();
    }
    values.push_back(std::move(*value));
    if (comma == std::string_view::npos) {
      return values;
    }
    text.remove_prefix(comma + 1);
  }
}

Result<RoleFailure> read_role_failure(std::string_view text,
                                      const std::vector<RoleFailure>& earlier) {
  if (text == "none") {
    return Error{"'none' can't be combined with other values"};
  }
  const auto equals = text.find('=');
  const auto colon = text.find(':', equals == std::string_view::npos ? 0 : equals);
  if (equals == std::string_view::npos || colon == std::string_view::npos) {
    return Error{in_quotes(text) + " should be ROLE=UP:DOWN, say acceptor=5s:1s, or none"};
  }
  const std::string role{text.substr(0, equals)};
  if (!std::ranges::contains(role_names, role)) {
    return Error{in_quotes(role) + " is not one of this server's roles"};
  }
  const auto up = read_duration(text.substr(equals + 1, colon - equals - 1));
  const auto down = read_duration(text.substr(colon + 1));
  if (!up || !down) {
    return up ? down.error() : up.error();
  }
  if (*up == Duration::zero() || *down == Duration::zero()) {
    return Error{"both mean times in " + in_quotes(text) + " must be more than 0"};
  }
  if (std::ranges::contains(earlier, role, &RoleFailure::role)) {
    return Error{"role " + role + " is there twice"};
  }
  return RoleFailure{role, *up, *down};
}

/// An endpoint to connect to.
Result<Endpoint> read_reachable(std::string_view text) {
  if (text.contains("://")) {
    return Error{in_quotes(text) + " is a URL: give only HOST:PORT"};
  }
  auto endpoint = read_endpoint(text);
  if (endpoint && (endpoint->off || endpoint->port == 0)) {
    return Error{in_quotes(text) +
                 " is not an address to connect to: give HOST:PORT, with a port from 1 to 65535"};
  }
  return endpoint;
}

Result<Peer> read_peer(std::string_view text, const std::vector<Peer>& earlier) {
  const auto equals = text.find('=');
  if (equals == std::string_view::npos) {
    return Error{in_quotes(text) + " should be NODE=HOST:PORT"};
  }
  const auto number = read_number(text.substr(0, equals), {.least = 1, .most = UINT32_MAX});
  const auto rpc = read_reachable(text.substr(equals + 1));
  if (!number || !rpc) {
    return number ? rpc.error() : number.error();
  }
  const NodeId node{static_cast<std::uint32_t>(*number)};
  if (std::ranges::contains(earlier, node, &Peer::node)) {
    return Error{fmt::format("node {} is there twice: give each replica its own number", *number)};
  }
  if (std::ranges::contains(earlier, *rpc, &Peer::rpc)) {
    return Error{"address " + to_text(*rpc) + " is there twice: give each replica its own port"};
  }
  return Peer{node, *rpc};
}

/// CLI11 interprets some values, and which ones depends on its version: `[a,b]` is a list, `{}` an
/// empty list, and `%%` a separator. It leaves a value alone that ends with this mark. So each
/// value has the mark while CLI11 holds it. No word of a command line can contain a NUL.
constexpr char value_mark = '\0';

std::vector<std::string> as_typed(const std::vector<std::string>& marked) {
  return transformed(marked, [](const std::string& word) {
    return word.substr(0, word.size() - (word.ends_with(value_mark) ? 1 : 0));
  });
}

constexpr const char* arguments_group = "Arguments";
constexpr const char* common_group = "Common flags";
constexpr const char* other_group = "Other flags";

/// CLI11's formatter, with our order of the groups, and wrapped: CLI11 2.1 wraps nothing. man.sh
/// and the completion read this layout, so the page must not change with CLI11's version.
struct WrappingFormatter final : CLI::Formatter {
  static constexpr std::size_t columns_min = 60;
  static constexpr std::size_t columns_max = 100;
  static constexpr std::size_t help_column = 32;

  std::string make_help(const CLI::App* app, std::string name, CLI::AppFormatMode) const override {
    std::string usage = "Usage: " + name + " [OPTIONS]";
    std::string sections;
    for (const std::string& group : groups) {
      const auto options =
          app->get_options([&](const CLI::Option* option) { return option->get_group() == group; });
      for (const CLI::Option* const option : options) {
        usage += option->get_positional() ? " " + make_option_usage(option) : "";
      }
      const bool is_alone = group == other_group && app->get_options(is_common).empty();
      sections += options.empty() ? "" : make_group(is_alone ? "Flags" : group, false, options);
    }
    return wrapped_lines(app->get_description() + "\n" + usage, columns, 2) + sections;
  }

  std::string make_option(const CLI::Option* option, bool) const override {
    const std::string head = "  " + option->get_name(false, true) + option->get_option_text();
    const bool fits = head.size() < help_column;
    std::string line = fits ? head : "";
    pad_to(help_column, line);
    return (fits ? "" : head + "\n") +
           wrapped(line, option->get_description(), help_column, columns);
  }

  static bool is_common(const CLI::Option* option) { return option->get_group() == common_group; }

  std::size_t columns = columns_max;
  std::vector<std::string> groups{arguments_group, common_group, other_group};
};

}  // namespace

Result<Duration> read_duration(std::string_view text) {
  std::uint64_t us = 0;
  if (!read_with_unit(text, duration_units, us)) {
    return Error{in_quotes(text) + " is not a duration: write 250us, 500ms, 2s, 1m or 1h"};
  }
  if (us > duration_max_us) {
    return Error{in_quotes(text) + " is out of range, 0 to a year"};
  }
  return Duration{static_cast<Duration::rep>(us)};
}

Result<ByteCount> read_bytes(std::string_view text) {
  if (ByteCount bytes; read_with_unit(text, byte_units, bytes.value)) {
    return bytes;
  }
  return Error{in_quotes(text) + " is not a number of bytes: write 4096, 64KiB, 16MiB or 2GiB"};
}

Result<std::uint64_t> read_number(std::string_view text, Range range) {
  std::uint64_t read = 0;
  const char* end = text.data() + text.size();
  const auto result = std::from_chars(text.data(), end, read);
  if (result.ptr != end || result.ec == std::errc::invalid_argument) {
    return Error{in_quotes(text) + " is not an integer"};
  }
  if (result.ec != std::errc{} || read < range.least || read > range.most) {
    return Error{std::string{text} + " is out of range, " + std::to_string(range.least) + " to " +
                 std::to_string(range.most)};
  }
  return read;
}

Result<std::vector<RoleFailure>> read_role_failures(std::string_view text) {
  return text == "none" ? std::vector<RoleFailure>{}
                        : read_list<RoleFailure>(text, read_role_failure);
}

Result<std::vector<Peer>> read_peers(std::string_view text) {
  return read_list<Peer>(text, read_peer);
}

Result<std::vector<Endpoint>> read_endpoints(std::string_view text) {
  return read_list<Endpoint>(text, [](auto part, const auto&) { return read_reachable(part); });
}

struct Flags::Parser {
  Parser(std::string program, std::string purpose) : app{std::move(purpose), std::move(program)} {
    app.allow_extras();  // see check_extras()
    app.formatter(formatter);
    app.option_defaults()->group(other_group);
    app.set_help_flag("-h,--help", "print this and exit");
    app.set_version_flag("--version", version_line(app.get_name()))
        ->description("print the version and exit");
  }

  /// The reader gets the occurrences that the option's policy keeps, joined by commas.
  CLI::Option* add(const std::string& name, const Reader& reader, const std::string& help) {
    const auto take = [name, reader](const CLI::results_t& occurrences) {
      if (const Result<> read = reader(joined(as_typed(occurrences), ",")); !read) {
        throw CLI::ValidationError(name, read.error().message);
      }
      return true;
    };
    return app.add_option(name, CLI::callback_t{take}, help);
  }

  void add_required(const std::string& shape, const Reader& reader, const std::string& help) {
    add(shape, reader, help)->group(arguments_group)->required();
  }

  /// The declared flag in `--flag` or `--flag=value`, or null.
  const CLI::Option* find(const std::string& argument) const {
    return argument.starts_with('-')
               ? app.get_option_no_throw(argument.substr(0, argument.find('=')))
               : nullptr;
  }

  /// Appends value_mark to each flag's value and to each argument without a name. It refuses a
  /// missing value (`--log $UNSET --legacy`), because CLI11 would use the next flag as the value.
  void mark_values(std::vector<std::string>& arguments) const {
    bool flags_have_ended = false;
    for (std::size_t i = 0; i < arguments.size(); ++i) {
      const std::string word = arguments[i];
      const CLI::Option* const option = find(word);
      const bool takes_value = option != nullptr && option->get_items_expected_min() > 0;
      if (flags_have_ended || !word.starts_with('-') || (takes_value && word.contains('='))) {
        arguments[i] += value_mark;
      } else if (word == "--") {
        flags_have_ended = true;
      } else if (takes_value && i + 1 < arguments.size()) {
        std::string& value = arguments[++i];
        if (find(value) != nullptr) {
          throw CLI::ValidationError(word, "its value is missing, " + value + " is the next flag");
        }
        value += value_mark;
      }
    }
  }

  /// The error for an unknown flag, or else that of `parsed`, or else that for an argument too
  /// many. CLI11's own error would repeat the value of an unknown flag, which may be a password.
  Result<> check_extras(const Result<>& parsed) const {
    std::vector<std::string> extras = as_typed(app.remaining());
    std::erase(extras, "--");                  // it only ends the flags
    for (const std::string& extra : extras) {  // first, because a missing flag may be misspelt
      if (extra.size() > 1 && extra.starts_with('-')) {
        return Error{"there is no flag " + extra.substr(0, extra.find('='))};
      }
    }
    if (!parsed || extras.empty()) {
      return parsed;
    }
    const std::string advice = advice_on_surplus(extras.front());
    return Error{"argument " + in_quotes(extras.front()) + " is one too many" +
                 (advice.empty() ? "" : ". " + advice)};
  }

  CLI::App app;
  std::shared_ptr<WrappingFormatter> formatter = std::make_shared<WrappingFormatter>();
  std::function<std::string(std::string_view)> advice_on_surplus = [](auto) { return ""; };
  std::vector<std::function<Result<>()>> steps;
};

Flags::Flags(std::string program, std::string purpose)
    : parser_{std::make_unique<Parser>(std::move(program), std::move(purpose))} {}

Flags::~Flags() = default;

void Flags::add_value(const std::string& name, const std::string& shape, const std::string& initial,
                      const Reader& reader, const std::string& help) {
  parser_->add(name, reader, help)
      ->type_name(shape)
      ->option_text(" " + shape + (initial.empty() ? "" : "=" + initial))
      ->take_last();
}

void Flags::add_list(const std::string& name, const std::string& shape, const std::string& initial,
                     const Reader& reader, const std::string& help) {
  add_value(name, shape, initial, reader, help);
  parser_->app.get_option(name)->take_all();
}

// These two checks run before all other steps, whose advice would be for a wrong command line.

void Flags::allow_once(const std::string& name) {
  parser_->steps.insert(parser_->steps.begin(), [this, name] {
    return parser_->app.count(name) > 1
               ? Error{name + ": is given twice: run the command once for each"}
               : Result<>{};
  });
}

void Flags::allow_alone(const std::string& name, const std::string& why) {
  parser_->steps.insert(parser_->steps.begin(), [this, name, why]() -> Result<> {
    for (const CLI::Option* const other : parser_->app.parse_order()) {
      if (was_given(name) && other != parser_->find(name)) {
        return Error{
            fmt::format("{}: can't be combined with {}. {}", name, other->get_name(), why)};
      }
    }
    return {};
  });
}

void Flags::topic(const std::string& heading) {
  const std::string group = heading.empty() ? other_group : heading;
  parser_->app.option_defaults()->group(group);
  std::vector<std::string>& groups = parser_->formatter->groups;
  if (!std::ranges::contains(groups, group)) {
    groups.insert(groups.end() - 1, group);
  }
}

void Flags::show_first(const std::vector<std::string>& names) {
  for (const std::string& name : names) {
    parser_->app.get_option(name)->group(common_group);
  }
}

void Flags::add(const std::string& name, std::string& target, const std::string& help,
                const std::string& shape) {
  const auto reader = [&target](std::string_view text) {
    target = text;
    return text.empty() ? Error{"its value is empty: leave the flag out to go without"}
                        : Result<>{};
  };
  add_value(name, shape, target, reader, help);
}

void Flags::add(const std::string& name, Endpoint& target, const std::string& help) {
  add_value(name, "[HOST:]PORT", to_text(target), reader_of(target, read_endpoint), help);
}

void Flags::add(const std::string& name, Duration& target, const std::string& help) {
  check(target >= Duration::zero());
  const auto us = static_cast<std::uint64_t>(target.count());
  add_value(name, "TIME", with_unit(us, duration_units), reader_of(target, read_duration), help);
}

void Flags::add(const std::string& name, ByteCount& target, const std::string& help) {
  add_value(name, "BYTES", with_unit(target.value, byte_units), reader_of(target, read_bytes),
            help);
}

void Flags::add(const std::string& name, Level& target, const std::string& help) {
  const auto reader = [&target](std::string_view text) -> Result<> {
    for (const Level known : {Level::debug, Level::info, Level::warn, Level::error}) {
      if (text == name_of(known)) {
        target = known;
        return {};
      }
    }
    return Error{in_quotes(text) + " is not a log level: use debug, info, warn or error"};
  };
  add_value(name, "debug|info|warn|error", std::string{name_of(target)}, reader, help);
}

void Flags::add(const std::string& name, std::uint64_t& target, Range range,
                const std::string& help) {
  check(range.least <= target && target <= range.most);
  const auto reader = [&target, range](std::string_view text) {
    return assign(target, read_number(text, range));
  };
  add_value(name, "N", std::to_string(target), reader, help);
}

void Flags::add(const std::string& name, std::uint32_t& target, Range range,
                const std::string& help) {
  range.most = std::min<std::uint64_t>(range.most, UINT32_MAX);
  check(range.least <= target && target <= range.most);
  const auto reader = [&target, range](std::string_view text) {
    return assign(target, read_number(text, range));
  };
  add_value(name, "N", std::to_string(target), reader, help);
}

void Flags::add(const std::string& name, std::optional<std::uint64_t>& target,
                const std::string& help) {
  const auto reader = [&target](std::string_view text) {
    return assign(target, read_number(text, {}));
  };
  add_value(name, "N", target ? std::to_string(*target) : "", reader, help);
}

void Flags::add(const std::string& name, std::vector<RoleFailure>& target,
                const std::string& help) {
  add_list(name, "ROLE=UP:DOWN,...", "", reader_of(target, read_role_failures), help);
}

void Flags::add(const std::string& name, std::vector<Peer>& target, const std::string& help) {
  add_list(name, "1=HOST:PORT,...", "", reader_of(target, read_peers), help);
}

void Flags::add_switch(const std::string& name, bool& target, const std::string& help) {
  parser_->app.add_flag_callback(name, [&target] { target = true; }, help);
}

void Flags::add_choice(const std::string& name, std::string& target, std::vector<std::string> words,
                       const std::string& help) {
  check(std::ranges::contains(words, target));
  const std::string shape = joined(words, "|");
  const auto reader = [&target, words = std::move(words),
                       shape](std::string_view text) -> Result<> {
    if (!std::ranges::contains(words, text)) {
      return Error{in_quotes(text) + " is none of " + shape};
    }
    target = text;
    return {};
  };
  add_value(name, shape, target, reader, help);
}

void Flags::add_positional(const std::string& shape, std::string& target, const std::string& help) {
  const auto reader = [&target](std::string_view text) {
    target = text;
    return text.empty() ? Error{"is empty"} : Result<>{};
  };
  parser_->add_required(shape, reader, help);
}

void Flags::add_positional(const std::string& shape, Endpoint& target, const std::string& help) {
  parser_->add_required(shape, reader_of(target, read_reachable), help);
}

void Flags::add_positional(const std::string& shape, std::vector<Endpoint>& target,
                           const std::string& help) {
  parser_->add_required(shape, reader_of(target, read_endpoints), help);
}

void Flags::add_optional(const std::string& shape, const Reader& reader, const std::string& help) {
  parser_->add(shape, reader, help)->group(arguments_group);
}

void Flags::add_rest(const std::string& shape, std::vector<std::string>& target,
                     const std::string& help) {
  const auto take = [&target](const std::vector<std::string>& words) { target = as_typed(words); };
  parser_->app.add_option_function<std::vector<std::string>>(shape, take, help)
      ->group(arguments_group);
}

void Flags::refuse(const std::string& name, const std::string& why) {
  // --help has no such group. With the empty group, CLI11 would also hide the name in its error.
  parser_->app.get_option(name)->group("Refused")->check([why](const std::string&) { return why; });
}

void Flags::advise_on_surplus(std::function<std::string(std::string_view)> advice) {
  parser_->advice_on_surplus = std::move(advice);
}

void Flags::finally(std::function<Result<>()> step) {
  parser_->steps.push_back(std::move(step));
}

bool Flags::was_given(const std::string& name) const {
  return parser_->app.count(name) > 0;
}

std::optional<int> Flags::parse(std::vector<std::string> arguments, std::string& output,
                                std::string& error) {
  Result<> parsed;
  try {
    parser_->mark_values(arguments);
    std::ranges::reverse(arguments);  // CLI11 reads them from the back
    parser_->app.parse(std::move(arguments));
  } catch (const CLI::Success& asked) {
    std::ostringstream text;
    parser_->app.exit(asked, text, text);
    output = text.str();
    return 0;
  } catch (const CLI::ParseError& wrong) {
    parsed = Error{wrong.what()};
  }
  parsed = parser_->check_extras(parsed);
  for (const auto& step : parser_->steps) {
    parsed = parsed ? step() : parsed;
  }
  if (parsed) {
    return std::nullopt;
  }
  error = parser_->app.get_name() + ": " + parsed.error().message + " (see --help)";
  std::ranges::replace_if(error, [](unsigned char byte) { return byte < ' '; }, '?');
  error += '\n';
  return exit_wrong_flag;
}

std::optional<int> Flags::parse(int argc, const char* const* argv) {
  std::string output;
  std::string error;
  if (const std::size_t columns = window_columns(STDOUT_FILENO); columns != 0) {
    parser_->formatter->columns =
        std::clamp(columns, WrappingFormatter::columns_min, WrappingFormatter::columns_max);
  }
  const auto exit_code = parse({argv + 1, argv + argc}, output, error);
  if (const auto printed = print_now(output); !printed) {
    print_message(parser_->app.get_name(), printed.error().message);
    return exit_output_lost;
  }
  std::fputs(fitted_for(STDERR_FILENO, error).c_str(), stderr);
  return exit_code;
}

}  // namespace kv::host
