// When the servers of one run were running, where they listened, and which store they served.
//
// A life is one process, from its start to its end. Logs are appended to, so one folder can have
// many lives, and these can belong to different stores: a server of phase 1 starts empty each time,
// and a data directory can be deleted.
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

/// Who writes a line: a node, or 0 for `quintet cluster` itself; and the folder of its log.
using LogWriterName = std::pair<std::uint32_t, std::string>;

struct ServerLife {
  LogWriterName writer;
  Interval when;                       // until its last line, if it did not stop in order
  bool start_logged = false;           // false: the log begins later, or its level is above info
  bool stopped = false;                // in order, as by Ctrl-C
  std::vector<std::string> addresses;  // HOST:PORT
  std::vector<std::string> doors;      // for each address: tcp, udp, rpc …
  std::string data;                    // its data directory; empty: none, or not logged
  bool began_empty = false;            // that directory had no records
  std::uint32_t store = 0;             // counts from 0, in the order of time
  Micros gone_at = INT64_MAX;          // from then on, it surely does not run
};

class ServerLives {
 public:
  /// Lives beyond that are not told apart.
  static constexpr std::size_t events_max = 8'000;

  /// Takes the lines of servers and of `quintet cluster`, in about the order of their times.
  /// `fields` is what follows the event.
  void line(Micros at, const LogWriterName& writer, Event event, std::string_view fields);
  /// After the last line. `durable`: the phase keeps its data on disks.
  void finish(bool durable);

  /// Sorted by their starts.
  const std::vector<ServerLife>& all() const { return lives_; }
  std::uint32_t stores() const { return stores_; }
  /// The times in which all servers were stopped on purpose, or not yet started. Sorted.
  std::vector<Interval> switched_off() const;
  /// Ends and restarts of servers that no `quintet cluster` watched, as it would have logged them.
  std::vector<Step> unwatched() const;

 private:
  struct Milestone {
    Micros at = 0;
    Event kind = Event::started;  // or listening, recovered, stopped
    std::string fields;
    auto operator<=>(const Milestone&) const = default;
  };
  struct Lines {
    std::vector<Milestone> events;
    std::vector<Micros> times;  // of the first line, and of the last line of each short while
    Micros while_began = 0;
    bool while_ended = true;
  };

  void add_lives(const LogWriterName& writer, Lines& lines, bool durable);
  Micros latest_end_of(const ServerLife& life) const;
  void number_stores(bool durable);
  bool serve_together(const ServerLife& one, const ServerLife& other) const;
  std::optional<std::size_t> predecessor_of(std::size_t life, bool durable) const;
  bool is_watched(const ServerLife& life) const;

  std::map<LogWriterName, Lines> lines_;
  std::pair<const LogWriterName, Lines>* last_ = nullptr;  // of the last line
  std::size_t events_ = 0;
  std::vector<ServerLife> lives_;
  std::vector<std::pair<std::string, std::string>> rivals_;  // folders of two clusters' data
  std::uint32_t stores_ = 0;
};

}  // namespace kv::logs
