// Gives absent keys a revision, so that a guard notices a key that came and went.
//
// It has a fixed size. Each erasure raises three cells that the key's hash chooses, and a key's
// revision is the lowest of its cells. So it rises with every erasure of the key, and rarely with
// others: with a probability of 0.005 % after 100 of them, and 3 % after 1,000. The order of the
// erasures makes no difference. A frozen key's revision does not rise with others.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <unordered_map>
#include <vector>

#include "common/core/bytes.h"
#include "common/core/varint.h"
#include "common/kv/command.h"

namespace kv {

class Erasures {
 public:
  /// As if every key had been erased at that revision.
  static Erasures of_all_keys(Revision revision) {
    Erasures erasures;
    erasures.cells_.assign(cell_count, revision);
    erasures.raised_ = revision > oldest_revision ? cell_count : 0;
    return erasures;
  }

  /// No key has a lower revision. That takes no memory, and is not encoded.
  void set_floor(Revision revision) { floor_ = revision; }

  void add(std::uint64_t hash, Revision revision) {
    if (revision <= oldest_revision) {
      return;
    }
    thaw(hash);
    cells_.resize(cell_count, oldest_revision);
    for (const std::size_t cell : cells_of(hash)) {
      raised_ += cells_[cell] == oldest_revision ? 1 : 0;
      cells_[cell] = std::max(cells_[cell], revision);
    }
  }

  Revision latest(std::uint64_t hash) const {
    if (!frozen_.empty() && frozen_.contains(hash)) [[unlikely]] {
      return frozen_.at(hash).revision;
    }
    const auto [one, two, three] = cells_of(hash);
    return cells_.empty() ? floor_
                          : std::max(floor_, std::min({cells_[one], cells_[two], cells_[three]}));
  }

  /// Returns the key's revision, which stays until the key is thawed or erased. Nothing of that is
  /// encoded.
  Revision freeze(std::uint64_t hash, ByteView key) {
    return frozen_.try_emplace(hash, Frozen{Bytes{key}, latest(hash)}).first->second.revision;
  }
  void thaw(std::uint64_t hash) {
    if (!frozen_.empty()) [[unlikely]] {
      frozen_.erase(hash);
    }
  }
  void thaw_if(const std::function<bool(ByteView key)>& is_due) {
    std::erase_if(frozen_, [&is_due](const auto& each) { return is_due(each.second.key); });
  }
  std::size_t frozen() const { return frozen_.size(); }

  std::size_t memory_bytes() const { return cells_.size() * sizeof(Revision); }
  /// How many cells encode_to() writes.
  std::size_t raised_cells() const { return raised_; }

  /// The cells that were raised: the distance from the one before, and the revision.
  void encode_to(Bytes& out) const {
    for (std::size_t cell = 0, before = 0; cell < cells_.size(); ++cell) {
      if (cells_[cell] != oldest_revision) {
        write_varint(out, cell - before);
        write_varint(out, cells_[cell]);
        before = cell;
      }
    }
  }

  bool decode(ByteView bytes) {
    cells_.assign(bytes.empty() ? 0 : cell_count, oldest_revision);
    raised_ = 0;
    for (std::uint64_t cell = 0; !bytes.empty();) {
      const std::uint64_t distance = read_varint(bytes).value_or(cell_count);
      const Revision revision = read_varint(bytes).value_or(0);
      if (distance >= cell_count - cell || revision == 0) {
        return false;
      }
      cell += distance;
      ++raised_;
      cells_[static_cast<std::size_t>(cell)] = revision;
    }
    return true;
  }

 private:
  static constexpr std::size_t cell_count = 8192;

  struct Frozen {
    Bytes key;
    Revision revision;
  };

  static std::array<std::size_t, 3> cells_of(std::uint64_t hash) {
    const auto cell = [hash](unsigned shift) {
      return static_cast<std::size_t>((hash >> shift) % cell_count);
    };
    return {cell(0), cell(16), cell(32)};
  }

  std::vector<Revision> cells_;  // empty until the first erasure
  std::size_t raised_ = 0;
  Revision floor_ = oldest_revision;
  std::unordered_map<std::uint64_t, Frozen> frozen_;
};

}  // namespace kv
