// Tracks a leader's entries on their way to its own disk: proposed, then recorded, then durable.
//
// The leader writes while it replicates (thesis 10.2.1). So its log in memory can be ahead of its
// disk. `last` is always the end of that log.
#pragma once

#include <algorithm>
#include <cstddef>
#include <utility>

#include "common/core/gathering.h"
#include "common/core/time.h"
#include "common/kv/replica.h"
#include "phase5_raft/messages.h"
#include "phase5_raft/raft_log.h"
#include "phase5_raft/raft_options.h"

namespace kv::raft {

class LeaderDisk {
 public:
  explicit LeaderDisk(const RaftOptions& options)
      : record_bytes_max_(options.append_bytes_max),
        timeout_(options.election_timeout),
        gathering_(options.gather) {}

  /// The whole log is durable.
  void begin_term(Index last) {
    durable_ = recorded_ = last;
    clients_waiting_ = 0;
    stored_elsewhere_ = {};
  }
  /// `clients` is the number of clients that wait for a new entry.
  void on_proposal(std::size_t clients) { clients_waiting_ += clients; }

  /// Entries up to here were returned as records.
  Index recorded() const { return recorded_; }
  /// The leader's own matchIndex.
  Index durable() const { return durable_; }

  /// Returns when to record the new entries. They wait for the ones in flight, so that they share a
  /// message and a record.
  Instant record_at(Instant now) const { return gathering_.due(now, clients_waiting_); }
  bool gathers(Instant now, Index last) const { return recorded_ < last && now < record_at(now); }
  /// Writes the new entries, usually as one record. After an election they may need several.
  void record(Instant now, const RaftLog& log, Index commit, Effects& out) {
    gathering_.left(now);
    clients_recorded_ = std::exchange(clients_waiting_, 0);
    while (recorded_ < log.last()) {
      const EntriesRecord record{.previous = recorded_, .commit = commit, .entries = {}};
      recorded_ = log.last_within(recorded_ + 1, record_bytes_max_);
      out.records.push_back(encode_record(record, log, recorded_));
    }
  }

  void on_durable(Instant now, Index index) {
    durable_ = std::max(durable_, index);
    progress_at_ = now;
    allowance_ = 2 * disk_delay_;
  }
  /// A follower's disk has the entries up to `index`.
  void on_stored_elsewhere(Instant now, Index index) {
    if (!is_overtaken()) {
      progress_at_ = now;
      allowance_ = 2 * disk_delay_;
    }
    stored_elsewhere_ = std::max(stored_elsewhere_, index);
  }
  /// The members' syncs take up to this time: see wire::LinkSignal::slow_disks().
  void set_disk_delay(Duration delay) { disk_delay_ = delay; }
  Duration disk_delay() const { return disk_delay_; }
  /// The replica was busy until now. Its records may have waited for that, and not for the disk.
  void restart_timeout(Instant now) { progress_at_ = now; }
  /// The commit index rises to `commit`.
  void on_commit(Instant now, Index commit) {
    if (commit >= recorded_) {
      gathering_.done(now, clients_recorded_, clients_waiting_);
    }
  }

  /// Returns when the disk counts as hanging: a follower's disk has been ahead for an election
  /// timeout, and nothing has become durable here. If all disks wait, another leader would not
  /// help.
  Instant hangs_at() const { return is_overtaken() ? progress_at_ + timeout_ + allowance_ : never; }

 private:
  bool is_overtaken() const { return durable_ < stored_elsewhere_; }

  const std::size_t record_bytes_max_;
  const Duration timeout_;
  Gathering gathering_;
  Index recorded_;
  Index durable_;
  Index stored_elsewhere_;
  Instant progress_at_{};
  Duration disk_delay_{};
  /// For slow disks. It is fixed when the wait begins, so a hanging sync does not excuse itself.
  Duration allowance_{};
  std::size_t clients_recorded_ = 0;  // of the last record
  std::size_t clients_waiting_ = 0;   // of the entries after it
};

}  // namespace kv::raft
