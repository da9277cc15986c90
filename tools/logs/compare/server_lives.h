// Finds out when the servers of one run were running, where they listened, and which store they
// served.
//
// A life is one server process, from its start to its end. A store is one set of data. Logs are
// appended to, so one folder's logs can hold many lives. These lives can serve different stores: a
// server of phase 1 starts empty each time, and a data directory can be deleted.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "tools/logs/model/step.h"

namespace kv::logs {

/// Identifies the writer of a log line: its node (0 for `quintet cluster` itself), and the folder
/// of its log.
using LogWriterName = std::pair<std::uint32_t, std::string>;

/// A transport, such as "tcp" or "rpc", and the HOST:PORT at which a server listens for it.
using Door = std::pair<std::string, std::string>;

struct ServerLife {
  LogWriterName writer;
  /// The time in which the process ran. Without a clean stop, it ends at the last logged line.
  Interval when;
  bool start_logged = false;  // false if the log begins after the start, or omits level info
  bool stopped = false;       // the process stopped cleanly, as by Ctrl-C
  std::vector<Door> doors;
  std::string data;          // the data directory; empty if there is none, or it is not logged
  bool began_empty = false;  // the data directory had no records at the start
  /// The set of data that the process served; numbered from 0, in time order.
  std::uint32_t store = 0;
  Micros gone_at = INT64_MAX;      // from this time on, the process certainly does not run
  Micros restarts_at = INT64_MAX;  // when the next process of the same writer started
};

class ServerLives {
 public:
  /// At most this many starts, stops and similar events are kept. Later events are ignored, so the
  /// processes after the limit count as one life.
  static constexpr std::size_t events_max = 8'000;

  /// Takes a line of a server or of `quintet cluster`. Lines should come roughly in time order.
  /// `fields` is the part of the line after the event.
  void line(Micros at, const LogWriterName& writer, Event event, std::string_view fields);
  /// Call this after the last line. `durable` says whether the phase keeps its data on disks.
  void finish(bool durable);

  /// Returns all lives, sorted by their starts.
  const std::vector<ServerLife>& all() const { return lives_; }
  /// Returns the sorted times in which all servers were stopped on purpose, or not yet started.
  std::vector<Interval> switched_off() const;
  /// `quintet cluster` logs each start and end of its servers. For servers that were started by
  /// hand, this method returns equivalent log lines.
  std::vector<Step> unwatched() const;
  /// A server buffers its log, so a process that ends without `stopped` loses its last lines.
  /// Returns the time of those lines, or nothing if the process has stopped or may still run.
  std::optional<Interval> gap_at_end_of(const ServerLife& life) const;

 private:
  struct Milestone {
    Micros at = 0;
    Event kind = Event::started;  // `started`, `listening`, `recovered` or `stopped`
    std::string fields;
    auto operator<=>(const Milestone&) const = default;
  };
  struct Lines {
    std::vector<Milestone> events;
    /// The time of the writer's first line, and of its last line in each window of 100 ms.
    std::vector<Micros> times;
    Micros window_began = 0;
    bool window_ended = true;
    std::map<Micros, bool> in_gap_from{{INT64_MIN, false}};  // has the times at which that changes
  };

  void add_lives(const LogWriterName& writer, Lines& lines, bool durable);
  Micros latest_end_of(const ServerLife& life) const;
  void number_stores(bool durable);
  bool serve_together(const ServerLife& one, const ServerLife& other) const;
  std::optional<std::size_t> predecessor_of(std::size_t life, bool durable) const;

  std::map<LogWriterName, Lines> lines_;
  std::size_t events_ = 0;
  std::vector<ServerLife> lives_;
  /// Pairs of data folders that must belong to different clusters, because the same node number ran
  /// in both at the same time.
  std::vector<std::pair<std::string, std::string>> rivals_;
};

}  // namespace kv::logs
