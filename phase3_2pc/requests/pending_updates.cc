#include "phase3_2pc/requests/pending_updates.h"

#include <algorithm>
#include <utility>

#include "common/core/hash.h"
#include "common/core/transformed.h"
#include "common/store/sessions.h"

namespace kv::two_phase {
namespace {

std::uint64_t hash_of_id(const Origin& origin) {
  return hash_of(origin.client) + origin.sequence;
}

/// A client can use an ID twice by mistake.
bool is_copy_of(const Command& copy, const Command& command) {
  return copy.origin.client == command.origin.client &&
         copy.origin.sequence == command.origin.sequence &&
         fingerprint_of(copy) == fingerprint_of(command);
}

}  // namespace

bool PendingUpdates::join(Instant now, const Asker& asker, const Command& command) {
  const auto known = command.origin.client.empty()
                         ? tickets_by_id_.end()
                         : tickets_by_id_.find(hash_of_id(command.origin));
  if (known == tickets_by_id_.end()) {
    return false;
  }
  PendingUpdate& update = updates_.at(known->second);
  if (update.repeats.size() >= repeats_max || !is_copy_of(command, update.command)) {
    return false;
  }
  update.repeats.push_back({.asker = asker, .deadline = now + options_.request_timeout});
  deadlines_.push_back({update.repeats.back().deadline, update.ticket});
  // The next transaction is for the newest copy, because its asker waits longest. So an update
  // keeps its age for as long as its client repeats it.
  if (!update.txn) {
    std::swap(update.repeats.back(), update.request);
    update.command.stamp = command.stamp;
  }
  return true;
}

PendingUpdate& PendingUpdates::add(Instant now, const Asker& asker, const Command& command,
                                   Age age) {
  const Ticket ticket = ++last_ticket_;
  PendingUpdate& update = updates_[ticket];
  update.ticket = ticket;
  update.request = {.asker = asker, .deadline = now + options_.request_timeout};
  update.command = command;
  update.age = age;
  update.arrived = now;
  update.is_forwarded = asker.boot != 0;
  forwarded_ += update.is_forwarded ? 1 : 0;
  deadlines_.push_back({update.request.deadline, ticket});
  if (!command.origin.client.empty()) {
    tickets_by_id_[hash_of_id(command.origin)] = ticket;
  }
  return update;
}

void PendingUpdates::answer(Instant now, PendingUpdate& update, Reply reply, Effects& out) {
  const PendingUpdate::Request request = std::move(update.request);
  answer_repeats(now, update, reply, out);
  replies_.answer(now, request.asker, request.aborted, std::move(reply), out);
}

void PendingUpdates::answer_repeats(Instant now, PendingUpdate& update, const Reply& reply,
                                    Effects& out) {
  for (const PendingUpdate::Request& repeat : update.repeats) {
    replies_.answer(now, repeat.asker, repeat.aborted, reply, out);
  }
  const Ticket ticket = update.ticket;
  if (!update.command.origin.client.empty()) {
    const auto known = tickets_by_id_.find(hash_of_id(update.command.origin));
    if (known != tickets_by_id_.end() && known->second == ticket) {
      tickets_by_id_.erase(known);
    }
  }
  forwarded_ -= update.is_forwarded ? 1 : 0;
  updates_.erase(ticket);
}

void PendingUpdates::clear() {
  updates_.clear();
  forwarded_ = 0;
  tickets_by_id_.clear();
  deadlines_.clear();
}

/// An update with a running transaction is left to the coordinator, which knows its deadline.
PendingUpdate* PendingUpdates::next_expired(Instant now, Effects& out) {
  while (!deadlines_.empty()) {
    PendingUpdate* update = find(deadlines_.front().ticket);
    // The deadline of an answered update is removed early, so that it causes no wake-up.
    if (update != nullptr && deadlines_.front().at > now) {
      break;
    }
    deadlines_.pop_front();
    if (update == nullptr) {
      continue;
    }
    expire_repeats(now, *update, out);
    if (!update->txn && update->request.deadline <= now) {
      return update;
    }
  }
  return nullptr;
}

void PendingUpdates::expire_repeats(Instant now, PendingUpdate& update, Effects& out) {
  std::erase_if(update.repeats, [&](const PendingUpdate::Request& repeat) {
    const bool is_late = repeat.deadline <= now;
    if (is_late) {
      replies_.answer(now, repeat.asker, repeat.aborted, {Status::aborted, {}, why_key_is_busy},
                      out);
    }
    return is_late;
  });
}

PendingUpdate* PendingUpdates::find(Ticket ticket) {
  const auto found = updates_.find(ticket);
  return found == updates_.end() ? nullptr : &found->second;
}

std::vector<Ticket> PendingUpdates::tickets() const {
  auto tickets = transformed(updates_, [](const auto& entry) { return entry.first; });
  std::ranges::sort(tickets);
  return tickets;
}

}  // namespace kv::two_phase
