// The earlier starts of a disk. They show whether the disk is an older copy of itself.
//
// Each start of a disk has a number and a random ID, and the other replicas remember the last one.
// A disk that forgot nothing has that start in its history. A copy does not, however often it was
// started: its later starts have other IDs.
//
//   the disk   1a 2b 3c          a replica that knows 3c …
//   its copy   1a 2b 3x 4y 5z    … refuses 5z
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <vector>

namespace kv {

/// Numbers rise with each start of the same disk; `id` is random.
struct DiskStart {
  std::uint64_t disk = 0;
  std::uint64_t number = 0;
  std::uint64_t id = 0;
  std::uint64_t mark = 0;  // rises while this run writes, so a copy from within it has a lower one

  bool operator==(const DiskStart&) const = default;
  static void fields(auto& self, auto& visit) {
    visit("disk", self.disk);
    visit("number", self.number);
    visit("id", self.id);
    visit("mark", self.mark);
  }
};

/// All starts that it is given must be of one disk.
class StartHistory {
 public:
  /// A full history takes no more starts. It keeps the oldest ones, where a copy began to differ.
  static constexpr std::size_t starts_max = 256;
  static constexpr std::size_t starts_before_trim = 16;

  /// Adds the run that has ended. Number 0 means that there was none.
  void add(const DiskStart& last) {
    if (last.number != 0 && earlier_.size() < starts_max) {
      earlier_.push_back({.number = last.number, .id = last.id, .mark = last.mark});
    }
  }

  /// Call it when all other members know the current start. If it returns true, the history has
  /// changed and must be recorded.
  bool trim() {
    const bool is_long = earlier_.size() >= starts_before_trim;
    if (is_long) {
      earlier_.clear();
    }
    return is_long;
  }

  /// True if the disk that now runs as `current` has all that it had at `known`. A start outside
  /// the history is judged by its number.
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
  std::vector<DiskStart> earlier_;  // oldest first, without `disk`
};

}  // namespace kv
