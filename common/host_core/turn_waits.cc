#include "common/host_core/turn_waits.h"

#include <algorithm>
#include <utility>

#include "common/kv/items/stored_key.h"
#include "common/kv/program.h"

namespace kv::host {
namespace {

bool is_plain_write(const WaitingRequest& request) {
  const Verb verb = request.command.verb;
  return !request.change && changes_something(verb) && verb != Verb::update;
}

}  // namespace

void TurnWaits::take_turns(std::vector<ChangeBatch>& batches, Instant now) {
  bool has_news = false;
  for (ChangeBatch& batch : batches) {
    for (TurnChange& change : std::exchange(batch.turns, {})) {
      Turn& turn = turns_[std::move(change.key)];
      if (turn.holder != change.holder) {
        turn = {.holder = change.holder, .since = now, .until = {}};
      }
      turn.until = now + std::chrono::milliseconds{std::min(change.lives_ms, long_turn_ms)};
      has_news = true;
    }
  }
  std::erase_if(turns_, [now](const auto& each) { return each.second.until <= now; });
  if (has_news) {
    std::erase_if(batches, [](const ChangeBatch& batch) {
      return batch.changes.empty() && batch.begins_after == 0;
    });
  }
}

bool TurnWaits::hold(WaitingRequest& request, Instant now) {
  if (!may_hold() || !is_plain_write(request) || (writes_.empty() && free_at(request) <= now)) {
    return false;
  }
  writes_.push_back(std::move(request));
  return true;
}

std::optional<WaitingRequest> TurnWaits::release(Instant now) {
  if (due() > now) {
    return std::nullopt;
  }
  WaitingRequest write = std::move(writes_.front());
  writes_.pop_front();
  return write;
}

Instant TurnWaits::free_at(const WaitingRequest& write) const {
  Instant until{};
  const auto wait_for = [&](ByteView key) {
    const auto turn = turns_.find(key);
    if (turn != turns_.end() && turn->second.since <= write.submitted) {
      until = std::max(until, turn->second.until);
    }
  };
  wait_for({});
  if (write.command.verb == Verb::expire) {  // it advances the store's time
    return std::min(until, write.submitted + wait_max);
  }
  if (write.command.verb != Verb::batch) {
    wait_for(item_key(0, write.command.key));
  }
  for (const Write& part : write.command.writes) {
    wait_for(item_key(0, part.key));
  }
  return std::min(until, write.submitted + wait_max);
}

}  // namespace kv::host
