// INCRBYFLOAT and HINCRBYFLOAT. They run at the front door, like scripts, because `long double`
// differs between processors, and all replicas must store the same digits.
#include <algorithm>
#include <array>
#include <cerrno>
#include <cmath>
#include <cstdio>
#include <cstdlib>

#include "common/core/plain_locale.h"
#include "common/dialects/command_table.h"
#include "common/store/commands/collections/hash.h"
#include "common/store/commands/replay.h"

namespace kv::dialects {
namespace {

constexpr std::string_view decimal_error = "ERR value is not a valid float";
constexpr std::size_t decimal_bytes_max = 5120;  // the largest one has 4933 digits before the point

/// It can be infinite.
std::optional<long double> decimal_of(ByteView text) {
  if (text.empty() || text.size() >= decimal_bytes_max || text.front() <= ' ' ||
      text.contains('\0')) {
    return std::nullopt;
  }
  const PlainLocale locale;
  const std::string copy{text};
  char* end = nullptr;
  errno = 0;
  const long double number = std::strtold(copy.c_str(), &end);
  const bool is_out_of_range = errno == ERANGE && (std::isinf(number) || number == 0);
  const bool good = end == copy.c_str() + copy.size() && !std::isnan(number) && !is_out_of_range;
  return good ? std::optional{number} : std::nullopt;
}

/// Without an exponent, and without zeros at the end.
Bytes text_of(long double number) {
  const PlainLocale locale;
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

/// `old` + `amount`. Nothing: it has answered with an error, which is `why` if `old` is no number.
std::optional<Bytes> sum_of_decimals(commands::Call& call, ByteView old, ByteView amount,
                                     std::string_view why) {
  constexpr std::size_t work_of_a_sum = 128;
  constexpr std::size_t work_of_a_digit = 8;
  call.items.budget().spend(work_of_a_sum + work_of_a_digit * std::min(old.size() + amount.size(),
                                                                       2 * decimal_bytes_max));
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

void incrbyfloat(commands::Call& call) {
  Item item = call.items.get(call[1]).value_or(Item{.value = "0"});
  if (const auto sum = sum_of_decimals(call, item.value, call[2], decimal_error)) {
    item.value = *sum;
    call.items.put(call[1], item);
    commands::record_command(call.items, std::array<ByteView, 4>{"set", call[1], *sum, "keepttl"});
    call.out.bulk(*sum);
  }
}

void hincrbyfloat(commands::Call& call) {
  if (std::isinf(decimal_of(call[3]).value_or(0))) {
    return call.out.error("ERR value is NaN or Infinity");
  }
  commands::Hash hash{call.items, call[1]};
  if (const auto sum = sum_of_decimals(call, hash.find(call[2]).value_or("0"), call[3],
                                       "ERR hash value is not a float")) {
    hash.set(call[2], *sum);
    hash.write();
    commands::record_command(call.items, std::array<ByteView, 4>{"hset", call[1], call[2], *sum});
    call.out.bulk(*sum);
  }
}

}  // namespace

std::vector<commands::CommandInfo> decimal_commands() {
  return {
      {"incrbyfloat", 3, incrbyfloat, commands::Access::writes, commands::Keys::a_string},
      {"hincrbyfloat", 4, hincrbyfloat, commands::Access::writes, commands::Keys::a_hash},
  };
}

}  // namespace kv::dialects
