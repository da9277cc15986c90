// Byte strings in their order, with their ranks: a B+ tree in the pages of one item. A search or a
// change costs one page for each level.
//
// The item's value has the size of all entries, the first free page, and the root. So a small tree
// has no pages. A node has its level and its slots. A slot of a leaf is an entry. A slot of a
// branch has a child's page, how many entries are below it, and a lower bound for them. Free pages
// form a list; they go when the root is a leaf again.
//
// A script can see pages of different moments, or lack some. Such a run does not count, but it must
// end. So a page that does not fit is taken as an empty leaf.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <vector>

#include "common/core/bytes.h"
#include "common/kv/builtin/workspace.h"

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
  /// Those with ranks from `from` up to, but without, `to`.
  std::vector<ByteView> entries(std::uint64_t from, std::uint64_t to);

  void insert(Bytes entry);
  void erase(ByteView entry);
  /// Puts the changes into the transaction, or erases the key if no entry is left. Call it last.
  void write(ItemKind kind);

 private:
  struct Node;
  struct Slot {
    ByteView entry;
    std::uint32_t page = 0;
    std::uint64_t entries = 1;
    std::unique_ptr<Node> child{};  // once it is loaded
  };
  struct Node {
    std::uint64_t level = 0;  // 0: a leaf
    std::vector<Slot> slots;
    bool is_changed = false;

    static Node of(ByteView page);
    void append_to(Bytes& page) const;
    std::uint64_t entries() const;
    std::size_t bytes() const;
    bool is_sparse() const;
    bool is_overfull() const;
    /// Of a branch: the slot below which this entry belongs.
    std::size_t slot_for(ByteView entry) const;
  };
  enum class Change : bool { insert, erase };

  void visit(const Node& node);
  Node& child_of(Node& branch, std::size_t slot);
  void collect(Node& node, std::uint64_t from, std::uint64_t to, std::vector<ByteView>& found);
  void change(Node& node, ByteView entry, Change what);
  void change_leaf(Node& leaf, ByteView entry, Change what);
  void split(Node& branch, std::size_t slot);
  void merge(Node& branch, std::size_t slot);
  void balance_root();
  std::uint32_t take_page();
  std::vector<std::pair<std::uint32_t, Bytes>> changed_pages();

  Workspace& items_;
  const ByteView key_;
  Item item_;
  std::uint64_t bytes_ = 0;
  std::uint64_t first_free_ = 0;  // its number + 1; 0: none
  Node root_;
  std::vector<std::uint32_t> freed_;  // by this command; not in the list yet
  std::deque<Bytes> inserted_;
};

}  // namespace kv::commands
