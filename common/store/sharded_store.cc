#include "common/store/sharded_store.h"

#include <algorithm>
#include <bitset>
#include <map>
#include <span>

#include "common/core/check.h"
#include "common/core/hash.h"
#include "common/core/varint.h"
#include "common/kv/program.h"
#include "common/store/commands/call.h"
#include "common/store/commands/execute.h"

namespace kv {
namespace {

bool asks_for_totals(const Command& command) {
  const auto is_totals = [](const Question& each) { return each.kind == Question::Kind::totals; };
  return command.verb == Verb::view &&
         std::ranges::any_of(program_of(command.value).value_or(Program{}).questions, is_totals);
}

/// The one key of owners_of(), if the command is a single one of Redis's about one key. It is valid
/// until this thread's next call.
std::optional<ByteView> only_owner_of(const Command& command) {
  static thread_local Bytes buffer;
  ByteView rest = first_attempt_requests(command);
  Request request;
  if (!read_request(read_string(rest).value_or(""), request) || !rest.empty() || request.is_multi ||
      request.dialect == Dialect::memcache) {
    return std::nullopt;
  }
  rest = request.commands;
  const std::uint64_t words = read_varint(rest).value_or(0);
  const commands::CommandInfo* const info =
      commands::builtin_commands().find(read_string(rest).value_or(""));
  const std::optional<ByteView> key = read_string(rest);
  for (std::uint64_t word = 2; word < words && read_string(rest); ++word) {
  }
  if (info == nullptr || !key || words < 2 || !rest.empty() || key->size() > key_bytes_max) {
    return std::nullopt;
  }
  const auto [first, last, step] = commands::key_places(info->keys);
  return first == 1 && (last == 1 || words == 2)
             ? std::optional{item_key(request.database, *key, buffer)}
             : std::nullopt;
}

}  // namespace

/// While it lives, the stores continue the revisions of all shards, if there is a feed.
class ShardedStore::InOrder {
 public:
  InOrder(ShardedStore& home, std::span<Store* const> stores) : home_(home), stores_(stores) {
    if (home.feed_ != nullptr) [[unlikely]] {
      lock_ = std::unique_lock<std::mutex>{home.order_};
      align();
    }
  }
  InOrder(const InOrder&) = delete;
  InOrder& operator=(const InOrder&) = delete;
  ~InOrder() {
    if (lock_) [[unlikely]] {
      align();
      home_.recorder_->take(home_.batches_);
      home_.feed_->add(home_.batches_);
    }
  }

  /// Call it when one of the stores has raised its revision, and another one may do so next.
  void align() {
    if (!lock_) {
      return;
    }
    for (const Store* store : stores_) {
      home_.revision_ = std::max(home_.revision_, store->revision());
    }
    for (Store* store : stores_) {
      store->see_revision(home_.revision_);
    }
  }

 private:
  ShardedStore& home_;
  const std::span<Store* const> stores_;
  std::unique_lock<std::mutex> lock_;
};

/// The shards of one command, while it has their locks.
class ShardedStore::Locked final : public Items {
 public:
  // Clang can't follow a set of locks.
  Locked(ShardedStore& home, const std::bitset<shards_max>& wanted) QUINTET_LOCKS_UNCHECKED
      : home_(home),
        has_(wanted) {
    for (std::size_t number = 0; number < home.shards_.size(); ++number) {
      if (wanted.test(number)) {  // always in the same order, so no deadlock
        waited_[number] = home.lock_or_wait(home.shards_[number]->mutex);
        locks_.emplace_back(home.shards_[number]->mutex, std::adopt_lock);
        stores_.push_back(&home.shards_[number]->store);
      }
    }
  }

  Basis basis(const Stamp& stamp) const {
    Basis all{.used_bytes = home_.used_bytes_, .memory_max = home_.memory_max_};
    for (const Store* store : stores_) {
      const Basis one = store->basis(stamp);
      all.now_ms = std::max(all.now_ms, one.now_ms);
      all.revision = std::max(all.revision, one.revision);
      all.has_turns = all.has_turns || one.has_turns;
      all.has_turn_for_all = all.has_turn_for_all || one.has_turn_for_all;
      all.feature_level = one.feature_level;
    }
    return all;
  }

  Found find(ByteView key) override { return store_of(key).find(key); }

  /// Shard by shard: a place is a shard's number, then that in its store.
  void list(const Scan& scan, commands::Budget& budget, Listing& listing) override {
    const bool is_paged =
        scan.keys_most != 0 && scan.keys_most != Scan::every_key && scan.which != Scan::Which::due;
    Scan part = scan;
    for (std::uint64_t number = is_paged ? scan.from >> scan_place_bits : 0;
         number < stores_.size(); ++number, part.from = 0) {
      const bool has_page = !listing.keys.empty() || (scan.keys_most == Scan::matching_keys &&
                                                      number != scan.from >> scan_place_bits);
      if (is_paged && has_page) {
        listing.next = number << scan_place_bits;
        return;
      }
      stores_[number]->list(part, budget, listing);
      if (listing.next != 0) {
        listing.next |= number << scan_place_bits;
        return;
      }
    }
  }

  bool has_expired(std::uint64_t now_ms) const override {
    return std::ranges::any_of(stores_,
                               [now_ms](Store* each) { return each->has_expired(now_ms); });
  }

  bool has_expired_in(unsigned database, std::uint64_t now_ms) const override {
    return std::ranges::any_of(stores_,
                               [=](Store* each) { return each->has_expired_in(database, now_ms); });
  }

  Totals totals() override {
    Totals sum;
    for (Store* store : stores_) {
      const Totals one = store->totals();
      Totals::each_number([](std::uint64_t& all, std::uint64_t more) { all += more; }, sum, one);
    }
    sum.memory_bytes += home_.own_bytes();
    return sum;
  }

  std::span<Store* const> stores() const { return stores_; }
  bool has_waited_for(std::size_t number) const { return waited_.test(number); }

  void commit(Changes changes, InOrder& order) {
    if (home_.feed_ != nullptr) {
      home_.recorder_->add(changes, *this);
    }
    const std::uint64_t before = used_bytes();
    std::map<Store*, std::vector<Changes::Write>> writes;
    for (Changes::Write& write : changes.writes) {
      writes[&store_of(write.key)].push_back(std::move(write));
    }
    changes.writes.clear();
    for (Store* store : stores_) {
      if (const auto own = writes.find(store); own == writes.end()) {
        store->commit(changes);
      } else {
        changes.writes.swap(own->second);
        store->commit(changes);
        changes.writes.swap(own->second);
      }
    }
    for (auto& [store, own] : writes) {
      changes.writes = std::move(own);
      store->sweep_after(changes);
      order.align();
    }
    home_.used_bytes_ += used_bytes() - before;
  }

 private:
  std::uint64_t used_bytes() const {
    std::uint64_t bytes = 0;
    for (const Store* store : stores_) {
      bytes += store->used_bytes();
    }
    return bytes;
  }

  Store& store_of(ByteView key) const QUINTET_LOCKS_UNCHECKED {
    const std::size_t number = home_.number_of(owner_of(key));
    check(has_.test(number));
    return home_.shards_[number]->store;
  }

  ShardedStore& home_;
  const std::bitset<shards_max> has_;
  std::bitset<shards_max> waited_;
  std::vector<std::unique_lock<std::mutex>> locks_;
  std::vector<Store*> stores_;
};

ShardedStore::ShardedStore(std::size_t shards, std::uint64_t hash_seed) : hash_seed_{hash_seed} {
  check(shards > 0 && shards <= shards_max);
  for (std::size_t number = 0; number < shards; ++number) {
    shards_.push_back(std::make_unique<Shard>(hash_seed));
  }
}

void ShardedStore::set_clock(const Store::Clock& clock) {
  for (const auto& shard : shards_) {
    const MutexLock lock{shard->mutex};
    shard->store.set_clock(clock);
  }
}

/// Call it without a lock.
inline void ShardedStore::follow_demand() {
  if (ChangeFeed* const feed = demand_; feed != nullptr && feed->wants_switch()) [[unlikely]] {
    switch_publishing(*feed);
  }
}

void ShardedStore::apply(const Command& command, Reply& reply) {
  follow_demand();
  if ((command.verb < Verb::batch || command.verb == Verb::ping) && !is_marked(command.key))
      [[likely]] {
    return apply_in(number_of(command.key), command, reply);
  }
  if (const std::optional<ByteView> owner = only_owner_of(command)) {
    return apply_in(number_of(*owner), command, reply);
  }
  if (const char* why = refusal_of(command); why != nullptr) {
    reply = {.status = Status::bad_request, .why = why};
    return;
  }
  const std::vector<std::string> keys = owners_of(command);
  std::bitset<shards_max> wanted;
  for (const std::string& key : keys) {
    wanted.set(number_of(key));
  }
  if (keys.empty() || keys.front().empty() || asks_for_totals(command)) {
    wanted.set();
  } else if (wanted.count() == 1) {
    return apply_in(number_of(keys.front()), command, reply);
  }
  Locked locked{*this, wanted};
  for (std::size_t number = 0; lock_observer_ && number < shards_.size(); ++number) {
    if (wanted.test(number)) {
      report_lock(number, locked.has_waited_for(number));
    }
  }
  InOrder order{*this, locked.stores()};
  Plan plan = execute(command, locked, locked.basis(command.stamp));
  if (!plan.changes.empty()) {
    locked.commit(std::move(plan.changes), order);
  }
  reply = std::move(plan.reply);
}

void ShardedStore::run_alone(const std::function<void(Items&, const Basis&, Changes&)>& work) {
  follow_demand();
  Locked locked{*this, std::bitset<shards_max>{}.set()};
  InOrder order{*this, locked.stores()};
  Changes changes;
  work(locked, locked.basis({}), changes);
  if (!changes.empty()) {
    locked.commit(std::move(changes), order);
  }
}

/// Returns whether another thread held the lock. It finds that out only for an observer.
bool ShardedStore::lock_or_wait(Mutex& mutex) const {
  if (lock_observer_ && mutex.try_lock()) [[unlikely]] {
    return false;
  }
  mutex.lock();
  return true;
}

void ShardedStore::report_lock(std::size_t number, bool has_waited) const {
  lock_observer_({.shard = number,
                  .shards = shards_.size(),
                  .is_ordered = feed_ != nullptr,
                  .has_waited = has_waited});
}

void ShardedStore::apply_in(std::size_t number, const Command& command, Reply& reply) {
  Shard& shard = *shards_[number];
  const bool has_waited = lock_or_wait(shard.mutex);
  const MutexLock lock{shard.mutex, std::adopt_lock};
  if (lock_observer_) [[unlikely]] {
    report_lock(number, has_waited);
  }
  Store* const store = &shard.store;
  const InOrder order{*this, {&store, 1}};
  if (memory_max_ == 0) [[likely]] {
    return shard.store.apply(command, reply);
  }
  const std::uint64_t before = shard.store.used_bytes();
  shard.store.set_memory_max(memory_max_, used_bytes_ - before);
  shard.store.apply(command, reply);
  used_bytes_ += shard.store.used_bytes() - before;
}

void ShardedStore::publish_to(ChangeFeed& feed, Revision revision) {
  first_revision_ = [revision] { return revision; };
  begin_publishing(feed, Locked{*this, std::bitset<shards_max>{}.set()});
}

void ShardedStore::publish_on_demand(ChangeFeed& feed, std::function<std::uint64_t()> monotonic_ms,
                                     std::function<Revision()> first_revision) {
  first_revision_ = std::move(first_revision);
  feed.run_on_demand({std::move(monotonic_ms), [this, &feed] { switch_publishing(feed); }});
  demand_ = &feed;
}

/// Another thread may have been first.
void ShardedStore::switch_publishing(ChangeFeed& feed) {
  const Locked locked{*this, std::bitset<shards_max>{}.set()};
  if (feed_ == nullptr && feed.wants_switch()) {
    begin_publishing(feed, locked);
  } else if (feed_ != nullptr && feed.try_pause()) {
    feed_ = nullptr;
    for (Store* store : locked.stores()) {
      store->see_revision(revision_);  // so each later change is after all positions so far
      store->record_in(nullptr);
    }
  }
}

void ShardedStore::begin_publishing(ChangeFeed& feed, const Locked& locked) {
  const Revision published = revision_;
  feed_ = &feed;
  const InOrder order{*this, locked.stores()};
  const bool has_gap = !recorder_ || revision_ != published;
  if (!recorder_) {
    const Revision first = first_revision_();
    feed.skip(revision_, first);
    revision_ = std::max(revision_, first);
    recorder_ = std::make_shared<ChangeRecorder>(ChangeOrder::of_all_keys, revision_);
  } else if (has_gap) {
    ++revision_;  // each shard has counted alone, so none of their revisions is a position
  }
  feed.resume(has_gap ? revision_ : 0);
  for (Store* store : locked.stores()) {
    store->record_in(recorder_);
  }
}

std::size_t ShardedStore::size() const {
  std::size_t items = 0;
  for (const auto& shard : shards_) {
    const MutexLock lock{shard->mutex};
    items += shard->store.size();
  }
  return items;
}

std::size_t ShardedStore::memory_bytes() const {
  std::size_t bytes = own_bytes();
  for (const auto& shard : shards_) {
    const MutexLock lock{shard->mutex};
    bytes += shard->store.memory_bytes();
  }
  return bytes;
}

std::size_t ShardedStore::own_bytes() const {
  return sizeof(ShardedStore) + shards_.capacity() * sizeof(shards_[0]) +
         shards_.size() * (sizeof(Shard) - sizeof(Store));
}

/// It uses other bits of the hash than the store does. Otherwise the keys of a shard would fill
/// only a part of its table.
std::size_t ShardedStore::number_of(ByteView key) const {
  return hash_of(key, ~hash_seed_) % shards_.size();
}

}  // namespace kv
