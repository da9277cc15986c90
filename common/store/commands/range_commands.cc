// Redis's commands for a range of a sorted set (sorted_set.h). Each finds the ranks of the range
// first: from two ranks, two scores or two names.
#include <algorithm>

#include "common/store/commands/call.h"
#include "common/store/commands/collections/sorted_set.h"

namespace kv::commands {
namespace {

using Ranks = SortedSet::Ranks;

enum class By : std::uint8_t { rank, score, name };
enum class Order : bool { rising, falling };
enum class RangeEnd : bool { low, high };

// --- finding a range -----------------------------------------------------------------------------
// A function that returns nothing for a Call has answered with an error.

/// A negative rank counts from the end.
std::optional<Ranks> ranks_by_rank(Call& call, std::uint64_t members, Order order) {
  const std::optional<std::int64_t> first = call.integer(2);
  const std::optional<std::int64_t> last = call.integer(3);
  if (!first || !last) {
    call.out.error(integer_error);
    return std::nullopt;
  }
  const auto size = static_cast<std::int64_t>(members);
  const auto from = static_cast<std::uint64_t>(*first < 0 ? std::max(*first, -size) + size
                                                          : std::min(*first, size));
  const auto to = static_cast<std::uint64_t>(*last < 0 ? std::max(*last + 1, -size) + size
                                                       : std::min(*last, size - 1) + 1);
  return order == Order::rising ? Ranks{from, to} : Ranks{members - to, members - from};
}

/// "(" before a score leaves that score out.
std::optional<std::uint64_t> rank_at_score(SortedSet& members, ByteView text, RangeEnd end) {
  const bool is_left_out = text.starts_with('(');
  const std::optional<double> score = read_score_bound(text.substr(is_left_out ? 1 : 0));
  if (!score) {
    return std::nullopt;
  }
  return is_left_out == (end == RangeEnd::low) ? members.rank_after(*score)
                                               : members.rank_of({{}, *score});
}

/// "[" or "(" and a name, or "-" and "+" for the ends of the set. All members have `score`.
std::optional<std::uint64_t> rank_at_name(SortedSet& members, double score, ByteView text,
                                          RangeEnd end) {
  if (text == "-" || text == "+") {
    return text == "-" ? 0 : members.size();
  }
  if (!text.starts_with('(') && !text.starts_with('[')) {
    return std::nullopt;
  }
  Bytes name{text.substr(1)};
  if (text.starts_with('(') == (end == RangeEnd::low)) {
    name.push_back('\0');  // the next possible one
  }
  return members.rank_of({name, score});
}

std::optional<Ranks> ranks_by_score(Call& call, SortedSet& members, ByteView low, ByteView high) {
  const std::optional<std::uint64_t> from = rank_at_score(members, low, RangeEnd::low);
  const std::optional<std::uint64_t> to = rank_at_score(members, high, RangeEnd::high);
  if (!from || !to) {
    call.out.error("ERR min or max is not a float");
    return std::nullopt;
  }
  return Ranks{*from, *to};
}

/// If the scores differ, Redis's answer depends on how it has stored the set.
std::optional<Ranks> ranks_by_name(Call& call, SortedSet& members, ByteView low, ByteView high) {
  const SortedSet::Members first = members.members({0, 1});
  const double score = first.empty() ? 0 : first.front().score;
  const std::optional<std::uint64_t> from = rank_at_name(members, score, low, RangeEnd::low);
  const std::optional<std::uint64_t> to = rank_at_name(members, score, high, RangeEnd::high);
  if (!from || !to) {
    call.out.error("ERR min or max not valid string range item");
    return std::nullopt;
  }
  if (members.rank_after(score) != members.size()) {
    call.out.error("ERR a range of names needs members that all have the same score");
    return std::nullopt;
  }
  return Ranks{*from, *to};
}

/// Of the two words after the key.
std::optional<Ranks> ranks_of(Call& call, SortedSet& members, By by, Order order = Order::rising) {
  if (by == By::rank) {
    return ranks_by_rank(call, members.size(), order);
  }
  call.items.budget().spend_from_level_2(2 * work_of_a_score + call[2].size() + call[3].size());
  const ByteView low = call[order == Order::rising ? 2 : 3];
  const ByteView high = call[order == Order::rising ? 3 : 2];
  return (by == By::score ? ranks_by_score : ranks_by_name)(call, members, low, high);
}

/// At most `count` of them, after the first `skipped` in this order.
Ranks part_of(Ranks ranks, Order order, std::uint64_t skipped, std::uint64_t count) {
  skipped = std::min(skipped, ranks.size());
  count = std::min(count, ranks.size() - skipped);
  return order == Order::rising ? Ranks{ranks.from + skipped, ranks.from + skipped + count}
                                : Ranks{ranks.to - skipped - count, ranks.to - skipped};
}

// --- reading -------------------------------------------------------------------------------------

enum class Scores : std::uint8_t {
  none,
  flat,    // after each name
  paired,  // RESP3 has an array for each member
};

/// It pays for their scores before it reads the members.
SortedSet::Members members_to_answer(Call& call, SortedSet& members, Ranks ranks, Scores scores) {
  if (scores != Scores::none) {
    call.items.budget().spend_from_level_2(
        static_cast<std::size_t>(work_of_a_score * ranks.size()));
  }
  call.foresee_answers(SortedSet::work_of_a_member * ranks.size(), ranks.size(), 0);
  return members.members(ranks);
}

void answer_members(Call& call, SortedSet::Members members, Order order, Scores scores) {
  if (order == Order::falling) {
    std::ranges::reverse(members);
  }
  const bool has_pairs = scores == Scores::paired && call.out.version() == 3;
  call.out.array(members.size() * (scores == Scores::none || has_pairs ? 1 : 2));
  for (const auto& [name, score] : members) {
    if (has_pairs) {
      call.out.array(2);
    }
    call.answer(name);
    if (scores != Scores::none && !call.items.has_failed()) {
      call.out.number_in_full(score);
    }
  }
}

struct RangeRequest {
  By by = By::rank;
  Order order = Order::rising;
  Scores scores = Scores::none;
  std::int64_t skipped = 0;  // negative: all
  std::int64_t count = -1;   // negative: all
};

/// Returns the error, if any. Only ZRANGE can choose its order and the kind of its range.
std::optional<std::string_view> read_range_options(const Call& call, RangeRequest& request) {
  const bool chooses = call.is(0, "zrange");
  for (std::size_t i = 4; i < call.size(); ++i) {
    if (call.is(i, "withscores")) {
      request.scores = Scores::paired;
    } else if (call.is(i, "limit") && i + 2 < call.size()) {
      const std::optional<std::int64_t> skipped = call.integer(++i);
      const std::optional<std::int64_t> count = call.integer(++i);
      if (!skipped || !count) {
        return integer_error;
      }
      request.skipped = *skipped;
      request.count = *count;
    } else if (chooses && request.order == Order::rising && call.is(i, "rev")) {
      request.order = Order::falling;
    } else if (chooses && request.by == By::rank && call.is(i, "byscore")) {
      request.by = By::score;
    } else if (chooses && request.by == By::rank && call.is(i, "bylex")) {
      request.by = By::name;
    } else {
      return syntax_error;
    }
  }
  if (request.by == By::rank && request.count != -1) {
    return "ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX";
  }
  return request.by == By::name && request.scores != Scores::none
             ? std::optional{"ERR syntax error, WITHSCORES not supported in combination with BYLEX"}
             : std::nullopt;
}

template <By by, Order order>
void zrange(Call& call) {
  RangeRequest request{.by = by, .order = order};
  if (const auto why = read_range_options(call, request)) {
    return call.out.error(*why);
  }
  SortedSet members{call.items, call[1]};
  std::optional<Ranks> ranks = ranks_of(call, members, request.by, request.order);
  if (!ranks) {
    return;
  }
  if (request.by != By::rank) {
    ranks = part_of(*ranks, request.order, static_cast<std::uint64_t>(request.skipped),
                    static_cast<std::uint64_t>(request.count));
  }
  answer_members(call, members_to_answer(call, members, *ranks, request.scores), request.order,
                 request.scores);
}

template <By by>
void zcount(Call& call) {
  SortedSet members{call.items, call[1]};
  if (const std::optional<Ranks> ranks = ranks_of(call, members, by)) {
    call.out.integer(static_cast<std::int64_t>(ranks->size()));
  }
}

// --- erasing -------------------------------------------------------------------------------------

void foresee_erasing(const Call& call, Ranks ranks) {
  call.items.budget().foresee(ranks.size(), SortedSet::work_of_a_change);
}

/// It invalidates the names of `erased`.
void erase_members(const Call& call, SortedSet& members, const SortedSet::Members& erased) {
  for (const SortedSet::Member& member : erased) {
    if (!call.items.has_failed()) {
      members.erase(member);
    }
  }
  if (!erased.empty()) {
    members.write();
  }
}

template <By by>
void zremrange(Call& call) {
  SortedSet members{call.items, call[1]};
  if (const std::optional<Ranks> ranks = ranks_of(call, members, by)) {
    call.out.integer(static_cast<std::int64_t>(ranks->size()));
    foresee_erasing(call, *ranks);
    erase_members(call, members, members.members(*ranks));
  }
}

template <Order order>
void zpop(Call& call) {
  const std::optional<std::uint64_t> count = read_pop_count(call);
  if (!count) {
    return;
  }
  SortedSet members{call.items, call[1]};
  const Ranks ranks = part_of({0, members.size()}, order, 0, *count);
  const Scores scores = call.size() > 2 ? Scores::paired : Scores::flat;
  foresee_erasing(call, ranks);
  const SortedSet::Members popped = members_to_answer(call, members, ranks, scores);
  answer_members(call, popped, order, scores);
  erase_members(call, members, popped);
}

}  // namespace

std::vector<CommandInfo> range_commands() {
  using enum Access;
  using enum Keys;
  using enum Order;
  return {
      {"zrange", -4, zrange<By::rank, rising>, reads, a_sorted_set},
      {"zrevrange", -4, zrange<By::rank, falling>, reads, a_sorted_set},
      {"zrangebyscore", -4, zrange<By::score, rising>, reads, a_sorted_set},
      {"zrevrangebyscore", -4, zrange<By::score, falling>, reads, a_sorted_set},
      {"zrangebylex", -4, zrange<By::name, rising>, reads, a_sorted_set},
      {"zrevrangebylex", -4, zrange<By::name, falling>, reads, a_sorted_set},
      {"zcount", 4, zcount<By::score>, reads, a_sorted_set},
      {"zlexcount", 4, zcount<By::name>, reads, a_sorted_set},
      {"zremrangebyrank", 4, zremrange<By::rank>, writes, a_sorted_set},
      {"zremrangebyscore", 4, zremrange<By::score>, writes, a_sorted_set},
      {"zremrangebylex", 4, zremrange<By::name>, writes, a_sorted_set},
      {"zpopmin", -2, zpop<rising>, writes, a_sorted_set},
      {"zpopmax", -2, zpop<falling>, writes, a_sorted_set},
  };
}

}  // namespace kv::commands
