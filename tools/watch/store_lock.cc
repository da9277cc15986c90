#include "tools/watch/store_lock.h"

#include <algorithm>
#include <thread>

#include "common/os/clock.h"
#include "tools/watch/lock_queue.h"

namespace kv::tools {
namespace {

constexpr int release_tries = 3;

Reply held_by_another() {
  return {.status = Status::conflict,
          .why = "another client holds the lock, or is ahead in the queue"};
}

}  // namespace

StoreLock::StoreLock(StoreCalls& store, std::string name, std::string holder, Duration life)
    : store_(store),
      name_(std::move(name)),
      holder_(std::move(holder)),
      life_(life),
      queue_(std::make_unique<LockQueue>(store, name_, life)) {}

StoreLock::StoreLock(StoreLock&&) noexcept = default;
StoreLock::~StoreLock() = default;

Reply StoreLock::take(Instant until, const std::function<void(const std::string&)>& on_trouble,
                      const Interrupted& interrupted) {
  for (Status before = Status::ok;;) {
    Reply reply = try_to_take(until, interrupted);
    reply = reply.status == Status::ok ? confirm(std::move(reply)) : reply;
    if (const Result<> list = store_.check_list(); !list) {
      may_hold_ = may_hold_ || reply.status == Status::ok;
      reply = {.status = Status::bad_request, .why = list.error().message};
    }
    if (reply.status == Status::ok) {
      return reply;
    }
    if (reply.status == Status::bad_request || host::run_now() >= until ||
        (interrupted && interrupted())) {
      if (may_hold_) {
        erase();  // or else it expires
      }
      queue_->leave();
      return reply;
    }
    if (std::exchange(before, reply.status) != reply.status &&
        reply.status == Status::unavailable && on_trouble) {
      on_trouble(reply.why);
    }
    if (reply.status == Status::unavailable) {
      std::this_thread::sleep_for(StoreCalls::retry_pause);
    }
  }
}

Reply StoreLock::try_to_take(Instant until, const Interrupted& interrupted) {
  if (Reply watched = watch_once_a_connection(interrupted); watched.status != Status::ok) {
    return watched;
  }
  std::optional<Reply> outcome;
  if (may_hold_) {
    outcome = claim({{.key = name_, .value = holder_}});
  }
  if (!outcome && !queue_->has_place()) {
    outcome = take_or_join(until);
  }
  while (!outcome && !(interrupted && interrupted())) {
    outcome = advance(until, interrupted);
  }
  return outcome.value_or(held_by_another());
}

/// The queue needs the history of its list, which phase 2 keeps only from its first watch on.
Reply StoreLock::watch_once_a_connection(const Interrupted& interrupted) {
  if (connections_at_watch_ != 0 && connections_at_watch_ == store_.connections()) {
    return {};
  }
  const WatchReply now = store_.watch({.key = queue_->key()}, interrupted);
  if (now.status == Status::ok) {
    queue_->set_position(now.position.revision);
  }
  connections_at_watch_ = now.status == Status::ok ? store_.connections() : 0;
  return {.status = now.status, .why = now.why};
}

/// Nothing: it must wait for its turn. If the wait is over already, it only looks who is ahead.
std::optional<Reply> StoreLock::take_or_join(Instant until) {
  Reply reply = queue_->read();
  if (reply.status == Status::not_found) {
    if (std::optional<Reply> outcome =
            claim({{.key = name_, .absent = true}, {.key = queue_->key(), .absent = true}})) {
      return outcome;
    }
  }
  if (!has_failed(reply) && host::run_now() < until) {
    reply = queue_->join();
  }
  return has_failed(reply) ? std::optional{reply} : std::nullopt;
}

/// Waits for the predecessor, or for the lock. Nothing: call it again. A read finds a key absent as
/// soon as it has expired, so the last look is a read.
std::optional<Reply> StoreLock::advance(Instant until, const Interrupted& interrupted) {
  const bool is_last_look = host::run_now() >= until;
  if (Reply kept = queue_->keep_place(interrupted); has_failed(kept)) {
    return kept;
  }
  if (!queue_->has_place() && !is_last_look) {
    return take_or_join(until);
  }
  const std::optional<std::string> predecessor = queue_->predecessor();
  const std::string key = predecessor.value_or(name_);
  Reply found = store_.call(rpc::kv_get, {key, true}, StoreCalls::answer_timeout, interrupted);
  if (found.status == Status::ok && !predecessor && found.value == holder_) {
    return claim({{.key = name_, .value = holder_}});  // a claim has arrived late
  }
  if (found.status == Status::ok && is_last_look) {
    return held_by_another();
  }
  if (found.status == Status::ok) {
    found = await_erasure(key, found.revision, std::min(until, queue_->renewal_due()), interrupted);
  }
  if (found.status == Status::not_found && predecessor) {
    found = queue_->drop_predecessor();
    if (found.revision != 0) {  // this saves the hand-over a read
      found =
          await_erasure(name_, found.revision, std::min(until, queue_->renewal_due()), interrupted);
    }
  }
  if (found.status == Status::not_found) {
    return claim({{.key = name_, .absent = true}});
  }
  return has_failed(found) ? std::optional{found} : std::nullopt;
}

/// `not_found`: the key has gone. `ok`: read it again. A renewal is no reason for that.
Reply StoreLock::await_erasure(const std::string& key, Revision after, Instant until,
                               const Interrupted& interrupted) {
  for (Position position{after}; host::run_now() < until;) {
    const std::uint64_t wait_ms =
        std::min(whole_ms(until - host::run_now()), StoreCalls::watch_wait_ms);
    const WatchReply reply =
        store_.watch({.key = key, .after = position, .wait_ms = wait_ms}, interrupted);
    if (reply.status > Status::not_found) {
      return {.status = reply.status, .why = reply.why};
    }
    if (reply.changes.empty() || reply.changes.back().value == holder_) {
      break;
    }
    if (reply.changes.back().kind != ChangeKind::put) {
      return {.status = Status::not_found};
    }
    position = reply.position;
  }
  return {};
}

/// Takes the lock and gives up the place. Nothing if a guard fails.
std::optional<Reply> StoreLock::claim(std::vector<Guard> guards) {
  Reply reply = write({.guards = std::move(guards), .writes = queue_->writes_of_taking()},
                      StoreCalls::answer_timeout, {});
  may_hold_ = reply.status == Status::ok || reply.status == Status::unavailable;
  if (reply.status == Status::ok) {
    queue_->on_taken();
  }
  return reply.status == Status::conflict ? std::nullopt : std::optional{reply};
}

/// Renews a lock whose renewal is due already.
Reply StoreLock::confirm(Reply taken) {
  if (host::run_now() >= written_at_ + life_ / 3) {
    taken = renew(StoreCalls::answer_timeout);
  }
  if (taken.status == Status::ok && host::run_now() >= written_at_ + life_ * 2 / 3) {
    erase();  // others may be faster. If this fails, the lock expires
    return {.status = Status::unavailable,
            .why = "a write took more than two thirds of --ttl: raise --ttl"};
  }
  may_hold_ = taken.status == Status::unavailable;
  return taken;
}

Reply StoreLock::renew(Duration timeout, const Interrupted& interrupted) {
  return write({.guards = {{.key = name_, .value = holder_}}, .writes = {}}, timeout, interrupted);
}

Reply StoreLock::write(rpc::Batch batch, Duration timeout, const Interrupted& interrupted) {
  batch.writes.push_back({name_, holder_});
  batch.wants_revision = true;
  batch.lives_ms = whole_ms(life_);
  const Instant sent = host::run_now();
  Reply reply = store_.call(rpc::kv_batch, batch, timeout, interrupted);
  if (reply.status == Status::ok) {
    written_at_ = sent;
  } else if (reply.status == Status::conflict) {
    reply.why = "another client holds the lock, or the lock has expired";
  }
  return reply;
}

Reply StoreLock::release() {
  Reply reply = erase();
  for (int tries = 1; reply.status == Status::unavailable && tries < release_tries; ++tries) {
    std::this_thread::sleep_for(StoreCalls::retry_pause);
    reply = erase();
    reply =
        reply.status == Status::conflict ? Reply{} : reply;  // an earlier try may have erased it
  }
  if (!has_failed(reply)) {
    queue_->leave();
  }
  return reply;
}

Reply StoreLock::erase() {
  may_hold_ = false;
  return store_.call(rpc::kv_batch, {.guards = {{.key = name_, .value = holder_}},
                                     .writes = {{.key = name_, .erase = true}}});
}

}  // namespace kv::tools
