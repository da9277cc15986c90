// What the execution of a command reads, and what it wants changed (execute.h). Keys and values are
// in their stored form: stored_key.h, item.h.
#pragma once

#include <array>
#include <cstdint>
#include <numeric>
#include <optional>
#include <span>
#include <vector>

#include "common/core/bytes.h"
#include "common/kv/command.h"
#include "common/kv/items/budget.h"
#include "common/kv/items/epoch.h"
#include "common/kv/items/store_time.h"
#include "common/kv/items/stored_key.h"
#include "common/kv/scan.h"

namespace kv {

struct Found {
  std::optional<ByteView> stored;  // it may have expired
  Revision revision = oldest_revision;

  /// What a guard remembers. It is never 0.
  std::uint64_t version() const { return 2 * revision + (stored ? 1 : 0); }
  /// Whether the key is as it was then. An absent key's revision can be lower at another replica of
  /// phase 3, which has not applied the erasures of some other keys yet.
  bool is_unchanged_since(std::uint64_t then) const {
    return stored ? version() == then : then % 2 == 0 && version() <= then;
  }
};

/// The result of a Scan.
struct Listing {
  std::uint64_t next = 0;   // see ScanPage
  std::uint64_t items = 0;  // of the database; only if the scan asks for no keys
  Bytes keys;               // each with its length
  PageSize page_size{};     // only for a store that fills one page
};

struct Totals {
  std::array<std::uint64_t, databases> keys{};
  std::array<std::uint64_t, databases> expiring{};
  std::uint64_t scripts = 0;
  std::uint64_t reservations = 0;
  /// Keys, values and a fixed amount for each entry, without scripts. Replicas with the same
  /// entries agree on it.
  std::uint64_t used_bytes = 0;
  std::uint64_t script_bytes = 0;  // the same for the texts and lists of scripts
  std::uint64_t memory_bytes = 0;  // see Store::memory_bytes()

  std::uint64_t items() const {
    return std::accumulate(keys.begin(), keys.end(), std::uint64_t{0});
  }
  /// Calls `visit` with the same number of each of `all`, for one number after another.
  static void each_number(auto visit, auto&... all) {
    for (unsigned database = 0; database < databases; ++database) {
      visit(all.keys[database]...);
      visit(all.expiring[database]...);
    }
    visit(all.scripts...);
    visit(all.reservations...);
    visit(all.used_bytes...);
    visit(all.memory_bytes...);
    visit(all.script_bytes...);
  }
};

/// A store, several of them, or what a front door has fetched from one. Views stay valid until the
/// store changes.
class Items {
 public:
  Items() = default;
  Items(const Items&) = delete;
  Items& operator=(const Items&) = delete;
  virtual ~Items() = default;

  virtual Found find(ByteView key) = 0;
  /// Adds to `listing`.
  virtual void list(const Scan& scan, commands::Budget& budget, Listing& listing) = 0;
  virtual bool has_expired(std::uint64_t now_ms) const = 0;
  virtual bool has_expired_in(unsigned /*database*/, std::uint64_t now_ms) const {
    return has_expired(now_ms);
  }
  virtual Totals totals() = 0;
  /// These keys will be found next. A store in memory loads their entries into the CPU caches in
  /// parallel. The caller passes at most prefetched_keys_max.
  virtual void prefetch(std::span<const ByteView> /*keys*/) {}
  static constexpr std::size_t prefetched_keys_max = 256;

  // Only for items that are fetched from elsewhere.

  /// The key will probably be needed.
  virtual void foresee(ByteView /*key*/) {}
  /// Something was asked for that is not here yet. So the answers were made up.
  virtual bool misses() const { return false; }
};

/// The moment of an execution.
struct Basis {
  std::uint64_t now_ms = 0;             // or Stamp::time_unknown
  Revision revision = oldest_revision;  // the highest so far
  std::uint64_t used_bytes = 0;
  std::uint64_t memory_max = 0;
  bool has_reservations = false;
  bool is_all_reserved = false;  // see program.h
  FeatureLevel feature_level = first_feature_level;
  SkippedRevisions skipped{};
  std::uint64_t script_bytes_max = 0;  // only a front door sets it: see script.h. 0: no limit
  std::uint64_t ahead_ms = 0;

  StoreTime time() const { return {now_ms, ahead_ms}; }
  bool is_full() const { return memory_max != 0 && used_bytes >= memory_max; }
};

/// They take effect in the order of these fields.
struct Changes {
  struct Write {
    Bytes key;
    std::optional<Bytes> stored;  // nothing: it is erased
    Revision revision = oldest_revision;
  };

  std::uint64_t now_ms = 0;
  Revision revision = oldest_revision;  // the highest of them all
  bool erases_expired = false;          // everything that has expired at now_ms
  std::uint32_t flushed = 0;            // see all_databases
  std::vector<Write> writes;            // sorted by key
  /// What watchers need besides `writes` (kv/change.h): values that a later request has
  /// replaced, flushes, messages and notices. After a notice without a name, each write of its
  /// revision is a `set` or a `del`. The same holds if there are no events.
  Bytes events{};
  /// The reply leaves out expired items. So the store must take `now_ms` as its time, even if
  /// nothing else changes.
  bool settles_time = false;

  bool empty() const {
    return writes.empty() && flushed == 0 && !erases_expired && events.empty() && !settles_time;
  }
};

}  // namespace kv
