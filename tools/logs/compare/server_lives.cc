#include "tools/logs/compare/server_lives.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <iterator>

#include <boost/pending/disjoint_sets.hpp>

#include "common/os/log.h"
#include "common/wire/logfmt.h"
#include "tools/logs/compare/server_totals.h"
#include "tools/logs/files/log_lines.h"
#include "tools/logs/model/intervals.h"

namespace kv::logs {
namespace {

/// A killed process logs no stop, so the time of its last log line counts as its end. To save
/// memory, only one line's time is kept for each window of this length. So the end of a killed
/// process is known only to this precision.
constexpr Micros line_window_us = 100'000;

bool is_cluster(const ServerLife& life) {
  return life.writer.first == 0;
}

/// Whether both paths name the same directory. A server may log a relative path at one start, and
/// an absolute path at the next.
bool is_same_directory(const std::string& one, const std::string& other) {
  return one == other || one.ends_with("/" + other) || other.ends_with("/" + one);
}

std::string folder_above(const std::string& data) {
  return std::filesystem::path{data}.parent_path();
}

void take_addresses(ServerLife& life, std::string_view fields) {
  for (Field field; next_field(fields, field);) {
    std::string value = unquoted(field.value);
    if (const std::size_t rpc = value.rfind(" rpc="); rpc != std::string::npos) {
      // A replica's `ready` line ends with its RPC address, so keep only that part.
      value.erase(0, rpc + std::string_view{" rpc="}.size());
    }
    if (value.contains(':')) {
      life.doors.emplace_back(field.name == "at" ? "rpc" : field.name,
                              value.substr(0, value.find(' ')));
    }
  }
}

}  // namespace

void ServerLives::line(Micros at, const LogWriterName& writer, Event event,
                       std::string_view fields) {
  Lines& lines = lines_[writer];
  const Event kind = event == Event::cluster_started   ? Event::started
                     : event == Event::cluster_stopped ? Event::stopped
                     : event == Event::ready           ? Event::listening
                                                       : event;
  const bool is_milestone = kind == Event::started || kind == Event::listening ||
                            kind == Event::recovered || kind == Event::stopped;
  if (is_milestone && events_++ < events_max) {
    lines.events.push_back({at, kind, std::string{fields}});
  }
  if (kind == Event::skips_lines || kind == Event::skipped_lines || kind == Event::started) {
    lines.in_gap_from[at] = kind == Event::skips_lines;
  }
  if (is_milestone || lines.window_ended || std::abs(at - lines.window_began) > line_window_us) {
    lines.window_ended = is_milestone || lines.times.empty();
    lines.window_began = at;
    lines.times.push_back(at);
  }
  lines.times.back() = std::max(lines.times.back(), at);
}

void ServerLives::finish(bool durable) {
  for (auto& [writer, lines] : std::exchange(lines_, {})) {
    add_lives(writer, lines, durable);
  }
  std::ranges::stable_sort(lives_, {}, [](const ServerLife& life) { return life.when.begin; });
  number_stores(durable);
  for (ServerLife& life : lives_) {
    life.gone_at = latest_end_of(life);
  }
}

/// Returns the latest time at which the process may have run. A process that did not stop cleanly
/// may have lost its last lines, or may still run. But it does not outlive its cluster, or a later
/// process with the same addresses.
Micros ServerLives::latest_end_of(const ServerLife& life) const {
  if (life.stopped) {
    return life.when.end;
  }
  const auto last = std::ranges::find_if(lives_, [&](const ServerLife& each) {
    return each.stopped && each.when.end >= life.when.end &&
           (is_cluster(each) ? serve_together(each, life)
                             : !life.doors.empty() && each.doors == life.doors);
  });
  return last == lives_.end() ? INT64_MAX : last->when.end;
}

void ServerLives::add_lives(const LogWriterName& writer, Lines& lines, bool durable) {
  std::ranges::sort(lines.events);
  lines.events.erase(std::unique(lines.events.begin(), lines.events.end()), lines.events.end());
  std::ranges::sort(lines.times);
  std::vector<ServerLife> lives{{.writer = writer, .when = {lines.times.front(), 0}}};
  bool has_door = false;
  for (const Milestone& event : lines.events) {
    const bool failed = event.kind == Event::started && writer.first != 0 &&
                        (&event == &lines.events.back() || (&event)[1].kind == Event::started ||
                         (&event)[1].kind == Event::stopped);
    if (failed) {
      continue;  // the start failed, usually because the previous process still had the ports
    }
    // Each process listens once, so that line shows a start whose `started` line was missed.
    const bool is_door = event.kind == Event::listening && find_field(event.fields, "tcp");
    if (event.kind == Event::started || (is_door && (has_door || !lives.back().start_logged))) {
      if (lives.back().when.begin == event.at) {
        lives.pop_back();
      }
      lives.push_back({.writer = writer, .when = {event.at, 0}, .start_logged = true});
      has_door = false;
    }
    has_door |= is_door;
    ServerLife& life = lives.back();
    if (event.kind == Event::started) {
      const std::filesystem::path data = text_in(event.fields, "data");
      life.data = data.empty() ? "" : (data / "").lexically_normal().parent_path().string();
    } else if (event.kind == Event::listening) {
      take_addresses(life, event.fields);
    } else if (event.kind == Event::recovered) {
      life.began_empty = find_field(event.fields, "records") == "0" &&
                         find_field(event.fields, "snapshot_record") == "0";
    } else {
      // Two servers of phase 1 or 2 can write to one log at the same time. So a `stopped` line ends
      // the latest process that has not stopped yet. A replica of phases 3 to 5 logs two stops for
      // one process, so both belong to the current process.
      const auto open =
          std::ranges::find(lives.rbegin(), lives.rend(), false, &ServerLife::stopped);
      ServerLife& ending = durable || open == lives.rend() ? life : *open;
      ending.stopped = true;
      ending.when.end = event.at;
    }
  }
  for (std::size_t i = 0; i < lives.size(); ++i) {
    const Micros next = i + 1 < lives.size() ? lives[i + 1].when.begin : INT64_MAX;
    const auto behind = std::ranges::lower_bound(lines.times, next);
    const Micros last = behind == lines.times.begin() ? next : *std::prev(behind);
    // In a gap, a server without a disk logs nothing. So it may have served until its restart.
    const bool is_silent =
        !durable && next != INT64_MAX && std::prev(lines.in_gap_from.lower_bound(next))->second;
    lives[i].when.end = lives[i].stopped ? lives[i].when.end : is_silent ? next - 1 : last;
    lives[i].restarts_at = next;
  }
  lives_.append_range(lives);
}

/// Decides which store (set of data) each server process served. Each store is later checked for
/// linearizability on its own. When unsure, two processes get the same store: if one store were
/// checked as two, each check would miss the other's writes.
void ServerLives::number_stores(bool durable) {
  for (const ServerLife& one : lives_) {
    for (const ServerLife& other : lives_) {
      if (one.writer.first == other.writer.first && overlap(one.when, other.when) &&
          !one.data.empty() && !other.data.empty() &&
          folder_above(one.data) != folder_above(other.data)) {
        rivals_.emplace_back(folder_above(one.data), folder_above(other.data));
      }
    }
  }
  boost::disjoint_sets_with_storage<> same_store{lives_.size()};
  for (std::size_t i = 0; i < lives_.size(); ++i) {
    same_store.union_set(i, predecessor_of(i, durable).value_or(i));
    for (std::size_t j = 0; j < i; ++j) {
      same_store.union_set(i, serve_together(lives_[j], lives_[i]) ? j : i);
    }
  }
  std::map<std::size_t, std::uint32_t> stores;  // the number of each set, in the order of time
  for (std::size_t i = 0; i < lives_.size(); ++i) {
    const auto next = static_cast<std::uint32_t>(stores.size());
    lives_[i].store = stores.try_emplace(same_store.find_set(i), next).first->second;
  }
}

bool ServerLives::serve_together(const ServerLife& one, const ServerLife& other) const {
  if (!overlap(one.when, other.when)) {
    return false;
  }
  if (is_cluster(one) || is_cluster(other)) {
    return one.writer.second == other.writer.second;
  }
  if (one.writer.first == other.writer.first) {
    return one.when.begin == other.when.begin || !one.start_logged || !other.start_logged;
  }
  const std::pair folders{folder_above(one.data), folder_above(other.data)};
  return !std::ranges::contains(rivals_, folders);
}

/// Returns the index of the earlier server process whose data the process `life` should still have.
/// Returns nothing if `life` begins a new store.
std::optional<std::size_t> ServerLives::predecessor_of(std::size_t life, bool durable) const {
  const ServerLife& later = lives_[life];
  const bool servers_log_starts = std::ranges::any_of(lives_, [&](const ServerLife& each) {
    return !is_cluster(each) && each.start_logged && serve_together(each, later);
  });
  if (later.began_empty || (is_cluster(later) && (servers_log_starts || !durable))) {
    return std::nullopt;
  }
  for (std::size_t i = life; i-- > 0;) {
    const ServerLife& before = lives_[i];
    if (before.writer.first != later.writer.first) {
      continue;
    }
    // A server without a disk always restarts empty. After an orderly stop that is intended, so the
    // restart begins a new store, which is checked separately. After a crash, the store counts as
    // the same, so that the check reports the lost data.
    if (!durable && before.writer == later.writer) {
      return before.stopped ? std::nullopt : std::optional{i};
    }
    if (durable &&
        (before.data.empty() || later.data.empty() || is_same_directory(before.data, later.data))) {
      return i;
    }
  }
  return std::nullopt;
}

std::optional<Interval> ServerLives::gap_at_end_of(const ServerLife& life) const {
  const bool has_restarted = life.restarts_at != INT64_MAX;
  const auto outlasts = [&life](const ServerLife& other) {
    return other.when.end > life.when.end + (other.stopped ? 0 : totals_silence_max);
  };
  if (life.stopped || is_cluster(life) ||
      (!has_restarted && std::ranges::none_of(lives_, outlasts))) {
    return std::nullopt;
  }
  // Each thread has its own buffer, so a lost line can be older than the last line of the log.
  return Interval{life.when.end - host::LogWriter::flush_interval.count(),
                  has_restarted ? life.restarts_at : life.when.end + totals_silence_max};
}

std::vector<Interval> ServerLives::switched_off() const {
  std::vector<Interval> off;
  Micros last_end = INT64_MIN;
  bool on_purpose = !lives_.empty() && lives_.front().start_logged;
  for (const ServerLife& life : lives_) {
    if (on_purpose && life.when.begin > last_end) {
      off.push_back({last_end, life.when.begin});
    }
    if (life.when.end >= last_end) {
      last_end = life.when.end;
      on_purpose = life.stopped;
    }
  }
  if (on_purpose) {
    off.push_back({last_end, INT64_MAX});
  }
  return off;
}

std::vector<Step> ServerLives::unwatched() const {
  std::vector<Step> steps;
  for (const ServerLife& life : lives_) {
    const auto watches = [&](const ServerLife& each) {
      return is_cluster(each) && serve_together(each, life);
    };
    if (std::ranges::any_of(lives_, watches)) {
      continue;
    }
    const auto add = [&](Micros at, Event event, std::string_view how = {}) {
      wire::LogFields fields;
      fields.add("process", "cluster").add(event).add("on", life.writer.first);
      steps.push_back(step_of(at, (how.empty() ? fields : fields.add("how", how)).text()));
    };
    if (life.start_logged) {
      add(life.when.begin, Event::replica_ready);
    }
    // A process that logged no stop and was not started again may still be running.
    if (life.stopped || life.restarts_at != INT64_MAX) {
      add(life.when.end, Event::replica_ended, life.stopped ? wire::words::by_exit(0) : "");
    }
  }
  return steps;
}

}  // namespace kv::logs
