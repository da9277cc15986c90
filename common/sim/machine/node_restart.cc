// Starts and crashes a node's process. Also implements pauses, clock faults and the killing of
// roles.
#include <algorithm>
#include <utility>

#include "common/core/check.h"
#include "common/sim/machine/connections.h"
#include "common/sim/machine/node.h"
#include "common/sim/machine/spare_copy.h"
#include "common/sim/machine/volumes.h"
#include "common/sim/scenario/scenario_values.h"
#include "common/wire/logfmt.h"

namespace kv::sim {
namespace {

using std::chrono::hours;
using std::chrono::milliseconds;

constexpr std::int64_t million = 1'000'000;
/// Only one chunk of a snapshot may wait to be written. That makes snapshots slow, so that more
/// happens while one is unfinished.
constexpr std::size_t chunks_waiting_max = 1;

bool is_snapshot_file(const std::string& file) {
  return file.starts_with(std::string{data_directory} + '/' +
                          std::string{storage::SnapshotFiles::prefix});
}

std::uint64_t in_whole_units(std::uint64_t bytes) {
  return bytes / wire::journal_unit_bytes * wire::journal_unit_bytes;
}

bool may_be_rolled_back(const Scenario& scenario, NodeId node) {
  return std::ranges::any_of(scenario.faults, [node](const Fault& fault) {
    NodeId named;
    return fault.damage == DiskDamage::older &&
           (!text::read_node(fault.who, named) || named == node);
  });
}

bool is_slow_sync(const DiskSpec& disk, std::uint32_t factor) {
  return disk.sync.high * factor > host::SlowDisks::fast_sync_max;
}

bool may_slow_syncs(const Fault& fault, const DiskSpec& disk) {
  return fault.kind == FaultKind::disk &&
         (fault.state != DiskState::slow || is_slow_sync(disk, fault.factor));
}

/// Whether a host that starts at `now` measures its syncs. Measuring adds empty turns, so it is off
/// in a run whose disks are fast. A run with an end time takes new faults while it plays, so a
/// later fault must not change its past. There, a fault counts only once it is due, and
/// Node::on_fault_due() tells the hosts that run then.
bool watches_syncs(const Scenario& scenario, Instant now) {
  const auto counts = [&](const Fault& fault) {
    const bool is_due = fault.when.empty() && Instant{} + fault.at <= now;
    return may_slow_syncs(fault, scenario.disk) && (is_due || !scenario.ends);
  };
  return scenario.host.compares_every > Duration{} || is_slow_sync(scenario.disk, 1) ||
         std::ranges::any_of(scenario.faults, counts);
}

/// A journal that reports each sync of a new segment to the host only when the sync's virtual time
/// has passed.
class TimedJournal final : public storage::Journal {
 public:
  TimedJournal(storage::JournalFiles files, Limits limits, storage::DiskDriver& driver,
               std::uint64_t& owed_syncs)
      : Journal(std::move(files), limits, driver), owed_syncs_(owed_syncs) {}

  std::uint64_t segment_syncs() const override {
    return std::max(Journal::segment_syncs(), owed_syncs_) - owed_syncs_;
  }

 private:
  const std::uint64_t& owed_syncs_;
};

}  // namespace

// --- the start -----------------------------------------------------------------------------------

void Node::restore(const std::vector<Bytes>& chunks) {
  constexpr std::uint64_t first_record = 1;
  const auto journal = open_journal(first_record);
  check(journal.has_value());
  storage::SnapshotFiles files{mounted_, data_directory, journal->id()};
  check(!files.begin(first_record));
  std::uint64_t state_bytes = 0;
  for (const Bytes& chunk : chunks) {
    state_bytes += chunk.size();
    space_.set_state_bytes(state_bytes);
    check(!files.add(chunk));
  }
  check(!files.finish());
  ledger_.forget();
  log_named_event(Level::info, wire::Event::restored);
}

void Node::start() {
  check(!up());
  refused_ = awaits_disk_ = false;
  clock_anchor_ = world_.now();  // a clock starts at any time, different after each restart
  local_anchor_ = Instant{} + random_.between(Duration{hours{1}}, Duration{hours{1000}});
  if (may_be_rolled_back(scenario_, self_)) {
    older_disk_ = disk_.copy();
  }
  const HostSpec& spec = scenario_.host;
  process_ = std::make_unique<Process>(
      host::InputQueue::Limits{spec.requests, spec.input_bytes, spec.input_bytes});
  process_->replica = protocol_.make(self_, scenario_.nodes, random_.next());
  process_->wakes = std::make_shared<Node*>(this);
  process_->subscribers =
      std::make_shared<SubscriberCounts>([wakes = std::weak_ptr{process_->wakes}] {
        if (const std::shared_ptr<Node*> node = wakes.lock()) {
          (*node)->plan_run();
        }
      });
  plan_power_loss(CrashPoint::during_recovery, 0, 12);
  const std::uint64_t changes_before = mounted_.changes();
  const auto recovery = recover();
  if (!recovery && !recovery.error().code && mounted_.changes() != changes_before) {
    world_.fail("a_refused_start_changes_no_file", recovery.error().message);
  }
  if (!recovery && !(recovery.error().code && mounted_.lost_power())) {
    return refuse(recovery.error());
  }
  if (dies_at(CrashPoint::during_recovery)) {
    return finish_event();
  }
  world_.counts.torn_tails += recovery->torn_bytes > 0 ? 1 : 0;
  log_event(Level::info, wire::LogFields{}
                             .add(wire::Event::start)
                             .add("snapshot", recovery->snapshot_record)
                             .add("records", recovery->records)
                             .add("torn_bytes", recovery->torn_bytes)
                             .text());
  if (connections_ != nullptr) {
    connections_->open(self_);
  }
  world_.on_process(self_, process_->subscribers);
  world_.on_host(self_, &*process_->core);
  process_->core->start();
  start_with_damage();
  take_turn();
}

Result<storage::JournalFiles> Node::open_journal(std::uint64_t first_record) {
  const DiskSpec& spec = scenario_.disk;
  const std::uint64_t segment_bytes = in_whole_units(spec.segment_bytes);
  const std::uint64_t first_bytes =
      spec.first_segment_bytes == 0 ? segment_bytes : in_whole_units(spec.first_segment_bytes);
  return storage::JournalFiles::open({space_.volume(), data_directory, storage::Sync::always},
                                     {.segment_bytes = segment_bytes,
                                      .companions = {std::string{storage::SnapshotFiles::prefix}},
                                      .first_record = first_record,
                                      .first_segment_bytes = first_bytes});
}

Result<host::MainLoop::Recovery> Node::recover() {
  const std::uint64_t segment_bytes = in_whole_units(scenario_.disk.segment_bytes);
  auto files = open_journal(0);
  if (!files) {
    return files.error();
  }
  Process& process = *process_;
  DiskDriver& disk_driver = *this;
  LoopEnvironment& environment = *this;
  process.journal = std::make_unique<TimedJournal>(
      std::move(*files), storage::Journal::Limits{segment_bytes, scenario_.host.journal_bytes},
      disk_driver, owed_syncs(storage::DiskJob::records));
  process.snapshot_files = std::make_unique<storage::SnapshotFiles>(space_.volume(), data_directory,
                                                                    process.journal->id());
  process.snapshot_writer = std::make_unique<storage::SnapshotWriter>(
      *process.snapshot_files, *process.journal, disk_driver, chunks_waiting_max);
  process.core = std::make_unique<host::MainLoop>(
      *process.replica, *process.journal, *process.snapshot_writer, environment, core_options());

  ledger_.begin_recovery();
  auto recovery = process.core->recover();
  if (const auto kept = recovery ? ledger_.end_recovery(recovery->snapshot_record) : Result<>{};
      !kept) {
    world_.fail("what_was_synced_is_recovered", kept.error().message);
  }
  return recovery;
}

host::MainLoop::Options Node::core_options() {
  // A snapshot is due after `snapshot_after` bytes of records. The files' size is no good measure,
  // because a simulated journal's files are mostly padding. If the last snapshot was larger than
  // `snapshot_after`, wait for as many bytes as it had, so that snapshots stay worth their cost.
  const std::function<bool(const host::JournalGrowth&)> is_due =
      [after = std::uint64_t{scenario_.disk.snapshot_after}](const host::JournalGrowth& growth) {
        return after > 0 && growth.record_bytes + growth.batches * wire::journal_block_bytes >=
                                std::max(after, growth.snapshot_bytes);
      };
  const std::optional<host::SnapshotRule> rule = snapshot_rule_of(scenario_.disk);
  const Duration compares_every = scenario_.host.compares_every;
  return {.self = self_,
          .request_timeout = scenario_.host.timeout,
          .outage_ask_again = milliseconds{50},
          .snapshots = {.is_due = rule ? nullptr : is_due,
                        .retry = milliseconds{500},
                        .ask_again = random_.between(milliseconds{1}, milliseconds{20}),
                        .late = snapshot_late},
          .turn_requests_max = scenario_.host.turn_requests,
          .turn_bytes_max = scenario_.host.turn_bytes,
          .link_signals = dynamic_cast<const Members*>(process_->replica.get()) != nullptr,
          .subscribers = process_->subscribers.get(),
          .first_stream = boot_ << 32,
          .snapshot_rule = rule,
          .watches_syncs = watches_syncs(scenario_, world_.now()),
          .audit = {.disk = compares_every > Duration{} ? &mounted_ : nullptr,
                    .directory = data_directory,
                    .interval = compares_every},
          .outage_known_after = may_be_in_outage() ? milliseconds{200} : Duration{},
          .window_bytes_min = scenario_.host.window_bytes};
}

void Node::on_fault_due(const Fault& fault) {
  if (up() && may_slow_syncs(fault, scenario_.disk)) {
    process_->core->begin_watching_syncs();
  }
}

void Node::refuse(const Error& error) {
  log_named_event(Level::error, wire::Event::refused, "why", error.message);
  awaits_disk_ = storage::may_pass(error.code);
  refused_ = !awaits_disk_;
  world_.counts.refused_starts += refused_ ? 1 : 0;
  const std::set<std::string>& rotten = disk_.rotten();
  if (refused_ && rotten.empty()) {
    world_.fail("what_a_crash_leaves_is_recovered", error.message);
  } else if (refused_ && rotten.size() == 1 && is_snapshot_file(*rotten.begin()) &&
             !lost_only_copy_) {
    world_.fail("one_damaged_snapshot_costs_nothing", error.message);
  } else if (refused_ && rotten.size() == 1 && disk_.holds(*rotten.begin()) &&
             is_spare_segment(disk_, data_directory, *rotten.begin())) {
    world_.fail("a_damaged_spare_copy_costs_nothing", error.message);
  }
  end_process();
  disk_.crash(random_);
}

// --- crashes -------------------------------------------------------------------------------------

void Node::arm(std::uint32_t fault, CrashPoint point, DiskDamage damage) {
  const Armed armed{.fault = fault, .point = point, .damage = damage};
  if (point == CrashPoint::now) {
    crash(armed);
  } else {
    armed_.push_back(armed);
  }
}

void Node::lift(std::uint32_t fault) {
  std::erase_if(armed_, [fault](const Armed& armed) { return armed.fault == fault; });
  if (std::erase(held_down_by_, fault) > 0 && held_down_by_.empty() && !up()) {
    start();
  }
}

bool Node::awaits_point_of(std::uint32_t fault) const {
  return std::ranges::contains(armed_, fault, &Armed::fault);
}

bool Node::is_armed(CrashPoint point) const {
  return std::ranges::contains(armed_, point, &Armed::point);
}

/// Lets the process die if a crash is armed for `point`. Returns whether it has died, here or
/// earlier. The caller must then call finish_event().
bool Node::dies_at(CrashPoint point) {
  const auto armed = std::ranges::find(armed_, point, &Armed::point);
  if (armed != armed_.end() && !process_->struck) {
    process_->struck = *armed;
    armed_.erase(armed);
  }
  return process_->struck.has_value();
}

/// If a crash is armed for `point`, makes the power fail during the next step: after a random
/// number of changes to the disk, or at the step's end. The caller must call dies_at() after the
/// step.
void Node::plan_power_loss(CrashPoint point, std::uint64_t changes_min, std::uint64_t changes_max) {
  if (is_armed(point)) {
    mounted_.lose_power_after(random_.between(changes_min, changes_max));
  }
}

void Node::crash(const Armed& armed) {
  held_down_by_.push_back(armed.fault);
  if (up()) {
    ++world_.counts.crashes;
    log_named_event(Level::warn, wire::Event::crash, "point", name_of(armed.point));
    end_process();
    disk_.crash(random_);
    // The crash comes either from a fault of the scenario, or from the operator who stops the node.
    const bool is_planned = armed.fault < scenario_.faults.size();
    for (std::uint32_t peer = 1; is_planned && peer <= scenario_.nodes; ++peer) {
      if (peer != self_.value) {
        world_.refuse_redial({{peer}, self_}, scenario_.faults[armed.fault].refusals);
      }
    }
  }
  was_marked_ = was_marked_ && armed.damage == DiskDamage::none;
  disk_waited_ = disk_waited_ && armed.damage == DiskDamage::none;
  if (armed.damage == DiskDamage::rot) {
    rot_disk();
  } else if (armed.damage == DiskDamage::wiped) {
    was_damaged_ = false;
    dependent_write_.reset();
    disk_.wipe();
    ledger_.forget();
    log_named_event(Level::warn, wire::Event::disk_wiped);
  } else if (armed.damage == DiskDamage::older && older_disk_) {
    disk_ = older_disk_->copy();
    ledger_.forget();
    log_named_event(Level::warn, wire::Event::disk_older);
  }
}

/// Flips a bit on the disk. A node normally survives a damaged snapshot, because it keeps an older
/// snapshot and the journal since then (the spare copy). Without a spare copy the node may refuse
/// to start, so lost_only_copy_ records that case. The spare copy may be missing for only two
/// reasons: the node has deleted it because space can run short, or the directory was restored from
/// a backup.
void Node::rot_disk() {
  const DiskSpec& spec = scenario_.disk;
  const bool may_lack_spare =
      scenario_.follows_restore || (spec.snapshot_min > 0 && (was_filled_ || has_volumes(spec)));
  const std::string file = disk_.rot(random_);
  lost_only_copy_ = may_lack_spare && is_only_copy(disk_, data_directory, file);
  log_named_event(Level::warn, wire::Event::disk_rot, "file", file);
}

/// Cuts the disk's power and then destroys the process, so that its destructors change nothing on
/// the disk. An unfinished snapshot therefore stays there, as after a real crash.
void Node::end_process() {
  mounted_.lose_power_after(0);
  process_.reset();
  mounted_.restore_power();
  ++boot_;
  world_.on_process(self_, nullptr);
  world_.on_host(self_, nullptr);
  if (connections_ != nullptr) {
    connections_->close(self_);
  }
}

// --- pauses and clocks ---------------------------------------------------------------------------

void Node::resume() {
  check(pauses_ > 0);
  if (--pauses_ == 0 && up()) {
    log_named_event(Level::warn, wire::Event::resume);
    plan_run();
    continue_held_jobs();
  }
}

void Node::set_clock_rate(Share rate) {
  local_anchor_ = now();
  clock_anchor_ = world_.now();
  clock_rate_ = rate;
  plan_wake();
}

void Node::jump_clock(Duration forward) {
  local_anchor_ += forward;
  plan_wake();
}

Instant Node::now() const {
  if (up() && process_->runs_long_turn) {
    return process_->long_turn_at.value_or(Instant{});
  }
  const std::int64_t passed = (world_.now() - clock_anchor_).count();
  return local_anchor_ + Duration{passed * clock_rate_.ppm / million};
}

Duration Node::until(Instant local) const {
  const std::int64_t left = (local - now()).count();
  return left <= 0 ? Duration{} : Duration{left * million / clock_rate_.ppm + 1};
}

// --- roles ---------------------------------------------------------------------------------------

bool Node::plays(std::string_view role) const {
  const Roles* const roles = up() ? process_->core->roles() : nullptr;
  return roles != nullptr && roles->plays(role);
}

bool Node::kill_role(const std::string& role) {
  const Roles* const roles = up() ? process_->core->roles() : nullptr;
  if (roles == nullptr || !roles->has_role(role)) {
    return false;
  }
  process_->core->kill_role(role);
  plan_wake();
  return true;
}

void Node::start_role(const std::string& role) {
  if (up()) {
    process_->core->revive_role(role);
    plan_run();
  }
}

}  // namespace kv::sim
