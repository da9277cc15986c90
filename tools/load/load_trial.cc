#include "tools/load/load_trial.h"

#include <algorithm>

#include "common/client/certainty.h"
#include "common/client/line_codec.h"
#include "common/core/check.h"
#include "common/kv/session_expiry.h"
#include "common/wire/hop_fields.h"

namespace kv::load {

Trial::Trial(const TrialMix& mix, std::uint64_t client)
    : mix_(mix),
      keys_(mix.keys, mix.skew),
      client_(client),
      random_(mix.seed + 0x9e3779b97f4a7c15 * (client + 1)) {
  check(mix.keys > 0 && mix.gets_percent + mix.deletes_percent + mix.swaps_percent <= 100);
}

void Trial::begin(checker::HistoryTime now) {
  const std::uint64_t key = keys_.draw(random_);
  const std::uint64_t drawn = random_.below(100);
  const unsigned deletes = mix_.gets_percent + mix_.deletes_percent;
  if (drawn < mix_.gets_percent) {
    start(Verb::get, key, now);
  } else if (drawn < deletes) {
    start(Verb::erase, key, now);
  } else if (drawn < deletes + mix_.swaps_percent) {
    start(Verb::compare_and_set, key, now);
  } else {
    start(Verb::put, key, now);
  }
}

void Trial::begin_read(checker::HistoryTime now, std::uint64_t key) {
  start(Verb::get, key, now);
}

void Trial::start(Verb verb, std::uint64_t key, checker::HistoryTime now) {
  ++sequence_;
  in_doubt_ = false;
  settled_ = false;
  operation_ = {.client = client_, .verb = verb, .call = now};
  operation_.key = mix_.run + ":" + std::to_string(key);
  if (verb == Verb::put || verb == Verb::compare_and_set) {
    operation_.value = unique_value();
  }
  if (verb == Verb::compare_and_set) {
    operation_.expected = last_value_.empty() ? "nothing" : last_value_;
  }
  command_.verb = verb;
  command_.key = operation_.key;
  command_.value = operation_.value;
  command_.expected = operation_.expected;
  set_origin();
}

void Trial::set_origin() {
  if (mix_.with_ids) {
    command_.origin = {.client = mix_.run + "-" + std::to_string(client_), .sequence = sequence_};
    command_.origin.client += sessions_ > 1 ? "-" + std::to_string(sessions_) : "";
  }
}

std::string Trial::unique_value() {
  std::string value = std::to_string(client_) + "." + std::to_string(sequence_);
  value.append(mix_.value_bytes - std::min(mix_.value_bytes, value.size()), 'v');
  return value;
}

bool Trial::is_mine(const wire::LineAnswer& answer) const {
  return client::has_id_of(answer, command_.origin);
}

std::string Trial::id() const {
  return wire::id_of(command_);
}

Trial::Next Trial::answered(const wire::LineAnswer& answer) {
  if (mix_.with_ids && is_session_expired(answer.reply)) {
    ++sessions_;
    if (!client::may_repeat_in_new_session(answer.reply, in_doubt_)) {
      return settle(Status::unknown);
    }
    set_origin();
    return Next::again;
  }
  const client::Certainty certainty = client::certainty_of(answer.reply.status);
  if (certainty == client::Certainty::executed) {
    remember_value(answer);
  }
  in_doubt_ |= certainty == client::Certainty::unknown;
  if (client::holds_for_operation(certainty, in_doubt_)) {
    return settle(answer.reply.status);
  }
  return may_repeat() ? Next::again : settle(Status::unknown);
}

void Trial::remember_value(const wire::LineAnswer& answer) {
  if (operation_.verb == Verb::get && answer.has_value) {
    operation_.value = answer.reply.value;
    last_value_ = operation_.value;
  } else if (operation_.verb != Verb::get && answer.reply.status == Status::ok) {
    last_value_ = operation_.value;
  }
}

Trial::Next Trial::attempt_failed(bool sent) {
  in_doubt_ |= sent;
  return in_doubt_ && !may_repeat() ? settle(Status::unknown) : Next::again;
}

void Trial::give_up() {
  if (!settled_) {
    settle(client::status_without_answer(in_doubt_));
  }
}

Trial::Next Trial::settle(Status status) {
  operation_.result = status;
  settled_ = true;
  return Next::over;
}

const checker::Operation& Trial::end(checker::HistoryTime now) {
  check(settled_);
  operation_.returned = operation_.result == Status::unknown ? checker::never_returned : now;
  return operation_;
}

}  // namespace kv::load
