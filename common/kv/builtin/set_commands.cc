// Redis's commands for sets. A set is stored as a hash (hash.h) whose values are empty.
#include <algorithm>
#include <deque>
#include <set>

#include "common/kv/builtin/call.h"
#include "common/kv/builtin/glob.h"
#include "common/kv/builtin/hash.h"

namespace kv::commands {
namespace {

/// They point into the transaction.
using Names = std::vector<ByteView>;

Hash set_at(const Call& call, std::size_t word = 1) {
  return {call.items, call[word], ItemKind::set};
}

Names names_of(const Hash::Fields& fields) {
  Names names(fields.size());
  std::ranges::transform(fields, names.begin(), &Hash::Fields::value_type::first);
  return names;
}

void answer_each(Call& call, const Names& names) {
  for (const ByteView name : names) {
    call.answer(name);
  }
}

void answer_set(Call& call, const Names& names) {
  call.out.set(names.size());
  answer_each(call, names);
}

/// Whether these words name sets, or nothing. If not, it has answered with an error.
bool are_sets(Call& call, std::size_t first, std::size_t end) {
  for (std::size_t word = first; word < end; ++word) {
    if (const auto item = call.items.get(call[word]); item && item->kind != ItemKind::set) {
      call.out.error(wrong_type_error);
      return false;
    }
  }
  return true;
}

// --- one set -------------------------------------------------------------------------------------

void scard(Call& call) {
  call.out.integer(static_cast<std::int64_t>(set_at(call).size()));
}

void sismember(Call& call) {
  call.out.integer(set_at(call).find(call[2]) ? 1 : 0);
}

void smismember(Call& call) {
  Hash members = set_at(call);
  call.out.array(call.size() - 2);
  for (std::size_t i = 2; i < call.size(); ++i) {
    call.out.integer(members.find(call[i]) ? 1 : 0);
  }
}

void smembers(Call& call) {
  answer_set(call, names_of(set_at(call).fields()));
}

void sscan(Call& call) {
  const std::optional<ScanRequest> request = read_scan_request(call, call[2]);
  if (!request) {
    return;
  }
  Hash::Fields found;
  const std::uint64_t next = set_at(call).scan(request->cursor, request->count, found);
  Names names = names_of(found);
  std::erase_if(names, [&](ByteView name) {
    return !matches_glob(request->pattern, name, call.items.budget());
  });
  begin_scan_answer(call, next, names.size());
  answer_each(call, names);
}

void sadd(Call& call) {
  Hash members = set_at(call);
  std::int64_t added = 0;
  for (std::size_t i = 2; i < call.size(); ++i) {
    added += !members.find(call[i]) && members.set(call[i], {}) ? 1 : 0;
  }
  if (added > 0) {
    members.write();
  }
  call.out.integer(added);
}

/// Returns how many were members. It invalidates names that point into this set.
std::int64_t erase_names(Hash& members, std::span<const ByteView> names) {
  const auto erased =
      std::ranges::count_if(names, [&](ByteView name) { return members.erase(name); });
  if (erased > 0) {
    members.write();
  }
  return erased;
}

void srem(Call& call) {
  Hash members = set_at(call);
  call.out.integer(erase_names(members, std::span{call.words}.subspan(2)));
}

// --- by chance -----------------------------------------------------------------------------------

/// So many different members, or all. It reads the whole set.
Names draw_from_all(Workspace& items, Hash& members, std::uint64_t count) {
  Names names = names_of(members.fields());
  const auto drawn = static_cast<std::size_t>(std::min<std::uint64_t>(count, names.size()));
  for (std::size_t i = 0; i < drawn; ++i) {
    std::swap(names[i], names[i + static_cast<std::size_t>(items.random() % (names.size() - i))]);
  }
  names.resize(drawn);
  return names;
}

/// The same by single draws, unless these would often repeat.
Names draw_different(Workspace& items, Hash& members, std::uint64_t count) {
  constexpr std::uint64_t draws_a_name_max = 4;
  if (count > members.size() / draws_a_name_max) {
    return draw_from_all(items, members, count);
  }
  std::set<ByteView> names;
  for (std::uint64_t draws = 0;
       names.size() < count && draws < draws_a_name_max * count && !items.has_failed(); ++draws) {
    if (const std::optional<ByteView> name = members.draw_name()) {
      names.insert(*name);
    }
  }
  const bool is_done = names.size() == count || items.misses();
  return is_done ? Names(names.begin(), names.end()) : draw_from_all(items, members, count);
}

void answer_one(Call& call, const Names& names) {
  call.answer(names.empty() ? std::nullopt : std::optional{names.front()});
}

void spop(Call& call) {
  const std::optional<std::uint64_t> count = read_pop_count(call);
  if (!count) {
    return;
  }
  Hash members = set_at(call);
  const Names names = draw_different(call.items, members, *count);
  (call.size() == 2 ? answer_one : answer_set)(call, names);
  erase_names(members, names);
}

void answer_draws(Call& call, Hash& members, std::uint64_t count) {
  call.out.array(static_cast<std::size_t>(count));
  for (; count > 0 && !call.items.has_failed(); --count) {
    call.answer(members.draw_name().value_or(""));
  }
}

/// A negative count allows repeats.
void srandmember(Call& call) {
  const std::optional<std::int64_t> count = call.size() == 2 ? 1 : call.integer(2);
  if (call.size() > 3 || !count) {
    return call.out.error(call.size() > 3 ? syntax_error : integer_error);
  }
  if (*count == INT64_MIN) {
    return call.out.error(
        "ERR value is out of range, value must between -9223372036854775807 and "
        "9223372036854775807");
  }
  Hash members = set_at(call);
  if (*count < 0) {
    return answer_draws(call, members,
                        members.size() > 0 ? static_cast<std::uint64_t>(-*count) : 0);
  }
  const Names names = draw_different(call.items, members, static_cast<std::uint64_t>(*count));
  if (call.size() == 2) {
    return answer_one(call, names);
  }
  call.out.array(names.size());
  answer_each(call, names);
}

// --- several sets --------------------------------------------------------------------------------

void smove(Call& call) {
  if (!call.items.get(call[1])) {
    return call.out.integer(0);
  }
  if (!are_sets(call, 1, 3)) {
    return;
  }
  Hash from = set_at(call);
  const bool is_member = from.find(call[3]).has_value();
  if (is_member && call[1] != call[2]) {
    from.erase(call[3]);
    call.items.notify_as(Notice::srem);
    from.write();
    call.items.notify_as(Notice::sadd);
    if (Hash to = set_at(call, 2); to.set(call[3], {})) {
      to.write();
    }
  }
  call.out.integer(is_member ? 1 : 0);
}

using Sets = std::deque<Hash>;
using Combine = Names (*)(Sets&, Budget&);

/// It reads all of the smallest set only.
Names intersection_of(Sets& sets, Budget&) {
  Names names = names_of(std::ranges::min_element(sets, {}, &Hash::size)->fields());
  for (Hash& other : sets) {
    std::erase_if(names, [&other](ByteView name) { return !other.find(name); });
  }
  return names;
}

/// The first without the others.
Names difference_of(Sets& sets, Budget& budget) {
  Names names = names_of(sets.front().fields());
  for (auto other = sets.begin() + 1; other != sets.end() && !budget.is_refused(); ++other) {
    std::erase_if(names, [&other](ByteView name) { return other->find(name).has_value(); });
  }
  return names;
}

Names union_of(Sets& sets, Budget& budget) {
  constexpr std::size_t work_of_an_insert = 64;
  std::set<ByteView> names;
  for (Hash& members : sets) {
    for (const auto& [name, value] : members.fields()) {
      if (budget.spend(work_of_an_insert + name.size() / Budget::bytes_in_work)) {
        names.insert(name);
      }
    }
  }
  return {names.begin(), names.end()};
}

/// Of the sets from the word `first` on. Nothing: it has answered with an error.
std::optional<Names> combined(Call& call, std::size_t first, Combine combine) {
  if (!are_sets(call, first, call.size())) {
    return std::nullopt;
  }
  Sets sets;
  for (std::size_t word = first; word < call.size(); ++word) {
    sets.push_back(set_at(call, word));
  }
  return combine(sets, call.items.budget());
}

template <Combine combine>
void answer_combined(Call& call) {
  if (const std::optional<Names> names = combined(call, 1, combine)) {
    answer_set(call, *names);
  }
}

template <Combine combine>
void store_combined(Call& call) {
  const std::optional<Names> names = combined(call, 2, combine);
  if (!names) {
    return;
  }
  std::vector<Bytes> copies;  // the key may be one of the sets
  for (const ByteView name : *names) {
    if (call.items.budget().spend(name.size())) {
      copies.emplace_back(name);
    }
  }
  if (call.items.get(call[1])) {
    call.items.notify_as(copies.empty() ? Notice::del : Notice::none);
    call.items.erase(call[1]);
  }
  if (!copies.empty()) {
    call.items.notify_as(notice_of_command(in_small_letters(call[0])));
    Hash members = set_at(call);
    for (const Bytes& name : copies) {
      members.set(name, {});
    }
    members.write();
  }
  call.out.integer(static_cast<std::int64_t>(copies.size()));
}

}  // namespace

std::vector<CommandInfo> set_commands() {
  using enum Access;
  using enum Keys;
  return {
      {"sadd", -3, sadd, writes, a_set},
      {"srem", -3, srem, writes, a_set},
      {"scard", 2, scard, reads, a_set},
      {"sismember", 3, sismember, reads, a_set},
      {"smismember", -3, smismember, reads, a_set},
      {"smembers", 2, smembers, reads, a_set},
      {"sscan", -3, sscan, reads, a_set, content_scan_options},
      {"spop", -2, spop, writes, a_set},
      {"srandmember", -2, srandmember, reads, a_set},
      {"smove", 4, smove, writes, two},
      {"sinter", -2, answer_combined<intersection_of>, reads, all},
      {"sdiff", -2, answer_combined<difference_of>, reads, all},
      {"sunion", -2, answer_combined<union_of>, reads, all},
      {"sinterstore", -3, store_combined<intersection_of>, writes, all},
      {"sdiffstore", -3, store_combined<difference_of>, writes, all},
      {"sunionstore", -3, store_combined<union_of>, writes, all},
  };
}

}  // namespace kv::commands
