#include "server/store/expiry_sweeper.h"

#include <utility>

#include "common/kv/program.h"
#include "common/kv/scan.h"

namespace kv {
namespace {

/// This is longer than the previous replica needs for a pause and an erasure.
constexpr std::chrono::milliseconds overdue_step{2000};

Command erasure_of(const ScanPage& due) {
  Command command{.verb = Verb::expire};
  for (const ByteView key : due.keys) {
    command.writes.push_back({.key = Bytes{key}, .erase = true});
  }
  return command;
}

/// A program that lists the keys of all databases erases all expired items.
Command erasure_of_all() {
  const Bytes scan = command_of({.keys_max = 1, .database = Scan::every_database}).value;
  Command command{.verb = Verb::update};
  append_program(command.value, {.is_guarded = true, .questions = {{Question::Kind::list, scan}}});
  return command;
}

}  // namespace

ExpirySweeper::ExpirySweeper(host::EventLoop& loop, Service& items, Pace pace)
    : items_(items),
      pace_(std::move(pace)),
      pages_(loop, [this](const Reply& page) { erase(page); }),
      erasures_(loop,
                [this](Status status) {
                  if (!stopped_) {
                    alarm_.arm(status == Status::ok ? Duration{1} : pace_.pause);
                  }
                }),
      alarm_(loop, [this] { ask_for_page(); }) {}

std::chrono::milliseconds ExpirySweeper::overdue_at(NodeId self, const MemberList& list,
                                                    bool has_leaders) {
  if (has_leaders && list.leader == self) {
    return {};
  }
  int replicas_before = has_leaders ? 1 : 0;
  for (const Member& member : list.members) {
    const bool is_leader = has_leaders && member.node == list.leader;
    if (member.node < self && member.state == MemberState::voter && !is_leader) {
      ++replicas_before;
    }
  }
  return replicas_before * overdue_step;
}

void ExpirySweeper::stop() {
  stopped_ = true;
  alarm_.disarm();
}

void ExpirySweeper::ask_for_page() {
  const auto overdue = pace_.overdue_now ? pace_.overdue_now() : pace_.overdue;
  Command scan = command_of({.keys_max = scan_keys_max,
                             .which = Scan::Which::due,
                             .overdue_ms = static_cast<std::uint64_t>(overdue.count())});
  if (pace_.is_watched && pace_.is_watched()) {
    scan.key = watched_sweep_key;
  }
  items_.submit(scan, [this](const Reply& reply) { pages_.put(reply); });
}

void ExpirySweeper::erase(const Reply& page) {
  if (stopped_) {
    return;
  }
  const std::optional<ScanPage> due = page_of(page.value);
  is_store_full_ = due ? due->is_full : is_store_full_.load();
  if (!due || due->keys.empty()) {
    expiring_before_ = UINT64_MAX;
    return alarm_.arm(pace_.pause);
  }
  const bool falls_behind = due->items > std::exchange(expiring_before_, due->items);
  items_.submit(falls_behind ? erasure_of_all() : erasure_of(*due),
                [this](const Reply& reply) { erasures_.put(reply.status); });
}

}  // namespace kv
