// A sorted set: members with scores, ordered by score and then by name.
//
// It is one PageTree with two entries for each member. The first half of the tree has score and
// name, so its ranks are the members'. The second half has the name's hash, the name and the score:
// that finds a member's score, and gives scans an order that no change disturbs.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "common/core/bytes.h"
#include "common/store/commands/collections/page_tree.h"

namespace kv::commands {

/// As Redis reads a score, in any locale. It can be infinite, but is a number.
std::optional<double> read_score(ByteView text);
/// The same for an end of a range. There Redis takes more: no digits at all, and too many.
std::optional<double> read_score_bound(ByteView text);

/// For one command. The names that it returns are valid until write().
class SortedSet {
 public:
  struct Member {
    ByteView name;
    double score = 0;
  };
  using Members = std::vector<Member>;
  /// From this rank up to, but without, that one.
  struct Ranks {
    std::uint64_t from = 0;
    std::uint64_t to = 0;

    std::uint64_t size() const { return from < to ? to - from : 0; }
  };

  /// So that several fit into one page of the tree.
  static constexpr std::size_t name_bytes_max = 64 * 1024;
  /// Of both halves.
  static constexpr std::uint64_t bytes_max = 512 * 1024 * 1024;

  /// What one find() spends at least from level 2 on, and what one insert() or erase() does.
  static constexpr std::size_t work_of_a_search = 64;
  static constexpr std::size_t work_of_a_change = 96;
  /// The same for each of members().
  static constexpr std::size_t work_of_a_member = 16;

  /// `key` holds a sorted set, or nothing.
  SortedSet(Workspace& items, ByteView key) : budget_(items.budget()), tree_(items, key) {}

  std::uint64_t size() const { return tree_.size() / 2; }
  /// What both entries of such a member take in their pages.
  static std::size_t bytes_min_of(ByteView name);
  std::optional<double> find(ByteView name);
  /// How many members come before this one. It need not be in the set.
  std::uint64_t rank_of(const Member& member);
  /// How many members have this score or a lower one.
  std::uint64_t rank_after(double score);
  Members members(Ranks ranks);
  /// As Hash::scan().
  std::uint64_t scan(std::uint64_t cursor, std::uint64_t count, Members& found);

  /// No member has its name.
  void insert(const Member& member);
  /// With the score that it has.
  void erase(const Member& member);
  /// Puts the changes into the transaction, or erases the key if no member is left. Call it last.
  void write() { tree_.write(ItemKind::sorted_set); }

 private:
  Budget& budget_;
  PageTree tree_;
};

}  // namespace kv::commands
