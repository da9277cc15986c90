#include "phase5_raft/requests/forwarded_writes.h"

#include <algorithm>
#include <utility>

#include <boost/container/small_vector.hpp>

#include "common/kv/command_group.h"
#include "common/kv/session_expiry.h"
#include "common/wire/hop_fields.h"
#include "common/wire/log_events.h"
#include "phase5_raft/requests/log_command.h"

namespace kv::raft {
namespace {

constexpr std::size_t positions_max = 8;  // for each request that may wait

constexpr const char* why_unseen = "its reply was not seen here";

/// A client's retry has another stamp, and the leader adds no entry for it while the first waits.
bool has_command(const EntryView& entry, ByteView encoded) {
  if (entry.payload.ends_with(encoded)) {
    return true;
  }
  const std::optional<Command> command = wire::decode<Command>(encoded);
  Entry logged;
  return command && is_logged_in(entry.payload, *command, logged);
}

}  // namespace

bool ForwardedWrites::is_full() const {
  // A lost request keeps the positions of the later ones.
  return writes_.size() >= positions_max * options_.requests_max ||
         bytes_ >= options_.commit_lag_bytes_max;
}

void ForwardedWrites::hold(RequestId id, const Command& command, Instant until) {
  Write& fresh = writes_.emplace_back();
  fresh.number = next_number_++;
  fresh.request = id;
  fresh.until = until;
  fresh.is_ordered = is_ordered(command);
  fresh.repeatable = !command.origin.client.empty();
  if (fresh.repeatable) {
    append_command(fresh.command, command);
    fresh.origin_hash = hash_of_origin(command.origin);
    by_origin_.emplace(fresh.origin_hash, fresh.number);
  } else {
    numbered_ = command;
    numbered_.origin.first_outstanding = boot_ + fresh.number;
    append_command(fresh.command, numbered_);
  }
  ++unsent_;
  ++open_;
  bytes_ += fresh.command.size();
}

/// Numbers have no gaps, so the number gives the position.
ForwardedWrites::Write* ForwardedWrites::find(std::uint64_t number) {
  if (writes_.empty() || number < writes_.front().number || number > writes_.back().number) {
    return nullptr;
  }
  Write& found = writes_[number - writes_.front().number];
  return found.done ? nullptr : &found;
}

void ForwardedWrites::log_hop(wire::Event event, const Write& write, const char* side, NodeId peer,
                              Effects& out) const {
  if (options_.log_level > Level::debug) {
    return;
  }
  if (const auto command = wire::decode<Command>(write.command)) {
    for_each_command(*command, [&](const Command& each) {
      out.notes.push_back({Level::debug, wire::hop_fields(event, each, side, peer)});
    });
  }
}

void ForwardedWrites::finish(Write& write, const Reply& reply, Effects& out) {
  out.answers.push_back({write.request, reply_after(write.asked_before, reply)});
  close(write);
}

void ForwardedWrites::close(Write& write) {
  if (write.repeatable) {
    const auto [first, last] = by_origin_.equal_range(write.origin_hash);
    by_origin_.erase(
        std::find_if(first, last, [&](const auto& each) { return each.second == write.number; }));
  }
  write.leaders_result.reset();
  unsent_ -= write.unsent ? 1 : 0;
  write.unsent = false;
  write.done = true;
  bytes_ -= write.command.size();
  free_bytes(write.command);
  --open_;
}

void ForwardedWrites::send_again(Write& write) {
  unsent_ += write.unsent ? 0 : 1;
  write.unsent = true;
}

void ForwardedWrites::send_again_from(std::uint64_t number) {
  for (Write& each : writes_) {
    if (each.is_ordered && !each.done && each.number >= number) {
      send_again(each);
    }
  }
}

void ForwardedWrites::drop_finished() {
  while (!writes_.empty() && writes_.front().done) {
    writes_.pop_front();
  }
}

// --- to the leader -------------------------------------------------------------------------------

bool ForwardedWrites::hand_over(const Propose& propose) {
  std::size_t bytes = 0;
  for (Write& each : writes_) {
    if (each.is_ordered && each.is_in_doubt()) {
      break;  // rule 3
    }
    if (each.unsent && bytes >= options_.forward_bytes_max) {
      break;
    }
    if (each.unsent) {
      bytes += each.command.size();
      propose(each.request, each.until, each.command, each.maybe_taken);
      close(each);  // it is now answered like any other command
    }
  }
  drop_finished();
  return bytes > 0;
}

/// Counts the commands that the current leader has not answered. After some time they count as
/// lost.
std::size_t ForwardedWrites::forwarded_bytes(Instant now) const {
  std::size_t bytes = 0;
  for (const Write& each : writes_) {
    const bool on_its_way =
        !each.unsent && !each.done && now - each.asked < options_.forward_lost_after;
    bytes += on_its_way ? each.command.size() : 0;
  }
  return bytes;
}

/// Sends the collected commands in one message, or a few. The bytes in flight are limited, because
/// our acknowledgements queue behind them, and the leader needs those to stay leader.
void ForwardedWrites::forward(Instant now, NodeId leader, Term term, Effects& out) {
  forwarded_to_ = leader;
  forwarded_in_ = term;
  std::size_t on_their_way = forwarded_bytes(now);
  Message message = Forward{.term = term, .boot = boot_, .sequence = 0, .commands = {}};
  auto& forward = std::get<Forward>(message);
  std::size_t bytes = 0;
  const auto send = [&] {
    forward.sequence = next_sequence_++;
    out.send_before_sync(leader, encode_message(message));
    forward.commands.clear();
    bytes = 0;
  };
  // Commands that were never sent are at the end, except for those that are sent again.
  std::uint64_t previous = 0;
  for (Write& each : writes_) {
    if (each.is_ordered && each.is_in_doubt(term)) {
      break;  // rule 3
    }
    const std::uint64_t follows =
        each.is_ordered && !each.done ? std::exchange(previous, each.number) : 0;
    if (!each.unsent) {
      continue;
    }
    if (on_their_way >= options_.forwarded_bytes_max) {
      break;  // Answered writes will free the byte budget.
    }
    on_their_way += each.command.size();
    if (!forward.commands.empty() && bytes + each.command.size() > options_.forward_bytes_max) {
      send();
    }
    forward.commands.push_back({each.number, each.command, follows});
    log_hop(wire::Event::forwarded, each, "to", leader, out);
    bytes += each.command.size();
    each.asked = now;
    each.asked_before = each.maybe_taken;
    each.maybe_taken = true;
    each.asked_in = term;
    each.sequence = next_sequence_;
    each.unsent = false;
    --unsent_;
  }
  if (!forward.commands.empty()) {
    send();
  }
}

void ForwardedWrites::on_new_leader() {
  for (Write& each : writes_) {
    if (!each.done && !each.is_in_doubt()) {
      send_again(each);
    }
    each.asked = {};
  }
}

// --- what became of them -------------------------------------------------------------------------

void ForwardedWrites::on(NodeId from, const Forwarded& forwarded, Effects& out) {
  if (forwarded.boot != boot_) {
    return;  // This reply is for an earlier boot.
  }
  for (const ForwardedReply& each : forwarded.replies) {
    Write* const asked = find(each.number);
    if (asked == nullptr) {
      continue;
    }
    log_hop(wire::Event::forward_reply, *asked, "from", from, out);
    if (each.not_taken == 0) {
      asked->leaders_result = {{from, forwarded.term}, forwarded.commit, each.reply};
      committed_.push_back(each.number);
    } else if (each.not_taken == asked->sequence && !asked->asked_before) {
      asked->maybe_taken = false;  // The sequence numbers keep that leader from accepting it.
      if (asked->asked == Instant{}) {
        send_again(*asked);  // on_new_leader() has kept it back, and later writes must not pass it.
      }
    }
    if (each.lacks != 0 && each.not_taken == asked->sequence && !asked->unsent) {
      send_again_from(each.lacks);
    }
  }
}

bool ForwardedWrites::may_await(const Origin& origin) const {
  if (!origin.client.empty()) {
    return !by_origin_.empty();
  }
  return open_ > 0 && origin.first_outstanding != 0 &&
         origin.first_outstanding - boot_ < next_number_;
}

void ForwardedWrites::on_applied(const EntryView& entry, const Origin& origin, const Reply& reply,
                                 Effects& out) {
  if (!may_await(origin)) {
    return;
  }
  boost::container::small_vector<std::uint64_t, 1> numbers;
  if (origin.client.empty()) {
    numbers.push_back(origin.first_outstanding - boot_);
  } else {
    const auto [first, last] = by_origin_.equal_range(hash_of_origin(origin));
    std::for_each(first, last, [&](const auto& each) { numbers.push_back(each.second); });
    std::sort(numbers.begin(), numbers.end());  // the same order with each standard library
  }
  for (const std::uint64_t number : numbers) {
    if (Write* const asked = find(number); asked != nullptr && has_command(entry, asked->command)) {
      finish(*asked, reply, out);
    }
  }
}

void ForwardedWrites::on_applied_up_to(Index applied, Effects& out) {
  for (; !committed_.empty(); committed_.pop_front()) {
    Write* const write = find(committed_.front());
    if (write == nullptr || !write->leaders_result) {
      continue;
    }
    if (write->leaders_result->commit > applied) {
      break;
    }
    finish_unseen(*write, *std::exchange(write->leaders_result, std::nullopt), out);
  }
  drop_finished();
}

void ForwardedWrites::finish_unseen(Write& write, const LeadersResult& result, Effects& out) {
  if (write.unseen && result.source == snapshot_source_) {
    finish(write, result.reply, out);
  } else if (write.repeatable) {
    send_again(write);  // Its session here will give the result.
  } else {
    finish(write, outcome(Status::unknown, why_unseen), out);
  }
}

/// Raft 5.3, 5.4: a command for an earlier leader has been applied before, or never will be. In the
/// second case it can be sent again without a second execution.
void ForwardedWrites::on_applied_term(Term term, Effects& out) {
  for (Write& each : writes_) {
    if (each.done || each.repeatable || !each.maybe_taken || each.asked_in >= term) {
      continue;
    }
    if (each.unseen) {
      finish(each, outcome(Status::unknown, why_unseen), out);
    } else {
      each.maybe_taken = false;
      send_again(each);
    }
  }
  drop_finished();
}

void ForwardedWrites::on_snapshot(NodeId leader, Term term) {
  snapshot_source_ = {leader, term};
  for (Write& each : writes_) {
    each.unseen = each.unseen || each.maybe_taken;
  }
}

void ForwardedWrites::expire(Instant now, Effects& out) {
  for (Write& each : writes_) {
    if (each.done) {
      continue;
    }
    if (each.until <= now) {
      const char* const why = each.leaders_result ? "this replica has not caught up in time"
                                                  : "the leader did not answer in time";
      finish(each,
             each.maybe_taken ? outcome(Status::unknown, why)
                              : outcome(Status::unavailable, "no leader took the write in time"),
             out);
    } else if (!each.unsent && !each.leaders_result &&
               now - each.asked >= options_.ask_again_after && !each.is_in_doubt(forwarded_in_) &&
               links_.may_repeat(now, forwarded_to_, each.asked, bytes_, out.sends)) {
      send_again(each);
    }
  }
  drop_finished();
}

}  // namespace kv::raft
