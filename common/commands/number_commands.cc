#include <array>
#include <cerrno>
#include <cmath>
#include <cstdio>
#include <cstdlib>
#include <limits>

#include "common/commands/command_table.h"
#include "common/wire/number_text.h"

namespace kv::commands {
namespace {

constexpr std::string_view decimal_error = "ERR value is not a valid float";
constexpr std::size_t decimal_bytes_max = 5120;  // the largest one has 4933 digits before the point

void add(Call& call, std::int64_t amount) {
  Item item = call.items.get(call[1]).value_or(Item{.value = "0"});
  if (const auto sum = sum_of_integers(call, item.value, amount, integer_error)) {
    item.value = *sum;
    call.items.put(call[1], item);
    call.out.integer(*wire::integer_of(*sum));
  }
}

void incr(Call& call) {
  add(call, 1);
}

void decr(Call& call) {
  add(call, -1);
}

void incrby(Call& call) {
  const std::optional<std::int64_t> amount = call.integer(2);
  if (!amount) {
    return call.out.error(integer_error);
  }
  add(call, *amount);
}

void decrby(Call& call) {
  const std::optional<std::int64_t> amount = call.integer(2);
  if (!amount) {
    return call.out.error(integer_error);
  }
  if (*amount == std::numeric_limits<std::int64_t>::min()) {
    return call.out.error("ERR decrement would overflow");
  }
  add(call, -*amount);
}

/// Without an exponent, and without zeros at the end.
Bytes text_of(long double number) {
  std::array<char, decimal_bytes_max> text{};
  const int length = std::snprintf(text.data(), text.size(), "%.17Lf", number);
  ByteView digits{text.data(), static_cast<std::size_t>(length)};
  while (digits.ends_with('0')) {
    digits.remove_suffix(1);
  }
  if (digits.ends_with('.')) {
    digits.remove_suffix(1);
  }
  return digits == "-0" ? "0" : Bytes{digits};
}

void incrbyfloat(Call& call) {
  Item item = call.items.get(call[1]).value_or(Item{.value = "0"});
  if (const auto sum = sum_of_decimals(call, item.value, call[2], decimal_error)) {
    item.value = *sum;
    call.items.put(call[1], item);
    call.out.bulk(*sum);
  }
}

}  // namespace

std::optional<long double> decimal_of(ByteView text) {
  if (text.empty() || text.size() >= decimal_bytes_max || text.front() <= ' ' ||
      text.find('\0') != ByteView::npos) {
    return std::nullopt;
  }
  const std::string copy{text};
  char* end = nullptr;
  errno = 0;
  const long double number = std::strtold(copy.c_str(), &end);
  const bool is_out_of_range = errno == ERANGE && (std::isinf(number) || number == 0);
  const bool good = end == copy.c_str() + copy.size() && !std::isnan(number) && !is_out_of_range;
  return good ? std::optional{number} : std::nullopt;
}

std::optional<Bytes> sum_of_integers(Call& call, ByteView old, std::int64_t amount,
                                     std::string_view why) {
  const std::optional<std::int64_t> number = wire::integer_of(old);
  std::int64_t sum = 0;
  if (!number || __builtin_add_overflow(*number, amount, &sum)) {
    call.out.error(number ? "ERR increment or decrement would overflow" : why);
    return std::nullopt;
  }
  Bytes text;
  wire::append_integer(text, sum);
  return text;
}

std::optional<Bytes> sum_of_decimals(Call& call, ByteView old, ByteView amount,
                                     std::string_view why) {
  constexpr std::size_t work_of_a_digit = 32;
  const std::optional<long double> more = decimal_of(amount);
  const std::optional<long double> number = decimal_of(old);
  if (!number || !more) {
    call.out.error(more ? why : decimal_error);
    return std::nullopt;
  }
  const long double sum = *number + *more;
  if (!std::isfinite(sum)) {
    call.out.error("ERR increment would produce NaN or Infinity");
    return std::nullopt;
  }
  Bytes text = text_of(sum);
  call.items.budget().spend(work_of_a_digit * text.size());
  return text;
}

std::vector<CommandInfo> number_commands() {
  using enum Access;
  using enum Keys;
  return {
      {"incr", 2, incr, writes, a_string},
      {"decr", 2, decr, writes, a_string},
      {"incrby", 3, incrby, writes, a_string},
      {"decrby", 3, decrby, writes, a_string},
      {"incrbyfloat", 3, incrbyfloat, writes, a_string},
  };
}

}  // namespace kv::commands
