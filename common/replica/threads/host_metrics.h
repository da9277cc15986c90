// Counts the requests, messages, records and syncs of a ReplicaHost, and writes the log lines about
// them: the totals once a second, and each message and sync at level debug.
#pragma once

#include <algorithm>
#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "common/kv/replica.h"
#include "common/os/log.h"
#include "common/replica/loop/input_queue.h"
#include "common/replica/loop/traffic.h"
#include "common/replica/threads/journal.h"
#include "common/replica/threads/replica_counts.h"

namespace kv::host {

/// Any thread may read counts(). Only the thread that currently runs the host's loop (the worker of
/// ReplicaInbox) may call the other functions.
class HostMetrics {
 public:
  /// Both arguments must outlive this object.
  HostMetrics(const Replica& replica, Log& log) : replica_(replica), writer_(log) {}
  /// Call it before the first turn. `journal` must live as long as turns run.
  void watch(const Journal& journal, Journal::Sync sync);

  ReplicaCounts& counts() { return counts_; }
  const ReplicaCounts& counts() const { return counts_; }
  void log_event(Level level, std::string_view fields) { writer_.write(level, fields); }

  /// Counts the input of a turn, and numbers its requests. The server's own reads (health probes
  /// and scans for expired keys) get numbers too, but count neither as requests nor as answers.
  void begin_turn(TurnInput& input);
  void end_turn(Instant now);
  /// Returns the time at which end_turn() must next write or flush a log line.
  Instant due() const { return std::min(flush_due_, totals_due_); }
  /// Writes the last totals and the line `event=stopped`.
  void log_stop();

  /// Counts and logs outgoing messages. They are numbered consecutively, starting at `first_msg`.
  void on_sends(std::span<const Send> sends, std::uint64_t first_msg);
  /// Returns a flag to set in the message numbers of all messages that on_sends() has counted since
  /// the last call. The flag says that one of them asks the leader about a client's read, and not
  /// about a health probe. Returns 0 if none does.
  std::uint64_t take_message_mark();

  // The following functions correspond to the hooks of LoopEnvironment.
  void on_call();
  void on_message(const PeerMessage& message);
  void on_request(const WaitingRequest& request);
  void on_group(const Command& group, std::span<const Requester> requesters);
  void on_effects(const Effects& effects);
  void on_answer(RequestId id, const Reply& reply);

 private:
  bool logs(const Traffic::Message& message) const;
  std::size_t track_own_reads(const WaitingRequest& request);
  void count_syncs();
  void log_totals(Instant now);
  void flush_log(Instant now);

  const Replica& replica_;
  const Journal* journal_ = nullptr;
  bool journal_syncs_ = false;
  ReplicaCounts counts_;
  LogWriter writer_;
  Traffic traffic_;
  std::uint64_t requests_numbered_ = 0;
  std::vector<RequestId> own_reads_;  // those that have no answer yet
  Instant flush_due_ = never;
  Instant totals_due_ = never;
  std::uint64_t activity_logged_ = 0;
  bool has_sent_clients_read_ = false;
  /// True if a write has arrived and its records have not been seen yet.
  bool write_awaits_records_ = false;
  /// The last write is durable when this many records are durable.
  std::uint64_t write_records_end_ = 0;
  std::uint64_t durable_seen_ = 0;
  std::uint64_t syncs_seen_ = 0;
};

}  // namespace kv::host
