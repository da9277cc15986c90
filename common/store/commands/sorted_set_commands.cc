// Redis's commands for sorted sets (sorted_set.h) that name their members, and ZSCAN.
// range_commands.cc has those about ranges.
#include <algorithm>
#include <cmath>

#include "common/store/commands/call.h"
#include "common/store/commands/collections/sorted_set.h"
#include "common/store/commands/foreseen_writes.h"
#include "common/store/commands/glob.h"

namespace kv::commands {
namespace {

// --- reading -------------------------------------------------------------------------------------

void answer_score(Call& call, std::optional<double> score) {
  if (score) {
    call.items.budget().spend_from_level_2(work_of_a_score);
    call.out.number_in_full(*score);
  } else {
    call.out.null();
  }
}

void zcard(Call& call) {
  call.out.integer(static_cast<std::int64_t>(SortedSet{call.items, call[1]}.size()));
}

void zscore(Call& call) {
  answer_score(call, SortedSet{call.items, call[1]}.find(call[2]));
}

void zmscore(Call& call) {
  SortedSet members{call.items, call[1]};
  call.items.budget().foresee(call.size() - 2, SortedSet::work_of_a_search);
  call.out.array(call.size() - 2);
  for (std::size_t i = 2; i < call.size(); ++i) {
    answer_score(call, members.find(call[i]));
  }
}

void zrank(Call& call) {
  SortedSet members{call.items, call[1]};
  const std::optional<double> score = members.find(call[2]);
  if (!score) {
    return call.out.null();
  }
  const std::uint64_t rank = members.rank_of({call[2], *score});
  call.out.integer(
      static_cast<std::int64_t>(call.is(0, "zrank") ? rank : members.size() - 1 - rank));
}

void zscan(Call& call) {
  constexpr std::uint64_t page_members_min = 128;  // so a small set comes whole, as from Redis
  constexpr std::uint64_t page_members_max = 4096;
  const std::optional<ScanRequest> request = read_scan_request(call, call[2]);
  if (!request) {
    return;
  }
  SortedSet members{call.items, call[1]};
  SortedSet::Members found;
  const std::uint64_t next = members.scan(
      request->cursor, std::clamp(request->count, page_members_min, page_members_max), found);
  std::erase_if(found, [&](const SortedSet::Member& member) {
    return !matches_glob(request->pattern, member.name, call.items.budget());
  });
  begin_scan_answer(call, next, 2 * found.size());
  call.items.budget().spend_from_level_2(work_of_a_score * found.size());
  wire::RespWriter as_text{call.out.out()};
  for (const auto& [name, score] : found) {
    call.answer(name);
    as_text.number_in_full(score);
  }
}

// --- writing -------------------------------------------------------------------------------------

constexpr std::array<Option, 6> zadd_options{{{"nx"}, {"xx"}, {"gt"}, {"lt"}, {"ch"}, {"incr"}}};

/// What ZADD or ZINCRBY asks for.
struct Additions {
  GivenOptions options;
  bool increments = false;
  SortedSet::Members members;
};

/// Nothing if its options go together with so many words after them.
std::optional<std::string_view> conflict_in(const Additions& additions, std::size_t words) {
  const auto count = [&](std::string_view name) { return additions.options.has(name) ? 1 : 0; };
  if (words == 0 || words % 2 != 0) {
    return syntax_error;
  }
  if (count("nx") + count("xx") > 1) {
    return "ERR XX and NX options at the same time are not compatible";
  }
  if (count("nx") + count("gt") + count("lt") > 1) {
    return "ERR GT, LT, and/or NX options at the same time are not compatible";
  }
  return additions.increments && words > 2
             ? std::optional{"ERR INCR option supports a single increment-element pair"}
             : std::nullopt;
}

/// Nothing: it has answered with an error.
std::optional<Additions> read_additions(Call& call) {
  Additions additions;
  const std::size_t first = additions.options.read(call.words, 2, zadd_options);
  additions.increments = call.is(0, "zincrby") || additions.options.has("incr");
  if (const auto why = conflict_in(additions, call.size() - first)) {
    call.out.error(*why);
    return std::nullopt;
  }
  additions.members.reserve((call.size() - first) / 2);
  for (std::size_t i = first; i < call.size(); i += 2) {
    call.items.budget().spend_from_level_2(work_of_a_score + call[i].size());
    const std::optional<double> score = read_score(call[i]);
    if (!score) {
      call.out.error("ERR value is not a valid float");
      return std::nullopt;
    }
    additions.members.push_back({call[i + 1], *score});
  }
  return additions;
}

/// Whether NX, XX, GT and LT let a member get this score.
bool may_score(const GivenOptions& options, std::optional<double> old, double score) {
  if (!old) {
    return !options.has("xx");
  }
  return !options.has("nx") && !(options.has("gt") && score <= *old) &&
         !(options.has("lt") && score >= *old);
}

/// If the last mention of a member would change its old score, earlier ones can't prevent a change.
void foresee_additions(Call& call, const Additions& additions, SortedSet& members) {
  const NamedWords names{std::span{call.words}.last(2 * additions.members.size() - 1), 2};
  foresee_writes(call.items, names, [&](std::size_t number) {
    const auto& [name, score] = additions.members[number];
    const std::optional<double> old = members.find(name);
    const bool changes = old != score && may_score(additions.options, old, score);
    return changes ? SortedSet::bytes_min_of(name) : 0;
  });
}

void zadd(Call& call) {
  const std::optional<Additions> additions = read_additions(call);
  if (!additions) {
    return;
  }
  SortedSet members{call.items, call[1]};
  call.items.budget().foresee(additions->members.size(), SortedSet::work_of_a_search);
  if (!additions->increments) {
    foresee_additions(call, *additions, members);
  }
  std::int64_t added = 0;
  std::int64_t changed = 0;
  std::optional<double> last_score;
  for (const auto& [name, given] : additions->members) {
    const std::optional<double> old = members.find(name);
    const double score = old && additions->increments ? *old + given : given;
    if (call.items.has_failed() || !may_score(additions->options, old, score)) {
      continue;
    }
    if (std::isnan(score)) {
      return call.out.error("ERR resulting score is not a number (NaN)");
    }
    last_score = score;
    if (old == score) {
      continue;
    }
    if (old) {
      members.erase({name, *old});
    }
    members.insert({name, score});
    added += old ? 0 : 1;
    ++changed;
  }
  if (changed > 0) {
    call.items.notify_as(additions->increments ? Notice::zincr : Notice::zadd);
    members.write();
  }
  if (additions->increments) {
    answer_score(call, last_score);
  } else {
    call.out.integer(additions->options.has("ch") ? changed : added);
  }
}

void zrem(Call& call) {
  SortedSet members{call.items, call[1]};
  call.items.budget().foresee(call.size() - 2, SortedSet::work_of_a_search);
  std::int64_t erased = 0;
  for (std::size_t i = 2; i < call.size(); ++i) {
    if (const std::optional<double> score = members.find(call[i])) {
      members.erase({call[i], *score});
      ++erased;
    }
  }
  if (erased > 0) {
    members.write();
  }
  call.out.integer(erased);
}

}  // namespace

std::vector<CommandInfo> sorted_set_commands() {
  using enum Access;
  using enum Keys;
  return {
      {"zadd", -4, zadd, writes, a_sorted_set},
      {"zincrby", 4, zadd, writes, a_sorted_set},
      {"zrem", -3, zrem, writes, a_sorted_set},
      {"zcard", 2, zcard, reads, a_sorted_set},
      {"zscore", 3, zscore, reads, a_sorted_set},
      {"zmscore", -3, zmscore, reads, a_sorted_set},
      {"zrank", 3, zrank, reads, a_sorted_set},
      {"zrevrank", 3, zrank, reads, a_sorted_set},
      {"zscan", -3, zscan, reads, a_sorted_set, content_scan_options},
  };
}

}  // namespace kv::commands
