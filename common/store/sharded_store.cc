#include "common/store/sharded_store.h"

#include <algorithm>
#include <array>
#include <bit>
#include <bitset>
#include <span>

#include <boost/container/static_vector.hpp>

#include "common/core/check.h"
#include "common/core/hash.h"
#include "common/core/varint.h"
#include "common/kv/items/page_bytes.h"
#include "common/kv/plain_request.h"
#include "common/kv/program.h"
#include "common/store/commands/call.h"
#include "common/store/commands/execute.h"
#include "common/store/commands/request.h"

namespace kv {
namespace {

/// After so many bytes, the front door looks whether its client reads them.
constexpr std::size_t answer_bytes_enough = 64 * 1024;
/// A smaller store is in the processor's caches anyway.
constexpr std::size_t prefetched_bytes_min = 512 * 1024;

/// One call of try_requests() executes at most so many.
constexpr std::size_t at_once_max = 16;

template <typename T>
using Few = boost::container::static_vector<T, std::max(at_once_max, plain_requests_max)>;

bool asks_for_totals(const Command& command) {
  const auto is_totals = [](const Question& each) { return each.kind == Question::Kind::totals; };
  return command.verb == Verb::view &&
         std::ranges::any_of(program_of(command.value).value_or(Program{}).questions, is_totals);
}

/// The key, if these are the words of one of Redis's commands about one key.
[[gnu::flatten]] std::optional<ByteView> only_key_of(ByteView rest) {
  const std::uint64_t words = read_varint(rest).value_or(0);
  ByteView name;
  ByteView key;
  if (words < 2 || !take_string(rest, name) || !take_string(rest, key)) {
    return std::nullopt;
  }
  ByteView skipped;
  for (std::uint64_t word = 2; word < words && take_string(rest, skipped); ++word) {
  }
  const commands::CommandInfo* const info = commands::builtin_commands().find(name);
  if (info == nullptr || !rest.empty() || key.size() > key_bytes_max) {
    return std::nullopt;
  }
  const auto [first, last, step] = commands::key_positions(info->keys);
  return first == 1 && (last == 1 || words == 2) ? std::optional{key} : std::nullopt;
}

/// The arguments, each with its length, if the request is one of Redis's commands in database 0
/// whose arguments are all keys, such as MGET.
std::optional<ByteView> keys_of_all_arguments(const Request& request) {
  ByteView rest = request.commands;
  ByteView name;
  const std::uint64_t words = read_varint(rest).value_or(0);
  if (request.dialect == Dialect::memcache || request.is_multi || request.database != 0 ||
      words < 2 || !take_string(rest, name)) {
    return std::nullopt;
  }
  ByteView after = rest;
  ByteView key;
  for (std::uint64_t word = 1; word < words; ++word) {
    if (!take_string(after, key) || key.empty() || key.size() > key_bytes_max || is_marked(key)) {
      return std::nullopt;  // its stored key is another one
    }
  }
  const commands::CommandInfo* const info = commands::builtin_commands().find(name);
  const bool has_only_keys = info != nullptr && info->keys == commands::Keys::all && after.empty();
  return has_only_keys ? std::optional{rest} : std::nullopt;
}

/// False unless the command is a program of one request.
bool read_single_request(const Command& command, Request& request) {
  ByteView rest = first_attempt_requests(command);
  return read_request(read_string(rest).value_or(""), request) && rest.empty();
}

}  // namespace

/// All shards hash a key alike, so one hash chooses both the shard and the entry.
[[gnu::always_inline]] inline HashedKey ShardedStore::hashed(ByteView key) const {
  return {key, hash_of(key, hash_seed_)};
}

/// The product depends on all bits of the hash. If the shard depended on only a few, its keys would
/// agree in those, and fill only a part of its table.
[[gnu::always_inline]] inline std::size_t ShardedStore::number_of(const HashedKey& key) const {
  constexpr std::uint64_t golden_ratio = 0x9e3779b97f4a7c15;
  return static_cast<std::size_t>((key.hash * golden_ratio >> 32) * shards_.size() >> 32);
}

[[gnu::flatten]] std::size_t ShardedStore::number_of(ByteView key) const {
  return number_of(hashed(key));
}

class ShardedStore::ShardSet {
 public:
  void add(std::size_t number) { words_[number / 64] |= std::uint64_t{1} << number % 64; }
  bool has(std::size_t number) const { return (words_[number / 64] >> number % 64 & 1) != 0; }
  std::size_t size() const {
    std::size_t count = 0;
    for (const std::uint64_t word : words_) {
      count += word == 0 ? 0 : static_cast<std::size_t>(std::popcount(word));
    }
    return count;
  }
  /// Calls `visit` with the number of each shard, the lowest first.
  void visit(const auto& visit) const {
    for (std::size_t i = 0; i < words_.size(); ++i) {
      for (std::uint64_t rest = words_[i]; rest != 0; rest &= rest - 1) {
        visit(64 * i + static_cast<std::size_t>(std::countr_zero(rest)));
      }
    }
  }

 private:
  std::array<std::uint64_t, shards_max / 64> words_{};
};

/// While it lives, the stores continue the revisions of all shards, if there is a feed.
class ShardedStore::InOrder {
 public:
  InOrder(ShardedStore& sharded, std::span<Store* const> stores)
      : sharded_(sharded), stores_(stores) {
    if (sharded.feed_ != nullptr) [[unlikely]] {
      lock_ = std::unique_lock<std::mutex>{sharded.order_};
      align();
    }
  }
  InOrder(const InOrder&) = delete;
  InOrder& operator=(const InOrder&) = delete;
  ~InOrder() {
    if (lock_) [[unlikely]] {
      align();
      sharded_.recorder_->take(sharded_.batches_);
      sharded_.feed_->add(sharded_.batches_);
    }
  }

  /// Call it when one of the stores has raised its revision, and another one may do so next.
  void align() {
    if (!lock_) {
      return;
    }
    for (const Store* store : stores_) {
      sharded_.revision_ = std::max(sharded_.revision_, store->revision());
    }
    for (Store* store : stores_) {
      store->raise_revision_to(sharded_.revision_);
    }
  }

 private:
  ShardedStore& sharded_;
  const std::span<Store* const> stores_;
  std::unique_lock<std::mutex> lock_;
};

/// The shards of one command, while it has their locks. Clang can't follow a set of locks.
class ShardedStore::Locked final : public Items {
 public:
  explicit Locked(ShardedStore& sharded) : sharded_(sharded) {}
  Locked(ShardedStore& sharded, const ShardSet& wanted) : sharded_(sharded) { lock(wanted); }

  /// It must hold no lock yet.
  void lock(const ShardSet& wanted) QUINTET_LOCKS_UNCHECKED {
    has_ = wanted;
    wanted.visit([this](std::size_t number) QUINTET_LOCKS_UNCHECKED {
      Shard& shard = *sharded_.shards_[number];  // always in the same order, so no deadlock
      const bool has_waited = sharded_.lock_or_wait(shard.mutex);
      locks_.emplace_back(shard.mutex, std::adopt_lock);
      stores_.push_back(&shard.store);
      waited_[number] = has_waited;
    });
  }
  void unlock() {
    locks_.clear();
    stores_.clear();
    named_.clear();
    found_named_ = 0;
  }
  /// Returns the shards of the request's keys; nothing if it is about all keys, or names none. The
  /// request must live until unlock(), because find() reuses the hashes of its first keys. `words`
  /// is a buffer of the caller.
  [[gnu::flatten]] std::optional<ShardSet> shards_of(const Request& request,
                                                     std::vector<ByteView>& words) {
    ShardSet wanted;
    bool needs_all = false;
    const auto add = [&](ByteView key) {
      const HashedKey own = sharded_.hashed(key);
      wanted.add(sharded_.number_of(own));
      needs_all = needs_all || key.empty();
      const bool is_in_request = request.dialect != Dialect::memcache && !is_marked(key);
      if (is_in_request && named_.size() < named_.capacity()) {
        named_.push_back(own);
      }
    };
    if (std::optional<ByteView> keys = keys_of_all_arguments(request)) {  // only saves time
      for (ByteView key; take_string(*keys, key);) {
        add(key);
      }
    } else {
      commands::visit_keys(request, words, std::cref(add));
    }
    return needs_all || wanted.size() == 0 ? std::nullopt : std::optional{wanted};
  }
  /// Passes each lock to the store's observer, if it has one.
  void report_locks() const {
    if (sharded_.lock_observer_) [[unlikely]] {
      has_.visit(
          [this](std::size_t number) { sharded_.report_lock(number, waited_.test(number)); });
    }
  }

  Basis basis(const Stamp& stamp) const {
    return basis_at(stores_.front()->basis(stamp).time(), stamp);
  }
  /// The same without a look at the clock.
  Basis basis_at(StoreTime time, const Stamp& stamp) const {
    Basis all{.now_ms = time.now_ms(),
              .used_bytes = sharded_.used_bytes_,
              .memory_max = sharded_.memory_max_,
              .ahead_ms = time.ahead_ms()};
    for (const Store* store : stores_) {
      const Basis one = store->basis_at(all.now_ms, stamp);
      all.now_ms = std::max(all.now_ms, one.now_ms);
      all.revision = std::max(all.revision, one.revision);
      all.has_reservations = all.has_reservations || one.has_reservations;
      all.is_all_reserved = all.is_all_reserved || one.is_all_reserved;
      all.feature_level = one.feature_level;
    }
    return all;
  }

  [[gnu::flatten]] Found find(ByteView key) override {
    if (is_marked(key)) {  // it may belong to another key
      return store_of(key).find(key);
    }
    const bool is_next = found_named_ < named_.size() &&
                         named_[found_named_].key.data() == key.data() &&
                         named_[found_named_].key.size() == key.size();
    const HashedKey own{key, is_next ? named_[found_named_++].hash : sharded_.hashed(key).hash};
    return store_at(sharded_.number_of(own)).find_hashed(own);
  }

  void prefetch(std::span<const ByteView> keys) override {
    if (!sharded_.is_worth_prefetching(*stores_.front())) {
      return;
    }
    boost::container::static_vector<const EntryTable*, prefetched_keys_max> tables;
    boost::container::static_vector<HashedKey, prefetched_keys_max> hashed;
    for (const ByteView key : keys) {
      if (!key.empty() && !is_marked(key) && key.size() <= key_bytes_max) {  // its own stored key
        hashed.push_back(sharded_.hashed(key));
        tables.push_back(&store_at(sharded_.number_of(hashed.back())).table());
      }
    }
    EntryTable::expect_in({tables.data(), tables.size()}, {hashed.data(), hashed.size()});
  }

  void list(const Scan& scan, commands::Budget& budget, Listing& listing) override {
    if (scan.keys_max != 0 && scan.keys_max != Scan::every_key && scan.which != Scan::Which::due) {
      return list_page(scan, budget, listing);
    }
    for (Store* store : stores_) {
      store->list(scan, budget, listing);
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
    sum.memory_bytes += sharded_.own_bytes();
    return sum;
  }

  std::span<Store* const> stores() const { return {stores_.data(), stores_.size()}; }

  void commit(Changes changes, InOrder& order) {
    if (sharded_.feed_ != nullptr) {
      sharded_.recorder_->add(changes, *this);
    }
    std::vector<Changes::Write> writes = std::exchange(changes.writes, {});
    std::vector<std::pair<Store*, std::size_t>> placed;  // the store and the index of each write
    placed.reserve(writes.size());
    for (std::size_t i = 0; i < writes.size(); ++i) {
      placed.emplace_back(&store_of(writes[i].key), i);
    }
    std::ranges::sort(placed);
    // Only the shards with writes need the changes, unless those are about all keys.
    const bool is_wide = changes.flushed != 0 || changes.erases_expired || changes.settles_time;
    Stores changed = is_wide || writes.empty() ? stores_ : Stores{};
    for (const auto& [store, index] : placed) {
      if (!is_wide && (changed.empty() || changed.back() != store)) {
        changed.push_back(store);
      }
    }
    const auto writes_of = [&placed](Store* store) {
      const auto by_store = &std::pair<Store*, std::size_t>::first;
      return std::span{std::ranges::lower_bound(placed, store, {}, by_store),
                       std::ranges::upper_bound(placed, store, {}, by_store)};
    };
    const std::uint64_t before = used_bytes_of(changed);
    for (Store* store : changed) {
      for (const auto& [same_store, index] : writes_of(store)) {
        changes.writes.push_back(std::move(writes[index]));
      }
      store->commit(changes);
      changes.writes.clear();
    }
    order.align();
    for (Store* store : changed) {
      if (store->has_expired(changes.now_ms)) {  // a sweep needs only the number of the writes
        changes.writes.resize(writes_of(store).size());
        store->sweep_after(changes);
        order.align();
      }
    }
    sharded_.used_bytes_ += used_bytes_of(changed) - before;
  }

 private:
  using Stores = boost::container::static_vector<Store*, shards_max>;

  /// Goes from shard to shard until the page is full. A position is a shard's number, then the
  /// position in its store.
  void list_page(Scan scan, commands::Budget& budget, Listing& listing) {
    // Such a scan has no count for the next shard. So all keys of a further shard must fit.
    const bool is_matching = scan.keys_max == Scan::matching_keys;
    const std::uint64_t first = scan.from >> scan_position_bits;
    const std::uint64_t keys_max = std::min<std::uint64_t>(scan.keys_max, scan_keys_max);
    for (std::uint64_t number = first; number < stores_.size(); ++number, scan.from = 0) {
      Store& store = *stores_[number];
      const std::uint64_t keys_left = keys_max - std::min(keys_max, listing.page_size.keys);
      if (store.entries() == 0) {
        continue;
      }
      if (number != first &&
          (keys_left < (is_matching ? store.entries() : 1) ||
           listing.keys.size() >= scan_page_bytes_max || listing.page_size.has_enough_values())) {
        listing.next = number << scan_position_bits;
        return;
      }
      scan.keys_max = is_matching ? scan.keys_max : keys_left;
      store.list(scan, budget, listing);
      if (listing.next != 0) {
        listing.next |= number << scan_position_bits;
        return;
      }
    }
  }

  static std::uint64_t used_bytes_of(const Stores& stores) {
    std::uint64_t bytes = 0;
    for (const Store* store : stores) {
      bytes += store->used_bytes();
    }
    return bytes;
  }

  Store& store_of(ByteView key) const { return store_at(sharded_.number_of(owner_of(key))); }
  Store& store_at(std::size_t number) const QUINTET_LOCKS_UNCHECKED {
    check(has_.has(number));
    return sharded_.shards_[number]->store;
  }

  ShardedStore& sharded_;
  ShardSet has_;
  std::bitset<shards_max> waited_;
  boost::container::static_vector<std::unique_lock<std::mutex>, shards_max> locks_;
  Stores stores_;
  boost::container::static_vector<HashedKey, prefetched_keys_max> named_;  // see shards_of()
  std::size_t found_named_ = 0;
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

/// Calls `work` with a locked shard's store, which meanwhile knows the size of the other shards.
template <typename Work>
[[gnu::always_inline]] inline void ShardedStore::count_bytes_of(const Work& work, Store& store) {
  const std::uint64_t limit = memory_max_;
  if (limit == 0) {
    return work(store);
  }
  const std::uint64_t before = store.used_bytes();
  store.set_memory_max(limit, used_bytes_ - before);
  work(store);
  if (store.used_bytes() != before) {
    used_bytes_ += store.used_bytes() - before;
  }
}

template <typename Work>
void ShardedStore::apply_in(std::size_t number, const Work& work, bool may_write) {
  Shard& shard = *shards_[number];
  const bool has_waited = lock_or_wait(shard.mutex);
  const MutexLock lock{shard.mutex, std::adopt_lock};
  if (lock_observer_) [[unlikely]] {
    report_lock(number, has_waited);
  }
  if (feed_ == nullptr) [[likely]] {
    return may_write ? count_bytes_of(work, shard.store) : work(shard.store);
  }
  Store* const store = &shard.store;
  const InOrder order{*this, {&store, 1}};
  count_bytes_of(work, shard.store);
}

void ShardedStore::apply(const Command& command, Reply& reply) {
  follow_demand();
  const auto work = [&](Store& store) { store.apply(command, reply); };
  if ((has_one_key(command.verb) || command.verb == Verb::ping) && !is_marked(command.key))
      [[likely]] {
    return apply_in(number_of(command.key), work);
  }
  Request request;
  const bool is_one_request = read_single_request(command, request);
  if (const std::optional<Target> target = is_one_request ? target_of(request) : std::nullopt) {
    return apply_in(target->shard, work);
  }
  if (const char* why = refusal_of(command); why != nullptr) {
    reply = {.status = Status::bad_request, .why = why};
    return;
  }
  Locked locked{*this};
  std::vector<ByteView> words;
  const std::optional<ShardSet> named =
      is_one_request ? locked.shards_of(request, words) : std::nullopt;
  const ShardSet wanted = named ? *named : shards_of(command);
  if (wanted.size() == 1) {
    return wanted.visit([&](std::size_t number) { apply_in(number, work); });
  }
  locked.lock(wanted);
  locked.report_locks();
  InOrder order{*this, locked.stores()};
  Plan plan = execute(command, locked, locked.basis(command.stamp));
  if (!plan.changes.empty()) {
    locked.commit(std::move(plan.changes), order);
  }
  reply = std::move(plan.reply);
}

ShardedStore::ShardSet ShardedStore::all_shards() const {
  ShardSet all;
  for (std::size_t number = 0; number < shards_.size(); ++number) {
    all.add(number);
  }
  return all;
}

/// The shards whose locks the command needs.
ShardedStore::ShardSet ShardedStore::shards_of(const Command& command) const {
  const std::vector<std::string> keys = owners_of(command);
  if (keys.empty() || keys.front().empty() || asks_for_totals(command)) {
    return all_shards();
  }
  ShardSet wanted;
  for (const std::string& key : keys) {
    wanted.add(number_of(key));
  }
  return wanted;
}

void ShardedStore::with_store_of(ByteView key, const std::function<void(Store&)>& work) {
  follow_demand();
  apply_in(number_of(key), work);
}

std::size_t ShardedStore::try_plain(std::span<const PlainRequest> requests, PlainAnswers& answers) {
  follow_demand();
  Few<Target> targets;
  for (const PlainRequest& request : requests) {
    const HashedKey key = hashed(request.key);
    targets.push_back({number_of(key), key});
  }
  prefetch({targets.data(), targets.size()});
  std::size_t done = 0;
  for (const Target& target : targets) {
    const PlainRequest& request = requests[done];
    bool is_done = false;
    const auto work = [&](Store& store) {
      is_done = store.try_plain(request, target.key.hash, answers);
    };
    apply_in(target.shard, work, !request.gets);
    if (!is_done) {
      break;
    }
    ++done;
  }
  return done;
}

std::size_t ShardedStore::try_requests(ByteView requests, Bytes& answers) {
  follow_demand();
  const ByteView all_requests = requests;
  Few<Request> parsed;
  Few<Target> targets;
  for (ByteView bytes; parsed.size() < at_once_max && take_string(requests, bytes);) {
    const bool is_valid =
        bytes.size() < program_bytes_max && read_request(bytes, parsed.emplace_back());
    const std::optional<Target> target = is_valid ? target_of(parsed.back()) : std::nullopt;
    if (!target) {
      break;
    }
    targets.push_back(*target);
  }
  if (targets.empty()) {
    return try_requests_on_several_keys(all_requests, answers);
  }
  if (targets.size() > 1 && targets[0].key.hash == targets[1].key.hash) {
    prefetch_pages(targets[0].shard, all_requests);
  } else {
    prefetch({targets.data(), targets.size()});
  }
  const std::size_t bytes_enough = answers.size() + answer_bytes_enough;
  std::size_t done = 0;
  for (bool goes_on = true; goes_on && done < targets.size() && answers.size() < bytes_enough;) {
    apply_in(targets[done].shard,
             [&](Store& store) { goes_on = store.try_request(parsed[done], answers); });
    done += goes_on ? 1 : 0;
  }
  return done;
}

/// As try_requests(), if the first request is no single command about one key. Each request holds
/// only the locks that it needs. They share one Executor, so that its memory is allocated once.
std::size_t ShardedStore::try_requests_on_several_keys(ByteView requests, Bytes& answers) {
  const std::size_t bytes_enough = answers.size() + answer_bytes_enough;
  Locked locked{*this};
  Executor executor{locked};
  Request request;
  std::vector<ByteView> words;
  StoreTime time = 0;  // the requests have all arrived, so one look at the clock will do
  std::size_t done = 0;
  for (ByteView bytes;
       done < at_once_max && answers.size() < bytes_enough && take_string(requests, bytes) &&
       bytes.size() < program_bytes_max && read_request(bytes, request);
       ++done, locked.unlock()) {
    const std::optional<ShardSet> wanted = locked.shards_of(request, words);
    if (done > 0 && wanted && wanted->size() == 1) {  // one shard's own routes are faster
      break;
    }
    locked.lock(wanted ? *wanted : all_shards());
    InOrder order{*this, locked.stores()};
    Basis basis = done == 0 ? locked.basis({}) : locked.basis_at(time, {});
    time = basis.time();
    if (basis.now_ms <= Stamp::time_unknown || basis.has_reservations) {
      break;
    }
    basis.memory_max = basis.is_full() ? basis.memory_max : 0;  // as in Store::try_request()
    locked.report_locks();
    executor.want_notices(feed_ != nullptr);
    if (Changes changes = executor.execute_request(request, basis, {}, answers); !changes.empty()) {
      locked.commit(std::move(changes), order);
    }
  }
  return done;
}

/// Nothing unless the request is a single command about one key.
std::optional<ShardedStore::Target> ShardedStore::target_of(const Request& request) const {
  if (request.dialect == Dialect::memcache) {
    std::vector<ByteView> words;
    std::vector<std::string> keys;
    commands::add_keys(request, words, keys);
    const bool has_one = keys.size() == 1 && !keys[0].empty();
    return has_one ? std::optional{Target{.shard = number_of(keys[0])}} : std::nullopt;
  }
  const auto name = request.is_multi ? std::nullopt : only_key_of(request.commands);
  if (!name) {
    return std::nullopt;
  }
  Bytes buffer;
  const HashedKey key = hashed(item_key(request.database, *name, buffer));
  return Target{number_of(key), {buffer.empty() ? key.key : ByteView{}, key.hash}};
}

/// Lets the cache misses of several keys overlap, and leaves out shards that are busy. Clang can't
/// follow a set of locks.
void ShardedStore::prefetch(std::span<const Target> targets) QUINTET_LOCKS_UNCHECKED {
  if (targets.size() < 2) {
    return;
  }
  std::bitset<shards_max> held;
  Few<std::unique_lock<std::mutex>> locks;
  Few<const EntryTable*> tables;
  Few<HashedKey> keys;
  for (const Target& target : targets) {
    Shard& shard = *shards_[target.shard];
    if (target.key.key.empty() ||
        !(held[target.shard] || locks.emplace_back(shard.mutex, std::try_to_lock))) {
      continue;
    }
    held[target.shard] = true;
    if (!is_worth_prefetching(shard.store)) {
      return;
    }
    tables.push_back(&shard.store.table());
    keys.push_back(target.key);
  }
  EntryTable::expect_in({tables.data(), tables.size()}, {keys.data(), keys.size()});
}

/// Does nothing if the shard is busy.
void ShardedStore::prefetch_pages(std::size_t number, ByteView requests) QUINTET_LOCKS_UNCHECKED {
  Shard& shard = *shards_[number];
  if (const std::unique_lock<std::mutex> lock{shard.mutex, std::try_to_lock}) {
    shard.store.prefetch_pages(requests);
  }
}

/// Judges the size of the whole store by one of its shards.
bool ShardedStore::is_worth_prefetching(const Store& shard) const {
  return shard.table().subtable_bytes() * shards_.size() >= prefetched_bytes_min;
}

void ShardedStore::run_alone(const std::function<void(Items&, const Basis&, Changes&)>& work) {
  follow_demand();
  Locked locked{*this, all_shards()};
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

void ShardedStore::begin_at(const LocalEpoch& epoch, ChangeFeed& feed) {
  const Locked locked{*this, all_shards()};
  for (Store* store : locked.stores()) {
    store->begin_at(epoch);
  }
  revision_ = epoch.revision;
  feed.skip(oldest_revision, epoch.revision);
}

void ShardedStore::publish_on_demand(ChangeFeed& feed,
                                     std::function<std::uint64_t()> monotonic_ms) {
  feed.run_on_demand({std::move(monotonic_ms), [this, &feed] { switch_publishing(feed); }});
  demand_ = &feed;
}

/// Another thread may have been first.
void ShardedStore::switch_publishing(ChangeFeed& feed) {
  const Locked locked{*this, all_shards()};
  if (feed_ == nullptr && feed.wants_switch()) {
    begin_publishing(feed, locked);
  } else if (feed_ != nullptr && feed.try_pause()) {
    feed_ = nullptr;
    for (Store* store : locked.stores()) {
      store->raise_revision_to(revision_);  // so each later change is after all positions so far
      store->record_in(nullptr);
    }
  }
}

void ShardedStore::begin_publishing(ChangeFeed& feed, const Locked& locked) {
  const Revision published = revision_;
  feed_ = &feed;
  const InOrder order{*this, locked.stores()};
  const bool has_gap = revision_ != published;
  if (has_gap) {
    ++revision_;  // each shard has counted alone, so none of their revisions is a position
  }
  feed.resume(has_gap || !recorder_ ? revision_ : 0);
  if (!recorder_) {
    recorder_ = std::make_shared<ChangeRecorder>(ChangeOrder::of_all_keys, revision_);
  }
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

}  // namespace kv
