// Recovery from the disk: of the whole Replica at its start, and of a role that was killed.
//
// A role restarts between two turns, while nothing is on its way to the disk. So the newest
// snapshot and the later records contain all that the role wrote.
#include <utility>

#include "common/core/check.h"
#include "common/host_core/host_core.h"
#include "common/wire/logfmt.h"

namespace kv::host {

Result<HostCore::Recovery> HostCore::recover() {
  if (const Result<> found = snapshot_files_.find(); !found) {
    return found.error();
  }
  const auto from = restore_snapshot([this](ByteView piece) {
    snapshots_.count_piece(piece);
    replica_.restore(piece);
  });
  if (!from) {
    return from.error();
  }
  const auto read = journal_.recover(*from, [this](ByteView record) {
    snapshots_.count_record(record);
    driver_.see_recovered(record);
    replica_.recover(record);
  });
  if (!read) {
    return read.error();
  }
  return Recovery{.snapshot_record = *from,
                  .records = journal_.next_record() - *from,
                  .torn_bytes = read->torn_bytes};
}

/// The journal checks whether it reaches back far enough, if the newest snapshot is damaged.
Result<std::uint64_t> HostCore::restore_snapshot(const storage::JournalFiles::OnRecord& on_piece) {
  return snapshot_files_.restore(on_piece, [this](const std::string& why) {
    driver_.note(Level::error,
                 wire::LogFields{}.add("event", "snapshot_damaged").add("why", why).text());
    driver_.see_snapshot(SnapshotEvent::damaged);
  });
}

void HostCore::kill_role(const std::string& role) {
  check(roles_ != nullptr);
  if (dead_roles_[role]++ > 0 || std::erase(roles_to_restart_, role) > 0) {
    return;  // it is dead already
  }
  roles_->kill_role(role);
  driver_.note(Level::warn, wire::LogFields{}.add("event", "role_died").add("role", role).text());
}

void HostCore::revive_role(const std::string& role) {
  const auto dead = dead_roles_.find(role);
  if (dead != dead_roles_.end() && --dead->second == 0) {
    dead_roles_.erase(dead);
    roles_to_restart_.push_back(role);
  }
}

void HostCore::go_on_with_roles(Pace pace) {
  if (!roles_to_restart_.empty() && !effects_.empty()) {
    settle();  // the role must find these records
  }
  if (pace == Pace::any && may_restart_role()) {
    const std::string role = std::move(roles_to_restart_.front());
    roles_to_restart_.erase(roles_to_restart_.begin());
    restart_role(role);
    settle();
  }
  awaits_role_restart_ = !roles_to_restart_.empty() && snapshots_.idle();
}

bool HostCore::may_restart_role() const {
  return !roles_to_restart_.empty() && snapshots_.idle() &&
         journal_.durable_records() == journal_.next_record();
}

void HostCore::restart_role(const std::string& role) {
  const Instant begun = driver_.now();
  const auto restore = [&](ByteView piece) { roles_->restore_role(role, piece); };
  const auto recover = [&](ByteView record) { roles_->recover_role(role, record); };
  const Result<std::uint64_t> from = restore_snapshot(restore);
  if (const auto read = from ? journal_.read(*from, recover) : Result<>{from.error()}; !read) {
    return driver_.fail(read.error().message);  // it must not run without its promises
  }
  now_ = driver_.now();
  roles_->start_role(role, now_, effects_);
  driver_.see_call();
  driver_.note(Level::warn, wire::LogFields{}
                                .add("event", "role_born")
                                .add("role", role)
                                .add("snapshot_record", *from)
                                .add("records", journal_.next_record() - *from)
                                .add("us", (now_ - begun).count())
                                .text());
}

}  // namespace kv::host
