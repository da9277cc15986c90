// The least size that the commit of a job will have, while the job runs at a replica's front door.
// The job ends as soon as that exceeds program_bytes_max.
//
// A commit holds its guards, and either its writes or its writing commands (replay.h). A job that
// writes nothing needs no commit. This class counts only what no later command can take back. So it
// counts the key of a write, but not the value: a script may erase that again.
#pragma once

#include <algorithm>
#include <cstddef>
#include <functional>
#include <span>

#include "common/core/bytes.h"
#include "common/kv/program.h"

namespace kv::commands {

inline constexpr const char* why_too_much_is_written =
    "one request writes at most 4 MiB, with the names of all keys that it has read";

class CommitSize {
 public:
  struct Form {
    bool may_hold_commands = false;
    bool is_of_one_command = false;
  };

  /// `guard_bytes` grows while the job reads.
  CommitSize(std::reference_wrapper<const std::size_t> guard_bytes, Form form)
      : guard_bytes_(guard_bytes), form_(form) {}

  /// Call it before each builtin command that may write.
  void add_command(std::span<const ByteView> words) {
    for (const ByteView word : words) {
      command_bytes_ += 1 + word.size();
    }
  }
  /// Call it once for each entry that the job writes or erases. A script succeeds even if its text
  /// is not stored, so that does not count.
  void add_write(ByteView key) { key_bytes_ += space_of(key) == databases ? 0 : 2 + key.size(); }

  /// Whether it is too long if its writes take at least so many bytes, with or without their keys.
  bool is_too_long(std::size_t write_bytes = 0) const {
    const std::size_t writes = std::max(key_bytes_, write_bytes);
    const std::size_t shorter = form_.may_hold_commands ? std::min(writes, command_bytes_) : writes;
    return writes > 0 && guard_bytes_ + shorter > program_bytes_max;
  }
  bool is_of_one_command() const { return form_.is_of_one_command; }
  /// Whether the values of the current command decide if the commit fits.
  bool depends_on_values() const {
    return form_.is_of_one_command && is_too_long(program_bytes_max + 1);
  }

 private:
  const std::size_t& guard_bytes_;
  const Form form_;
  std::size_t command_bytes_ = 0;
  std::size_t key_bytes_ = 0;
};

}  // namespace kv::commands
