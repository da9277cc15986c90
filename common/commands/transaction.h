// What one request has read from the store and wants to write. Its writes are committed together,
// or not at all.
//
// A request runs as if it had the store in memory. If it reads a key that is not known yet, the key
// is fetched, and the request runs again from the beginning. Its writes are collected. At the end
// they are committed as one guarded batch: it only takes effect if everything that was read is
// still the same. If not, everything is forgotten, and the request runs again. So INCR, MULTI and
// scripts need no lock, and the replicated store knows none of them.
//
//   for (;;) {
//     transaction.begin(now);  run(transaction);
//     if (transaction.next_read(command)) { … learn(reply); continue; }
//     if (transaction.commit(command)) { … on a conflict: forget(); continue; }
//     break;
//   }
//
// Expired items count as absent. If a request has read one, its batch erases it, so that no other
// client sees it later. Used from one thread.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/commands/budget.h"
#include "common/commands/pending_items.h"
#include "common/core/bytes.h"
#include "common/kv/item.h"
#include "common/kv/scan.h"
#include "common/kv/service.h"

namespace kv::commands {

class Transaction {
 public:
  /// If `items` answers a read at once, the value is known. Otherwise, if a commit of the key is
  /// under way, its value is assumed (pending_items.h).
  Transaction(Service& items, const PendingItems& pending, Budget budget)
      : items_(items), pending_(pending), budget_(std::move(budget)) {}
  Transaction(const Transaction&) = delete;
  Transaction& operator=(const Transaction&) = delete;

  // --- for the request ---

  /// UTC in milliseconds.
  std::uint64_t now_ms() const { return now_ms_; }
  /// now_ms() of the first run, until everything is forgotten. Use it to ask for pages.
  std::uint64_t first_ms() const { return first_ms_; }
  /// Nothing if it is absent, over, or not known yet. Its value stays valid until the key changes.
  std::optional<Item> get(ByteView key);
  /// If the item has already expired, this erases the key.
  void put(ByteView key, const Item& item);
  void erase(ByteView key);
  /// Drops what this run has put and erased so far.
  void take_back();

  // These three show the changes of this run too. The commit does not notice keys that other
  // clients add or erase meanwhile.

  /// Like get(): no page while it is not known.
  std::optional<ScanPage> page(const Scan& scan);
  /// The keys that match (glob.h) and have not expired; none while they are not known.
  std::vector<ByteView> keys(ByteView pattern);
  /// How many keys there are, with the expired ones that are not erased yet.
  std::uint64_t size();

  Budget& budget() { return budget_; }
  /// Counts the random numbers of this run, from 1.
  std::uint64_t count_draw() { return ++draws_; }
  /// All reads must be true at one moment, even if nothing is written.
  void read_together() { together_ = true; }
  /// This run has read something that is not known, so its result does not count.
  bool misses() const { return !wanted_.empty(); }
  /// The reason why the request can't be executed. The client gets it as the answer.
  std::optional<Reply> failure() const;
  bool has_failed() const { return failure_ || budget_.is_refused(); }

  // --- for the caller that runs the request ---

  /// The request runs (again).
  void begin(std::uint64_t now_ms);
  /// The next read that is needed before another run, each once. False: there are no more.
  bool next_read(Command& command);
  /// The answers, in any order: `command` is what was asked for.
  void learn(const Command& command, const ReplyView& reply);
  /// What must be committed before the request may be answered. False: nothing.
  bool commit(Command& command) const;
  /// Whether this run has read an assumed value. Then only a commit can confirm its answer.
  bool guessed() const { return guessed_; }
  /// From now on no value is assumed.
  void guess_no_more() { may_guess_ = false; }
  /// Forgets everything that was read, as before the first run.
  void forget();

 private:
  enum class Change : std::uint8_t { none, put, erase };
  struct Entry {
    bool known = false;
    bool present = false;
    bool read = false;     // in this run
    bool guessed = false;  // for this run alone
    Change change = Change::none;
    Bytes stored;   // as it was read
    Bytes changed;  // as it will be stored
  };

  /// A scan of the whole store for one pattern.
  struct Walk {
    Scan next;
    bool is_done = false;
    std::vector<std::string> keys;
  };

  Entry& entry_of(ByteView key);
  bool know(ByteView key, Entry& entry);
  void add_guard(const std::string& key, const Entry& entry, Command& batch) const;
  bool fetch(Command command);
  void learn_page(const Command& command, const ReplyView& reply);
  void show_changes(std::vector<ByteView>& keys,
                    const std::function<bool(ByteView, ByteView)>& adds);

  Service& items_;
  const PendingItems& pending_;
  Budget budget_;
  std::uint64_t draws_ = 0;
  std::uint64_t now_ms_ = 0;
  std::uint64_t first_ms_ = 0;
  bool together_ = false;
  bool guessed_ = false;
  bool may_guess_ = true;
  std::map<std::string, Entry, std::less<>> entries_;
  std::map<std::string, Bytes, std::less<>> pages_;  // by the scan's command
  std::map<std::string, Walk, std::less<>> walks_;   // by the pattern
  std::vector<Command> wanted_;
  std::size_t asked_ = 0;  // of wanted_
  std::optional<Reply> failure_;
};

}  // namespace kv::commands
