// Writes down what a store changes, in the order of the revisions, until its host takes it.
//
// Deterministic: all replicas give a change the same position. Use it from one thread.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "common/kv/change.h"
#include "common/kv/items/items.h"
#include "common/store/commands/request_changes.h"

namespace kv {

class ChangeRecorder {
 public:
  /// Beyond it, the values of keys are dropped. If that is not enough, the changes so far are
  /// dropped. The next batch says so.
  static constexpr std::size_t bytes_max = 32 * 1024 * 1024;
  /// Take the changes right after a value of this size. Then it is copied once, and not again
  /// whenever their buffer grows.
  static constexpr std::size_t long_value_bytes = 64 * 1024;

  /// The store is at `revision`.
  ChangeRecorder(ChangeOrder order, Revision revision)
      : order_(order), highest_(revision), begins_after_(revision) {}

  /// Call it before `changes` are committed to `items`. It leaves out Changes::erases_expired.
  void add(const Changes& changes, Items& items);
  void add(const RequestChanges& request, Items& items);
  /// A request with a splice, which has left its string as `stored`.
  void add_edit(const RequestChanges& request, ByteView stored);
  /// A request that only writes a string of database 0.
  void add_string(ByteView key, ByteView value, Notice notice, Revision revision);
  // Single changes. Key and value are in their stored form.
  void add_put(ByteView key, ByteView stored, Revision revision);
  void add_erase(ByteView key, Revision revision);
  void add_expiry(ByteView key, Revision revision);
  void add_reservation(ReservationChange change) { reservations_.push_back(std::move(change)); }

  /// Appends batches, if there is news.
  void take(std::vector<ChangeBatch>& out);

 private:
  static constexpr std::size_t ended_bytes_max = bytes_max / 4;

  /// Whether a key exists at some point within one commit.
  enum class Exists : std::uint8_t { as_before, yes, no };
  struct Existence {
    Exists exists = Exists::as_before;
    std::uint32_t flushes = 0;  // of its database until then
  };

  void collect(const Changes& changes);
  void add_expired(const Changes& changes, Items& items);
  bool follow(const ChangeView& change, const Changes& changes, Items& items);
  void add_events(const RequestChanges& request);
  void append(ChangeView& change);
  void shed();
  void end_batch(std::vector<ChangeBatch>& out);

  const ChangeOrder order_;
  std::vector<ChangeBatch> ended_;  // each ends with a long value, and comes before changes_
  std::size_t ended_bytes_ = 0;
  Bytes changes_;
  std::vector<ReservationChange> reservations_;
  Position next_{0, 0};
  Revision highest_;
  Revision begins_after_;
  bool lacks_values_ = false;

  // Of the current commit; kept for their capacity.
  std::vector<ChangeView> steps_;
  std::vector<Existence> exists_;  // for each of its writes
  std::array<std::uint32_t, databases> flushes_{};
  Bytes key_;
};

}  // namespace kv
