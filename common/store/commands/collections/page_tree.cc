#include "common/store/commands/collections/page_tree.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cstring>
#include <span>
#include <utility>

#include "common/core/buffered_append.h"
#include "common/core/varint.h"
#include "common/kv/items/page_bytes.h"

namespace kv::commands {
namespace {

/// Besides its entry; about.
constexpr std::size_t slot_bytes = 4;
/// Of any node but the root. So the levels grow with the logarithm, however long the entries are.
constexpr std::size_t slots_min = 2;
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

/// Passes a number without reading it. False if it is cut short.
[[gnu::always_inline]] inline bool pass_varint(ByteView& rest) {
  while (!rest.empty()) {
    const auto byte = static_cast<std::uint8_t>(rest.front());
    rest.remove_prefix(1);
    if (byte < 0x80) {
      return true;
    }
  }
  return false;
}

/// The same for two numbers.
[[gnu::always_inline]] inline bool pass_two_varints(ByteView& rest) {
  if (std::uint64_t eight = 0;
      std::endian::native == std::endian::little && rest.size() >= sizeof eight) {
    std::memcpy(&eight, rest.data(), sizeof eight);
    const std::uint64_t last_bytes = ~eight & 0x8080808080808080;
    if (const std::uint64_t after_first = last_bytes & (last_bytes - 1); after_first != 0) {
      rest.remove_prefix(static_cast<unsigned>(std::countr_zero(after_first)) / 8 + 1);
      return true;
    }
  }
  pass_varint(rest);
  return pass_varint(rest);
}

/// The lengths of a slot's parts. Most slots have those of the slot before. To confirm that is much
/// faster than to decode them, because the processor need not wait for one slot to find the next.
class SlotShape {
 public:
  /// The slot is what `from` has before `rest`.
  [[gnu::always_inline]] SlotShape(ByteView from, ByteView entry, ByteView rest)
      : length_(from.front()) {
    const std::size_t bytes = from.size() - rest.size();
    const std::size_t number_bytes = bytes - 1 - entry.size();
    if (std::endian::native == std::endian::little && entry.data() == from.data() + 1 &&
        bytes >= sizeof tops_ && number_bytes < sizeof tops_) {
      bytes_ = bytes;
      mask_ = 0x8080808080808080 & ~(UINT64_MAX >> (8 * number_bytes));
      tops_ = tops_in(from);
    }
  }

  /// Passes the first slot of `rest` if it has this shape.
  template <bool HasNumbers>
  [[gnu::always_inline]] bool pass(ByteView& rest) const {
    if (rest.size() < bytes_ || rest.front() != length_ || (HasNumbers && tops_in(rest) != tops_)) {
      return false;
    }
    rest.remove_prefix(bytes_);
    return true;
  }

 private:
  [[gnu::always_inline]] std::uint64_t tops_in(ByteView slot) const {
    std::uint64_t last_eight = 0;
    std::memcpy(&last_eight, slot.data() + bytes_ - sizeof last_eight, sizeof last_eight);
    return last_eight & mask_;
  }

  char length_;                   // of the entry
  std::size_t bytes_ = SIZE_MAX;  // no slot matches an unusual one
  std::uint64_t mask_ = 0;
  std::uint64_t tops_ = 0;  // the top bits of the numbers' bytes, which say where each one ends
};

/// The first number in [from, to) for which `is_before` is false.
std::size_t first_not(std::size_t from, std::size_t to, auto is_before) {
  while (from < to) {
    const std::size_t middle = from + (to - from) / 2;
    if (is_before(middle)) {
      from = middle + 1;
    } else {
      to = middle;
    }
  }
  return from;
}

}  // namespace

// --- nodes ---------------------------------------------------------------------------------------

template <bool IsBranch>
void PageTree::Node::read_slots() {
  slot_infos.resize(usual_slots_max, boost::container::default_init);
  SlotInfo* info = slot_infos.data();
  const SlotInfo* last = info + usual_slots_max;
  const char* const begin = stored.data();
  std::size_t sum = 0;
  ByteView entry;
  for (ByteView rest = stored.substr(first_offset), slot = rest;
       take_string(rest, entry) && (!IsBranch || pass_two_varints(rest)); slot = rest) {
    const SlotShape shape{slot, entry, rest};
    do {
      if (info == last) [[unlikely]] {
        const std::size_t slots = slot_infos.size();
        slot_infos.resize(2 * slots, boost::container::default_init);
        info = slot_infos.data() + slots;
        last = info + slots;
      }
      *info++ = {static_cast<std::size_t>(rest.data() - begin), 0};
      sum += entry.size();
    } while (shape.pass<IsBranch>(rest));
  }
  slot_infos.resize(static_cast<std::size_t>(info - slot_infos.data()),
                    boost::container::default_init);
  entry_bytes = sum;
}

void PageTree::Node::read(ByteView bytes) {
  prefetch_page(bytes);
  stored = bytes;
  level = read_varint(bytes).value_or(0);
  first_offset = stored.size() - bytes.size();
  level == 0 ? read_slots<false>() : read_slots<true>();
  stored = stored.substr(0, offset_of(size()));
  if (slot_infos.empty() || level > tree_levels_max) {
    clear(0);
  }
}

/// It is not changed afterwards.
void PageTree::Node::clear(std::uint64_t new_level) {
  static constexpr auto levels = [] {
    std::array<char, tree_levels_max + 2> each{};
    for (std::size_t i = 0; i < each.size(); ++i) {
      each[i] = static_cast<char>(i);
    }
    return each;
  }();
  level = std::min(new_level, tree_levels_max + 1);
  stored = {&levels[static_cast<std::size_t>(level)], 1};
  is_changed = false;
  first_offset = 1;
  slot_infos.clear();
  entry_bytes = 0;
}

[[gnu::always_inline]] inline ByteView PageTree::Node::entry_at(std::size_t slot) const {
  ByteView rest = content();
  rest.remove_prefix(offset_of(slot));
  ByteView entry;
  take_string(rest, entry);
  return entry;
}

[[gnu::flatten]] PageTree::Slot PageTree::Node::slot_at(std::size_t slot) const {
  Slot found{.entry = entry_at(slot)};
  if (level > 0) {
    ByteView rest{found.entry.data() + found.entry.size(), content().data() + slot_infos[slot].end};
    found.page = static_cast<std::uint32_t>(read_varint(rest).value_or(0));
    found.entries = read_varint(rest).value_or(0);
  }
  return found;
}

std::uint64_t PageTree::Node::entries_before(std::size_t slot) const {
  if (level == 0) {
    return slot;
  }
  std::uint64_t sum = 0;
  for (std::size_t before = 0; before < slot; ++before) {
    sum += slot_at(before).entries;
  }
  return sum;
}

std::size_t PageTree::Node::bytes() const {
  return slot_bytes * size() + entry_bytes;
}

bool PageTree::Node::is_sparse() const {
  return size() < slots_min || bytes() < node_bytes_max / 4;
}

bool PageTree::Node::is_overfull() const {
  return size() >= 2 * slots_min && bytes() > node_bytes_max;
}

[[gnu::flatten]] std::size_t PageTree::Node::slot_for(ByteView entry) const {
  const auto is_before = [&](std::size_t slot) {
    return compare_bytes(entry_at(slot), entry) <= 0;
  };
  return first_not(1, size(), is_before) - 1;
}

[[gnu::flatten]] std::size_t PageTree::Node::slot_from(ByteView entry) const {
  return first_not(0, size(),
                   [&](std::size_t slot) { return compare_bytes(entry_at(slot), entry) < 0; });
}

/// `by` can be negative, modulo the range of its type.
void PageTree::Node::move_ends(std::size_t from, std::size_t by) {
  for (SlotInfo& info : std::span{slot_infos.data(), size()}.subspan(from)) {
    info.end += static_cast<std::uint32_t>(by);
  }
}

void PageTree::Node::insert(std::size_t slot, const Slot& value, std::uint32_t child) {
  Bytes encoded;
  BufferedAppend to{encoded};
  to.string(value.entry);
  if (level > 0) {
    to.varint(value.page);
    to.varint(value.entries);
  }
  to.finish();
  const std::size_t offset = offset_of(slot);
  edited.insert(offset, encoded);
  slot_infos.insert(slot_infos.begin() + static_cast<std::ptrdiff_t>(slot),
                    SlotInfo{offset, child});
  move_ends(slot, encoded.size());
  entry_bytes += value.entry.size();
}

void PageTree::Node::erase(std::size_t slot) {
  const std::size_t offset = offset_of(slot);
  const std::size_t length = slot_infos[slot].end - offset;
  entry_bytes -= entry_at(slot).size();
  edited.erase(offset, length);
  slot_infos.erase(slot_infos.begin() + static_cast<std::ptrdiff_t>(slot));
  move_ends(slot, -length);
}

void PageTree::Node::set_entries(std::size_t slot, std::uint64_t count) {
  const ByteView entry = entry_at(slot);
  ByteView old{entry.data() + entry.size(), edited.data() + slot_infos[slot].end};
  pass_varint(old);
  const std::size_t offset = slot_infos[slot].end - old.size();
  Bytes number;
  write_varint(number, count);
  if (number.size() == old.size()) [[likely]] {
    number.copy(edited.data() + offset, number.size());
  } else {
    edited.replace(offset, old.size(), number);
    move_ends(slot, number.size() - old.size());
  }
}

/// The count is the slot's last varint. Mostly only its first byte changes.
void PageTree::Node::add_entries(std::size_t slot, int gained) {
  char* first = edited.data() + slot_infos[slot].end - 1;
  while (static_cast<std::uint8_t>(first[-1]) >= 0x80) {
    --first;
  }
  if (const int low_bits = (*first & 0x7f) + gained; low_bits >= 0 && low_bits < 0x80) [[likely]] {
    *first = static_cast<char>(*first + gained);
  } else {
    set_entries(slot, slot_at(slot).entries + static_cast<std::uint64_t>(gained));
  }
}

void PageTree::Node::append(const Node& other, std::size_t from) {
  const std::size_t first = size();
  for (std::size_t slot = from; slot < other.size(); ++slot) {
    slot_infos.push_back(other.slot_infos[slot]);
    entry_bytes += other.entry_at(slot).size();
  }
  move_ends(first, edited.size() - other.offset_of(from));
  edited += other.content().substr(other.offset_of(from));
}

void PageTree::Node::truncate(std::size_t slots) {
  for (; size() > slots; slot_infos.pop_back()) {
    entry_bytes -= entry_at(size() - 1).size();
  }
  edited.resize(offset_of(slots));
}

// --- reading -------------------------------------------------------------------------------------

PageTree::PageTree(Workspace& items, ByteView key)
    : items_(items), key_(key), item_(items.get(key).value_or(Item{})) {
  ByteView value = item_.value;
  bytes_ = read_varint(value).value_or(0);
  first_free_ = read_varint(value).value_or(0);
  root_.read(value);
  pay_for_coding(items_, root_.size());
}

void PageTree::visit(const Node& node) {
  items_.budget().spend(work_of_a_node + node.size());
}

/// Returns Node::SlotInfo::child.
std::uint32_t PageTree::add_child(std::unique_ptr<Node> node) {
  children_.push_back(std::move(node));
  return static_cast<std::uint32_t>(children_.size());
}

PageTree::Node& PageTree::child_of(Node& branch, std::size_t slot) {
  std::uint32_t& child = branch.slot_infos[slot].child;
  if (child == 0) {
    auto node = std::make_unique_for_overwrite<Node>();
    node->page = branch.slot_at(slot).page;
    node->read(items_.page(key_, node->page));
    pay_for_coding(items_, node->size());
    if (node->level == 0 && bytes_ > Budget::cached_bytes_max) {
      items_.budget().spend_from_level_2(work_of_a_cold_node);
    }
    if (node->level + 1 != branch.level) {
      node->clear(0);
    }
    child = add_child(std::move(node));
  }
  return *children_[child - 1];
}

std::uint64_t PageTree::rank_of(ByteView entry) {
  std::uint64_t rank = 0;
  Node* node = &root_;
  items_.budget().spend_from_level_2(work_of_a_node);
  for (; node->level > 0; visit(*node)) {
    const std::size_t slot = node->slot_for(entry);
    rank += node->entries_before(slot);
    node = &child_of(*node, slot);
  }
  return rank + node->slot_from(entry);
}

/// It spends what rank_of() and entries() do, and mostly needs no rank.
std::optional<ByteView> PageTree::first_from(ByteView entry) {
  std::size_t work_below_root = 0;
  Node* node = &root_;
  for (; node->level > 0; work_below_root += work_of_a_node + node->size()) {
    node = &child_of(*node, node->slot_for(entry));
  }
  if (const std::size_t slot = node->slot_from(entry); slot < node->size()) {
    items_.budget().spend_from_level_2(work_of_a_node);
    items_.budget().spend(2 * work_below_root);
    visit(root_);
    return items_.has_failed() ? std::nullopt : std::optional{node->entry_at(slot)};
  }
  const std::uint64_t rank = rank_of(entry);
  const std::vector<ByteView> next = entries(rank, rank + 1);
  return next.empty() ? std::nullopt : std::optional{next.front()};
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
  if (node.level == 0) {
    for (std::uint64_t i = from;
         i < std::min<std::uint64_t>(to, node.size()) && !items_.has_failed(); ++i) {
      const ByteView entry = node.entry_at(static_cast<std::size_t>(i));
      found.push_back(node.is_changed ? ByteView{returned_.emplace_front(entry)} : entry);
    }
    return;
  }
  std::uint64_t first = 0;
  for (std::size_t i = 0; i < node.size() && first < to && !items_.has_failed(); ++i) {
    const std::uint64_t end = first + node.slot_at(i).entries;
    if (from < end) {
      collect(child_of(node, i), from - std::min(from, first), to - first, found);
    }
    first = end;
  }
}

// --- changing ------------------------------------------------------------------------------------

void PageTree::insert(ByteView entry) {
  change(root_, entry, Change::insert);
  balance_root();
}

void PageTree::erase(ByteView entry) {
  change(root_, entry, Change::erase);
  balance_root();
}

void PageTree::edit(Node& node) {
  if (!node.is_changed) {
    node.edited = &node == &root_ ? Bytes{node.stored} : items_.copy_of_page(node.stored);
    node.is_changed = true;
  }
}

/// Returns how many entries the node has gained. Afterwards its children have their usual size. The
/// node itself may not.
int PageTree::change(Node& node, ByteView entry, Change what) {
  visit(node);
  edit(node);
  if (node.level == 0) {
    return change_leaf(node, entry, what);
  }
  std::size_t slot = node.slot_for(entry);
  Node& child = child_of(node, slot);
  const int gained = change(child, entry, what);
  node.add_entries(slot, gained);
  if (what == Change::erase && child.is_sparse() && node.size() > 1) {
    slot = std::min(slot, node.size() - 2);
    merge(node, slot);
  }
  if (child_of(node, slot).is_overfull()) {
    split(node, slot);
  }
  return gained;
}

int PageTree::change_leaf(Node& leaf, ByteView entry, Change what) {
  const std::size_t slot = leaf.slot_from(entry);
  const bool is_there = slot < leaf.size() && leaf.entry_at(slot) == entry;
  if (what == Change::insert && !is_there) {
    leaf.insert(slot, {.entry = entry});
    bytes_ += entry.size();
    return 1;
  }
  if (what == Change::erase && is_there) {
    leaf.erase(slot);
    bytes_ -= std::min<std::uint64_t>(bytes_, entry.size());
    return -1;
  }
  return 0;
}

/// Moves the second half of a child's bytes into a new child.
void PageTree::split(Node& branch, std::size_t slot) {
  Node& left = child_of(branch, slot);
  const std::size_t half = left.bytes() / 2;
  std::size_t kept = 0;
  for (std::size_t bytes = 0; bytes < half; ++kept) {
    bytes += slot_bytes + left.entry_at(kept).size();
  }
  kept = std::clamp(kept, slots_min, left.size() - slots_min);

  auto right = std::make_unique<Node>();
  right->clear(left.level);
  right->page = take_page();
  edit(*right);
  right->append(left, kept);
  left.truncate(kept);
  branch.set_entries(slot, left.entries());
  const Slot of_right{right->entry_at(0), right->page, right->entries()};
  branch.insert(slot + 1, of_right, add_child(std::move(right)));
}

/// Moves all of the next child into this one.
void PageTree::merge(Node& branch, std::size_t slot) {
  Node& left = child_of(branch, slot);
  Node& right = child_of(branch, slot + 1);
  edit(left);
  left.append(right, 0);
  free_page(right);
  branch.set_entries(slot, left.entries());
  branch.erase(slot + 1);
}

/// Adds a level, or takes one away.
void PageTree::balance_root() {
  if (root_.is_overfull()) {
    auto child = std::make_unique<Node>(std::exchange(root_, {}));
    child->stored = {};  // its page has never had that
    const std::uint32_t page = child->page = take_page();
    root_.clear(child->level + 1);
    edit(root_);
    root_.insert(0, {.entry = {}, .page = page}, add_child(std::move(child)));
    split(root_, 0);
  } else if (root_.level > 0 && root_.size() == 1) {
    Node& child = child_of(root_, 0);
    root_ = child;
    free_page(child);
  }
}

void PageTree::free_page(Node& node) {
  freed_.push_back(node.page);
  node.clear(0);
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

/// Node::stored points into the old pages. So nothing reads it after the first put.
void PageTree::write(ItemKind kind) {
  if (items_.has_failed()) {
    return;
  }
  if (root_.size() == 0) {
    return items_.erase(key_);
  }
  if (root_.level == 0) {
    freed_.clear();
    children_.clear();
    first_free_ = item_.pages = 0;
  }
  for (const std::unique_ptr<Node>& node : children_) {
    // A new score leaves the branches above the member's name as they were.
    if (items_.budget().counts_all_work() && node->edited == node->stored) {
      node->is_changed = false;
    }
    if (node->is_changed) {
      pay_for_coding(items_, node->size());
    }
  }
  pay_for_coding(items_, root_.size());
  Bytes value;
  BufferedAppend to{value};
  to.varint(bytes_);
  to.varint(freed_.empty() ? first_free_ : freed_.back() + 1);
  to.bytes(root_.content());
  to.finish();
  item_.value = value;
  item_.kind = kind;
  items_.put(key_, item_);
  for (const std::uint32_t page : freed_) {
    Bytes link;
    write_varint(link, std::exchange(first_free_, page + 1));
    items_.put_page(key_, page, link);
  }
  for (const std::unique_ptr<Node>& node : children_) {
    if (node->is_changed) {
      items_.move_page(key_, node->page, std::move(node->edited));
    }
  }
}

}  // namespace kv::commands
