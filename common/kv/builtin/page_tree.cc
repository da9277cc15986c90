#include "common/kv/builtin/page_tree.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "common/core/varint.h"

namespace kv::commands {
namespace {

/// Besides its entry; about.
constexpr std::size_t slot_bytes = 4;
/// Of any node but the root. So the levels grow with the logarithm, however long the entries are.
constexpr std::size_t slots_least = 2;
constexpr std::uint64_t tree_levels_max = 64;
/// See Budget::spend().
constexpr std::size_t work_of_a_node = 16;
/// From level 2 on: to decode or encode a node, and each of its slots.
constexpr std::size_t work_of_coding_a_node = 128;
constexpr std::size_t work_of_coding_a_slot = 4;
constexpr std::size_t work_of_a_cold_node = 512;

void pay_for_coding(Workspace& items, std::size_t slots) {
  items.budget().spend_from_level_2(work_of_coding_a_node + work_of_coding_a_slot * slots);
}

}  // namespace

// --- nodes ---------------------------------------------------------------------------------------

PageTree::Node PageTree::Node::of(ByteView page) {
  Node node{.level = read_varint(page).value_or(0), .slots = {}};
  while (const std::optional<ByteView> entry = read_string(page)) {
    Slot& slot = node.slots.emplace_back();
    slot.entry = *entry;
    if (node.level > 0) {
      slot.page = static_cast<std::uint32_t>(read_varint(page).value_or(0));
      slot.entries = read_varint(page).value_or(0);
    }
  }
  return node.slots.empty() || node.level > tree_levels_max ? Node{} : std::move(node);
}

void PageTree::Node::append_to(Bytes& page) const {
  write_varint(page, level);
  for (const Slot& slot : slots) {
    write_string(page, slot.entry);
    if (level > 0) {
      write_varint(page, slot.page);
      write_varint(page, slot.entries);
    }
  }
}

std::uint64_t PageTree::Node::entries() const {
  std::uint64_t sum = 0;
  for (const Slot& slot : slots) {
    sum += slot.entries;
  }
  return sum;
}

std::size_t PageTree::Node::bytes() const {
  std::size_t sum = 0;
  for (const Slot& slot : slots) {
    sum += slot_bytes + slot.entry.size();
  }
  return sum;
}

bool PageTree::Node::is_sparse() const {
  return slots.size() < slots_least || bytes() < node_bytes_max / 4;
}

bool PageTree::Node::is_overfull() const {
  return slots.size() >= 2 * slots_least && bytes() > node_bytes_max;
}

std::size_t PageTree::Node::slot_for(ByteView entry) const {
  const auto second = slots.begin() + 1;
  return static_cast<std::size_t>(
      std::ranges::upper_bound(second, slots.end(), entry, {}, &Slot::entry) - second);
}

// --- reading -------------------------------------------------------------------------------------

PageTree::PageTree(Workspace& items, ByteView key)
    : items_(items), key_(key), item_(items.get(key).value_or(Item{})) {
  ByteView value = item_.value;
  bytes_ = read_varint(value).value_or(0);
  first_free_ = read_varint(value).value_or(0);
  root_ = Node::of(value);
  pay_for_coding(items_, root_.slots.size());
}

void PageTree::visit(const Node& node) {
  items_.budget().spend(work_of_a_node + node.slots.size());
}

PageTree::Node& PageTree::child_of(Node& branch, std::size_t slot) {
  std::unique_ptr<Node>& child = branch.slots[slot].child;
  if (child == nullptr) {
    Node stored = Node::of(items_.page(key_, branch.slots[slot].page));
    pay_for_coding(items_, stored.slots.size());
    if (stored.level == 0 && bytes_ > Budget::cached_bytes_max) {
      items_.budget().spend_from_level_2(work_of_a_cold_node);
    }
    child = std::make_unique<Node>(stored.level + 1 == branch.level ? std::move(stored) : Node{});
  }
  return *child;
}

std::uint64_t PageTree::rank_of(ByteView entry) {
  std::uint64_t rank = 0;
  Node* node = &root_;
  items_.budget().spend_from_level_2(work_of_a_node);
  for (; node->level > 0; visit(*node)) {
    const std::size_t slot = node->slot_for(entry);
    for (std::size_t before = 0; before < slot; ++before) {
      rank += node->slots[before].entries;
    }
    node = &child_of(*node, slot);
  }
  const auto place = std::ranges::lower_bound(node->slots, entry, {}, &Slot::entry);
  return rank + static_cast<std::uint64_t>(place - node->slots.begin());
}

std::vector<ByteView> PageTree::entries(std::uint64_t from, std::uint64_t to) {
  std::vector<ByteView> found;
  if (from < to) {
    collect(root_, from, to, found);
  }
  return found;
}

/// The ranks count from the node's first entry.
void PageTree::collect(Node& node, std::uint64_t from, std::uint64_t to,
                       std::vector<ByteView>& found) {
  visit(node);
  std::uint64_t first = 0;
  for (std::size_t i = 0; i < node.slots.size() && first < to && !items_.has_failed(); ++i) {
    const std::uint64_t end = first + node.slots[i].entries;
    if (from < end && node.level == 0) {
      found.push_back(node.slots[i].entry);
    } else if (from < end) {
      collect(child_of(node, i), from - std::min(from, first), to - first, found);
    }
    first = end;
  }
}

// --- changing ------------------------------------------------------------------------------------

void PageTree::insert(Bytes entry) {
  change(root_, inserted_.emplace_back(std::move(entry)), Change::insert);
  balance_root();
}

void PageTree::erase(ByteView entry) {
  change(root_, entry, Change::erase);
  balance_root();
}

/// Afterwards the node's children have their usual size. The node itself may not.
void PageTree::change(Node& node, ByteView entry, Change what) {
  visit(node);
  node.is_changed = true;
  if (node.level == 0) {
    return change_leaf(node, entry, what);
  }
  std::size_t slot = node.slot_for(entry);
  Node& child = child_of(node, slot);
  change(child, entry, what);
  node.slots[slot].entries = child.entries();
  if (what == Change::erase && child.is_sparse() && node.slots.size() > 1) {
    slot = std::min(slot, node.slots.size() - 2);
    merge(node, slot);
  }
  if (child_of(node, slot).is_overfull()) {
    split(node, slot);
  }
}

void PageTree::change_leaf(Node& leaf, ByteView entry, Change what) {
  const auto place = std::ranges::lower_bound(leaf.slots, entry, {}, &Slot::entry);
  const bool is_there = place != leaf.slots.end() && place->entry == entry;
  if (what == Change::insert && !is_there) {
    leaf.slots.insert(place, {.entry = entry});
    bytes_ += entry.size();
  } else if (what == Change::erase && is_there) {
    leaf.slots.erase(place);
    bytes_ -= std::min<std::uint64_t>(bytes_, entry.size());
  }
}

/// Moves the second half of a child's bytes into a new child.
void PageTree::split(Node& branch, std::size_t slot) {
  Node& left = child_of(branch, slot);
  const std::size_t half = left.bytes() / 2;
  std::size_t kept = 0;
  for (std::size_t bytes = 0; bytes < half; ++kept) {
    bytes += slot_bytes + left.slots[kept].entry.size();
  }
  kept = std::clamp(kept, slots_least, left.slots.size() - slots_least);

  auto right = std::make_unique<Node>(Node{.level = left.level, .slots = {}, .is_changed = true});
  std::move(left.slots.begin() + static_cast<std::ptrdiff_t>(kept), left.slots.end(),
            std::back_inserter(right->slots));
  left.slots.resize(kept);
  branch.slots[slot].entries = left.entries();
  branch.slots.insert(
      branch.slots.begin() + static_cast<std::ptrdiff_t>(slot) + 1,
      {right->slots.front().entry, take_page(), right->entries(), std::move(right)});
}

/// Moves all of the next child into this one.
void PageTree::merge(Node& branch, std::size_t slot) {
  Node& left = child_of(branch, slot);
  std::ranges::move(child_of(branch, slot + 1).slots, std::back_inserter(left.slots));
  left.is_changed = true;
  branch.slots[slot].entries = left.entries();
  freed_.push_back(branch.slots[slot + 1].page);
  branch.slots.erase(branch.slots.begin() + static_cast<std::ptrdiff_t>(slot) + 1);
}

/// Adds a level, or takes one away.
void PageTree::balance_root() {
  if (root_.is_overfull()) {
    auto child = std::make_unique<Node>(std::exchange(root_, {}));
    root_.level = child->level + 1;
    root_.slots.push_back({.entry = {}, .page = take_page(), .child = std::move(child)});
    split(root_, 0);
  } else if (root_.level > 0 && root_.slots.size() == 1) {
    freed_.push_back(root_.slots.front().page);
    Node child = std::move(child_of(root_, 0));
    root_ = std::move(child);
  }
}

std::uint32_t PageTree::take_page() {
  std::uint32_t page = 0;
  if (!freed_.empty()) {
    page = freed_.back();
    freed_.pop_back();
  } else if (first_free_ != 0) {
    page = static_cast<std::uint32_t>(first_free_ - 1);
    ByteView link = items_.page(key_, page);
    first_free_ = read_varint(link).value_or(0);
  } else {
    page = item_.pages++;
  }
  return page;
}

// --- writing -------------------------------------------------------------------------------------

/// Also adds the freed pages to the list.
std::vector<std::pair<std::uint32_t, Bytes>> PageTree::changed_pages() {
  std::vector<std::pair<std::uint32_t, Bytes>> pages;
  for (const std::uint32_t page : freed_) {
    write_varint(pages.emplace_back(page, Bytes{}).second, std::exchange(first_free_, page + 1));
  }
  for (std::vector<const Node*> open{&root_}; !open.empty();) {
    const Node& node = *open.back();
    open.pop_back();
    for (const Slot& slot : node.slots) {
      if (slot.child != nullptr && slot.child->is_changed) {
        pay_for_coding(items_, slot.child->slots.size());
        slot.child->append_to(pages.emplace_back(slot.page, Bytes{}).second);
        open.push_back(slot.child.get());
      }
    }
  }
  return pages;
}

/// The entries point into the old pages. So it encodes all nodes before it puts the first.
void PageTree::write(ItemKind kind) {
  if (items_.has_failed()) {
    return;
  }
  if (root_.slots.empty()) {
    return items_.erase(key_);
  }
  if (root_.level == 0) {
    freed_.clear();
    first_free_ = item_.pages = 0;
  }
  const std::vector<std::pair<std::uint32_t, Bytes>> pages = changed_pages();
  Bytes value;
  write_varint(value, bytes_);
  write_varint(value, first_free_);
  pay_for_coding(items_, root_.slots.size());
  root_.append_to(value);
  item_.value = value;
  item_.kind = kind;
  items_.put(key_, item_);
  for (const auto& [number, content] : pages) {
    items_.put_page(key_, number, content);
  }
}

}  // namespace kv::commands
