#include "phase5_raft/held_changes.h"

#include "common/kv/session_expiry.h"
#include "common/wire/hop_fields.h"
#include "phase5_raft/log_command.h"

namespace kv::raft {
namespace {

constexpr std::size_t places_max = 8;  // for each request that may wait

}  // namespace

bool HeldChanges::is_full() const {
  // A lost request keeps the positions of the later ones.
  return changes_.size() >= places_max * options_.requests_max ||
         bytes_ >= options_.commit_lag_bytes_max;
}

void HeldChanges::hold(RequestId id, const Command& command, Instant until) {
  Held& fresh = changes_.emplace_back();
  fresh.number = next_number_++;
  fresh.request = id;
  fresh.until = until;
  fresh.repeatable = !command.origin.client.empty();
  if (fresh.repeatable) {
    append_command(fresh.command, command);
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
HeldChanges::Held* HeldChanges::find(std::uint64_t number) {
  if (changes_.empty() || number < changes_.front().number || number > changes_.back().number) {
    return nullptr;
  }
  Held& found = changes_[number - changes_.front().number];
  return found.done ? nullptr : &found;
}

void HeldChanges::note_hop(const char* event, const Held& held, const char* side, NodeId peer,
                           Effects& out) const {
  if (options_.note_level > Level::debug) {
    return;
  }
  if (const auto command = wire::decode<Command>(held.command)) {
    out.notes.push_back({Level::debug, wire::hop_fields(event, command->origin, side, peer)});
  }
}

void HeldChanges::finish(Held& held, const Reply& reply, Effects& out) {
  out.answers.push_back({held.request, reply_after(held.asked_before, reply)});
  close(held);
}

void HeldChanges::close(Held& held) {
  unsent_ -= held.unsent ? 1 : 0;
  held.unsent = false;
  held.done = true;
  bytes_ -= held.command.size();
  free_bytes(held.command);
  --open_;
}

void HeldChanges::send_again(Held& held) {
  unsent_ += held.unsent ? 0 : 1;
  held.unsent = true;
}

void HeldChanges::drop_finished() {
  while (!changes_.empty() && changes_.front().done) {
    changes_.pop_front();
  }
}

// --- to the leader -------------------------------------------------------------------------------

void HeldChanges::hand_over(const Propose& propose) {
  std::size_t bytes = 0;
  for (Held& each : changes_) {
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
}

/// Commands that were forwarded to the current leader and not answered. After some time they count
/// as lost.
std::size_t HeldChanges::forwarded_bytes(Instant now) const {
  std::size_t bytes = 0;
  for (const Held& each : changes_) {
    const bool on_its_way =
        !each.unsent && !each.done && now - each.asked < options_.forward_lost_after;
    bytes += on_its_way ? each.command.size() : 0;
  }
  return bytes;
}

/// One message for all collected commands, or a few. Not too many, because acknowledgements for the
/// leader's entries, which it needs to stay leader, are queued behind them.
void HeldChanges::forward(Instant now, NodeId leader, Term term, Effects& out) {
  forwarded_to_ = leader;
  std::size_t on_their_way = forwarded_bytes(now);
  Forward forward{.term = term, .boot = boot_, .sequence = 0, .commands = {}};
  std::size_t bytes = 0;
  const auto send = [&] {
    forward.sequence = next_sequence_++;
    out.sends.push_back({leader, encode_message(forward), false});
    forward.commands.clear();
    bytes = 0;
  };
  // Commands that were never sent are at the end, except for those that are sent again.
  for (Held& each : changes_) {
    if (!each.unsent) {
      continue;
    }
    if (on_their_way >= options_.forwarded_bytes_max) {
      break;  // continue when replies make room
    }
    on_their_way += each.command.size();
    if (!forward.commands.empty() && bytes + each.command.size() > options_.forward_bytes_max) {
      send();
    }
    forward.commands.push_back({each.number, each.command});
    note_hop("forwarded", each, "to", leader, out);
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

void HeldChanges::on_new_leader() {
  for (Held& each : changes_) {
    const bool again = !each.done && (each.repeatable || !each.maybe_taken);
    unsent_ += again && !each.unsent ? 1 : 0;
    each.unsent = again;
    each.asked = {};
  }
}

// --- what became of them -------------------------------------------------------------------------

void HeldChanges::on(NodeId from, const Forwarded& forwarded, Effects& out) {
  if (forwarded.boot != boot_) {
    return;  // an answer for an earlier boot
  }
  for (const ForwardedReply& each : forwarded.replies) {
    Held* const asked = find(each.number);
    if (asked == nullptr) {
      continue;
    }
    note_hop("forward_reply", *asked, "from", from, out);
    if (each.not_taken == 0) {
      finish(*asked, each.reply, out);
    } else if (each.not_taken == asked->sequence && !asked->asked_before) {
      asked->maybe_taken = false;  // that leader never will, because of the sequence numbers
    }
  }
  drop_finished();
}

void HeldChanges::on_applied(const EntryView& entry, const Origin& origin, const Reply& reply,
                             Effects& out) {
  if (open_ == 0 || !origin.client.empty() || origin.first_outstanding == 0) {
    return;
  }
  Held* const asked = find(origin.first_outstanding - boot_);
  if (asked != nullptr && entry.payload.ends_with(asked->command)) {
    finish(*asked, reply, out);
  }
}

/// Raft 5.3, 5.4: a command for an earlier leader has been applied before, or never will be. In the
/// second case it can be sent again without a second execution.
void HeldChanges::on_applied_term(Term term, Effects& out) {
  for (Held& each : changes_) {
    if (each.done || each.repeatable || !each.maybe_taken || each.asked_in >= term) {
      continue;
    }
    if (each.unseen) {
      finish(each, outcome(Status::unknown, "its reply was not seen here"), out);
    } else {
      each.maybe_taken = false;
      send_again(each);
    }
  }
  drop_finished();
}

void HeldChanges::on_image() {
  for (Held& each : changes_) {
    each.unseen = each.unseen || each.maybe_taken;
  }
}

void HeldChanges::end_patience(Instant now, Effects& out) {
  for (Held& each : changes_) {
    if (each.done) {
      continue;
    }
    if (each.until <= now) {
      finish(each,
             each.maybe_taken ? outcome(Status::unknown, "the leader did not answer in time")
                              : outcome(Status::unavailable, "there is no leader"),
             out);
    } else if (!each.unsent && now - each.asked >= options_.ask_again_after &&
               (each.repeatable || !each.maybe_taken) &&
               links_.may_repeat(now, forwarded_to_, each.asked, bytes_, out.sends)) {
      send_again(each);
    }
  }
  drop_finished();
}

}  // namespace kv::raft
