// A transaction: its ID, and the changes that a Prepare carries to the participants.
#pragma once

#include <compare>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "common/core/ids.h"
#include "common/kv/command.h"
#include "common/wire/fields.h"

namespace kv::two_phase {

/// The ID of a transaction. `boot` is the boot of its coordinator. A restarted coordinator has a
/// new one, so it never accepts votes for an earlier transaction.
struct TxnId {
  NodeId coordinator;
  std::uint64_t boot = 0;
  std::uint64_t sequence = 0;

  friend auto operator<=>(const TxnId&, const TxnId&) = default;
  static void fields(auto& self, auto& visit) {
    visit("coordinator", self.coordinator.value);
    visit("boot", self.boot);
    visit("sequence", self.sequence);
  }
};

/// Formats the ID for logs: 3.1.42 is number 42 of node 3's first boot.
std::string text_of(const TxnId& txn);

/// The logical time at which an operation first asked for its locks. Retries keep their age. In a
/// conflict the older operation waits, and the younger one dies.
struct Age {
  std::uint64_t clock = 0;  // Lamport clock
  NodeId node;

  friend auto operator<=>(const Age&, const Age&) = default;
  static void fields(auto& self, auto& visit) {
    visit("clock", self.clock);
    visit("node", self.node.value);
  }
};

enum class Change : std::uint8_t { none, put, erase };
constexpr Change last_of(Change) {
  return Change::erase;
}

/// One key of a transaction; the empty key stands for all keys. `before` is the hash of its current
/// value (see CommittedState). If it differs from the coordinator's, the replicas have silently
/// diverged.
struct Part {
  std::string key;
  std::uint64_t before = 0;
  Change change = Change::none;
  std::string value;
  Revision revision = 0;  // 0: oldest_revision
  /// The change keeps this many bytes at each end of the item's old value. `value` has only what is
  /// between them.
  std::uint64_t kept_front = 0;
  std::uint64_t kept_back = 0;

  bool operator==(const Part&) const = default;
  static void fields(auto& self, auto& visit) {
    visit("key", self.key);
    visit("before", self.before);
    visit("change", self.change);
    visit("value", self.value);
    if (!ends_here(self, self.revision == 0)) {
      visit("revision", self.revision);
      visit("kept_front", self.kept_front);
      visit("kept_back", self.kept_back);
    }
  }
};

/// Names the receiver of the answer: a client of the coordinator's node, or the node that forwarded
/// the update. That node takes part in the transaction, and refuses it if its client no longer
/// waits.
struct Asker {
  NodeId node;
  std::uint64_t number = 0;  // a RequestId, or the number of the forwarded copy
  std::uint64_t boot = 0;    // forwarded: the sender's boot

  bool operator==(const Asker&) const = default;
  static void fields(auto& self, auto& visit) {
    visit("node", self.node.value);
    visit("number", self.number);
    visit("boot", self.boot);
  }
};

/// The further fields of a transaction whose command had a Stamp. See Changes.
struct Stamped {
  std::uint64_t now_ms = 0;
  Revision revision = 0;
  bool erases_expired = false;
  std::uint32_t flushed = 0;
  Revision reply_revision = 0;
  std::string reply_value{};  // only if it was forwarded
  Bytes events{};

  bool operator==(const Stamped&) const = default;
  static void fields(auto& self, auto& visit) {
    visit("now_ms", self.now_ms);
    visit("revision", self.revision);
    visit("erases_expired", self.erases_expired);
    visit("flushed", self.flushed);
    visit("reply_revision", self.reply_revision);
    visit("reply_value", self.reply_value);
    if (!ends_here(self, self.events.empty())) {
      visit("events", self.events);
    }
  }
};

/// All changes of an operation, and its outcome. It happens at all members or at none.
struct Transaction {
  TxnId id;
  Age age;
  Asker asker;
  std::vector<Part> parts;  // sorted by key, each key once
  Origin origin;            // without a client: the outcome is not kept
  std::uint32_t fingerprint = 0;
  Status outcome = Status::ok;
  Stamped stamped{};
  /// A short Prepare leaves its encoded fields here for the record. Otherwise this is empty.
  Bytes encoded{};

  Reply reply() const {
    return {.status = outcome, .value = stamped.reply_value, .revision = stamped.reply_revision};
  }
  bool operator==(const Transaction&) const = default;
  static void fields(auto& self, auto& visit) {
    visit("id", self.id);
    visit("age", self.age);
    visit("asker", self.asker);
    visit("parts", self.parts);
    visit("origin", self.origin);
    visit("fingerprint", self.fingerprint);
    visit("outcome", self.outcome);
    if (!ends_here(self, self.stamped.now_ms == 0)) {
      visit("stamped", self.stamped);
    }
  }
};

std::vector<std::string> keys_of(const Transaction& transaction);

}  // namespace kv::two_phase

template <>
struct std::hash<kv::two_phase::TxnId> {
  std::size_t operator()(const kv::two_phase::TxnId& txn) const noexcept {
    return (txn.sequence * 0x9e3779b97f4a7c15) ^ (txn.boot << 8) ^ txn.coordinator.value;
  }
};
