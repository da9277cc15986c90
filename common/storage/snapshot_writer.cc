#include "common/storage/snapshot_writer.h"

#include <utility>
#include <vector>

#include "common/core/check.h"

namespace kv::storage {

SnapshotWriter::SnapshotWriter(SnapshotFiles& files, Journal& journal, DiskDriver& driver,
                               std::size_t chunks_waiting_max)
    : files_(files), journal_(journal), driver_(driver), chunks_waiting_max_(chunks_waiting_max) {}

void SnapshotWriter::begin(std::uint64_t record, std::uint64_t expected_bytes) {
  start({.kind = Task::Kind::begin, .record = record, .expected_bytes = expected_bytes});
}

void SnapshotWriter::drop() {
  start({.kind = Task::Kind::drop});
}

void SnapshotWriter::start(Task first) {
  {
    const DiskDriver::Guard guard{driver_};
    check(!writing_ && tasks_.empty());
    writing_ = true;
    bytes_done_ = 0;
  }
  enqueue(std::move(first));
}

bool SnapshotWriter::wants_chunk() const {
  const DiskDriver::Guard guard{driver_};
  return tasks_.size() < chunks_waiting_max_;
}

void SnapshotWriter::add(Bytes chunk) {
  enqueue({.kind = Task::Kind::chunk, .chunk = std::move(chunk)});
}

void SnapshotWriter::finish() {
  enqueue({.kind = Task::Kind::finish});
}

void SnapshotWriter::abandon() {
  enqueue({.kind = Task::Kind::abandon});
}

void SnapshotWriter::enqueue(Task task) {
  {
    const DiskDriver::Guard guard{driver_};
    if (!writing_) {
      return;  // the writer has given up this snapshot
    }
    tasks_.push_back(std::move(task));
  }
  driver_.wake(DiskJob::snapshot);
}

std::optional<Result<>> SnapshotWriter::outcome() const {
  const DiskDriver::Guard guard{driver_};
  if (writing_) {
    return std::nullopt;
  }
  return outcome_;
}

std::optional<std::uint64_t> SnapshotWriter::bytes_done() const {
  const DiskDriver::Guard guard{driver_};
  return !tasks_.empty() && tasks_.front().kind == Task::Kind::finish ? std::nullopt : bytes_done_;
}

void SnapshotWriter::count_done(ByteView chunk) {
  const DiskDriver::Guard guard{driver_};
  bytes_done_ = bytes_done_.value_or(0) + chunk.size();
}

void SnapshotWriter::end_count() {
  {
    const DiskDriver::Guard guard{driver_};
    bytes_done_.reset();
  }
  driver_.report_progress(false);
}

void SnapshotWriter::hurry(bool hurries) {
  const DiskDriver::Guard guard{driver_};
  hurries_ = hurries;
}

std::uint64_t SnapshotWriter::sync_bytes() const {
  const DiskDriver::Guard guard{driver_};
  return (hurries_ ? 16 : 1) * SnapshotFiles::sync_bytes;
}

DiskStep SnapshotWriter::write() {
  Task task;
  {
    const DiskDriver::Guard guard{driver_};
    if (ends_ || tasks_.empty()) {
      return ends_ ? DiskStep::ended : DiskStep::idle;
    }
    task = std::move(tasks_.front());  // the task keeps its place until it is done
  }
  Result<> done = execute(task);
  if (done && task.kind == Task::Kind::finish) {
    journal_.truncate_before(files_.needed_from());
  }
  {
    const DiskDriver::Guard guard{driver_};
    tasks_.pop_front();
    if (!done || (task.kind != Task::Kind::begin && task.kind != Task::Kind::chunk)) {
      tasks_.clear();
      writing_ = false;
      bytes_done_.reset();
      outcome_ = std::move(done);
    }
  }
  driver_.report_progress(false);
  return DiskStep::done;
}

Result<> SnapshotWriter::execute(const Task& task) {
  switch (task.kind) {
    case Task::Kind::begin: {
      const std::error_code error = files_.begin(task.record);
      return outcome_of(error ? error : files_.reserve(task.expected_bytes));
    }
    case Task::Kind::chunk:
      count_done(task.chunk);
      return outcome_of(files_.add(task.chunk, sync_bytes()));
    case Task::Kind::finish:
      return outcome_of(files_.finish());
    case Task::Kind::abandon:
      files_.abandon();
      return outcome_of(std::make_error_code(std::errc::no_space_on_device));
    case Task::Kind::drop:
      return drop_spare_copy();
  }
  return {};
}

Result<> SnapshotWriter::outcome_of(std::error_code error) {
  if (!error) {
    return {};
  }
  if (error == SnapshotFiles::unverified) {
    return Error{"it cannot be read back whole: check the disk", error};
  }
  if (!may_pass(error)) {
    driver_.fail("snapshot: cannot write: " + error.message());
  }
  return Error{is_full(error) ? "the disk is full" : error.message(), error};
}

/// The journal goes first, because writes may wait for its segments.
Result<> SnapshotWriter::drop_spare_copy() {
  const Result<std::uint64_t> needed_from = verify_needed_files();
  if (!needed_from) {
    return needed_from.error();
  }
  end_count();
  journal_.truncate_before(*needed_from);
  const Result<> removed = outcome_of(files_.remove_spare());
  return removed && files_.has_old() ? Error{"the file cannot be removed now"} : removed;
}

/// Returns the record of the newest whole snapshot, or 0 if a start must replay the whole journal.
Result<std::uint64_t> SnapshotWriter::verify_needed_files() {
  const auto count = [this](ByteView chunk) {
    count_done(chunk);
    driver_.report_progress(false);
  };
  std::uint64_t from = 0;
  for (const SnapshotFiles::Kept& snapshot : std::vector{files_.kept()}) {
    const auto flaw = files_.read_back(snapshot, count);
    if (!flaw) {
      from = snapshot.record;
      break;
    }
    if (!flaw->is_damage) {
      return flaw->error;
    }
    files_.forget(snapshot);
  }
  if (files_.has_old() && !journal_.read(from, count)) {
    return Error{"a snapshot is damaged, and the older files cannot replace it"};
  }
  return from;
}

bool SnapshotWriter::finishes_next() const {
  const DiskDriver::Guard guard{driver_};
  return !tasks_.empty() && tasks_.front().kind == Task::Kind::finish;
}

void SnapshotWriter::end() {
  {
    const DiskDriver::Guard guard{driver_};
    ends_ = true;
  }
  driver_.wake(DiskJob::snapshot);
}

}  // namespace kv::storage
