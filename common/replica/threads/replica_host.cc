#include "common/replica/threads/replica_host.h"

#include <functional>
#include <utility>

#include "common/core/bounded_time.h"
#include "common/os/disk/file_system_errors.h"
#include "common/os/guest/anchored_path.h"
#include "common/os/process/start_failure.h"
#include "common/os/process/thread_name.h"
#include "common/replica/threads/replica_host_turn_runner.h"
#include "common/storage/capped_disk.h"
#include "common/wire/logfmt.h"

namespace kv::host {
namespace {

constexpr std::size_t snapshot_chunks_waiting_max = 4;

Result<> check_options(const ReplicaHost::Options& options) {
  if (options.self == NodeId{}) {
    return Error{"self: the node's number is 0, but it must be at least 1"};
  }
  if (options.snapshot_rule && !options.snapshot_rule->is_valid()) {
    return Error{
        "snapshot_rule: journal_bytes_min must be from 64 KiB to 1 TiB, work_min above 0, and "
        "idle_after at least 1 ms"};
  }
  for (const ReplicaGauge& gauge : options.gauges) {
    if (!gauge.read) {
      return Error{"gauges: the gauge " + gauge.name + " has no `read` function, but needs one"};
    }
  }
  for (const RoleFailure& failure : options.failures) {
    if (failure.up <= Duration::zero() && failure.down <= Duration::zero()) {
      return Error{"failures: for the role " + failure.role +
                   ", `up` or `down` must be longer than 0"};
    }
  }
  return {};
}

void bound_durations(ReplicaHost::Options& options) {
  for (Duration* const each :
       {&options.request_timeout, &options.drain_timeout, &options.snapshot_retry,
        &options.snapshot_ask_again, &options.snapshot_late, &options.full_retry,
        &options.outage_ask_again, &options.outage_known_after}) {
    *each = bounded(*each);
  }
  if (options.snapshot_rule) {
    options.snapshot_rule->idle_after = bounded(options.snapshot_rule->idle_after);
  }
}

}  // namespace

Result<std::unique_ptr<ReplicaHost>> ReplicaHost::start(std::unique_ptr<Replica> replica,
                                                        Disk& disk, PeerTransport& transport,
                                                        Log& log, Options options) {
  if (!replica) {
    return Error{"the replica is null: pass a Replica to ReplicaHost::start()"};
  }
  if (Result<> valid = check_options(options); !valid) {
    return valid.error();
  }
  bound_durations(options);
  if (options.anchors_directory && dynamic_cast<SystemDisk*>(&disk) != nullptr) {
    options.directory = anchored(options.directory);
  }
  std::unique_ptr<TurnRunner> runner;
  const auto started = try_start([&]() -> Result<> {
    // `::new` bypasses the class's own operator delete, so that the global one frees the memory if
    // the constructor throws.
    runner.reset(::new TurnRunner{std::move(replica), transport, log, std::move(options)});
    if (auto prepared = runner->prepare_failures(); !prepared) {
      return prepared;
    }
    if (auto recovered = runner->recover(disk); !recovered) {
      return recovered;
    }
    runner->start();
    return {};
  });
  if (!started) {
    return started.error();
  }
  return std::unique_ptr<ReplicaHost>{std::move(runner)};
}

// --- start and stop ------------------------------------------------------------------------------

ReplicaHost::TurnRunner::TurnRunner(std::unique_ptr<Replica> replica, PeerTransport& transport,
                                    Log& log, Options options)
    : replica_(std::move(replica)),
      transport_(transport),
      options_(std::move(options)),
      inbox_({options_.requests_max, options_.request_bytes_max, options_.message_bytes_max}),
      snapshot_thread_({.on_progress = [this] { inbox_.request_turn(); },
                        .fatal = std::bind_front(&TurnRunner::fail, this)}),
      published_(options_.gauges.size()),
      metrics_(*replica_, log) {}

Result<> ReplicaHost::TurnRunner::open_directory(Disk& disk) {
  auto opened = Journal::open(disk, {.directory = options_.directory,
                                     .id = options_.journal_id,
                                     .segment_bytes = options_.segment_bytes,
                                     .sync = options_.sync,
                                     .full_retry = options_.full_retry,
                                     .companions = {std::string{storage::SnapshotFiles::prefix},
                                                    "owner", "founders", "choices"},
                                     .on_progress = [this] { inbox_.request_turn(); },
                                     .on_rest = [this] { on_progress(); },
                                     .fatal = std::bind_front(&TurnRunner::fail, this)});
  if (!opened) {
    const Result<> locks = ensure_locks_work(options_.directory + "/lock");
    return locks ? opened.error() : locks.error();
  }
  journal_ = std::move(*opened);
  metrics_.watch(*journal_, options_.sync);
  if (auto claimed = claim_directory(disk, options_.directory, options_.claims); !claimed) {
    return claimed;
  }
  snapshot_files_ =
      std::make_unique<storage::SnapshotFiles>(disk, options_.directory, journal_->id());
  snapshot_writer_ = std::make_unique<storage::SnapshotWriter>(
      *snapshot_files_, *journal_, snapshot_thread_, snapshot_chunks_waiting_max);
  snapshot_thread_.start(storage::DiskJob::snapshot, "snapshot",
                         [this] { return snapshot_writer_->write(); });
  return {};
}

MainLoop::Options ReplicaHost::TurnRunner::core_options(Disk& disk) {
  std::function<bool(const JournalGrowth&)> is_due;
  if (!options_.snapshot_rule) {
    is_due = [this](const JournalGrowth& growth) {
      return growth.disk_bytes >= options_.snapshot_every_bytes;
    };
  }
  const auto* const capped = dynamic_cast<const storage::CappedDisk*>(&disk);
  return {.self = options_.self,
          .request_timeout = options_.request_timeout,
          .drain_timeout = options_.drain_timeout,
          .outage_ask_again = options_.outage_ask_again,
          .snapshots = {.is_due = is_due,
                        .retry = options_.snapshot_retry,
                        .ask_again = options_.snapshot_ask_again,
                        .late = options_.snapshot_late},
          .link_signals = transport_.carries_link_signals(),
          .subscribers = &subscribers_,
          .first_stream = static_cast<std::uint64_t>(wall_now().time_since_epoch().count()),
          .snapshot_rule = options_.snapshot_rule,
          .declared_disk_bytes = capped != nullptr ? capped->bytes_max() : 0,
          .watches_syncs = true,
          .audit = {.disk = &disk, .directory = options_.directory},
          .outage_known_after = options_.outage_known_after};
}

Result<> ReplicaHost::TurnRunner::recover(Disk& disk) {
  if (auto opened = open_directory(disk); !opened) {
    return opened;
  }
  LoopEnvironment& environment = *this;
  loop_ = std::make_unique<MainLoop>(*replica_, *journal_, *snapshot_writer_, environment,
                                     core_options(disk));
  const auto recovery = loop_->recover();
  if (!recovery) {
    return recovery.error();
  }
  log_event(Level::info, wire::LogFields{}
                             .add(wire::Event::recovered)
                             .add("snapshot_record", recovery->snapshot_record)
                             .add("records", recovery->records)
                             .text());
  if (options_.sync == Journal::Sync::never) {
    log_event(
        Level::warn,
        wire::LogFields{}
            .add(wire::Event::no_sync)
            .add("why",
                 "with `--sync never`, acknowledged writes can be lost if the machine crashes")
            .text());
  }
  return {};
}

void ReplicaHost::TurnRunner::start() {
  threaded_ = dynamic_cast<Threaded*>(replica_.get());
  if (threaded_ != nullptr) {
    threaded_->set_on_news([this] { on_progress(); });
  }
  // Message numbers begin at the wall clock's time in microseconds. So a restarted replica repeats
  // no number, unless it had sent more than one message a microsecond.
  next_msg_ = static_cast<std::uint64_t>(wall_now().time_since_epoch().count());
  // The core starts before the transport, because both ends of a new connection first send their
  // cluster's ID, which the transport gets from the core.
  loop_->start();
  thread_ = std::thread{[this] {
    name_this_thread("protocol");
    run();
  }};
  if (transport_.lends_threads()) {
    transport_.start([this](std::vector<PeerMessage>& messages) { on_messages(messages); });
  } else {
    transport_.start([this](std::vector<PeerMessage>& messages) { inbox_.add(messages); });
  }
  if (transport_.carries_link_signals()) {
    busy_monitor_.start(transport_, threaded_);
  }
}

ReplicaHost::TurnRunner::~TurnRunner() {
  check(!is_in_callback());  // a callback must not destroy its host
  stop();
}

void ReplicaHost::TurnRunner::operator delete(TurnRunner* runner, std::destroying_delete_t) {
  if (runner->creator_.is_this()) {
    ::delete runner;
  }
}

void ReplicaHost::TurnRunner::stop() {
  if (!creator_.is_this()) {
    return;
  }
  inbox_.stop();
  if (is_in_callback()) {
    return;  // the threads can't end until the callback has returned
  }
  const bool was_running = thread_.joinable();
  if (was_running) {
    thread_.join();
  }
  busy_monitor_.stop();
  if (was_running) {
    transport_.stop();
  }
  if (threaded_ != nullptr) {
    threaded_->stop_threads();
  }
  if (snapshot_writer_) {
    snapshot_writer_->end();
    snapshot_thread_.join(storage::DiskJob::snapshot);
  }
  if (journal_) {
    journal_->close();
  }
}

// --- refusals, and requests other than clients' commands -----------------------------------------

void ReplicaHost::TurnRunner::add(const RoleControl::Request& request) {
  if (refuse_if_forked(request.done)) {
    return;
  }
  if (const Result<> added = roles_.add(request); !added) {
    return refuse(request.done, {.status = Status::unavailable, .why = added.error().message});
  }
  inbox_.request_turn();
}

/// Answers a request at once, inside the caller's own call. So the caller gets any exception that
/// `done` throws.
void ReplicaHost::TurnRunner::refuse(const Done& done, const Reply& reply) {
  if (done) {
    done(reply);
  }
}

bool ReplicaHost::TurnRunner::refuse_if_forked(const Done& done) const {
  if (creator_.is_this()) [[likely]] {
    return false;
  }
  refuse(done,
         {.status = Status::bad_request,
          .why = "the host belongs to the parent process: open a log and a host after fork()"});
  return true;
}

void ReplicaHost::TurnRunner::probe(Done done) {
  ++probes_open_;
  submit({.verb = Verb::get, .key = std::string{health_probe_key}},
         [this, done = std::move(done)](const Reply& reply) {
           --probes_open_;
           if (done) {
             done(reply);
           }
         });
}

void ReplicaHost::TurnRunner::change_members(const MemberChange& change, Done done) {
  if (refuse_if_forked(done)) {
    return;
  }
  if (loop_->members() == nullptr) {
    return refuse(done,
                  {.status = Status::bad_request,
                   .why = "the members of this cluster cannot change: they are fixed by --peers"});
  }
  WaitingRequest request{
      {}, std::move(done), run_now(), std::make_unique<const MemberChange>(change)};
  add(std::move(request), ReplicaInbox::Wake::now);
}

bool ReplicaHost::TurnRunner::healthy() const {
  return creator_.is_this() && published_.serving && !inbox_.stopping() &&
         Journal::has_space(journal_->space());
}

ReplicaHost::DiskState ReplicaHost::TurnRunner::disk_state() const {
  const std::uint64_t appended = journal_->next_record();
  const std::uint64_t durable = journal_->durable_records();
  const bool awaits_snapshot = journal_->space() == Journal::Space::wait && journal_->lacks_space();
  return {.why_no_space = Journal::has_space(journal_->space())
                              ? std::nullopt
                              : std::optional{ailments().volume.added_to(journal_->why_no_space())},
          .durable_records = durable,
          .records_wait = durable < appended && !awaits_snapshot,
          .segment_syncs = journal_->segment_syncs()};
}

}  // namespace kv::host
