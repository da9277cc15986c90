// What the journal and the snapshot writer need from the code that runs them.
//
// They start no thread and never wait. They divide their disk work into steps, and a driver runs
// the steps: host::DiskThreads on one thread for each job, sim::Node as events in virtual time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

namespace kv::storage {

/// Steps of different jobs may run at the same time.
enum class DiskJob : std::uint8_t {
  records,   // Journal::write() and sync()
  segments,  // Journal::prepare_segments()
  snapshot,  // SnapshotWriter::write()
};
inline constexpr std::size_t disk_jobs = 3;

/// How a step ended, and so when the next one is due.
enum class DiskStep : std::uint8_t {
  done,   // at once
  idle,   // after wake(). Each job begins like this
  retry,  // after a while, or after wake(): the disk is full or read-only
  ended,  // never
};

/// Any thread may call the driver. No other call comes between lock() and unlock().
class DiskDriver {
 public:
  /// Holds the driver's lock while it exists.
  class Guard {
   public:
    explicit Guard(DiskDriver& driver) : driver_(driver) { driver_.lock(); }
    Guard(const Guard&) = delete;
    Guard& operator=(const Guard&) = delete;
    ~Guard() { driver_.unlock(); }

   private:
    DiskDriver& driver_;
  };

  DiskDriver() = default;
  DiskDriver(const DiskDriver&) = delete;
  DiskDriver& operator=(const DiskDriver&) = delete;
  virtual ~DiskDriver() = default;

  /// These guard what the jobs and the host share. A driver with one thread needs no lock.
  virtual void lock() {}
  virtual void unlock() {}

  /// The job has work. Run its next step soon, but not during this call.
  virtual void wake(DiskJob job) = 0;
  /// Tells the host that records are durable, that Journal::space() has changed, or that a snapshot
  /// has advanced. `at_rest` is true if all records are durable, so the calling job is idle.
  virtual void report_progress(bool at_rest) = 0;
  /// The disk has failed, so the replica must stop.
  virtual void fail(const std::string& why) = 0;
};

}  // namespace kv::storage
