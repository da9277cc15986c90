// What a Workspace collects for watchers and subscribers: see Changes::events.
#include <algorithm>

#include "common/kv/program.h"
#include "common/store/commands/workspace.h"

namespace kv::commands {

void Workspace::flush_databases(std::uint32_t spaces) {
  flush(spaces);
  for (unsigned database = 0; database < databases; ++database) {
    if ((spaces >> database & 1) != 0) {
      add_event({.kind = ChangeKind::flush, .database = database});
    }
  }
}

void Workspace::notify(Notice notice, ByteView key) {
  if (wants_notices_ && notice != Notice::none && notice_bytes_ <= notice_bytes_max) {
    const std::size_t before = events_.size();
    add_event({.kind = ChangeKind::notice, .notice = notice, .database = database_, .key = key});
    notice_bytes_ += events_.size() - before;
  }
}

/// One notice without a name takes the place of the request's others: see Changes::events.
void Workspace::shorten_notices() {
  const Bytes own = events_.substr(events_before_);
  events_.resize(events_before_);
  ChangeView event;
  for (ByteView rest = own; read_change(rest, event);) {
    if (event.kind != ChangeKind::notice) {
      append_change(events_, event);
    }
  }
  append_change(events_, {.position = {revision(), 0}, .kind = ChangeKind::notice});
}

void Workspace::publish(ByteView channel, ByteView message) {
  if (channel.size() > key_bytes_max || message.size() > value_bytes_max) {
    budget_->refuse(
        "the channel or message is too long: a channel may have at most 4096 bytes, and a message "
        "1048576");
  }
  add_event({.kind = ChangeKind::message, .key = channel, .value = message});
}

void Workspace::adopt_events(ByteView events) {
  std::vector<ChangeView> all;
  for (ChangeView event; read_change(events, event);) {
    all.push_back(event);
  }
  std::ranges::stable_sort(all, {}, [](const ChangeView& each) { return each.position.revision; });
  for (const ChangeView& event : all) {
    add_event(event);
  }
}

void Workspace::adopt_steps(const Changes& changes) {
  Revision before_last = revision_;
  const auto enter_step = [&](Revision at_door) {
    const Revision step =
        std::clamp<Revision>(at_door, oldest_revision + 1, oldest_revision + program_steps_max) -
        oldest_revision;
    revision_ = revision_before_ + step - 1;
    before_last = std::max(before_last, revision_);
  };
  ChangeView event;
  for (ByteView rest = changes.events; read_change(rest, event);) {
    enter_step(event.position.revision);
    add_event(event);
  }
  for (const Changes::Write& each : changes.writes) {
    enter_step(each.revision);
    write(each.key, each.stored);
  }
  revision_ = before_last;
}

void Workspace::add_event(ChangeView event) {
  if (budget_->hold(sizeof event + event.key.size() + event.value.size())) {
    event.position = {revision(), 0};
    append_change(events_, event);
  }
}

/// The store gets only the last value of a key. Watchers also get those of earlier requests.
void Workspace::keep_replaced() {
  for (const auto& [entry, before] : undo_) {
    if (before && parts_of(entry->key).space == KeySpace::item) {
      append_change(events_, change_of(entry->key, before->stored(), before->revision));
    }
  }
}

}  // namespace kv::commands
