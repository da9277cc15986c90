// The messages of Paxos Made Simple, 2.2.
//
//              proposer                                 acceptor
//   phase 1a   Prepare(ballot)               ───────▶
//   phase 1b                                 ◀───────   Promise(ballot, accepted proposals)
//   phase 2a   Accept(ballot, slot, value)   ───────▶
//   phase 2b                                 ◀───────   Accepted(ballot, slots)
//
// An acceptor that has promised a greater ballot answers either request with Refused.
//
// Fields marked "extension" are not in the paper. fields() lists a message's fields for the codec.
// messages.h has all other messages.
#pragma once

#include <cstdint>
#include <vector>

#include "common/core/bytes.h"
#include "phase4_paxos/ballot.h"
#include "phase4_paxos/messages/codec.h"

namespace kv::paxos {

/// Extension: a crash vector has the newest known boot of each member's acceptor, in the order of
/// members. Only acceptors without stable storage have one; otherwise it is empty.
using Boots = std::vector<std::uint64_t>;

/// Phase 1a: "Promise to accept no proposal with a lower ballot, and tell me what you accepted."
struct Prepare {
  static constexpr Kind kind = Kind::prepare;
  Ballot ballot;
  Slot from;  // the first slot that this proposer doesn't know to be chosen

  static void fields(auto& self, auto& visit) {
    Ballot::fields(self.ballot, visit);
    visit("from", self.from.value);
  }
};

/// A value that was accepted in a slot, with its ballot.
struct Proposal {
  Slot slot;
  Ballot ballot;
  Bytes value;

  bool operator==(const Proposal&) const = default;
  static void fields(auto& self, auto& visit) {
    visit("slot", self.slot.value);
    Ballot::fields(self.ballot, visit);
    visit("value", self.value);
  }
};

/// Phase 1b: "I promise. These are my highest-numbered proposals, one for each slot."
/// It answers the Prepare with the same `ballot` and `from`.
struct Promise {
  static constexpr Kind kind = Kind::promise;
  Ballot ballot;
  Slot from;
  Slot next;   // extension: the proposer must ask again from this slot; 0: the list is complete
  Slot floor;  // extension: slots up to here are chosen and not listed
  std::vector<Proposal> accepted;
  Boots boots;                    // extension
  std::uint64_t incarnation = 0;  // extension: see Voter in members/configuration.h

  static void fields(auto& self, auto& visit) {
    Ballot::fields(self.ballot, visit);
    visit("from", self.from.value);
    visit("next", self.next.value);
    visit("floor", self.floor.value);
    visit("accepted", self.accepted);
    visit("boots", self.boots);
    visit("incarnation", self.incarnation);
  }
};

/// Phase 2a: "Accept this value in this slot." The value is the body of the message.
/// The acceptor records the whole message.
struct Accept {
  static constexpr Kind kind = Kind::accept;
  static constexpr bool has_body = true;
  Ballot ballot;
  Slot slot;
  Slot chosen;  // all slots up to here are chosen, under this ballot or an earlier one

  static void fields(auto& self, auto& visit) {
    Ballot::fields(self.ballot, visit);
    visit("slot", self.slot.value);
    visit("chosen", self.chosen.value);
  }
};

struct SlotRange {
  Slot first;
  Slot last;

  bool operator==(const SlotRange&) const = default;
  static void fields(auto& self, auto& visit) {
    visit("first", self.first.value);
    visit("last", self.last.value);
  }
};

/// Phase 2b: "I have accepted your proposals in these slots, and they are on stable storage."
struct Accepted {
  static constexpr Kind kind = Kind::accepted;
  Ballot ballot;
  std::vector<SlotRange> slots;
  Boots boots;                    // extension
  std::uint64_t incarnation = 0;  // extension

  static void fields(auto& self, auto& visit) {
    Ballot::fields(self.ballot, visit);
    visit("slots", self.slots);
    visit("boots", self.boots);
    visit("incarnation", self.incarnation);
  }
};

/// The end of 2.2: "Abandon your ballot." The acceptor has promised a greater one, or follows
/// another leader.
struct Refused {
  static constexpr Kind kind = Kind::refused;
  Ballot ballot;    // the refused one
  Ballot promised;  // the one that this acceptor has promised

  static void fields(auto& self, auto& visit) {
    Ballot::fields(self.ballot, visit);
    Ballot::fields(self.promised, visit);
  }
};

}  // namespace kv::paxos
