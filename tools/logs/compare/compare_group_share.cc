// A log file can hold lines of several runs. These methods of Group select the files and operations
// that belong to the Group's run, as listed in its RunShare. They also handle writes that the
// clients' files don't show, and servers that logged only a sample of their requests.
#include <algorithm>
#include <utility>

#include "common/core/hash.h"
#include "common/wire/log_events.h"
#include "tools/logs/compare/compare_group.h"

namespace kv::logs {
namespace {

/// The replicas of a cluster that is being stopped all end within this time.
constexpr Micros shutdown_max_us = 2'000'000;
/// A request reaches its server within this time.
constexpr Micros request_way_max_us = 1'000'000;

}  // namespace

Result<> Group::read_files() {
  for (const std::string& file : files().readable) {
    if (Result<> done = read(file); !done) {
      return done;
    }
  }
  end_reading();
  return {};
}

void Group::read_and_judge() {
  for (const std::string& file : files().readable) {
    if (const Result<> done = read(file); !done) {
      missed_.emplace_back(done.error().message, has_history_name(file));
    } else if (odd_line() && has_history_name(file)) {
      missed_.emplace_back(*odd_line(), true);
    }
  }
  for (const MissedFile& file : files().missed) {
    missed_.emplace_back(file.why, has_history_name(file.path));
  }
  finish();
}

std::uint32_t Group::store_of(std::string_view op) const {
  const auto found = share_.stores.find(hash_of(op));
  return found != share_.stores.end() ? found->second : file_.is_borrowed ? RunShare::elsewhere : 0;
}

/// Holds the current line's operation for judging, and changes its key to that of its store.
void Group::hold_history(checker::Operation& operation) {
  const std::vector<Micros>& starts = share_.store_starts;
  const Micros at = micros_of(operation.call) + wall_ns_ / 1000;
  const auto begun =
      static_cast<std::uint32_t>(std::ranges::upper_bound(starts, at) - starts.begin());
  operation.key = key_in_store(std::move(operation.key), std::max(begun, 1U) - 1);
  histories_.add(operation, tally_.lines);
}

/// If a run's servers started with new data several times, each set of data (a "store") must be
/// checked on its own. The checker treats different keys independently. So this function appends
/// the store's number to the key, for all stores but the first.
std::string Group::key_in_store(std::string key, std::uint32_t store) {
  return store == 0 ? std::move(key) : key + " (store " + std::to_string(store + 1) + ")";
}

/// Passes the step to the run's RunLog. A server's orderly exit while the whole cluster is being
/// stopped is dropped, so that it does not count as a crash.
void Group::keep(Step step) {
  const auto is_near = [&step](const Interval& off) {
    return step.at + shutdown_max_us >= off.begin && step.at < off.end;
  };
  if (step.id != Event::replica_ended || text_in(step.rest, "how") != wire::words::by_exit(0) ||
      std::ranges::none_of(share_.switched_off, is_near)) {
    log_.keep(std::move(step));
  }
}

std::vector<Interval> Group::unseen_times() const {
  return seen_by_clients() ? std::vector<Interval>{} : log_.gaps(Level::info);
}

void Group::allow_for_foreign_writes() {
  const std::vector<Interval> gaps = log_.gaps(Level::info);
  // A server without a disk forgets its keys when it is killed. A gap must not hide that.
  const Verb verb = phase() == 1 || phase() == 2 ? Verb::put : Verb::update;
  for (const Interval& gap : gaps) {
    logged_.allow_for({.source = ForeignWrite::Source::gap,
                       .verb = verb,
                       .visible_from = gap.begin,
                       .done_at = gap.end});
  }
  for (ForeignWriteReader::Found found : lifetimes_.found()) {
    if (log_.has_gap(0, {found.logged_at, found.logged_at + request_way_max_us})) {
      logged_.allow_for(std::move(found.write));
    }
  }
  // Redis and memcached writes normally count as writes of other clients, which can explain a
  // wrong-looking answer. But if the history's own clients used these protocols, the writes are
  // already in the history, and must not excuse any answer. Servers log no `request` line for Redis
  // and memcached writes. So assume that the history's clients used these protocols if the servers
  // have `request` lines for fewer than half of the history's writes.
  const bool history_speaks_dialect =
      gaps.empty() && 2 * servers_.writes_asked() < clients_.writes_answered();
  const Micros offset = std::max<Micros>(wall_ns_ / 1000, 0);
  for (auto [write, store] : share_.written_by_others) {
    write.key = write.key.empty() ? "" : key_in_store(write.key, store);
    if (write.concerns_logs) {
      logged_.allow_for(write);
    }
    if (write.concerns_histories &&
        !(history_speaks_dialect && write.source == ForeignWrite::Source::dialect)) {
      write.visible_from -= offset;
      write.done_at -= offset;
      histories_.allow_for(std::move(write));
    }
  }
}

}  // namespace kv::logs
