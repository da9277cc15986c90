#include "phase3_2pc/replica/committed_state.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "common/core/check.h"
#include "common/core/hash.h"
#include "common/core/progress_mark.h"
#include "common/core/transformed.h"
#include "common/kv/items/item.h"
#include "common/kv/program.h"
#include "common/store/backup/snapshot_chunk.h"
#include "common/store/commands/execute.h"
#include "common/store/sessions.h"

namespace kv::two_phase {
namespace {

/// A part leaves out the ends of a value if that saves at least this many bytes.
constexpr std::size_t kept_bytes_min = 1024;
/// apply() frees the memory of longer changes.
constexpr std::size_t reused_changes_bytes_max = 4096;
/// The handle of the store's snapshot that a digest reads.
constexpr std::size_t digest_handle = 1;

constexpr std::size_t part_overhead_bytes = 32;
constexpr const char* why_parts_are_long = "in phase 3 one request changes at most 5 MiB";

/// Whether a transaction can have a part for each of these, if it has no values.
bool fit_as_parts(const auto& all, auto key_of) {
  std::size_t bytes = 0;
  for (const auto& each : all) {
    bytes += part_overhead_bytes + std::invoke(key_of, each).size();
  }
  return bytes <= command_bytes_max;
}

std::size_t bytes_of(const std::vector<Part>& parts) {
  return sum_of(parts, [](const Part& part) {
    return part_overhead_bytes + part.key.size() + part.value.size();
  });
}

}  // namespace

std::vector<std::string> keys_of(const Command& command) {
  std::vector<std::string> keys = owners_of(command);
  if (!fit_as_parts(keys, std::identity{})) {
    return {std::string{}};  // their locks would take many times the memory of the command
  }
  if (keys.empty() && command.verb != Verb::batch) {
    keys.emplace_back("-");  // a claim needs a key
  }
  return keys;
}

std::size_t value_bytes_of(const Command& command) {
  return command.value.size() +
         sum_of(command.writes, [](const Write& write) { return write.value.size(); });
}

bool changes_absent_key(const Part& part) {
  return part.before == 0 && part.revision != 0 && parts_of(part.key).space == KeySpace::item;
}

void CommittedState::read(const Command& command, Reply& reply) {
  mark_progress();
  store_.read(command, reply);
}

CommittedState::Plan CommittedState::plan(const Command& command) {
  mark_progress();
  Plan plan;
  if (const char* why = refusal_of(command); why != nullptr) {
    plan.reply = {.status = Status::bad_request, .why = why};
    return plan;
  }
  if (!changes_something(command.verb)) {
    read(command, plan.reply);
    return plan;
  }
  if (!command.origin.client.empty() && outcomes_.refuses(command, plan.reply)) {
    plan.is_repetition = plan.reply.status < Status::bad_request;
    return plan;
  }
  if (!store_.enter_epoch(command.stamp)) {
    plan.reply = Reply::failure(Status::aborted, FailureReason::time_is_needed);
    return plan;
  }
  Executor executor{store_};
  auto [reply, changes] =
      executor.execute(command, store_.basis(stamp_for_execution(command, store_.time_ms())));
  plan_work_ += executor.work();
  plan.reply = std::move(reply);
  plan.outcome = plan.reply.status;
  // Even if nothing changes, a retry could come late, when its comparison holds. So if there can be
  // retries, all replicas must know that it failed.
  plan.needs_transaction =
      plan.outcome < Status::bad_request && (!changes.empty() || !command.origin.client.empty());
  if (!plan.needs_transaction) {
    return plan;
  }
  if (!fit_as_parts(changes.writes, &Changes::Write::key)) {
    return {.reply = {.status = Status::bad_request, .why = why_parts_are_long}};
  }
  plan.parts = parts_of(command, changes.writes);
  if (bytes_of(plan.parts) + changes.events.size() > command_bytes_max) {
    return {.reply = {.status = Status::bad_request, .why = why_parts_are_long}};
  }
  if (command.stamp.now_ms != 0) {
    plan.stamped = {changes.now_ms,           changes.revision,    changes.erases_expired,
                    changes.flushed,          plan.reply.revision, {},
                    std::move(changes.events)};
  }
  return plan;
}

/// Returns one part for each key that is locked or written.
std::vector<Part> CommittedState::parts_of(const Command& command,
                                           std::vector<Changes::Write>& writes) const {
  const std::vector<std::string> locked = keys_of(command);
  std::vector<Part> parts;
  for (const std::string& key : locked) {
    if (!std::ranges::binary_search(writes, key, {}, &Changes::Write::key)) {
      parts.push_back(part_of(key));
    }
  }
  for (Changes::Write& write : writes) {
    check(locked.front().empty() || std::ranges::binary_search(locked, owner_of(write.key)));
    Part& part = parts.emplace_back(part_of(write.key));
    part.change = write.stored ? Change::put : Change::erase;
    part.value = std::move(write.stored).value_or("");
    part.revision = command.stamp.now_ms != 0 ? write.revision : 0;
    // Another change of all keys could take the old value away first.
    if (command.verb == Verb::update && part.revision != 0 && !locked.front().empty()) {
      keep_ends(part);
    }
  }
  std::ranges::sort(parts, {}, &Part::key);
  return parts;
}

/// Leaves out the unchanged ends of a value, so that APPEND and EXPIRE cost only their own size.
void CommittedState::keep_ends(Part& part) const {
  if (part.value.size() < kept_bytes_min) {
    return;
  }
  ByteView old = item_of(store_.get(part.key).value_or("")).value;
  Item item = item_of(part.value);
  const auto front =
      static_cast<std::size_t>(std::ranges::mismatch(old, item.value).in1 - old.begin());
  old.remove_prefix(front);
  item.value.remove_prefix(front);
  const auto back = static_cast<std::size_t>(
      std::mismatch(old.rbegin(), old.rend(), item.value.rbegin(), item.value.rend()).first -
      old.rbegin());
  item.value.remove_suffix(back);
  if (front + back >= kept_bytes_min) {
    part.value = stored(item);
    part.kept_front = front;
    part.kept_back = back;
  }
}

Bytes CommittedState::whole_value_of(const Part& part) const {
  const ByteView old = item_of(store_.get(part.key).value_or("")).value;
  check(part.kept_front + part.kept_back <= old.size());  // Part::before was compared
  Item item = item_of(part.value);
  Bytes value{old.substr(0, static_cast<std::size_t>(part.kept_front))};
  value.append(item.value)
      .append(old.substr(old.size() - static_cast<std::size_t>(part.kept_back)));
  item.value = value;
  return stored(item);
}

void CommittedState::fill_write(const Part& part, Changes::Write& write) const {
  write.key = part.key;
  write.revision = std::max(part.revision, oldest_revision);
  if (part.change == Change::erase) {
    write.stored.reset();
  } else if (part.kept_front + part.kept_back == 0) {
    write.stored = part.value;
  } else {
    write.stored = whole_value_of(part);
  }
}

Part CommittedState::part_of(const std::string& key) const {
  return {.key = key, .before = value_hash(key), .change = Change::none, .value = {}};
}

void CommittedState::observe(const Transaction& transaction) {
  store_.on_planned_revision(transaction.stamped.revision);
  for (const Part& part : transaction.parts) {
    store_.on_planned_revision(part.revision);
  }
  ChangeView event;
  for (ByteView rest = transaction.stamped.events; read_change(rest, event);) {
    store_.on_planned_revision(event.position.revision);
  }
}

bool CommittedState::freeze_absent_keys(const std::vector<Part>& parts, const LockTable& locks) {
  if (store_.frozen_revisions() + parts.size() > frozen_keys_max_) {
    thaw_absent_keys(locks);
    frozen_keys_max_ = std::max(frozen_keys_usual, 2 * (store_.frozen_revisions() + parts.size()));
  }
  bool is_ahead = true;
  for (const Part& part : parts) {
    if (changes_absent_key(part) && store_.freeze_revision(part.key) >= part.revision) {
      is_ahead = false;
    }
  }
  return is_ahead;
}

void CommittedState::thaw_absent_keys(const LockTable& locks) {
  store_.thaw_revisions([&locks](ByteView key) { return locks.holder_of(key) == nullptr; });
}

void CommittedState::apply(const Transaction& transaction) {
  mark_progress();
  observe(transaction);
  const Stamped& stamped = transaction.stamped;
  changes_.now_ms = stamped.now_ms;
  changes_.revision = std::max(stamped.revision, oldest_revision);
  changes_.erases_expired = stamped.erases_expired;
  changes_.flushed = stamped.flushed;
  changes_.events = stamped.events;
  const auto changes_key = [](const Part& part) { return part.change != Change::none; };
  changes_.writes.resize(
      static_cast<std::size_t>(std::ranges::count_if(transaction.parts, changes_key)));
  std::size_t bytes = stamped.events.size();
  auto write = changes_.writes.begin();
  for (const Part& part : transaction.parts) {
    if (changes_key(part)) {
      fill_write(part, *write);
      bytes += write->key.size() + (write->stored ? write->stored->size() : 0);
      ++write;
    }
  }
  store_.record(changes_);
  store_.commit(changes_, [this](ByteView key, ByteView value, bool is_added) {
    checksum_ += is_added ? checksum_of_item(key, value) : 0 - checksum_of_item(key, value);
  });
  if (bytes > reused_changes_bytes_max) {
    std::exchange(changes_, {});  // an assignment could keep the memory
  }
  ++applied_;
  if (!transaction.origin.client.empty()) {
    outcomes_.save(transaction.origin, transaction.fingerprint, transaction.outcome,
                   transaction.age.clock, stamped.reply_revision);
    checksum_ +=
        hash_of(transaction.origin.client, transaction.origin.sequence ^ transaction.fingerprint) +
        static_cast<std::uint64_t>(transaction.outcome);
  }
}

std::uint64_t CommittedState::value_hash(ByteView key) const {
  const std::optional<ByteView> value = store_.get(key);
  return value ? hash_of(*value) | 1 : 0;
}

std::uint64_t CommittedState::checksum_of_item(ByteView key, ByteView value) {
  return hash_of(value, hash_of(key));
}

std::optional<DataDigest> CommittedState::continue_digest() {
  if (!open_digest_) {
    open_digest_ = {applied_, checksum_};
    store_.begin_snapshot(digest_handle);
  }
  Bytes items;
  if (!store_.next_snapshot_piece(items, snapshot_chunk_bytes_max, digest_handle)) {
    return std::exchange(open_digest_, std::nullopt);
  }
  std::uint64_t& sum = open_digest_->checksum;
  const auto add = [&sum](ByteView key, ByteView value, Revision) {
    sum += hash_of(key, checksum_of_item(key, value));
  };
  const bool is_whole = read_snapshot_chunk(items, add, [](ByteView) { return true; });
  sum += is_whole ? 0 : 1;  // an invalid item is damage too
  return std::nullopt;
}

void CommittedState::end_digest() {
  store_.end_snapshot(digest_handle);
  open_digest_.reset();
}

// --- snapshots -----------------------------------------------------------------------------------

struct CommittedState::Totals {
  std::uint64_t applied = 0;
  std::uint64_t checksum = 0;
  std::string outcomes;

  static void fields(auto& self, auto& visit) {
    visit("applied", self.applied);
    visit("checksum", self.checksum);
    visit("outcomes", self.outcomes);
  }
};

void CommittedState::begin_snapshot(Bytes& rest) {
  Totals totals{.applied = applied_, .checksum = checksum_, .outcomes = {}};
  outcomes_.encode_to(totals.outcomes);
  wire::encode_to(totals, rest);
  store_.begin_snapshot();
}

bool CommittedState::restore_rest(ByteView rest) {
  clear();
  const auto totals = wire::decode<Totals>(rest);
  if (!totals || !outcomes_.decode(totals->outcomes)) {
    return false;
  }
  applied_ = totals->applied;
  checksum_ = totals->checksum;
  return true;
}

void CommittedState::clear() {
  store_.clear();
  outcomes_.clear();
  open_digest_.reset();
  applied_ = checksum_ = 0;
}

}  // namespace kv::two_phase
