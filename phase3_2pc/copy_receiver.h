// Receives a new member's copy: the pieces that a CopySender sends. Pieces that come early wait for
// those before them.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "phase3_2pc/copy_sender.h"
#include "phase3_2pc/messages.h"

namespace kv::two_phase {

class CopyReceiver {
 public:
  /// Whether it is the first piece of a new copy, and no late one from the current sender.
  bool begins_another(const CopyPiece& copy) const {
    return copy.place == 0 &&
           (copy.change.coordinator != change_.coordinator || change_ < copy.change);
  }
  /// Calls `take(piece)` for each piece that is next. False: the piece belongs to no copy that this
  /// process has received from its beginning.
  template <typename Take>
  bool on_piece(const CopyPiece& copy, Take take) {
    if (begins_another(copy)) {
      change_ = copy.change;
      taken_ = 0;
      early_.clear();
    }
    if (change_ != copy.change) {
      return false;
    }
    if (copy.place >= taken_ && copy.place - taken_ < CopySender::pieces_on_their_way_max &&
        !copy.piece.empty()) {
      early_.try_emplace(copy.place, copy.piece);
    }
    for (auto next = early_.extract(taken_); next; next = early_.extract(taken_)) {
      ++taken_;
      take(std::as_const(next.mapped()));
    }
    return true;
  }
  /// The answer to each piece.
  CopyTaken taken() const { return {change_, taken_}; }

 private:
  TxnId change_;
  std::uint64_t taken_ = 0;
  std::map<std::uint64_t, std::string> early_;  // by place
};

}  // namespace kv::two_phase
