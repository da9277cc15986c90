#include "phase4_paxos/catch_up/snapshot_transfer.h"

#include <utility>

#include "phase4_paxos/options.h"

namespace kv::paxos {
namespace {

/// The replica's own snapshots use handle 0, so neither waits for the other.
constexpr std::size_t outgoing_handle = 1;

}  // namespace

OutgoingSnapshot::OutgoingSnapshot(StateMachine& machine, Slot applied, Bytes head,
                                   std::uint64_t id, NodeId to, Instant now)
    : machine_(machine), applied_(applied), id_(id), to_(to), asked_at_(now) {
  machine_.begin_snapshot(outgoing_handle);
  chunks_.push_back(std::move(head));
}

OutgoingSnapshot::~OutgoingSnapshot() {
  machine_.end_snapshot(outgoing_handle);
}

const Bytes* OutgoingSnapshot::chunk(std::uint64_t number, std::uint64_t kept_from) {
  for (; first_ < kept_from && !chunks_.empty(); ++first_) {
    chunks_.pop_front();
  }
  if (number < first_) {
    return nullptr;
  }
  while (!complete_ && number >= first_ + chunks_.size() && chunks_.size() < 2 * chunk_window) {
    Bytes next = machine_.next_snapshot_piece(outgoing_handle);
    complete_ = next.empty();
    if (!complete_) {
      chunks_.push_back(std::move(next));
    }
  }
  const std::uint64_t index = number - first_;
  return index < chunks_.size() ? &chunks_[index] : nullptr;
}

}  // namespace kv::paxos
