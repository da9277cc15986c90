#include "tools/copy/copy_report.h"

#include <fmt/format.h>

#include "common/core/joined.h"
#include "tools/copy/safe_text.h"

namespace kv::copy {

void CopyReport::count(std::uint32_t database, ByteView key, const Outcome& outcome) {
  ++counts_[outcome.kind];
  if (outcome.kind != Outcome::Kind::left) {
    return;
  }
  const bool is_within_limit = left_keys_.size() < reasons_max || left_keys_.contains(outcome.why);
  add_key(left_keys_[is_within_limit ? outcome.why : "other reasons"], database, key);
}

void CopyReport::leave_flags(std::uint32_t database, ByteView key) {
  add_key(left_flags_, database, key);
}

void CopyReport::add_key(LeftKeys& left, std::uint32_t database, ByteView key) const {
  if (left.count++ < shown_max_) {
    left.shown.push_back(fmt::format("  db {}: {}\n", database, safe_text(key)));
  }
}

void CopyReport::leave(const std::string& what) {
  left_besides_ += "not copied: " + what + "\n";
}

void CopyReport::add_note(const std::string& text) {
  notes_ += "note: " + text + "\n";
}

std::uint64_t CopyReport::count_of(Outcome::Kind kind) const {
  const auto found = counts_.find(kind);
  return found == counts_.end() ? 0 : found->second;
}

std::string CopyReport::counts() const {
  using enum Outcome::Kind;
  return fmt::format(
      "keys: {} copied, {} replaced, {} already there, {} expired or deleted meanwhile, {} not "
      "copied",
      count_of(copied), count_of(replaced), count_of(equal), count_of(gone), count_of(left));
}

std::string CopyReport::list_of(const LeftKeys& left) const {
  std::string lines = joined(left.shown, "");
  if (left.count > left.shown.size() && shown_max_ > 0) {
    lines += fmt::format("  and {} more; --show N lists them\n", left.count - left.shown.size());
  }
  return lines;
}

std::string CopyReport::text() const {
  std::string lines = counts() + "\n";
  for (const auto& [why, left] : left_keys_) {
    lines +=
        fmt::format("not copied: {} {}: {}\n", left.count, left.count == 1 ? "key" : "keys", why);
    lines += list_of(left);
  }
  if (left_flags_.count > 0) {
    lines += fmt::format("not copied: memcached's flags of {} {}\n{}", left_flags_.count,
                         left_flags_.count == 1 ? "key" : "keys", list_of(left_flags_));
  }
  return lines + left_besides_ + notes_;
}

}  // namespace kv::copy
