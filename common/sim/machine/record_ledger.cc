#include "common/sim/machine/record_ledger.h"

#include <fmt/format.h>

#include <utility>

#include "common/wire/checksum.h"

namespace kv::sim {

void RecordLedger::on_appended(ByteView record) {
  checksums_.emplace_back(wire::checksum(record));
}

void RecordLedger::on_recovered(ByteView record) {
  recovered_.push_back(wire::checksum(record));
}

Result<> RecordLedger::end_recovery(std::uint64_t from) {
  const std::uint64_t end = from + recovered_.size();
  if (end < synced_) {
    return Error{
        fmt::format("journal records {} to {} were synced, but are missing after the recovery", end,
                    synced_ - 1)};
  }
  if (!std::exchange(accepts_next_recovery_, false) && end > checksums_.size()) {
    return Error{
        fmt::format("the recovery found journal record {}, which was never written", end - 1)};
  }
  checksums_.resize(static_cast<std::size_t>(end));
  synced_ = end;
  auto number = static_cast<std::size_t>(from);
  for (const std::uint64_t checksum : recovered_) {
    if (std::exchange(checksums_[number], checksum).value_or(checksum) != checksum) {
      return Error{fmt::format(
          "the recovered journal record {} differs from the record that was written", number)};
    }
    ++number;
  }
  return {};
}

void RecordLedger::forget() {
  checksums_.clear();
  synced_ = 0;
  accepts_next_recovery_ = true;
}

}  // namespace kv::sim
