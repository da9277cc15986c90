#include "common/sim/node_storage.h"

#include <fmt/format.h>

#include <utility>

#include "common/core/check.h"
#include "common/wire/checksum.h"

namespace kv::sim {
namespace {

constexpr const char* data_directory = "data";

}  // namespace

NodeStorage::NodeStorage(Disk& disk, std::size_t segment_bytes)
    : mounted_(disk),
      segment_bytes_(segment_bytes / wire::journal_unit_bytes * wire::journal_unit_bytes) {}

bool NodeStorage::is_snapshot(const std::string& file) {
  return file.starts_with(fmt::format("{}/{}", data_directory, storage::SnapshotFiles::prefix));
}

Result<> NodeStorage::open_files() {
  auto opened =
      storage::JournalFiles::open({mounted_, data_directory, storage::Sync::always},
                                  {.id = 1,
                                   .segment_bytes = segment_bytes_,
                                   .companions = {std::string{storage::SnapshotFiles::prefix}}});
  if (!opened) {
    return opened.error();
  }
  journal_ = std::make_unique<storage::JournalFiles>(std::move(*opened));
  snapshots_ = std::make_unique<storage::SnapshotFiles>(mounted_, data_directory, journal_->id());
  return snapshots_->find();
}

Result<NodeStorage::Recovery> NodeStorage::open(const Reader& reader) {
  check(!journal_);
  if (const auto opened = open_files(); !opened) {
    return opened.error();
  }
  const auto from = snapshots_->restore(reader.on_piece, reader.on_damaged_snapshot);
  if (!from) {
    return from.error();
  }
  std::uint64_t number = *from;
  const auto recovery = journal_->recover(*from, [&](ByteView record) {
    compare(number++, record);
    reader.on_record(record);
  });
  if (!recovery) {
    return recovery.error();
  }
  if (number < synced_) {
    broken_promise_ =
        fmt::format("records {} to {} were synced and are not recovered", number, synced_ - 1);
  }
  believes_ = false;
  checksums_.resize(static_cast<std::size_t>(number));
  synced_ = number;
  return Recovery{.snapshot_record = *from, .torn_bytes = recovery->torn_bytes};
}

/// Compares a recovered record with the one that was written under its number.
void NodeStorage::compare(std::uint64_t number, ByteView record) {
  const auto index = static_cast<std::size_t>(number);
  if (index >= checksums_.size()) {
    if (!believes_) {
      broken_promise_ = fmt::format("record {} was recovered, but none was written", number);
    }
    checksums_.resize(index + 1);
  }
  const std::uint64_t checksum = wire::checksum(record);
  if (std::exchange(checksums_[index], checksum).value_or(checksum) != checksum) {
    broken_promise_ = fmt::format("record {} was recovered, but another was written", number);
  }
}

Result<> NodeStorage::replay(const Reader& reader) {
  check(synced_ == written());
  const auto from = snapshots_->restore(reader.on_piece, reader.on_damaged_snapshot);
  if (!from) {
    return from.error();
  }
  return journal_->read(
      journal_->segments(),
      {.from = *from, .until = synced_, .last_bytes = journal_->writer().used_bytes()},
      reader.on_record);
}

void NodeStorage::close() {
  mounted_.lose_power_after(0);  // so an unfinished snapshot stays
  snapshots_.reset();
  journal_.reset();
  mounted_.restore_power();
}

Result<> NodeStorage::write(std::span<const Bytes> batch) {
  check(synced_ == written());
  for (const Bytes& record : batch) {
    checksums_.emplace_back(wire::checksum(record));
  }
  storage::SegmentWriter& writer = journal_->writer();
  if (!writer.fits(batch)) {
    auto spare = journal_->spares().make();
    if (!spare) {
      return spare.error();
    }
    const auto begun = writer.begin_segment(*spare, batch);
    if (!begun) {
      return begun.error();
    }
    journal_->segments().add(*begun);
  }
  return writer.write(batch);
}

Result<> NodeStorage::sync() {
  Result<> done = journal_->writer().sync();
  synced_ = journal_->writer().synced_records();
  return done;
}

Result<> NodeStorage::truncate() {
  for (storage::SegmentFile& old : journal_->segments().take_before(snapshots_->needed_from())) {
    if (auto freed = journal_->spares().free(old); !freed) {
      return freed;
    }
  }
  return {};
}

void NodeStorage::forget() {
  checksums_.clear();
  synced_ = 0;
  believes_ = true;
}

}  // namespace kv::sim
