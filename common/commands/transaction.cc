#include "common/commands/transaction.h"

#include <algorithm>
#include <utility>

#include "common/commands/glob.h"
#include "common/core/check.h"

namespace kv::commands {
namespace {

/// To look a key up among others; see Budget::spend().
constexpr std::size_t work_of_a_key = 64;

Command get_command(ByteView key) {
  Command command;
  command.key = key;
  return command;
}

}  // namespace

// --- for the request -----------------------------------------------------------------------------

Transaction::Entry& Transaction::entry_of(ByteView key) {
  const auto found = entries_.find(key);
  if (found != entries_.end()) {
    return found->second;
  }
  budget_.hold(sizeof(Entry) + key.size());
  return entries_.emplace(std::string{key}, Entry{}).first->second;
}

std::optional<Item> Transaction::get(ByteView key) {
  if (has_failed()) {
    return std::nullopt;
  }
  Entry& entry = entry_of(key);
  budget_.spend(key.size() + entry.stored.size() + entry.changed.size());
  if (entry.change != Change::none) {
    return entry.change == Change::put ? std::optional{item_of(entry.changed)} : std::nullopt;
  }
  if (!entry.known && !know(key, entry)) {
    return std::nullopt;
  }
  entry.read = true;
  const Item item = item_of(entry.stored);
  return entry.present && !item.is_over(now_ms_) ? std::optional{item} : std::nullopt;
}

/// False if it must be asked for.
bool Transaction::know(ByteView key, Entry& entry) {
  Command command = get_command(key);
  ReplyView reply;
  if (items_.try_now(command, reply)) {
    learn(command, reply);
    return true;
  }
  if (const std::optional<Bytes>* const guess = may_guess_ ? pending_.find(key) : nullptr) {
    entry.known = entry.guessed = guessed_ = true;
    entry.present = guess->has_value();
    entry.stored = guess->value_or(Bytes{});
    return true;
  }
  if (!std::exchange(entry.read, true)) {
    wanted_.push_back(std::move(command));
  }
  return false;
}

void Transaction::put(ByteView key, const Item& item) {
  if (has_failed() || item.is_over(now_ms_)) {
    return erase(key);
  }
  Bytes changed = stored(item);  // first: `item` may be a view into the entry
  Entry& entry = entry_of(key);
  budget_.hold(changed.size(), entry.changed.size());
  budget_.spend(changed.size());
  entry.change = Change::put;
  entry.changed.swap(changed);
}

void Transaction::erase(ByteView key) {
  Entry& entry = entry_of(key);
  entry.change = Change::erase;
}

void Transaction::take_back() {
  for (auto& [key, entry] : entries_) {
    entry.change = Change::none;
  }
}

/// False if the reply comes later.
bool Transaction::fetch(Command command) {
  ReplyView reply;
  if (!items_.try_now(command, reply)) {
    wanted_.push_back(std::move(command));
    return false;
  }
  learn(command, reply);
  return true;
}

std::optional<ScanPage> Transaction::page(const Scan& scan) {
  const Command command = kv::command_of(scan);
  const auto place = pages_.try_emplace(command.value).first;
  if (has_failed() || (place->second.empty() && !fetch(command))) {
    return std::nullopt;
  }
  budget_.spend(place->second.size());
  std::optional<ScanPage> page = page_of(place->second);
  if (page && scan.keys_most > 0) {
    show_changes(page->keys, [&scan](ByteView, ByteView stored) {
      return scan.from == 0 && scan.wants(stored);
    });
  }
  return page;
}

std::vector<ByteView> Transaction::keys(ByteView pattern) {
  auto found = walks_.find(pattern);
  if (found == walks_.end()) {
    budget_.hold(sizeof(Walk) + pattern.size());
    const Scan first{.keys_most = scan_keys_max, .which = Scan::Which::alive, .now_ms = first_ms_};
    found = walks_.emplace(pattern, Walk{.next = first}).first;
  }
  const Walk& walk = found->second;
  while (!walk.is_done) {
    if (has_failed() || !fetch(kv::command_of(walk.next))) {
      return {};
    }
  }
  std::vector<ByteView> keys{walk.keys.begin(), walk.keys.end()};
  show_changes(keys, [&](ByteView key, ByteView) { return matches_glob(pattern, key, budget_); });
  return keys;
}

/// Removes the keys that this run has changed. Then adds those that it has put, if `adds(key,
/// stored value)`.
void Transaction::show_changes(std::vector<ByteView>& keys,
                               const std::function<bool(ByteView, ByteView)>& adds) {
  budget_.spend(work_of_a_key * (keys.size() + entries_.size()));
  std::erase_if(keys, [this](ByteView key) {
    const auto entry = entries_.find(key);
    return entry != entries_.end() && entry->second.change != Change::none;
  });
  for (const auto& [key, entry] : entries_) {
    if (entry.change == Change::put && adds(key, entry.changed)) {
      keys.emplace_back(key);
    }
  }
}

std::uint64_t Transaction::size() {
  std::uint64_t count = page({.keys_most = 0}).value_or(ScanPage{}).items;
  budget_.spend(work_of_a_key * entries_.size());
  for (auto& [key, entry] : entries_) {
    if (entry.change != Change::none && (entry.known || know(key, entry))) {
      count += entry.change == Change::put ? 1 : 0;
      count -= entry.present && count > 0 ? 1 : 0;
    }
  }
  return count;
}

std::optional<Reply> Transaction::failure() const {
  if (failure_ || !budget_.is_refused()) {
    return failure_;
  }
  return Reply{.status = Status::bad_request, .value = {}, .why = budget_.refusal()};
}

// --- for the caller that runs the request --------------------------------------------------------

void Transaction::begin(std::uint64_t now_ms) {
  now_ms_ = now_ms;
  first_ms_ = first_ms_ == 0 ? now_ms : first_ms_;
  budget_.resume();
  draws_ = 0;
  together_ = false;
  guessed_ = false;
  wanted_.clear();
  asked_ = 0;
  for (auto& [key, entry] : entries_) {
    entry.read = false;
    entry.known = entry.known && !std::exchange(entry.guessed, false);
  }
  take_back();
}

bool Transaction::next_read(Command& command) {
  if (asked_ == wanted_.size() || has_failed()) {
    return false;
  }
  command = wanted_[asked_++];
  return true;
}

void Transaction::learn(const Command& command, const ReplyView& reply) {
  if (reply.status != Status::ok && reply.status != Status::not_found) {
    failure_ = Reply{.status = reply.status, .value = {}, .why = std::string{reply.why}};
    return;
  }
  if (command.verb == Verb::scan) {
    return learn_page(command, reply);
  }
  Entry& entry = entry_of(command.key);
  entry.known = true;
  entry.present = reply.status == Status::ok;
  entry.stored = reply.value;
  budget_.read(reply.value.size());
}

void Transaction::learn_page(const Command& command, const ReplyView& reply) {
  if (const auto asked = pages_.find(command.value); asked != pages_.end()) {
    budget_.read(command.value.size() + reply.value.size());
    asked->second = reply.value;
  }
  const std::optional<ScanPage> page = page_of(reply.value);
  check(page.has_value());
  for (auto& [pattern, walk] : walks_) {
    budget_.spend(work_of_a_key);
    if (walk.is_done || command.value != kv::command_of(walk.next).value) {
      continue;
    }
    for (const ByteView key : page->keys) {
      if (matches_glob(pattern, key, budget_) && budget_.read(key.size() + 1)) {
        walk.keys.emplace_back(key);
      }
    }
    walk.next.from = page->next;
    walk.is_done = page->next == 0;
  }
}

bool Transaction::commit(Command& command) const {
  command = Command{};
  command.verb = Verb::batch;
  std::size_t reads = 0;
  for (const auto& [key, entry] : entries_) {
    const bool over = entry.read && entry.present && item_of(entry.stored).is_over(now_ms_);
    const bool is_guarded = entry.read && entry.known;
    if (entry.change == Change::put) {
      command.writes.push_back({.key = key, .value = entry.changed});
    } else if (over || (entry.change == Change::erase && (!is_guarded || entry.present))) {
      command.writes.push_back({.key = key, .value = {}, .erase = true});
    }
    if (is_guarded) {
      ++reads;
      add_guard(key, entry, command);
    }
  }
  if (command.writes.empty()) {
    return together_ && reads > 1;
  }
  if (command.writes.size() == 1 && command.guards.empty() && !command.writes[0].erase) {
    command.verb = Verb::put;
    command.key = std::move(command.writes[0].key);
    command.value = std::move(command.writes[0].value);
    command.writes.clear();
  }
  return true;
}

void Transaction::add_guard(const std::string& key, const Entry& entry, Command& batch) const {
  Guard& guard = batch.guards.emplace_back();
  guard.key = key;
  guard.absent = !entry.present;
  if (entry.present) {
    guard.value = stored(item_of(entry.stored), Head::always);
  }
}

void Transaction::forget() {
  entries_.clear();
  pages_.clear();
  walks_.clear();
  first_ms_ = 0;
  wanted_.clear();
  asked_ = 0;
  budget_.free_bytes();
  failure_.reset();
}

}  // namespace kv::commands
