// Picks the lines of one run's clients from the clients' default logs, for the run's client.log.
//
// Clients don't know the phase, so their default logs mix all runs. A client belongs to this run if
// it names one of the run's addresses, or if a server of the run logs one of its IDs.
#pragma once

#include <cstddef>
#include <deque>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "tools/cluster/cluster_plan.h"
#include "tools/logs/files/log_time.h"

namespace kv::cluster {

/// Give it each file's lines in their order. Use it from one thread at a time.
class OwnClients {
 public:
  /// It remembers so many clients, and so many lines of clients that may yet turn out to be ours.
  static constexpr std::size_t remembered_max = 10'000;
  /// A client that a server has logged writes its own first line within this time.
  static constexpr logs::Micros first_line_timeout = 1'000'000;

  explicit OwnClients(const Plan& plan);

  void add_client_line(std::string_view line);
  void add_server_line(std::string_view line, logs::Micros now);

  /// The new lines of this run's clients, sorted by time and marked with the run's phase.
  std::string take_lines();
  /// The names of the clients that this run has served, and whose lines are overdue. Each comes
  /// once.
  std::vector<std::string> take_missing(logs::Micros now);
  /// Whether any client has made an operation, also one without a log.
  bool has_operation() const { return has_operation_; }

 private:
  struct Client {
    bool is_ours = false;
    bool has_lines = false;
  };
  struct Line {
    std::string client;  // its name and run, with which its IDs begin
    std::string text;
  };

  Client& client_of(const std::string& id);
  bool names_our_address(std::string_view fields) const;
  void adopt(const std::string& id);

  std::string phase_field_;
  std::set<std::string, std::less<>> ports_;
  std::map<std::string, Client> clients_;
  std::deque<std::string> client_ids_;                      // the oldest first
  std::map<std::string, std::string, std::less<>> latest_;  // the ID of each name
  std::deque<Line> undecided_;
  std::vector<std::string> lines_;
  std::map<std::string, logs::Micros> awaited_;  // since when, by ID
  bool has_operation_ = false;
};

}  // namespace kv::cluster
