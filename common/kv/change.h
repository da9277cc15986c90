// One change of a store, as watchers and subscribers learn it, and its bytes.
//
//   store ─▶ ChangeRecorder ─▶ ChangeBatch ─▶ ChangeFeed ─▶ Watch, or Redis's subscribers
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/core/bytes.h"
#include "common/kv/command.h"
#include "common/kv/items/epoch.h"
#include "common/kv/notice.h"

namespace kv {

/// How much of its latest changes a server keeps: --history-max.
inline constexpr std::uint64_t history_bytes_default = 8 * 1024 * 1024;

/// A point in the history of changes. It means the same at all replicas.
struct Position {
  /// As `index`: after all changes of the revision.
  static constexpr std::uint32_t whole = UINT32_MAX;

  Revision revision = 0;
  std::uint32_t index = whole;  // among the changes of that revision, from 0

  auto operator<=>(const Position&) const = default;
  static void fields(auto& self, auto& visit) {
    visit("revision", self.revision);
    visit("index", self.index);
  }
};

/// `17.0` for a change, `17` for a whole revision.
std::string to_text(const Position& position);
std::optional<Position> position_of(std::string_view text);

enum class ChangeKind : std::uint8_t {
  put,     // the key has this string now
  modify,  // its hash, set or sorted set has changed; read it to learn how
  erase,
  expire,
  flush,  // all keys of the database are gone

  // Only from a ResumingWatch:
  reload,  // forget all that you know; the current keys follow
  loaded,  // those were all

  // Only for Redis's subscribers:
  message,  // `key` is the channel
  notice,
};
constexpr ChangeKind last_of(ChangeKind) {
  return ChangeKind::notice;
}
constexpr bool changes_keys(ChangeKind kind) {
  return kind <= ChangeKind::flush;
}
std::string_view name_of(ChangeKind kind);

struct Change {
  Position position{};
  ChangeKind kind = ChangeKind::put;
  std::string key{};
  std::string value{};

  bool operator==(const Change&) const = default;
  static void fields(auto& self, auto& visit) {
    visit("position", self.position);
    visit("kind", self.kind);
    visit("key", self.key);
    visit("value", self.value);
  }
};

/// A change whose strings belong to someone else.
struct ChangeView {
  Position position{};
  ChangeKind kind = ChangeKind::put;
  Notice notice = Notice::none;  // if it is a keyspace notification too
  unsigned database = 0;
  ByteView key{};  // as clients know it
  ByteView value{};
};

/// An item gets this value, or none. Both are in their stored form.
ChangeView change_of(ByteView key, std::optional<ByteView> stored, Revision revision);

void append_change(Bytes& out, const ChangeView& change);
/// Takes one from the front. False at the end, or if it is damaged.
bool read_change(ByteView& bytes, ChangeView& change);

/// In phase 3, revisions only order the changes of one key.
enum class ChangeOrder : bool { of_all_keys, of_each_key };

/// A program's reservation (program.h) begins, is renewed or ends.
struct ReservationChange {
  Bytes key;  // stored; empty: all keys
  std::uint64_t holder = 0;
  std::uint64_t lives_ms = 0;  // 0: it ends
};

/// What a store has done since its last batch. It never ends inside a revision.
struct ChangeBatch {
  Bytes changes;  // see append_change()
  Revision highest = 0;
  /// Not 0: it does not continue the last batch. Changes up to this revision may be missing.
  Revision begins_after = 0;
  ChangeOrder order = ChangeOrder::of_all_keys;
  std::vector<ReservationChange> reservations{};  // for the host, not for watchers
  SkippedRevisions skipped{};                     // so far
  bool lacks_values = false;                      // it was too large, so its puts have none
};

}  // namespace kv
