// Byte strings in their order, with their ranks: a B+ tree in the pages of one item. A search or a
// change costs one page for each level.
//
// The item's value has the size of all entries, the first free page, and the root. So a small tree
// has no pages. A node has its level and its slots. A slot of a leaf is an entry. A slot of a
// branch has a child's page, how many entries are below it, and a lower bound for them. Free pages
// form a list; they go when the root is a leaf again.
//
// A node stays in its encoded form. A command indexes where its slots begin, and edits a copy.
//
// A script can see pages of different moments, or lack some. Such a run does not count, but it must
// end. So a page that does not fit is taken as an empty leaf.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <forward_list>
#include <memory>
#include <optional>
#include <vector>

#include <boost/container/small_vector.hpp>

#include "common/core/bytes.h"
#include "common/store/commands/workspace.h"

namespace kv::commands {

/// For one command. The entries that it returns are valid until write().
class PageTree {
 public:
  /// A larger node splits, unless it has only a few long entries.
  static constexpr std::size_t node_bytes_max = 2048;

  /// `key` holds such a tree, or nothing.
  PageTree(Workspace& items, ByteView key);

  std::uint64_t size() const { return root_.entries(); }
  std::uint64_t bytes() const { return bytes_; }
  /// How many entries are less than this one. It need not be in the tree.
  std::uint64_t rank_of(ByteView entry);
  /// The first entry that is not less than this one. It is valid until the next change.
  std::optional<ByteView> first_from(ByteView entry);
  /// Those with ranks from `from` up to, but without, `to`.
  std::vector<ByteView> entries(std::uint64_t from, std::uint64_t to);

  void insert(ByteView entry);
  void erase(ByteView entry);
  /// Puts the changes into the transaction, or erases the key if no entry is left. Call it last.
  void write(ItemKind kind);

 private:
  static constexpr std::size_t usual_slots_max = 96;
  static constexpr std::size_t usual_nodes_max = 16;

  struct Slot {
    ByteView entry;
    std::uint32_t page = 0;
    std::uint64_t entries = 1;
  };
  struct Node {
    struct SlotInfo {
      SlotInfo() = default;
      SlotInfo(std::size_t its_end, std::uint32_t its_child)
          : end(static_cast<std::uint32_t>(its_end)), child(its_child) {}

      std::uint32_t end;    // of the slot, in content()
      std::uint32_t child;  // 1 + its index in children_; 0: it is not loaded
    };

    std::uint64_t level = 0;  // 0: a leaf
    std::uint32_t page = 0;
    bool is_changed = false;  // then `edited` has its content
    ByteView stored;
    Bytes edited;
    std::size_t first_offset = 1;                                          // behind the level
    boost::container::small_vector<SlotInfo, usual_slots_max> slot_infos;  // one for each slot
    std::size_t entry_bytes = 0;

    /// A page that is damaged, or has no slot, gives an empty leaf.
    void read(ByteView bytes);
    template <bool IsBranch>
    void read_slots();
    void clear(std::uint64_t new_level);
    ByteView content() const { return is_changed ? ByteView{edited} : stored; }
    std::size_t size() const { return slot_infos.size(); }
    std::size_t offset_of(std::size_t slot) const {
      return slot == 0 ? first_offset : slot_infos[slot - 1].end;
    }
    ByteView entry_at(std::size_t slot) const;
    Slot slot_at(std::size_t slot) const;
    std::uint64_t entries_before(std::size_t slot) const;
    std::uint64_t entries() const { return entries_before(size()); }
    std::size_t bytes() const;
    bool is_sparse() const;
    bool is_overfull() const;
    /// Of a branch: the slot below which this entry belongs.
    std::size_t slot_for(ByteView entry) const;
    /// Of a leaf: the first slot that is not less than this entry.
    std::size_t slot_from(ByteView entry) const;

    // These need is_changed.
    void insert(std::size_t slot, const Slot& value, std::uint32_t child = 0);
    void erase(std::size_t slot);
    void set_entries(std::size_t slot, std::uint64_t entries);
    void add_entries(std::size_t slot, int gained);
    /// Appends the slots of `other` from this one on.
    void append(const Node& other, std::size_t from);
    void truncate(std::size_t slots);
    void move_ends(std::size_t from, std::size_t by);
  };
  enum class Change : bool { insert, erase };

  void visit(const Node& node);
  Node& child_of(Node& branch, std::size_t slot);
  void collect(Node& node, std::uint64_t from, std::uint64_t to, std::vector<ByteView>& found);
  void edit(Node& node);
  std::uint32_t add_child(std::unique_ptr<Node> node);
  int change(Node& node, ByteView entry, Change what);
  int change_leaf(Node& leaf, ByteView entry, Change what);
  void split(Node& branch, std::size_t slot);
  void merge(Node& branch, std::size_t slot);
  void balance_root();
  std::uint32_t take_page();
  void free_page(Node& node);

  Workspace& items_;
  const ByteView key_;
  Item item_;
  std::uint64_t bytes_ = 0;
  std::uint64_t first_free_ = 0;  // its number + 1; 0: none
  Node root_;
  /// All other nodes that are loaded.
  boost::container::small_vector<std::unique_ptr<Node>, usual_nodes_max> children_;
  std::vector<std::uint32_t> freed_;   // by this command; not in the list yet
  std::forward_list<Bytes> returned_;  // copies of entries of edited nodes
};

}  // namespace kv::commands
