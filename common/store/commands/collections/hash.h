// A hash: fields with names and values. A change costs about a kilobyte besides its own size.
//
// The fields are divided into pages by linear hashing: when the hash grows by a page's worth, the
// next page in turn splits. A page has its fields sorted by name, each a name and a value with
// their lengths. The only page of a small hash is its item's value. Otherwise the pages are entries
// of their own (Item::pages), and the value has the size of all of them and the number of fields.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "common/core/bytes.h"
#include "common/store/commands/workspace.h"

namespace kv::commands {

/// For one command. Names and values point into the transaction. After a change they point into
/// this object, and the next change invalidates them. Once the request is refused, nothing is
/// found or changed.
class Hash {
 public:
  using Fields = std::vector<std::pair<ByteView, ByteView>>;

  static constexpr std::uint64_t page_bytes = 1024;  // on average, at most
  static constexpr std::uint64_t bytes_max = 512 * 1024 * 1024;

  /// `key` holds this kind, or nothing. A set is a hash whose values are empty.
  Hash(Workspace& items, ByteView key, ItemKind kind = ItemKind::hash);

  std::uint64_t size() const { return size_; }
  /// Of all names and values, with their lengths.
  std::uint64_t bytes() const { return bytes_; }
  /// What such a field takes in its page.
  static std::size_t bytes_min_of(ByteView name, ByteView value) {
    return 2 + name.size() + value.size();
  }
  /// The page that has this name, or would get it, in a hash of so many pages.
  static std::uint32_t page_number_of(ByteView name, std::uint32_t pages);
  std::optional<ByteView> find(ByteView name);
  /// All of them, sorted by name.
  Fields fields();
  /// Adds all of them in no order, and pays for the first round of sort().
  void add_fields_to(Fields& fields);
  /// By name. Once the request is refused, it leaves them as they are.
  static void sort(Fields& fields, Budget& budget);
  /// What fields() spends at least, and what one find(), set() or erase() does.
  std::uint64_t work_of_fields() const;
  static std::size_t work_of_a_search();
  /// Adds about `count` fields from `cursor` on. Returns the next cursor; 0 at the end. A field
  /// that exists all the time comes once, however the hash grows or shrinks in between.
  std::uint64_t scan(std::uint64_t cursor, std::uint64_t count, Fields& found);
  /// A random one. Every name is possible, but those in sparse pages are more likely.
  std::optional<ByteView> draw_name();

  /// Whether the field is new.
  bool set(ByteView name, ByteView value);
  bool erase(ByteView name);
  /// As set() for each of these, but faster. The hash is empty, and the names rise.
  void fill(const Fields& fields);
  /// Puts the changes into the transaction, or erases the key if no field is left. Call it last.
  void write();

 private:
  struct Page {
    ByteView stored;
    std::optional<Bytes> changed;

    ByteView content() const { return changed ? *changed : stored; }
  };

  Page& page_at(std::uint32_t number);
  Page& page_of(ByteView name);
  Bytes& edit(Page& page);
  Fields fields_at(std::uint32_t number);
  void split();
  void merge();
  void balance();

  Workspace& items_;
  const ByteView key_;
  Item item_;
  std::uint32_t pages_ = 1;
  std::uint64_t bytes_ = 0;
  std::uint64_t size_ = 0;
  std::map<std::uint32_t, Page> loaded_;
};

}  // namespace kv::commands
