// The part of etcd's API that a gateway uses, as plain values. So the gateway's logic runs on a
// real cluster (grpc/) and on a simulated one with faults (tests/tools/gateway/).
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/core/bytes.h"
#include "common/core/time.h"
#include "common/kv/command.h"

namespace kv::etcd {

/// etcd's default for --max-txn-ops: for the comparisons, and for each branch.
inline constexpr std::size_t txn_ops_max = 128;

/// One key if `end` is empty; else all from `key` to before `end`.
struct KeyRange {
  Bytes key;
  Bytes end{};
};

/// It must hold for all keys of the range. An absent key has the revisions 0, and fails each
/// comparison of values.
struct Compare {
  // With etcd's numbers.
  enum class Target : std::uint8_t { create_revision = 1, mod_revision, value, lease };
  enum class Relation : std::uint8_t { equal, greater, less };

  KeyRange keys;
  Target target = Target::mod_revision;
  Relation relation = Relation::equal;
  Revision revision = 0;  // or the lease
  Bytes value{};
};

/// An Op and a Txn hold each other. Without the template, clang rejects the incomplete Op.
template <typename Operation>
struct TxnOf {
  std::vector<Compare> ifs{};
  std::vector<Operation> then{};
  std::vector<Operation> otherwise{};
};
struct Op;
using Txn = TxnOf<Op>;

struct Op {
  enum class Kind : std::uint8_t { range = 1, put, erase, txn };  // with etcd's numbers
  enum class Wants : std::uint8_t { values, keys, count };

  Kind kind = Kind::range;
  KeyRange keys{};
  // put
  Bytes value{};
  std::uint64_t lease = 0;  // 0: none
  // range
  Wants wants = Wants::values;
  std::uint64_t limit = 0;  // 0: none
  Revision revision = 0;    // 0: the latest
  // txn
  Txn txn{};
};

struct KeyValue {
  Bytes key;
  Bytes value;
  Revision mod_revision = 0;
  std::uint64_t lease = 0;  // with Wants::keys, etcd 3.7 always says 0
};

struct OpResult {
  // range
  std::vector<KeyValue> found{};
  std::uint64_t count = 0;
  bool has_more = false;
  // txn
  bool succeeded = false;
  std::vector<OpResult> results{};  // one for each operation of its branch
};

struct Response {
  /// ok, bad_request (it would be refused again), unavailable (not done), or unknown.
  Status status = Status::ok;
  std::string why{};
  FailureReason reason = FailureReason::other;  // the code of `why`
  Revision revision = 0;                        // of the store, after the call
  OpResult result{};

  static Response failure(Status status, FailureReason reason) {
    return {status, words_of(reason), reason};
  }
};

struct Health {
  std::optional<std::string> why_out{};  // nothing while a member has a leader
  Instant out_since{};
  bool is_full = false;     // it has raised the alarm NOSPACE
  bool is_corrupt = false;  // it has raised the alarm CORRUPT
  /// How often another cluster has taken its place, as after a restore from a snapshot.
  std::uint64_t replacements = 0;

  bool has_alarm() const { return is_full || is_corrupt; }
};

/// A cluster, and the clocks. Use it from one thread. It calls back once, on that thread, and never
/// during the call.
class Etcd {
 public:
  using Done = std::function<void(Response)>;

  Etcd() = default;
  Etcd(const Etcd&) = delete;
  Etcd& operator=(const Etcd&) = delete;
  virtual ~Etcd() = default;

  virtual void txn(const Txn& txn, Duration timeout, Done done) = 0;
  /// It is ok if that lease exists already.
  virtual void grant(std::uint64_t lease, std::uint64_t seconds, Duration timeout, Done done) = 0;
  virtual const Health& health() const = 0;

  virtual void after(Duration delay, std::function<void()> task) = 0;
  virtual Instant now() const = 0;
  /// UTC since 1970.
  virtual std::uint64_t wall_ms() const = 0;
};

inline Op put_op(Bytes key, Bytes value, std::uint64_t lease = 0) {
  return {
      .kind = Op::Kind::put, .keys = {std::move(key)}, .value = std::move(value), .lease = lease};
}

inline Op erase_op(KeyRange keys) {
  return {.kind = Op::Kind::erase, .keys = std::move(keys)};
}

inline Op txn_op(Txn txn) {
  return {.kind = Op::Kind::txn, .txn = std::move(txn)};
}

}  // namespace kv::etcd
