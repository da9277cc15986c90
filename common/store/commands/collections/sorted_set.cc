#include "common/store/commands/collections/sorted_set.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cerrno>
#include <charconv>
#include <cmath>
#include <cstdlib>
#include <string>

#include "common/core/buffered_append.h"
#include "common/core/hash.h"
#include "common/core/plain_locale.h"
#include "common/core/varint.h"

namespace kv::commands {
namespace {

// The first byte of an entry.
constexpr char score_half = 0;
constexpr char name_half = 1;

/// A name is hashed, copied, and compared at each level of the tree.
constexpr std::size_t name_bytes_in_work = 4;

constexpr std::size_t score_bytes = 8;
constexpr std::size_t name_hash_bytes = 4;
constexpr std::uint64_t name_hash_max = UINT32_MAX;
constexpr std::uint64_t sign_bit = std::uint64_t{1} << 63;

/// The highest byte first, so that the entries have the order of their numbers.
void append_in_order(BufferedAppend& to, std::uint64_t number, std::size_t bytes) {
  std::array<char, sizeof number> all{};
  for (std::size_t i = 0; i < all.size(); ++i) {
    all[i] = static_cast<char>(number >> (8 * (all.size() - 1 - i)));
  }
  to.bytes({all.data() + all.size() - bytes, bytes});
}

/// Takes so many bytes from `rest`, if it has them.
std::uint64_t take_in_order(ByteView& rest, std::size_t bytes) {
  std::uint64_t number = 0;
  for (; bytes > 0 && !rest.empty(); --bytes, rest.remove_prefix(1)) {
    number = number << 8 | static_cast<std::uint8_t>(rest.front());
  }
  return number;
}

/// A number that rises with the score. Both zeros have the same.
std::uint64_t order_of(double score) {
  const auto bits = std::bit_cast<std::uint64_t>(score == 0 ? 0.0 : score);
  return (bits & sign_bit) != 0 ? ~bits : bits | sign_bit;
}

double take_score(ByteView& rest) {
  const std::uint64_t order = take_in_order(rest, score_bytes);
  return std::bit_cast<double>((order & sign_bit) != 0 ? order ^ sign_bit : ~order);
}

Bytes entry_by_score(std::uint64_t order, ByteView name) {
  Bytes entry;
  BufferedAppend to{entry};
  to.byte(score_half);
  append_in_order(to, order, score_bytes);
  to.bytes(name);
  to.finish();
  return entry;
}

/// Or its beginning, if the name or the score is missing.
Bytes entry_by_hash(std::uint64_t hash, std::optional<ByteView> name = std::nullopt,
                    std::optional<double> score = std::nullopt) {
  Bytes entry;
  BufferedAppend to{entry};
  to.byte(name_half);
  append_in_order(to, hash, name_hash_bytes);
  if (name) {
    to.string(*name);
  }
  if (score) {
    append_in_order(to, order_of(*score), score_bytes);
  }
  to.finish();
  return entry;
}

Bytes entry_by_name(const SortedSet::Member& member) {
  return entry_by_hash(hash_of(member.name), member.name, member.score);
}

std::uint64_t take_name_hash(ByteView& entry) {
  return take_in_order(entry, 1 + name_hash_bytes) & name_hash_max;
}

}  // namespace

// --- scores as text ------------------------------------------------------------------------------

std::optional<double> read_score_bound(ByteView text) {
  const PlainLocale locale;
  const std::string copy{text};
  char* end = nullptr;
  const double score = std::strtod(copy.c_str(), &end);
  return *end == '\0' && !std::isnan(score) ? std::optional{score} : std::nullopt;
}

std::optional<double> read_score(ByteView text) {
  constexpr std::size_t exact_digits_max = 15;
  const char* const end = text.data() + text.size();
  if (std::uint64_t whole = 0; !text.empty() && text.size() <= exact_digits_max &&
                               std::from_chars(text.data(), end, whole).ptr == end) {
    return static_cast<double>(whole);
  }
  if (text.empty() || text.front() <= ' ' || text.contains('\0')) {
    return std::nullopt;
  }
  errno = 0;
  const std::optional<double> score = read_score_bound(text);
  const bool is_out_of_range = score && errno == ERANGE && (std::isinf(*score) || *score == 0);
  return is_out_of_range ? std::nullopt : score;
}

// --- reading -------------------------------------------------------------------------------------

std::size_t SortedSet::bytes_min_of(ByteView name) {
  const std::size_t by_score = 2 + score_bytes + name.size();  // with its length and its half
  return 2 * by_score + name_hash_bytes + 1;
}

std::optional<double> SortedSet::find(ByteView name) {
  if (!budget_.spend_from_level_2(work_of_a_search + name.size() / name_bytes_in_work)) {
    return std::nullopt;
  }
  const Bytes beginning = entry_by_hash(hash_of(name), name);
  const std::optional<ByteView> next = tree_.first_from(beginning);
  if (!next || !next->starts_with(beginning)) {
    return std::nullopt;
  }
  ByteView rest = next->substr(beginning.size());
  return take_score(rest);
}

std::uint64_t SortedSet::rank_of(const Member& member) {
  budget_.spend_from_level_2(member.name.size() / name_bytes_in_work);
  return tree_.rank_of(entry_by_score(order_of(member.score), member.name));
}

std::uint64_t SortedSet::rank_after(double score) {
  return tree_.rank_of(entry_by_score(order_of(score) + 1, {}));
}

SortedSet::Members SortedSet::members(Ranks ranks) {
  const std::uint64_t work_of_each = budget_.counts_all_work() ? work_of_a_member : 64;
  Members found;
  ranks.to = std::min(ranks.to, size());
  if (budget_.spend(static_cast<std::size_t>(work_of_each * ranks.size()))) {
    found.reserve(static_cast<std::size_t>(ranks.size()));
  }
  for (ByteView entry : tree_.entries(ranks.from, ranks.to)) {
    take_in_order(entry, 1);
    const double score = take_score(entry);
    found.push_back({entry, score});
  }
  return found;
}

/// The cursor is a hash. Members with the same hash come in one page.
std::uint64_t SortedSet::scan(std::uint64_t cursor, std::uint64_t count, Members& found) {
  if (cursor > name_hash_max) {
    return 0;
  }
  const std::uint64_t from = tree_.rank_of(entry_by_hash(cursor));
  std::uint64_t next = 0;
  for (ByteView last : tree_.entries(from + count - 1, from + count)) {
    next = (take_name_hash(last) + 1) & name_hash_max;
  }
  const std::uint64_t to = next == 0 ? tree_.size() : tree_.rank_of(entry_by_hash(next));
  for (ByteView entry : tree_.entries(from, to)) {
    budget_.spend_from_level_2(work_of_a_member);
    take_name_hash(entry);
    const ByteView name = read_string(entry).value_or("");
    found.push_back({name, take_score(entry)});
  }
  return to < tree_.size() ? next : 0;
}

// --- writing -------------------------------------------------------------------------------------

void SortedSet::insert(const Member& member) {
  if (member.name.size() > name_bytes_max) {
    budget_.refuse("the member is too long: in a sorted set it may have at most 65536 bytes");
    return;
  }
  budget_.spend_from_level_2(work_of_a_change + member.name.size() / name_bytes_in_work);
  tree_.insert(entry_by_score(order_of(member.score), member.name));
  tree_.insert(entry_by_name(member));
  if (tree_.bytes() > bytes_max) {
    budget_.refuse(
        "the sorted set would be too large: it may take at most 512 MiB, and each member counts "
        "twice");
  }
}

void SortedSet::erase(const Member& member) {
  budget_.spend_from_level_2(work_of_a_change + member.name.size() / name_bytes_in_work);
  tree_.erase(entry_by_score(order_of(member.score), member.name));
  tree_.erase(entry_by_name(member));
}

}  // namespace kv::commands
