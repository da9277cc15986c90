// The history of a disk's starts, which shows whether a disk is an outdated copy.
//
// Each start of a disk has a number and a random ID, and the other replicas remember the last start
// that they saw. A disk that has lost nothing has that start in its history. An older copy does
// not, however often it was started, because its later starts have other IDs. In this example,
// digits are the numbers and letters are the IDs:
//
//   the disk   1a 2b 3c          a replica that knows 3c …
//   its copy   1a 2b 3x 4y 5z    … refuses 5z
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <vector>

namespace kv {

/// One start of a replica on a disk. `number` rises with each start on the same disk, and `id` is
/// random.
struct DiskStart {
  std::uint64_t disk = 0;
  std::uint64_t number = 0;
  std::uint64_t id = 0;
  /// A counter that rises as the replica applies writes after this start. A disk copy that was
  /// taken before those writes has a lower value, which reveals the copy.
  std::uint64_t mark = 0;

  bool operator==(const DiskStart&) const = default;
  static void fields(auto& self, auto& visit) {
    visit("disk", self.disk);
    visit("number", self.number);
    visit("id", self.id);
    visit("mark", self.mark);
  }
};

/// All starts that are passed to one history must belong to the same disk.
class StartHistory {
 public:
  /// A full history ignores further starts. It keeps the oldest ones, because those show where a
  /// copy began to differ.
  static constexpr std::size_t starts_max = 256;
  static constexpr std::size_t starts_before_trim = 16;

  /// Adds the start of the run that has just ended. A start with number 0 means that there was no
  /// earlier run.
  void add(const DiskStart& last) {
    if (last.number != 0 && earlier_.size() < starts_max) {
      earlier_.push_back({.number = last.number, .id = last.id, .mark = last.mark});
    }
  }

  /// Clears the history if it has grown long. Call it only when all other members know the current
  /// start. Returns true if the history has changed, and must be written to the disk.
  bool trim() {
    const bool is_long = earlier_.size() >= starts_before_trim;
    if (is_long) {
      earlier_.clear();
    }
    return is_long;
  }

  /// Checks that the disk is not an older copy. `current` is the disk's current start, and `known`
  /// is the start that another replica remembers. Returns true if the disk has gone through
  /// `known`: one of its starts has the same number and ID, and a mark that is at least as high.
  /// The history may have dropped that start, because it was trimmed or full. The result is then
  /// true if `known` has a lower number than `current`.
  bool includes(const DiskStart& known, const DiskStart& current) const {
    const auto covers = [&known](const DiskStart& start) {
      return start.number == known.number && start.id == known.id && start.mark >= known.mark;
    };
    if (known.number >= current.number) {
      return covers(current);
    }
    const bool is_outside =
        earlier_.empty() || known.number < earlier_.front().number ||
        (earlier_.size() >= starts_max && known.number > earlier_.back().number);
    return is_outside || std::ranges::any_of(earlier_, covers);
  }

  bool operator==(const StartHistory&) const = default;
  static void fields(auto& self, auto& visit) { visit("earlier", self.earlier_); }

 private:
  std::vector<DiskStart> earlier_;  // the earlier starts, oldest first; their `disk` is not set
};

}  // namespace kv
