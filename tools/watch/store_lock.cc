#include "tools/watch/store_lock.h"

#include <algorithm>
#include <thread>

#include "common/host/clock.h"

namespace kv::tools {
namespace {

constexpr int release_tries = 3;

std::uint64_t whole_ms(Duration span) {
  return static_cast<std::uint64_t>(
      std::chrono::ceil<std::chrono::milliseconds>(std::max(span, Duration{})).count());
}

}  // namespace

Reply StoreLock::take(Instant until, const std::function<void(const std::string&)>& on_trouble) {
  for (Status before = Status::ok;;) {
    Reply reply = try_to_take(until);
    if (reply.status == Status::ok || reply.status == Status::bad_request ||
        host::run_now() >= until) {
      return reply;
    }
    if (std::exchange(before, reply.status) != reply.status &&
        reply.status == Status::unavailable && on_trouble) {
      on_trouble(reply.why);
    }
    if (reply.status == Status::unavailable) {
      has_watched_ = false;
      std::this_thread::sleep_for(StoreCalls::retry_pause);
    }
  }
}

/// An earlier write whose answer was lost may have taken the lock. Then it is renewed.
Reply StoreLock::try_to_take(Instant until) {
  if (!has_watched_) {
    const WatchReply now = store_.watch({.key = name_});
    has_watched_ = now.status == Status::ok;
    if (!has_watched_) {
      return {.status = now.status, .why = now.why};
    }
  }
  Reply found = store_.call(rpc::kv_get, {name_, true});
  if (found.status > Status::not_found) {
    return found;
  }
  if (found.status == Status::ok && found.value != holder_) {
    found = await_release(found.revision, until);
    if (found.status != Status::not_found) {
      return found;
    }
  }
  return write({.key = name_, .value = holder_, .absent = found.status == Status::not_found},
               std::min(StoreCalls::answer_timeout, life_ / 3));
}

Reply StoreLock::write(Guard guard, Duration timeout) {
  const Instant sent = host::run_now();
  Reply reply = store_.call(rpc::kv_batch,
                            {.guards = {std::move(guard)},
                             .writes = {{name_, holder_}},
                             .wants_revision = true,
                             .lives_ms = whole_ms(life_)},
                            timeout);
  if (reply.status == Status::ok) {
    written_at_ = sent;
  } else if (reply.status == Status::conflict) {
    reply.why = "another client holds it, or it has expired";
  }
  return reply;
}

/// `not_found`: the key has gone. `conflict`: read it again. A renewal is no reason for that.
Reply StoreLock::await_release(Revision after, Instant until) {
  for (Position position{after};;) {
    const std::uint64_t wait_ms =
        std::min(whole_ms(until - host::run_now()), StoreCalls::watch_wait_ms);
    const WatchReply reply = store_.watch({.key = name_, .after = position, .wait_ms = wait_ms});
    if (reply.status > Status::not_found) {
      return {.status = reply.status, .why = reply.why};
    }
    const Change* const last = reply.changes.empty() ? nullptr : &reply.changes.back();
    if (last != nullptr && last->kind != ChangeKind::put) {
      return {.status = Status::not_found};
    }
    if (reply.status == Status::not_found || (last != nullptr && last->value == holder_) ||
        host::run_now() >= until) {
      return {.status = Status::conflict, .why = "another client holds it"};
    }
    position = reply.position;
  }
}

Reply StoreLock::release() {
  for (int tries = 1;; ++tries) {
    Reply reply =
        store_.call(rpc::kv_batch, {.guards = {{.key = name_, .value = holder_}},
                                    .writes = {{.key = name_, .value = {}, .erase = true}}});
    if (reply.status == Status::conflict && tries > 1) {
      return {};  // an earlier try may have erased it
    }
    if (reply.status != Status::unavailable || tries == release_tries) {
      return reply;
    }
  }
}

}  // namespace kv::tools
