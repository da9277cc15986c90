#include "common/host/replica_host.h"

#include <utility>

#include "common/host/replica_host_core.h"
#include "common/host/start_failure.h"
#include "common/host/thread_name.h"
#include "common/kv/command_bytes.h"

namespace kv::host {
namespace {

using wire::LogFields;

}  // namespace

// --- recovery ------------------------------------------------------------------------------------

Result<> ReplicaHost::Core::open_directory() {
  auto opened = Journal::open(
      disk_, {.directory = options_.directory,
              .id = options_.journal_id,
              .segment_bytes = options_.segment_bytes,
              .sync = options_.sync,
              .full_retry = options_.full_retry,
              .companions = {std::string{SnapshotFiles::prefix}, "owner", "founders", "choices"},
              .on_progress = [this] { inbox_.poke(); },
              .on_rest =
                  [this] {
                    std::vector<PeerMessage> none;
                    bring(none);
                  },
              .fatal = options_.fatal});
  if (!opened) {
    return opened.error();
  }
  journal_ = std::move(*opened);
  if (std::string why; !claim_directory(disk_, options_.directory, options_.claims, why)) {
    return Error{why};
  }
  snapshots_ = std::make_unique<SnapshotFiles>(disk_, options_.directory, journal_->id());
  return snapshots_->find();
}

Result<> ReplicaHost::Core::recover() {
  if (auto opened = open_directory(); !opened) {
    return opened;
  }
  const auto from = restore_snapshot([this](ByteView piece) { replica_->restore(piece); });
  if (!from) {
    return from.error();
  }
  if (auto read = journal_->recover(*from, [this](ByteView record) { replica_->recover(record); });
      !read) {
    return read;
  }
  note(Level::info, LogFields{}
                        .add("event", "recovered")
                        .add("snapshot_record", *from)
                        .add("records", journal_->next_record() - *from));
  if (options_.sync == Journal::Sync::never) {
    note(Level::warn, LogFields{}
                          .add("event", "no_sync")
                          .add("why", "with --sync never nothing survives a crash of the machine"));
  }
  taker_ = std::make_unique<SnapshotTaker>(
      *snapshots_,
      SnapshotTaker::Ends{
          .on_finished = [this](std::uint64_t needed) { journal_->truncate_before(needed); },
          .on_progress = [this] { inbox_.poke(); },
          .fatal = options_.fatal});
  return {};
}

/// The journal checks whether it reaches back far enough, if the newest snapshot is damaged.
Result<std::uint64_t> ReplicaHost::Core::restore_snapshot(const OnPiece& on_piece) {
  return snapshots_->restore(on_piece, [this](const std::string& why) {
    note(Level::error, LogFields{}.add("event", "snapshot_damaged").add("why", why));
  });
}

void ReplicaHost::Core::start() {
  threaded_ = dynamic_cast<Threaded*>(replica_.get());
  if (threaded_ != nullptr) {
    threaded_->tell_news([this] {
      std::vector<PeerMessage> none;
      bring(none);
    });
  }
  now_ = run_now();
  // Differs between runs, unless two starts are closer than one microsecond for each message in
  // between.
  next_msg_ = static_cast<std::uint64_t>(wall_now().time_since_epoch().count());
  replica_->start(now_, effects_);
  // Before the first connection, which begins with the IDs of both clusters.
  look_at_members();
  thread_ = std::thread{[this] {
    name_this_thread("protocol");
    run();
  }};
  if (transport_.lends_threads()) {
    transport_.start([this](std::vector<PeerMessage>& messages) { bring(messages); });
  } else {
    transport_.start([this](std::vector<PeerMessage>& messages) { inbox_.add(messages); });
  }
}

// --- the front door ------------------------------------------------------------------------------

void ReplicaHost::Core::add(WaitingRequest request, ReplicaInbox::Wake wake) {
  if (bytes_of(request.command) > command_bytes_max) {
    return request.done(
        {.status = Status::bad_request, .value = {}, .why = "the command is too long"});
  }
  if (const char* const why = inbox_.add(request, wake)) {
    counts_.refused.fetch_add(1, std::memory_order_relaxed);
    request.done({.status = Status::unavailable, .value = {}, .why = why});
  }
}

void ReplicaHost::Core::change_members(const MemberChange& change, Done done) {
  if (members_ == nullptr) {
    return done({.status = Status::bad_request,
                 .value = {},
                 .why = "the members of this cluster cannot change: they are those of --peers"});
  }
  WaitingRequest request{
      {}, std::move(done), run_now(), std::make_unique<const MemberChange>(change)};
  add(std::move(request), ReplicaInbox::Wake::now);
}

MemberList ReplicaHost::Core::members() const {
  const std::lock_guard lock{member_list_mutex_};
  return member_list_;
}

bool ReplicaHost::Core::healthy() const {
  return serving_ && !inbox_.stopping() && Journal::has_space(journal_->room());
}

void ReplicaHost::Core::stop() {
  inbox_.stop();
  if (thread_.joinable()) {
    thread_.join();
    transport_.stop();
  }
  if (threaded_ != nullptr) {
    threaded_->stop_threads();
  }
  taker_.reset();
  if (journal_) {
    journal_->close();
  }
}

// --- the protocol's thread -----------------------------------------------------------------------

void ReplicaHost::Core::run() {
  settle();
  look_at_service();
  while (!drained()) {
    inbox_.rest(due(), nullptr);
    inbox_.take(input_);
    turn();
  }
  refuse_rest();
  if (counts_.activity() > 0) {
    writer_.write(Level::info, totals_line(counts_, journal_->syncs()));
  }
  note(Level::info, LogFields{}.add("event", "stopped").add("records", journal_->next_record()));
  writer_.flush();
}

bool ReplicaHost::Core::drained() const {
  return stop_by_ != never && ((open_.empty() && withheld_.empty()) || now_ >= stop_by_);
}

// --- the host ------------------------------------------------------------------------------------

std::unique_ptr<ReplicaHost> ReplicaHost::start(std::unique_ptr<Replica> replica, Disk& disk,
                                                PeerTransport& transport, Log& log, Options options,
                                                std::string& why) {
  std::unique_ptr<Core> core;
  const auto start_core = [&] {
    core = std::make_unique<Core>(std::move(replica), disk, transport, log, std::move(options));
    if (!core->prepare_failures(why) || !core->recover().succeeded(why)) {
      return false;
    }
    core->start();
    return true;
  };
  return try_start(start_core, why) ? std::move(core) : nullptr;
}

}  // namespace kv::host
