#include "tools/watch/lock_queue.h"

#include <openssl/sha.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <iterator>
#include <sstream>
#include <unordered_set>

#include <boost/algorithm/hex.hpp>

#include "common/os/clock.h"
#include "common/os/process/server_process.h"

namespace kv::tools {
namespace {

constexpr const char* first_waiter = "first";
/// A try fails only if another waiter writes the list meanwhile.
constexpr int repair_tries = 8;
/// A list that is longer is worth a read that tells which of its waiters have left.
constexpr std::size_t waiters_unchecked_max = 16;
/// So long it expects a server's history to keep a revision.
constexpr Duration history_span = std::chrono::seconds{2};

std::string queue_key_of(const std::string& lock_name) {
  std::array<unsigned char, SHA256_DIGEST_LENGTH> hash{};
  ::SHA256(reinterpret_cast<const unsigned char*>(lock_name.data()), lock_name.size(), hash.data());
  std::string key = "quintet-lock:";
  boost::algorithm::hex_lower(hash.begin(), hash.begin() + hash.size() / 2,
                              std::back_inserter(key));
  return key;
}

/// A client that has repeated its APPEND is in the list twice. Its first entry counts.
std::vector<std::string> waiters_in(const std::string& list) {
  std::vector<std::string> waiters;
  std::unordered_set<std::string> seen;
  std::istringstream words{list};
  for (std::string word; words >> word;) {
    if (seen.insert(word).second) {
      waiters.push_back(word);
    }
  }
  return waiters;
}

/// Adds the waiters that only `others` has, each before the one that follows it there.
void merge_waiters(std::vector<std::string>& waiters, const std::vector<std::string>& others) {
  const std::unordered_set<std::string> known{waiters.begin(), waiters.end()};
  for (std::size_t i = others.size(); i-- > 0;) {
    if (!known.contains(others[i])) {
      const bool is_last = i + 1 == others.size();
      waiters.insert(is_last ? waiters.end() : std::ranges::find(waiters, others[i + 1]),
                     others[i]);
    }
  }
}

std::uint64_t life_ms_of(const std::string& waiter) {
  std::uint64_t life_ms = 0;
  std::from_chars(waiter.data() + (waiter.find('-') + 1), waiter.data() + waiter.size(), life_ms);
  return life_ms;
}

/// The list lives as long as the longest place, so that a brief waiter can't shorten its life.
rpc::Batch write_of_list(const std::string& key, const std::vector<std::string>& waiters) {
  rpc::Batch batch{.guards = {}, .writes = {{key, ""}}, .wants_revision = true, .lives_ms = 1};
  for (const std::string& waiter : waiters) {
    batch.lives_ms = std::max(batch.lives_ms, life_ms_of(waiter));
    batch.writes.front().value += waiter + " ";
  }
  return batch;
}

Guard guard_of_list(const std::string& key, const Reply& list) {
  return {.key = key, .value = list.value, .absent = list.status != Status::ok};
}

Write erasure_of_key(std::string key) {
  return {.key = std::move(key), .erase = true};
}

}  // namespace

std::uint64_t whole_ms(Duration span) {
  return static_cast<std::uint64_t>(
      std::chrono::ceil<std::chrono::milliseconds>(std::max(span, Duration{})).count());
}

LockQueue::LockQueue(StoreCalls& store, const std::string& lock_name, Duration life)
    : store_(store), key_(queue_key_of(lock_name)), life_(life) {}

void LockQueue::set_position(Revision revision) {
  recent_ = revision;
  recent_until_ = host::run_now() + history_span;
}

Reply LockQueue::read() {
  Reply list = store_.call(rpc::kv_get, {key_, true});
  ahead_ = waiters_in(list.value);
  list_revision_ = list.revision;
  list_as_read_ = guard_of_list(key_, list);
  gone_ = {self_};
  std::erase(ahead_, self_);
  if (ahead_.size() > waiters_unchecked_max) {
    Reply first = store_.call(rpc::kv_get, {key_of(first_waiter)});
    if (has_failed(first)) {
      return first;
    }
    if (const auto at = std::ranges::find(ahead_, first.value); at != ahead_.end()) {
      drop_ahead(ahead_.begin(), at);
    }
  }
  return list;
}

/// RPC can't append, and a distant client would lose each compare-and-set. So the write has no
/// guard, and the list's history tells whom it has overwritten. But the history may not reach back
/// to the revision of a quiet or absent list. Then a write with a guard comes first: if that fails,
/// the list has a recent revision.
Reply LockQueue::join() {
  // In phase 3 a watch begins at the revision of its key, however old that is.
  const bool has_history = host::run_now() < recent_until_ && recent_ != list_revision_;
  if (!has_history) {
    Reply reply = write_place({list_as_read_});
    if (reply.status != Status::conflict) {
      return reply;
    }
    if (reply = read(); has_failed(reply)) {
      return reply;
    }
  }
  if (!overwritten_) {  // else an earlier write may have been executed, without an answer
    const Position position{std::max(list_revision_, has_history ? recent_ : 0)};
    overwritten_ = Overwritten{.waiters = ahead_, .position = position};
  }
  return write_place({});
}

Reply LockQueue::write_place(std::vector<Guard> guards) {
  // A new name, because others may wait for the old one. They would wait for each other.
  Waiters all = ahead_;
  all.push_back(std::to_string(host::seed_or_drawn({})) + "-" + std::to_string(whole_ms(life_)));
  rpc::Batch batch = write_of_list(key_, all);
  batch.guards = std::move(guards);
  batch.writes.push_back({key_of(all.back()), ""});
  if (has_key_) {
    batch.writes.push_back(erasure_of_key(key_of(self_)));
  }
  // The batch has one life for both keys. So the place gets its own by a renewal at once.
  renewed_at_ = batch.lives_ms > whole_ms(life_) ? host::run_now() - life_ : host::run_now();
  Reply joined = store_.call(rpc::kv_batch, batch);
  if (joined.status != Status::conflict) {
    self_ = all.back();
    has_key_ = true;
  }
  if (joined.status != Status::ok) {
    return joined;
  }
  has_place_ = true;
  ahead_at_join_ = ahead_;
  list_revision_ = joined_at_ = joined.revision;
  set_position(joined.revision);
  return renew_if_due();
}

/// Adds them to those ahead. If the history is gone, each of them returns to the list with its next
/// renewal.
Reply LockQueue::add_overwritten(const StoreCalls::Interrupted& interrupted) {
  if (!overwritten_) {
    return {};
  }
  auto& [waiters, position] = *overwritten_;
  const std::uint64_t wait_ms = std::min(whole_ms(life_ / 3), StoreCalls::watch_wait_ms);
  for (bool has_more = true; has_more;) {
    const WatchReply reply =
        store_.watch({.key = key_, .after = position, .wait_ms = wait_ms}, interrupted);
    if (reply.status > Status::not_found) {
      return {.status = reply.status, .why = reply.why};
    }
    has_more = !reply.changes.empty() && reply.changes.back().position.revision < joined_at_;
    for (const Change& change : reply.changes) {
      if (change.position.revision < joined_at_) {
        merge_waiters(waiters, waiters_in(change.value));
        position = change.position;
      }
    }
  }
  merge_waiters(waiters, ahead_);
  ahead_ = waiters;
  std::erase_if(ahead_, [this](const std::string& each) { return gone_.contains(each); });
  return {};
}

Reply LockQueue::restore_overwritten(const StoreCalls::Interrupted& interrupted) {
  Reply reply = add_overwritten(interrupted);
  if (reply.status == Status::ok && ahead_ != ahead_at_join_) {
    int tries = 0;
    do {
      reply = update_list(true);
    } while (has_place_ && reply.status == Status::conflict && ++tries < repair_tries);
  }
  if (!has_failed(reply)) {
    overwritten_.reset();
  }
  return reply;
}

std::optional<std::string> LockQueue::predecessor() const {
  return ahead_.empty() ? std::nullopt : std::optional{key_of(ahead_.back())};
}

Reply LockQueue::drop_predecessor() {
  Reply first =
      ahead_.size() > 1 ? store_.call(rpc::kv_get, {key_of(first_waiter), true}) : Reply{};
  if (has_failed(first)) {
    return first;
  }
  const bool was_first = first.value == ahead_.back();
  drop_ahead(was_first ? ahead_.begin() : ahead_.end() - 1, ahead_.end());
  return {.revision = was_first ? first.revision : 0};
}

void LockQueue::drop_ahead(Waiters::iterator from, Waiters::iterator to) {
  gone_.insert(from, to);
  ahead_.erase(from, to);
}

Reply LockQueue::keep_place(const StoreCalls::Interrupted& interrupted) {
  if (overwritten_ && has_place_) {
    if (Reply restored = restore_overwritten(interrupted); has_failed(restored)) {
      return restored;
    }
  }
  if (host::run_now() < renewal_due()) {
    return {};
  }
  const Reply renewed = renew_if_due();
  return renewed.status == Status::ok ? update_list(true) : renewed;
}

Reply LockQueue::renew_if_due() {
  const Instant now = host::run_now();
  if (now < renewal_due()) {
    return {};
  }
  Reply reply = store_.call(rpc::kv_batch, {.guards = {{.key = key_of(self_), .value = ""}},
                                            .writes = {{key_of(self_), ""}},
                                            .lives_ms = whole_ms(life_)});
  renewed_at_ = reply.status == Status::ok ? now : renewed_at_;
  has_place_ = reply.status != Status::conflict;
  return reply;
}

/// Drops the waiters that it has seen leave, and adds those that were overwritten. It renews the
/// list if nobody has since the last time. `conflict`: another waiter has written it meanwhile.
Reply LockQueue::update_list(bool stays) {
  Reply list = store_.call(rpc::kv_get, {key_, true});
  if (Reply before = has_failed(list) ? list : renew_if_due(); before.status != Status::ok) {
    return before;
  }
  const Waiters listed = waiters_in(list.value);
  Waiters kept = ahead_;
  kept.push_back(self_);
  merge_waiters(kept, listed);
  std::erase_if(kept, [this, stays](const std::string& each) {
    return each == self_ ? !stays : gone_.contains(each);
  });
  // A recipe's write gives the list only the life of its own place.
  const auto is_brief = [this](const std::string& each) {
    return life_ms_of(each) < whole_ms(life_);
  };
  const bool is_renewed = std::exchange(list_revision_, list.revision) != list.revision &&
                          std::ranges::none_of(listed, is_brief);
  // Behind a holder, the key `first` already tells who has left.
  if (stays ? kept == listed && is_renewed : listed.empty() || (!has_key_ && !kept.empty())) {
    return {};
  }
  rpc::Batch batch = write_of_list(key_, kept);
  batch.guards = {guard_of_list(key_, list)};
  if (kept.empty()) {
    batch.writes = {erasure_of_key(key_), erasure_of_key(key_of(first_waiter))};
  }
  Reply written = store_.call(rpc::kv_batch, batch);
  list_revision_ = written.status == Status::ok ? written.revision : list_revision_;
  const Reply renewed = has_failed(written) ? written : renew_if_due();
  return has_failed(renewed) ? renewed : written;
}

std::vector<Write> LockQueue::writes_of_taking() const {
  if (!has_key_) {
    return {};
  }
  return {erasure_of_key(key_of(self_)), {key_of(first_waiter), self_}};
}

void LockQueue::on_taken() {
  has_place_ = has_key_ = false;
  overwritten_.reset();
}

void LockQueue::leave() {
  const bool had_place = std::exchange(has_place_, false);
  if (!self_.empty() && !(has_key_ && has_failed(store_.call(rpc::kv_delete, {key_of(self_)}))) &&
      !(had_place && has_failed(add_overwritten({})))) {
    update_list(false);
  }
  overwritten_.reset();
  has_key_ = false;
  self_.clear();
}

}  // namespace kv::tools
