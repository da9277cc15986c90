#include <limits>

#include "common/core/number_text.h"
#include "common/store/commands/call.h"

namespace kv::commands {
namespace {

/// Nothing: it has answered with an error.
std::optional<std::int64_t> checked_sum(Call& call, ByteView old, std::int64_t amount,
                                        std::string_view why) {
  const std::optional<std::int64_t> number = wire::integer_of(old);
  std::int64_t sum = 0;
  if (!number || __builtin_add_overflow(*number, amount, &sum)) {
    call.out.error(number ? "ERR increment or decrement would overflow" : why);
    return std::nullopt;
  }
  return sum;
}

void add(Call& call, std::int64_t amount) {
  Item item = call.items.get(call[1]).value_or(Item{.value = "0"});
  if (const auto sum = checked_sum(call, item.value, amount, integer_error)) {
    const wire::NumberText digits{*sum};
    item.value = digits.text();
    call.items.put(call[1], item);
    call.out.integer(*sum);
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

}  // namespace

std::optional<Bytes> sum_of_integers(Call& call, ByteView old, std::int64_t amount,
                                     std::string_view why) {
  const std::optional<std::int64_t> sum = checked_sum(call, old, amount, why);
  return sum ? std::optional<Bytes>{wire::NumberText{*sum}.text()} : std::nullopt;
}

std::vector<CommandInfo> number_commands() {
  using enum Access;
  using enum Keys;
  return {
      {"incr", 2, incr, writes, a_string},
      {"decr", 2, decr, writes, a_string},
      {"incrby", 3, incrby, writes, a_string},
      {"decrby", 3, decrby, writes, a_string},
  };
}

}  // namespace kv::commands
