// Redis's commands for sets. A set is stored as a hash (hash.h) whose values are empty.
#include <algorithm>
#include <unordered_set>

#include "common/store/commands/call.h"
#include "common/store/commands/collections/hash.h"
#include "common/store/commands/foreseen_writes.h"
#include "common/store/commands/glob.h"

namespace kv::commands {
namespace {

/// They point into the transaction.
using Names = std::vector<ByteView>;

Hash set_at(const Call& call, std::size_t word = 1) {
  return {call.items, call[word], ItemKind::set};
}

/// For a command whose further words are members.
Hash set_of_named_members(const Call& call) {
  Hash members = set_at(call);
  call.items.budget().foresee(call.size() - 2, Hash::work_of_a_search());
  return members;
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

void answer_set(Call& call, const Hash::Fields& members) {
  call.out.set(members.size());
  for (const auto& [name, value] : members) {
    call.answer(name);
  }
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
  Hash members = set_of_named_members(call);
  call.out.array(call.size() - 2);
  for (std::size_t i = 2; i < call.size(); ++i) {
    call.out.integer(members.find(call[i]) ? 1 : 0);
  }
}

void smembers(Call& call) {
  Hash members = set_at(call);
  // Each member has one byte for its empty value.
  call.foresee_answers(members.work_of_fields(), members.size(), members.bytes() - members.size());
  answer_set(call, members.fields());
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
  Hash members = set_of_named_members(call);
  const auto names = std::span{call.words}.subspan(2);
  foresee_writes(call.items, {names}, [&](std::size_t number) {
    return members.find(names[number]) ? 0 : Hash::bytes_min_of(names[number], {});
  });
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
  Hash members = set_of_named_members(call);
  call.out.integer(erase_names(members, std::span{call.words}.subspan(2)));
}

// --- by chance -----------------------------------------------------------------------------------

constexpr std::size_t work_of_a_draw = 12;

/// So many different members, or all. It reads the whole set.
Names draw_from_all(Workspace& items, Hash& members, std::uint64_t count) {
  Names names = names_of(members.fields());
  const auto drawn = static_cast<std::size_t>(std::min<std::uint64_t>(count, names.size()));
  items.budget().spend_from_level_2(work_of_a_draw * drawn);
  for (std::size_t i = 0; i < drawn; ++i) {
    std::swap(names[i], names[i + static_cast<std::size_t>(items.random() % (names.size() - i))]);
  }
  names.resize(drawn);
  return names;
}

/// The same by single draws, unless these would often repeat, or would cost more.
Names draw_different(Workspace& items, Hash& members, std::uint64_t count) {
  constexpr std::uint64_t draws_a_name_max = 4;
  constexpr std::uint64_t work_of_a_usual_draw = 800;
  constexpr std::size_t work_of_keeping_a_name = 96;
  Budget& budget = items.budget();
  if (count > members.size() / draws_a_name_max ||
      (budget.counts_all_work() && count > members.work_of_fields() / work_of_a_usual_draw)) {
    return draw_from_all(items, members, count);
  }
  budget.foresee(count, Hash::work_of_a_search() + work_of_keeping_a_name);
  std::unordered_set<const char*> seen;  // each member has one address in its page
  Hash::Fields drawn;
  for (std::uint64_t draws = 0;
       drawn.size() < count && draws < draws_a_name_max * count && !items.has_failed(); ++draws) {
    budget.spend_from_level_2(work_of_keeping_a_name);
    if (const std::optional<ByteView> name = members.draw_name();
        name && seen.insert(name->data()).second) {
      drawn.emplace_back(*name, ByteView{});
    }
  }
  if (drawn.size() < count && !items.misses()) {
    return draw_from_all(items, members, count);
  }
  Hash::sort(drawn, budget);
  return names_of(drawn);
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
  call.items.budget().foresee(names.size(), Hash::work_of_a_search());
  if (call.size() == 2) {
    answer_one(call, names);
  } else {
    answer_set(call, names);
  }
  erase_names(members, names);
}

void answer_draws(Call& call, Hash& members, std::uint64_t count) {
  call.items.budget().foresee(count, Hash::work_of_a_search() + work_of_an_answer);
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

/// The sets that a command names. An open set takes 20 times the bytes of a short name. So only the
/// first ones stay open, and the others are opened again for each use. The command pays once.
class Sets {
 public:
  Sets(const Call& call, std::size_t first) : call_(call), first_(first) {
    open_.reserve(std::min(size(), open_max));
    for (std::size_t number = 0; number < size(); ++number) {
      Hash set = set_at(call, first + number);
      members_ += set.size();
      work_of_fields_ += set.work_of_fields();
      if (set.size() < smallest_size_) {
        smallest_ = number;
        smallest_size_ = set.size();
      }
      if (number < open_max) {
        open_.push_back(std::move(set));
      }
    }
  }

  std::size_t size() const { return call_.size() - first_; }
  /// The number of the first one with the fewest members.
  std::size_t smallest() const { return smallest_; }
  // Of all of them.
  std::uint64_t members() const { return members_; }
  std::uint64_t work_of_fields() const { return work_of_fields_; }

  /// Call it once for a set. Its members point into the transaction, and outlive it.
  Hash take(std::size_t number) {
    if (number < open_.size()) {
      return std::move(open_[number]);
    }
    return call_.items.without_cost([&] { return set_at(call_, first_ + number); });
  }

 private:
  static constexpr std::size_t open_max = 64;

  const Call& call_;
  const std::size_t first_;
  std::vector<Hash> open_;
  std::size_t smallest_ = 0;
  std::uint64_t smallest_size_ = UINT64_MAX;
  std::uint64_t members_ = 0;
  std::uint64_t work_of_fields_ = 0;
};

using Members = Hash::Fields;
using Member = Members::value_type;
/// The members are sorted.
using Combine = Members (*)(Sets&, Budget&);

/// To compare a member with the next one of another list.
constexpr std::size_t work_of_a_merge = 8;

/// Below level 3, the limit on work also limits the memory for the members of several sets.
bool may_collect(std::uint64_t members, const Budget& budget) {
  constexpr std::uint64_t members_max = 2'500'000;
  return members <= members_max || !has(budget.feature_level(), Feature::larger_budget);
}

/// Whether to read all of `other` costs less than to search in it for so many members.
bool is_worth_reading(const Hash& other, std::size_t members, const Budget& budget) {
  constexpr std::uint64_t work_of_a_usual_search = 240;
  return budget.counts_all_work() && other.work_of_fields() <= work_of_a_usual_search * members;
}

void keep_by_search(Members& members, Hash& other, bool keeps_found, Budget& budget) {
  if (budget.foresee(members.size(), Hash::work_of_a_search())) {
    std::erase_if(members, [&](const Member& member) {
      return other.find(member.first).has_value() != keeps_found;
    });
  }
}

/// Both are sorted.
void keep_by_merge(Members& members, const Members& others, bool keeps_found, Budget& budget) {
  if (!budget.spend(work_of_a_merge * (members.size() + others.size()))) {
    return;
  }
  auto other = others.begin();
  auto kept = members.begin();
  for (const Member& member : members) {
    while (other != others.end() && other->first < member.first) {
      ++other;
    }
    if ((other != others.end() && other->first == member.first) == keeps_found) {
      *kept++ = member;
    }
  }
  members.erase(kept, members.end());
}

/// Its work follows the smallest set.
Members intersection_of(Sets& sets, Budget& budget) {
  Hash smallest = sets.take(sets.smallest());
  Members members = smallest.fields();
  for (std::size_t number = 0; number < sets.size(); ++number) {
    if (number == sets.smallest()) {
      if (!budget.counts_all_work()) {  // level 1 pays for this search
        keep_by_search(members, smallest, true, budget);
      }
      continue;
    }
    Hash other = sets.take(number);
    if (is_worth_reading(other, members.size(), budget)) {
      keep_by_merge(members, other.fields(), true, budget);
    } else {
      keep_by_search(members, other, true, budget);
    }
  }
  return members;
}

/// The first without the others.
Members difference_of(Sets& sets, Budget& budget) {
  Members members = sets.take(0).fields();
  Members unwanted;
  for (std::size_t number = 1; number < sets.size() && !budget.is_refused(); ++number) {
    Hash other = sets.take(number);
    if (is_worth_reading(other, members.size(), budget) &&
        may_collect(unwanted.size() + other.size(), budget)) {
      other.add_fields_to(unwanted);
    } else {
      keep_by_search(members, other, false, budget);
    }
  }
  if (!unwanted.empty()) {
    Hash::sort(unwanted, budget);
    keep_by_merge(members, unwanted, false, budget);
  }
  return members;
}

Members union_of(Sets& sets, Budget& budget) {
  const std::size_t work_of_a_member = budget.counts_all_work() ? work_of_a_merge : 64;
  const std::uint64_t count = sets.members();
  const std::uint64_t work = sets.work_of_fields() + work_of_a_member * count;
  if (!may_collect(count, budget)) {
    budget.refuse("a union takes at most 2,500,000 members in all: use SSCAN");
    return {};
  }
  Members members;
  if (budget.foresee(work, 1) && budget.counts_all_work()) {
    members.reserve(static_cast<std::size_t>(count));
  }
  for (std::size_t number = 0; number < sets.size(); ++number) {
    const std::size_t before = members.size();
    sets.take(number).add_fields_to(members);
    for (const auto& [name, value] : std::span{members}.subspan(before)) {
      budget.spend(work_of_a_member + name.size() / Budget::bytes_in_work);
    }
  }
  Hash::sort(members, budget);
  const auto is_same = [](const Member& one, const Member& other) {
    return one.first == other.first;
  };
  members.erase(std::unique(members.begin(), members.end(), is_same), members.end());
  return members;
}

/// Of the sets from the word `first` on. Nothing: it has answered with an error.
std::optional<Members> combined(Call& call, std::size_t first, Combine combine) {
  if (!are_sets(call, first, call.size())) {
    return std::nullopt;
  }
  constexpr std::size_t work_of_a_set = 64;
  call.items.budget().spend_from_level_2(work_of_a_set * (call.size() - first));
  if (call.items.has_failed()) {
    return Members{};
  }
  Sets sets{call, first};
  return combine(sets, call.items.budget());
}

std::size_t bytes_of_names(const Members& members) {
  std::size_t bytes = 0;
  for (const auto& [name, value] : members) {
    bytes += name.size();
  }
  return bytes;
}

template <Combine combine>
void answer_combined(Call& call) {
  if (const std::optional<Members> members = combined(call, 1, combine)) {
    call.foresee_answers(0, members->size(), bytes_of_names(*members));
    answer_set(call, *members);
  }
}

/// Lets the members point into `copies`.
void copy_names(Members& members, Bytes& copies, Budget& budget) {
  const std::size_t bytes = bytes_of_names(members);
  if (has(budget.feature_level(), Feature::larger_budget) && bytes > Budget::held_bytes_max) {
    budget.hold(bytes);  // refuses the request before it copies anything
  }
  if (!budget.spend(budget.counts_all_work() ? bytes / 4 + work_of_a_merge * members.size()
                                             : bytes)) {
    return members.clear();
  }
  copies.reserve(bytes);
  for (Member& member : members) {
    copies += member.first;
    member = {ByteView{copies}.substr(copies.size() - member.first.size()), {}};
  }
}

template <Combine combine>
void store_combined(Call& call) {
  std::optional<Members> members = combined(call, 2, combine);
  if (!members) {
    return;
  }
  Bytes copies;  // the key may be one of the sets
  copy_names(*members, copies, call.items.budget());
  if (call.items.get(call[1])) {
    call.items.notify_as(members->empty() ? Notice::del : Notice::none);
    call.items.erase(call[1]);
  }
  if (!members->empty()) {
    call.items.notify_as(notice_of_command(in_small_letters(call[0])));
    Hash stored = set_at(call);
    if (call.items.budget().counts_all_work()) {
      stored.fill(*members);
    } else {
      for (const auto& [name, value] : *members) {
        stored.set(name, {});
      }
    }
    stored.write();
  }
  call.out.integer(static_cast<std::int64_t>(members->size()));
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
