#include "phase3_2pc/replica/own_claims.h"

#include <algorithm>

#include "common/core/check.h"
#include "phase3_2pc/replica/committed_state.h"

namespace kv::two_phase {

LockTable::Verdict OwnClaims::take(Ticket ticket, Age age, const Command& command,
                                   LockTable::Turned& turned) {
  auto claim = std::make_unique<Claim>(Claim{.keys = keys_of(command),
                                             .age = age,
                                             .txn = {},
                                             .ticket = ticket,
                                             .bytes = value_bytes_of(command)});
  const LockTable::Verdict verdict = locks_.take(*claim, turned);
  if (verdict != LockTable::Verdict::dies) {
    check(claims_.emplace(ticket, std::move(claim)).second);
  }
  return verdict;
}

void OwnClaims::release(Ticket ticket, LockTable::Turned& turned) {
  const auto found = claims_.find(ticket);
  if (found == claims_.end()) {
    return;  // it belonged to an earlier boot
  }
  unlock(*found->second, turned);
  claims_.erase(found);
  std::erase(granted_, ticket);
}

void OwnClaims::release_undecided(LockTable::Turned& turned) {
  const std::vector<Ticket> undecided = tickets(false);
  for (const Ticket ticket : undecided) {
    unlock(*claims_.at(ticket), turned);
  }
  std::erase_if(turned.granted, [](const Claim* claim) { return claim->own(); });
  for (const Ticket ticket : undecided) {
    claims_.erase(ticket);
  }
  granted_.clear();
}

void OwnClaims::release_decided(LockTable::Turned& turned) {
  for (const Ticket ticket : tickets(true)) {
    Claim& claim = *claims_.at(ticket);
    witness_.committed(claim.txn);
    unlock(claim, turned);
    claims_.erase(ticket);
  }
}

/// Oldest first.
std::vector<Ticket> OwnClaims::tickets(bool are_decided) const {
  std::vector<Ticket> found;
  for (const auto& [ticket, claim] : claims_) {
    if ((claim->txn != TxnId{}) == are_decided) {
      found.push_back(ticket);
    }
  }
  std::ranges::sort(found);
  return found;
}

void OwnClaims::clear() {
  claims_.clear();
  granted_.clear();
}

void OwnClaims::unlock(Claim& claim, LockTable::Turned& turned) {
  locks_.release(claim, turned);
  witness_.touched(self_, claim.keys);
}

}  // namespace kv::two_phase
