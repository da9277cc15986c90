// A PUT ends in Store::write() of store.cc, which puts the value into the hash table. If you follow
// your first PUT, go on there: this file only chooses the shortest way to it.
//
// The routes by which a written string reaches the table. The first one that fits applies. All end
// in write(). Routes 5 and 6 are the general ones; 1, 3 and 4 only save time.
//
// 1. try_plain(): a PUT or SET on the short way (LocalService::execute_plain()). It saves building
//    a Command. It also takes a string with an expiry or flags, unless changes are recorded.
//    Programs that use a Store call put(), which ends alike.
// 2. apply_unstamped(): a command without a stamp, in a store without a clock. The journals of
//    0.2.0 have such commands, and must give the same results.
// 3. apply_plain(): Verb::put without an expiry, flags or a wish for its revision, in a store with
//    free memory. It can't fail, so it needs no plan.
// 4. apply_in_place(): Redis's SET without options, or a counter, where route 5 would apply. It
//    needs no Workspace.
// 5. commit_request(): a request of a program takes effect as it ends, from the Workspace's own
//    buffers. This needs the time and feature level 2. The rest of the program takes route 6 once a
//    request changes several keys, or lists keys while some have expired. EXPIRE or APPEND of a
//    long string ends in edit() instead of write(), and leaves the other bytes where they are.
// 6. commit(): all other changes of a command or a script, together, after execute() has planned
//    them. Phase 3 always takes this route, because the replicas vote between plan and commit.
// 7. restore_chunk(): an entry of a snapshot. It keeps its revision, and no watcher hears of it.
#include <algorithm>
#include <utility>

#include <boost/container/static_vector.hpp>

#include "common/core/check.h"
#include "common/kv/plain_request.h"
#include "common/kv/program.h"
#include "common/store/backup/restored_state.h"
#include "common/store/commands/execute.h"
#include "common/store/store.h"

namespace kv {

void Store::apply(const Command& command, Reply& reply) {
  const ReplyView view = apply(command);
  reply.status = view.status;
  reply.reason = view.reason;
  reply.revision = view.revision;
  const auto copy = [](std::string& to, std::string_view from) {
    if (!from.empty() || !to.empty()) {  // most strings are empty, and stay so
      to.assign(from);
    }
  };
  copy(reply.why, view.why);
  if (view.value.data() == reply_.value.data()) [[unlikely]] {
    reply.value = std::move(reply_.value);
    free_bytes(reply_.value);  // a move leaves it the memory of the caller's last reply
  } else {
    copy(reply.value, view.value);
  }
}

std::uint64_t Store::apply_with_digest(const Command& command, Reply& reply) {
  if (has(command.stamp.feature_level, Feature::checksum_of_changes)) {
    digest_ = 0;
    digests_whole_edits_ = !has(command.stamp.feature_level, Feature::digest_of_edits);
  }
  apply(command, reply);
  return std::exchange(digest_, std::nullopt).value_or(0);
}

/// The item that get() has found, if it is a string that has not expired. Nothing also if the store
/// has no clock.
std::optional<Item> Store::living_string(ByteView stored) const {
  const Item item = item_of(stored);
  const bool is_it = clock_ && item.kind == ItemKind::string &&
                     (item.ends_ms == 0 || !item.is_over(basis().now_ms));
  return is_it ? std::optional{item} : std::nullopt;
}

[[gnu::always_inline]] inline bool Store::try_hashed(const PlainRequest& request,
                                                     const HashedKey& key, PlainAnswers& answers) {
  if (key.key.empty() || key.key.size() > key_bytes_max || is_marked(key.key)) [[unlikely]] {
    return false;
  }
  if (request.gets) {
    const std::optional<ByteView> found = get(key);
    if (!found || !has_head(*found)) [[likely]] {
      return answers.add(request, found, 0);
    }
    const std::optional<Item> item = living_string(*found);
    return item && answers.add(request, item->value, item->flags);
  }
  if (request.value.size() > value_bytes_max || has_head(request.value) || is_full()) [[unlikely]] {
    return false;
  }
  if (request.has_attributes()) {
    return try_put_item(request, key, answers);
  }
  if (!answers.add(request, std::nullopt, 0)) {
    return false;
  }
  write_alone(key, request.value, next_revision());
  return true;
}

/// Watchers would need notices, which only the other routes give.
[[gnu::noinline]] bool Store::try_put_item(const PlainRequest& request, const HashedKey& key,
                                           PlainAnswers& answers) {
  if (!clock_ || recorder_ || !answers.add(request, std::nullopt, 0)) {
    return false;
  }
  time_ms_ = basis().now_ms;
  const std::uint64_t ends_ms = request.lives_ms == 0 ? 0 : time_ms_ + request.lives_ms;
  put(key, stored({.value = request.value, .ends_ms = ends_ms, .flags = request.flags}));
  sweep(swept_for_a_write);
  return true;
}

bool Store::try_plain(const PlainRequest& request, std::uint64_t hash, PlainAnswers& answers) {
  return try_hashed(request, {request.key, hash}, answers);
}

std::size_t Store::try_plain(std::span<const PlainRequest> requests, PlainAnswers& answers) {
  boost::container::static_vector<HashedKey, plain_requests_max> keys;
  for (const PlainRequest& request : requests) {
    keys.push_back({.key = request.key});
  }
  expect({keys.data(), keys.size()});
  std::size_t done = 0;
  while (done < requests.size() && try_hashed(requests[done], keys[done], answers)) {
    ++done;
  }
  return done;
}

/// A shortcut for most gets and puts. If it returns false, nothing has happened.
[[gnu::always_inline]] inline bool Store::apply_plain(const Command& command, ReplyView& reply) {
  if (command.wants_revision || is_marked(command.key)) {
    return false;
  }
  if (command.verb == Verb::get) {
    const std::optional<ByteView> value = get(command.key);
    reply = {.status = value ? Status::ok : Status::not_found, .value = value.value_or("")};
    if (!has_head(reply.value)) [[likely]] {
      return true;
    }
    const std::optional<Item> item = living_string(reply.value);
    reply.value = item.value_or(Item{}).value;
    return item.has_value();
  }
  const std::uint64_t limit = clock_ ? memory_max_ : command.stamp.memory_max;
  if (command.verb != Verb::put || command.lives_ms != 0 || has_head(command.value) ||
      (limit != 0 && (clock_ ? used_bytes() + used_elsewhere_
                             : used_bytes(command.stamp.feature_level)) >= limit)) {
    return false;
  }
  time_ms_ = std::max(time_ms_, command.stamp.now_ms);
  write_alone(table_.hashed(command.key), command.value, raise_revision());
  return true;
}

ReplyView Store::apply(const Command& command) {
  if (const char* why = refusal_of(command); why != nullptr) [[unlikely]] {
    return {.status = Status::bad_request, .why = why};
  }
  if (command.stamp.now_ms == 0 && !clock_) {
    return apply_unstamped(command);
  }
  if (lacks_epoch(command.stamp) && changes_something(command.verb) && !enter_epoch(command.stamp))
      [[unlikely]] {
    return ReplyView::failure(Status::aborted, FailureReason::time_is_needed);
  }
  if (ReplyView reply; apply_plain(command, reply)) [[likely]] {
    return reply;
  }
  return apply_planned(command);
}

/// Follows the rules of 0.2.0, which are needed to replay that release's journals.
ReplyView Store::apply_unstamped(const Command& command) {
  switch (command.verb) {
    case Verb::get: {
      const std::optional<ByteView> value = get(command.key);
      return {.status = value ? Status::ok : Status::not_found, .value = value.value_or("")};
    }
    case Verb::put:
      put(command.key, command.value);
      return {};
    case Verb::erase:
      return {.status = erase(command.key)};
    case Verb::compare_and_set:
      return {.status = compare_and_set(command.key, command.expected, command.value)};
    case Verb::batch:
      return {.status = apply_batch(command, [this](ByteView) -> Store& { return *this; })};
    default:
      return apply_planned(command);
  }
}

ReplyView Store::apply_planned(const Command& command) {
  const bool writes = changes_something(command.verb);
  if (!writes) {  // the stamp of a write may be old, and another replica's
    backup_.drop_if_idle(*this, command.stamp.now_ms);
  }
  if (command.verb == Verb::backup) {
    reply_ = backup_.serve(*this, command);
    return reply_;
  }
  const Basis now =
      writes ? basis_of_write(stamp_for_execution(command, time_ms_)) : basis(command.stamp);
  // Without the time, a later request can abort the whole command. At the first level, what a
  // request costs depends on the changes that its workspace holds.
  const bool commits_early = writes && now.now_ms > Stamp::time_unknown &&
                             has(now.feature_level, Feature::all_work_counted);
  expect_requests(first_attempt_requests(command));
  early_writes_ = 0;
  prepare_executor();
  const Executor::Shortcuts shortcuts{
      .commit = [this](const RequestChanges& request) { commit_request(request); },
      .write_in_place =
          [this, &now](const Request& request, Bytes& answers) {
            return apply_in_place(request, now.now_ms, answers);
          }};
  Plan plan = executor_->execute(command, now, commits_early ? &shortcuts : nullptr);
  work_ += writes ? work_of_a_write + executor_->work() : 0;
  read_work_ += writes ? 0 : executor_->work();
  if (!plan.changes.empty() && !writes && !clock_) {
    return ReplyView::failure(Status::aborted, FailureReason::time_is_needed);
  }
  if (!plan.changes.empty()) {
    carry_out(plan.changes);
  }
  sweep(swept_for_a_write * early_writes_);
  std::swap(reply_, plan.reply);  // an assignment could keep the memory of a long one
  return reply_;
}

/// Takes route 4, 5 or 6, as the request would in a program.
bool Store::try_request(const Request& request, Bytes& answers) {
  Basis now = basis();
  if (now.now_ms <= Stamp::time_unknown || now.is_full() || now.has_reservations || !clock_) {
    return false;
  }
  now.memory_max = 0;  // the request that reaches the limit completes, so nothing need be weighed
  early_writes_ = 0;
  if (apply_in_place(request, now.now_ms, answers) == 0) {
    prepare_executor();
    const Changes rest = executor_->execute_request(
        request, now, [this](const RequestChanges& changes) { commit_request(changes); }, answers);
    if (!rest.empty()) {
      carry_out(rest);
    }
  }
  sweep(swept_for_a_write * early_writes_);
  return true;
}

void Store::prepare_executor() {
  if (!executor_) {
    executor_ = std::make_unique<Executor>(*this, Executor::Edits::deferred);
  }
  executor_->want_notices(recorder_ || !clock_);
}

/// A full store first frees memory, if it can.
Basis Store::basis_of_write(const Stamp& stamp) {
  const Basis now = basis(stamp);
  if (!now.is_full() || !has_expired(now.now_ms)) {
    return now;
  }
  time_ms_ = std::max(time_ms_, now.now_ms);
  sweep(swept_at_once_max);
  return basis(stamp);
}

void Store::run_alone(const std::function<void(Items&, const Basis&, Changes&)>& work) {
  Changes changes;
  work(*this, basis_of_write({}), changes);
  if (!changes.empty()) {
    carry_out(changes);
  }
}

}  // namespace kv
