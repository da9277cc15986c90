// The result of all committed transactions at one replica: the store, and the outcomes of clients'
// operations.
//
// Replicas that applied the same transactions hold the same state, even if transactions without a
// common key came in a different order. The checksum shows this: it is a sum over all items, so it
// does not depend on the order either. Deterministic; use it from one thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "common/core/bytes.h"
#include "common/kv/command.h"
#include "common/replica/members/audited.h"
#include "common/store/store.h"
#include "phase3_2pc/locks/lock_table.h"
#include "phase3_2pc/messages.h"
#include "phase3_2pc/requests/outcomes.h"

namespace kv::two_phase {

/// The keys that `command` must lock: sorted, each once. The empty key stands for all keys.
std::vector<std::string> keys_of(const Command& command);
/// The size of the values that `command` writes.
std::size_t value_bytes_of(const Command& command);
/// Whether the part gives an absent key a revision that clients can see.
bool changes_absent_key(const Part& part);

class CommittedState {
 public:
  explicit CommittedState(OutcomeBounds bounds = {},
                          std::uint64_t hash_seed = Store::default_hash_seed)
      : store_(hash_seed), outcomes_(bounds) {}

  /// Executes a command that changes nothing.
  void read(const Command& command, Reply& reply);

  /// What `command` would do now. The caller holds the locks of its keys. Some commands
  /// need no transaction: a retry, an invalid command, or one that changes nothing and will not be
  /// retried. `reply` is the answer in any case. For the others, the remaining fields describe the
  /// transaction.
  struct Plan {
    bool needs_transaction = false;
    Reply reply;
    std::vector<Part> parts;
    Status outcome = Status::ok;
    Stamped stamped;
    bool is_repetition = false;  // its ID has a result, so it is not executed
  };
  Plan plan(const Command& command);

  /// This replica promises the transaction. Later plans get higher revisions.
  void observe(const Transaction& transaction);
  /// Requires the locks of the parts. Erasures of other keys raise an absent key's revision, and
  /// can overtake the transaction that creates it: a client reads revision 20 of the absent key,
  /// and then it is created with 17. A watch after 20 would miss that.
  ///
  /// So this function freezes the revisions of the absent keys. It returns false if a key's
  /// revision has reached that of its part. Then the keys stay frozen for the retry, which has a
  /// higher revision.
  bool freeze_absent_keys(const std::vector<Part>& parts, const LockTable& locks);
  /// Thaws the frozen keys that are not locked: their transactions were aborted.
  void thaw_absent_keys(const LockTable& locks);
  void apply(const Transaction& transaction);
  void take_changes(std::vector<ChangeBatch>& out) {
    store_.take_changes(out, ChangeOrder::of_each_key);
  }

  /// A hash of the key's value; 0 if there is none.
  std::uint64_t value_hash(ByteView key) const;
  /// The key's value. It is valid until the next transaction is applied.
  std::optional<ByteView> value_of(ByteView key) const { return store_.get(key); }
  std::uint64_t applied() const { return applied_; }
  std::uint64_t checksum() const { return checksum_; }
  std::size_t size() const { return store_.size(); }
  std::size_t memory_bytes() const { return store_.memory_bytes(); }
  /// For the Footprint.
  std::uint64_t snapshot_bytes() const {
    return store_.snapshot_bytes() + outcomes_.encoded_bytes();
  }
  std::uint64_t work() const { return store_.work(); }
  const Outcomes& outcomes() const { return outcomes_; }
  const Store& store() const { return store_; }
  /// The work of all reads and plans so far, as in Store::read_work().
  std::uint64_t command_work() const { return store_.read_work() + plan_work_; }

  // The checksum follows the changes, so it misses damage in memory. A digest reads all items.

  /// Reads the next items. The first call freezes the state, and the last returns its digest.
  std::optional<DataDigest> continue_digest();
  bool has_open_digest() const { return open_digest_.has_value(); }
  void end_digest();

  /// Freezes the items. Everything else is appended to `rest` at once.
  void begin_snapshot(Bytes& rest);
  /// Returns false when all items have been returned.
  bool next_items(Bytes& out, std::size_t bytes_max) {
    return store_.next_snapshot_piece(out, bytes_max);
  }
  void end_snapshot() { store_.end_snapshot(); }
  bool snapshot_open() const { return store_.snapshot_open(); }
  bool restore_rest(ByteView rest);
  bool restore_items(ByteView items) { return store_.restore_chunk(items); }
  void clear();

 private:
  /// When this many keys are frozen, those without a lock are thawed.
  static constexpr std::size_t frozen_keys_usual = 4096;

  struct Totals;

  std::vector<Part> parts_of(const Command& command, std::vector<Changes::Write>& writes) const;
  void keep_ends(Part& part) const;
  Bytes whole_value_of(const Part& part) const;
  void fill_write(const Part& part, Changes::Write& write) const;
  Part part_of(const std::string& key) const;
  static std::uint64_t checksum_of_item(ByteView key, ByteView value);

  Store store_;
  Outcomes outcomes_;
  Changes changes_;  // only for apply(): its strings keep their capacity
  std::uint64_t applied_ = 0;
  std::uint64_t checksum_ = 0;
  std::uint64_t plan_work_ = 0;
  std::optional<DataDigest> open_digest_;
  std::size_t frozen_keys_max_ = frozen_keys_usual;
};

}  // namespace kv::two_phase
