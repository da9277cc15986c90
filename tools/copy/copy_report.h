// Counts what became of the keys of a copy, and names those that were left, by reason.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "common/core/bytes.h"
#include "tools/copy/route.h"

namespace kv::copy {

class CopyReport {
 public:
  /// A reason can have a server's words. Further reasons are counted as one.
  static constexpr std::size_t reasons_max = 64;

  /// It keeps so many keys of each reason.
  explicit CopyReport(std::size_t shown_max) : shown_max_(shown_max) {}

  /// `database` is the source's.
  void count(std::uint32_t database, ByteView key, const Outcome& outcome);
  /// The key has memcached's flags, which the target does not get. count() counts its value.
  void leave_flags(std::uint32_t database, ByteView key);
  /// Something besides keys that was left.
  void leave(const std::string& what);
  void add_note(const std::string& text);

  bool is_empty() const { return counts_.empty(); }
  bool has_left_some() const {
    return !left_keys_.empty() || left_flags_.count > 0 || !left_besides_.empty();
  }
  /// The counts, in one line without its end.
  std::string counts() const;
  /// Whole lines: the counts, what was left, and the notes.
  std::string text() const;

 private:
  struct LeftKeys {
    std::uint64_t count = 0;
    std::vector<std::string> shown;
  };

  void add_key(LeftKeys& left, std::uint32_t database, ByteView key) const;
  std::string list_of(const LeftKeys& left) const;
  std::uint64_t count_of(Outcome::Kind kind) const;

  const std::size_t shown_max_;
  std::map<Outcome::Kind, std::uint64_t> counts_;
  std::map<std::string, LeftKeys> left_keys_;
  LeftKeys left_flags_;
  std::string left_besides_;
  std::string notes_;
};

}  // namespace kv::copy
