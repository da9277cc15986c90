// Drives a node's disk in virtual time. Each step of the journal and of a snapshot is an event, and
// the power may fail during a step.
#include <fmt/format.h>

#include <algorithm>

#include "common/sim/machine/node.h"
#include "common/sim/machine/volumes.h"
#include "common/wire/logfmt.h"

namespace kv::sim {
namespace {

using storage::DiskJob;
using storage::DiskStep;

constexpr Duration disk_retry = std::chrono::milliseconds{20};
/// The time that a step of DiskJob::segments takes in addition to its syncs, if those are timed.
constexpr Span segment_step{std::chrono::microseconds{20}, std::chrono::milliseconds{2}};
constexpr std::array<EventKind, storage::disk_jobs> event_of_job{
    EventKind::sync_done, EventKind::segment, EventKind::snapshot};

}  // namespace

void Node::set_disk(DiskState state, std::uint32_t factor) {
  disk_state_ = state;
  disk_factor_ = state == DiskState::slow ? factor : 1;
  mounted_.set_full(state == DiskState::full);
  was_filled_ = was_filled_ || state == DiskState::full;
  mounted_.set_read_only(state == DiskState::read_only);
  if (awaits_disk_ && !held_down()) {
    start();  // retry the failed start, as a supervisor such as systemd would
  }
  continue_held_jobs();
}

void Node::return_space(std::uint32_t number) {
  space_.return_space(number);
  if (awaits_disk_ && !held_down()) {
    start();
  }
}

void Node::lift_hidden_quota() {
  space_.lift_hidden_quota();
  if (scenario_.disk.limit == SpaceLimit::hidden_quota && awaits_disk_ && !held_down()) {
    start();
  }
}

std::optional<Violation> Node::judge_volume() const {
  if (!up() || paused() || busy() || disk_state_ != DiskState::healthy || space_.has_faults() ||
      verdict() >= DataVerdict::disputed) {
    return std::nullopt;
  }
  const std::optional<Footprint> footprint = process_->replica->footprint();
  const std::uint64_t state = footprint ? footprint->state_bytes + footprint->unapplied_bytes : 0;
  const std::string detail =
      fmt::format("after an idle period, node {} still uses {} bytes of disk for {} bytes of data",
                  self_.value, disk_.used_bytes(), state);
  if (process_->journal->space() != storage::Journal::Space::free) {
    return Violation{"no_volume_stays_full", detail};
  }
  const std::optional<host::SnapshotRule> rule = snapshot_rule_of(scenario_.disk);
  if (rule && footprint && disk_.used_bytes() > rule->idle_bytes_max(state)) {
    return Violation{"an_idle_node_gives_its_disk_back", detail};
  }
  return std::nullopt;
}

void Node::watch_files() {
  const storage::Journal& journal = *process_->journal;
  const bool is_new = boot_ == 0 && journal.next_record() == 0;
  space_.on_replica(*process_->replica);
  space_.on_journal(journal.bytes_written(), process_->core->awaits_snapshot());
  if (const std::optional<Violation> wrong = space_.judge_files(is_new)) {
    world_.fail(wrong->invariant, fmt::format("node {}: {}", self_.value, wrong->detail));
  }
}

/// Schedules the next step of a disk job. A batch of records is written as soon as the turn has
/// ended. A step of any other job runs after a random delay.
void Node::wake(DiskJob job) {
  if (job == DiskJob::records) {
    process_->records_wait = true;
    return;
  }
  const DiskSpec& disk = scenario_.disk;
  const Span& of_segments = disk.timed_syncs == TimedSyncs::all ? segment_step : disk.sync;
  const Span& takes = job == DiskJob::snapshot ? disk.snapshot_chunk : of_segments;
  plan_step(job, std::max(Duration{1}, random_.between(takes.low, takes.high)));
}

void Node::report_progress(bool /*at_rest*/) {
  if (!process_->syncing) {  // during a sync, sync_records() runs the next turn itself
    plan_run();
  }
}

Node::JobState& Node::state_of(DiskJob job) {
  return process_->jobs.at(static_cast<std::size_t>(job));
}

void Node::plan_step(DiskJob job, Duration delay) {
  if (state_of(job) == JobState::idle) {
    state_of(job) = JobState::planned;
    schedule(event_of_job.at(static_cast<std::size_t>(job)), delay);
  }
}

void Node::plan_after(DiskJob job, DiskStep step) {
  if (step == DiskStep::done) {
    wake(job);
  } else if (step == DiskStep::retry) {
    plan_step(job, disk_retry);
  }
}

/// Schedules again the disk jobs that had to wait, for example for a hung disk or a paused process.
/// If a job must still wait, take_step() puts it on hold again.
void Node::continue_held_jobs() {
  for (const DiskJob job : {DiskJob::records, DiskJob::segments, DiskJob::snapshot}) {
    if (up() && state_of(job) == JobState::held) {
      state_of(job) = JobState::idle;
      plan_step(job, Duration{});
    }
  }
}

std::uint64_t& Node::owed_syncs(DiskJob job) {
  return process_->owed_syncs.at(static_cast<std::size_t>(job));
}

Duration Node::draw_sync() {
  return random_.between(scenario_.disk.sync.low, scenario_.disk.sync.high) * disk_factor_;
}

/// Runs one step of a job, and counts the syncs that the job must then wait for. In a server each
/// job has its own thread, so it waits only for its own syncs.
template <typename Step>
DiskStep Node::run_step(DiskJob job, Step step) {
  const auto count_syncs = [&] {
    // A simulated snapshot stands for a real one that is scale_of() times as long. The real
    // snapshot would need more syncs than the simulated disk has counted, so add the missing ones.
    const std::uint64_t other_parts = job == DiskJob::snapshot ? scale_of(scenario_.disk) - 1 : 0;
    return mounted_.syncs() +
           other_parts * mounted_.written_bytes() / process_->snapshot_writer->sync_bytes();
  };
  const std::uint64_t before = count_syncs();
  const DiskStep result = step();
  if (scenario_.disk.timed_syncs == TimedSyncs::all) {
    owed_syncs(job) += count_syncs() - before;
  }
  // Plan an extra step in which the job waits for these syncs. DiskJob::records needs no such step,
  // because that job waits for them before it syncs its batch.
  if (owed_syncs(job) > 0 && job != DiskJob::records) {
    plan_step(job, Duration{1});
  }
  return result;
}

void Node::take_step(DiskJob job) {
  // In a server, a disk job's thread may also run the replica's turn. So a job waits while a long
  // turn lasts, with two exceptions. A job in the middle of a step continues, because its thread
  // can't be running the turn. The job that prepares segments continues too, because its thread
  // never runs turns.
  const bool works_on = owed_syncs(job) > 0 ||
                        (job == DiskJob::segments && scenario_.disk.timed_syncs == TimedSyncs::all);
  const bool awaits_turn = process_->long_turn_at && !works_on;
  const bool held = pauses_ > 0 || awaits_turn || disk_state_ == DiskState::hung;
  state_of(job) = held ? JobState::held : JobState::idle;
  if (held) {
    return;
  }
  if (owed_syncs(job) > 0) {
    --owed_syncs(job);
    return plan_step(job, draw_sync());
  }
  if (job == DiskJob::records && process_->syncing) {
    return sync_records();
  }
  if (job == DiskJob::records) {
    wake(job);  // try to write the records again
  } else if (job == DiskJob::segments) {
    plan_after(job, run_step(job, [this] { return process_->journal->prepare_segments(); }));
  } else {
    write_snapshot();
  }
  finish_event();
}

// --- records -------------------------------------------------------------------------------------

void Node::write_records() {
  Process& process = *process_;
  storage::Journal& journal = *process.journal;
  if (state_of(DiskJob::records) != JobState::idle || !std::exchange(process.records_wait, false)) {
    return;
  }
  const bool has_records = journal.durable_records() < journal.next_record();
  if (has_records && is_armed(CrashPoint::after_write)) {
    // The power fails after 1 to 14 changes of the disk. Creating a new, longer segment takes at
    // most 14 changes, so the failure can hit any of them.
    plan_power_loss(CrashPoint::after_write, 1, 14);
    journal.write();
    journal.prepare_segments();
    log_writes();
    dies_at(CrashPoint::after_write);
    return;
  }
  const DiskStep step = run_step(DiskJob::records, [&journal] { return journal.write(); });
  if (step != DiskStep::done) {
    return plan_after(DiskJob::records, step);
  }
  process.syncing = true;
  log_writes();
  plan_step(DiskJob::records, draw_sync());
}

void Node::sync_records() {
  Process& process = *process_;
  storage::Journal& journal = *process.journal;
  const std::uint64_t before = journal.durable_records();
  plan_power_loss(CrashPoint::sync_fails, 0, 0);
  const DiskStep step = journal.sync();
  process.syncing = false;
  ledger_.set_synced(journal.durable_records());
  if (dies_at(CrashPoint::sync_fails)) {
    return finish_event();
  }
  plan_after(DiskJob::records, step);
  if (step == DiskStep::done) {
    ++world_.counts.syncs;
    world_.counts.records += journal.durable_records() - before;
    log_writes();
    if (world_.logs()) {
      world_.trace(self_, Level::debug,
                   wire::LogFields{}
                       .add(wire::Event::sync)
                       .add("records", journal.durable_records() - before)
                       .text());
    }
    dies_at(CrashPoint::after_sync);
  }
  process.core->release_durable();
  const bool dies = process.released ? dies_at(CrashPoint::after_send) : process.struck.has_value();
  return dies ? finish_event() : take_turn();
}

void Node::log_writes() const {
  if (world_.logs()) {
    const std::uint64_t synced = process_->journal->durable_records();
    world_.notes().writes(world_.now(), self_, synced + process_->journal->batch_records(), synced);
  }
}

// --- snapshots -----------------------------------------------------------------------------------

void Node::write_snapshot() {
  storage::SnapshotWriter& writer = *process_->snapshot_writer;
  const auto write = [&writer] { return writer.write(); };
  if (!writer.finishes_next()) {
    return plan_after(DiskJob::snapshot, run_step(DiskJob::snapshot, write));
  }
  // The last step of a snapshot writes, cuts a reserved file to its length, syncs, renames, and
  // syncs the folder. If crashes are planned both before and after the rename, the earlier crash
  // happens.
  const std::uint64_t until_renamed = snapshot_rule_of(scenario_.disk) ? 4 : 3;
  plan_power_loss(CrashPoint::after_rename, until_renamed, until_renamed);
  plan_power_loss(CrashPoint::before_rename, 0, until_renamed - 1);
  run_step(DiskJob::snapshot, write);
  if (dies_at(CrashPoint::before_rename) || dies_at(CrashPoint::after_rename) ||
      dies_at(CrashPoint::before_truncate) || !is_armed(CrashPoint::after_truncate)) {
    return;
  }
  plan_power_loss(CrashPoint::after_truncate, 1, 8);
  while (process_->journal->prepare_segments() == DiskStep::done) {
  }
  dies_at(CrashPoint::after_truncate);
}

}  // namespace kv::sim
