#include "common/storage/snapshot_writer.h"

#include <utility>

#include "common/core/check.h"

namespace kv::storage {

SnapshotWriter::SnapshotWriter(SnapshotFiles& files, Journal& journal, DiskDriver& driver,
                               std::size_t chunks_waiting_max)
    : files_(files), journal_(journal), driver_(driver), chunks_waiting_max_(chunks_waiting_max) {}

void SnapshotWriter::begin(std::uint64_t record) {
  start({.kind = Task::Kind::begin, .record = record});
}

void SnapshotWriter::drop() {
  start({.kind = Task::Kind::drop});
}

void SnapshotWriter::start(Task first) {
  {
    const DiskDriver::Guard guard{driver_};
    check(!writing_ && tasks_.empty());
    writing_ = true;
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
  const bool finishes = task.kind == Task::Kind::finish;
  if (done && finishes) {
    journal_.truncate_before(files_.needed_from());
  }
  {
    const DiskDriver::Guard guard{driver_};
    tasks_.pop_front();
    if (!done || finishes || task.kind == Task::Kind::drop) {
      tasks_.clear();
      writing_ = false;
      outcome_ = std::move(done);
    }
  }
  driver_.tell_progress(false);
  return DiskStep::done;
}

Result<> SnapshotWriter::execute(const Task& task) {
  switch (task.kind) {
    case Task::Kind::begin:
      return outcome_of(files_.begin(task.record));
    case Task::Kind::chunk:
      return outcome_of(files_.add(task.chunk));
    case Task::Kind::finish:
      return outcome_of(files_.finish());
    case Task::Kind::drop:
      return drop_redundant();
  }
  return {};
}

Result<> SnapshotWriter::outcome_of(std::error_code error) {
  if (!error) {
    return {};
  }
  if (!may_pass(error)) {
    driver_.fail("snapshot: cannot write: " + error.message());
  }
  return Error{is_full(error) ? "the disk is full" : error.message(), error};
}

/// It first reads all that a start without the dropped snapshot would read.
Result<> SnapshotWriter::drop_redundant() {
  using Verdict = SnapshotFiles::Verdict;
  if (!files_.has_old()) {
    const std::vector<SnapshotFiles::Kept> kept = files_.kept();
    check(!kept.empty());
    const auto only_check = [](ByteView) {};
    std::string why;
    const Verdict older = kept.size() > 1 ? files_.read(kept[1], only_check, why) : Verdict::whole;
    if (older == Verdict::damaged && files_.read(kept[0], only_check, why) == Verdict::whole) {
      files_.forget(kept[1]);
      journal_.truncate_before(kept[0].record);
    } else if (older != Verdict::whole) {
      return Error{why};
    } else if (journal_.read(files_.needed_from(), only_check)) {
      files_.forget(kept[0]);
    } else {
      return Error{"the journal before the newest snapshot cannot be read"};
    }
  }
  const Result<> removed = outcome_of(files_.remove_old());
  return removed && files_.has_old() ? Error{"the file cannot be removed now"} : removed;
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
