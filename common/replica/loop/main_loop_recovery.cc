// Recovers state from the disk: the whole Replica when it starts, or one role after it was killed.
//
// A role restarts before a turn delivers its input, while no write to the disk is in flight. So the
// newest snapshot and the later records contain everything that the role wrote.
#include <utility>

#include "common/core/check.h"
#include "common/replica/loop/main_loop.h"
#include "common/wire/logfmt.h"

namespace kv::host {

Result<MainLoop::Recovery> MainLoop::recover() {
  if (const Result<> marks = auditor_.recover(options_.self); !marks) {
    return marks.error();
  }
  if (keeper_ && auditor_.distrusts_data()) {
    keeper_->suspend();
  }
  if (const Result<> found = snapshot_files().find(); !found) {
    return found.error();
  }
  const auto from = restore_snapshot([this](ByteView chunk) {
    snapshots_.count_chunk(chunk);
    replica_.restore(chunk);
  });
  if (!from) {
    return from.error();
  }
  const auto read = journal_.recover(*from, [this](ByteView record) {
    snapshots_.count_record(record);
    environment_.on_recovered(record);
    replica_.recover(record);
  });
  // Remove an unfinished snapshot only if the whole journal could be read. That is also the case if
  // recovery failed on a full disk: recovery reads everything before its first write. Removing the
  // unfinished snapshot may then free the space that the journal needs.
  const bool is_whole = read || storage::is_full(read.error().code);
  const Result<> removed = is_whole ? snapshot_files().remove_unfinished() : Result<>{};
  if (!read || !removed) {
    return read ? removed.error() : read.error();
  }
  if (read->damage) {
    forget_spare_copy(*read->damage);
  }
  if (keeper_ && !auditor_.distrusts_data()) {  // a crash may have left old segments behind
    journal_.truncate_before(snapshot_files().needed_from());
  }
  return Recovery{.snapshot_record = *from,
                  .records = journal_.next_record() - *from,
                  .torn_bytes = read->torn_bytes};
}

void MainLoop::forget_spare_copy(const std::string& why) {
  environment_.log_event(
      Level::error,
      wire::LogFields{}
          .add(wire::Event::spare_copy_damaged)
          .add("why", why + ". The damaged files were only a spare copy, so the replica "
                            "starts without them. Check the disk")
          .text());
  for (const storage::SnapshotFiles::Kept& snapshot : std::vector{snapshot_files().kept()}) {
    if (snapshot.record < journal_.first_record()) {
      snapshot_files().forget(snapshot);
    }
  }
}

/// Falls back to an older snapshot if the newest one is damaged. The journal's recovery later
/// checks that it still has all records since that older snapshot.
Result<std::uint64_t> MainLoop::restore_snapshot(const storage::JournalFiles::OnRecord& on_chunk) {
  return snapshot_files().restore(on_chunk, [this](const std::string& why) {
    environment_.log_event(
        Level::error, wire::LogFields{}.add(wire::Event::snapshot_damaged).add("why", why).text());
    environment_.on_snapshot(SnapshotEvent::damaged);
  });
}

void MainLoop::kill_role(const std::string& role, bool by_chance) {
  check(roles_ != nullptr);
  if (down_roles_.dead[role]++ > 0 || std::erase(down_roles_.revived, role) > 0) {
    return;  // the role is down already
  }
  roles_->kill_role(role);
  wire::LogFields fields;
  fields.add(wire::Event::role_died).add("role", role);
  environment_.log_event(Level::warn, (by_chance ? fields.add("by", "chance") : fields).text());
}

void MainLoop::revive_role(const std::string& role) {
  const auto dead = down_roles_.dead.find(role);
  if (dead != down_roles_.dead.end() && --dead->second == 0) {
    down_roles_.dead.erase(dead);
    down_roles_.revived.push_back(role);
  }
}

/// Restarts at most one revived role. A restart needs all records to be durable, so the Replica
/// gets no input until then.
void MainLoop::restart_roles(Pace pace) {
  if (!down_roles_.revived.empty() && !effects_.empty()) {
    apply_effects();  // the restarted role must find these records in the journal
  }
  if (pace == Pace::any && may_restart_role()) {
    const std::string role = std::move(down_roles_.revived.front());
    down_roles_.revived.erase(down_roles_.revived.begin());
    restart_role(role);
    apply_effects();
  }
  down_roles_.pause_input = !down_roles_.revived.empty() && snapshots_.idle();
}

bool MainLoop::may_restart_role() const {
  return !down_roles_.revived.empty() && snapshots_.idle() &&
         journal_.durable_records() == journal_.next_record();
}

void MainLoop::restart_role(const std::string& role) {
  check(roles_ != nullptr);
  const Instant begun = environment_.now();
  const auto restore = [&](ByteView chunk) { roles_->restore_role(role, chunk); };
  const auto recover = [&](ByteView record) { roles_->recover_role(role, record); };
  const Result<std::uint64_t> from = restore_snapshot(restore);
  if (const auto read = from ? journal_.read(*from, recover) : Result<>{from.error()}; !read) {
    // A role that can't read its records must not run, because it could break its earlier promises.
    return environment_.fail(read.error().message);
  }
  if (keeper_) {
    keeper_->count_replay();
  }
  now_ = environment_.now();
  roles_->start_role(role, now_, effects_);
  environment_.on_call();
  environment_.log_event(Level::warn, wire::LogFields{}
                                          .add(wire::Event::role_born)
                                          .add("role", role)
                                          .add("snapshot_record", *from)
                                          .add("records", journal_.next_record() - *from)
                                          .add("us", (now_ - begun).count())
                                          .text());
}

}  // namespace kv::host
