// Reads many keys of one side in a few round trips: first their types and sizes, then the content.
//
// It uses no MULTI, because a Redis that is full refuses that even for reads.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "common/core/bytes.h"
#include "common/core/result.h"
#include "tools/copy/collection.h"
#include "tools/copy/side.h"

namespace kv::copy {

using Fields = std::vector<std::pair<Bytes, Bytes>>;

/// What one side has under a name.
struct KeyState {
  enum class Content : std::uint8_t {
    unread,
    read,
    changed,    // or was deleted while it was read: begin again
    too_large,  // its fields must be read in parts
  };

  Bytes name;
  std::string type;       // as TYPE says it
  std::int64_t size = 0;  // the bytes of a string, or the number of fields
  Content content = Content::unread;
  Bytes value;
  Fields fields;                           // sorted
  std::optional<std::int64_t> expires_ms;  // by its side's clock
  std::optional<std::string> obstacle;     // why it can't be carried

  bool is_absent() const { return type == "none"; }
  bool has_fields() const { return collection_named(type) != nullptr; }
  /// Only if it has fields.
  const Collection& collection() const { return *collection_named(type); }
};
using KeyStates = std::span<KeyState* const>;

/// Expiry times that are this close count as equal. Clocks are compared no better.
inline constexpr std::int64_t expiry_tolerance_ms = 1000;
bool is_same_expiry(std::optional<std::int64_t> one_ms, std::optional<std::int64_t> other_ms,
                    std::int64_t tolerance_ms = expiry_tolerance_ms);

/// Sets `type` and `size` by `name`, and `obstacle` if they are one.
Result<> read_shapes(Side& side, KeyStates keys);

/// For strings and collections that have their shape. Sets `content`, and what it has read. Keys
/// whose content would exceed the answers' memory are `too_large` or `changed`: put strings first.
Result<> read_contents(Side& side, KeyStates keys);

/// Sets `expires_ms` alone. False if the key is absent.
Result<bool> read_expiry(Side& side, KeyState& key);

/// Moves an array of fields into `key.fields`, as its type has them. Sets `obstacle` if one is too
/// long.
void take_fields(RespAnswer& array, KeyState& key);
/// Whether this answer to Collection::read_one says that the field has this value.
bool confirms(const Collection& collection, const RespAnswer& answer, ByteView value);

/// Sets `obstacle` for hashes of which one of `fields` expires.
Result<> find_field_expiry(Side& side, KeyStates keys);

}  // namespace kv::copy
