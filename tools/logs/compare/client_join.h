// Finds the server that each operation of the clients' logs went to.
//
// A client does not know the phase, and its log can lie anywhere. So an operation belongs to the
// run whose servers logged its ID. If no server logged it, the first matching rule decides:
// 1. the server of the client's previous or next operation, if that server ran at the time;
// 2. the server that listened at the client's target address at that time;
// 3. if the operation got no answer, the server of the client's previous or next operation.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <boost/unordered/unordered_flat_map.hpp>
#include <boost/unordered/unordered_flat_set.hpp>

#include "tools/logs/compare/server_lives.h"
#include "tools/logs/foreign_writes.h"
#include "tools/logs/model/step.h"

namespace kv::logs {

class ClientJoin {
 public:
  /// At most this many operations are matched with servers, at about 100 bytes each. Each further
  /// operation is assigned to the run in whose folder its client's log lies.
  static constexpr std::size_t operations_max = 2'000'000;
  /// All operations of a history file belong to one run. To find that run, this many of the file's
  /// first operation IDs are looked up in the servers' logs.
  static constexpr std::size_t history_ids_max = 100;
  static constexpr std::uint32_t none = UINT32_MAX;

  /// The servers of one phase in one folder.
  struct Servers {
    std::uint32_t folder = 0;
    std::uint32_t phase = 0;  // 0: the servers are not Quintet's
    ServerLives lives;
    ForeignWriteReader foreign_writes;
    /// The largest proven difference between the clocks of these servers and of their clients. The
    /// real difference may be larger.
    Micros clock_skew = 0;

    bool has_disks() const { return phase != 1 && phase != 2; }
  };
  struct File {
    std::string path;
    std::uint32_t folder = 0;
    bool has_servers = false;
    bool is_history = false;
    std::int64_t last_call_ns = 0;        // of a history, by its own clock
    std::optional<std::int64_t> wall_ns;  // the wall-clock time at which that clock is 0
  };
  struct Operation {
    std::uint64_t id = 0;  // the hash of the operation's ID
    Micros at = 0;
    Micros logged_at = 0;  // when a server logged the request, by the server's clock
    std::uint32_t file = 0;
    std::uint32_t client = 0;  // the index of the client process
    /// The index of the previous operation with the same ID, which comes from another file.
    std::uint32_t same_id = none;
    std::uint32_t servers = none;
    std::uint32_t node = 0;
    std::uint32_t store = 0;
    bool answered = false;
    bool logged = false;  // a server logged the request
    Micros answered_at = INT64_MAX;
  };

  /// Step 1: collects the clients' operations from one file. Call this for every file. `folder` is
  /// a number that the caller has chosen for the file's folder. An unreadable file is skipped.
  void read_clients(const std::string& path, std::uint32_t folder);
  /// Step 2: looks for the collected operations in the servers' logs. Call this once for each
  /// folder that may hold such logs.
  void read_servers(std::uint32_t folder);
  /// Step 3: picks servers for the operations that no server logged, and finds the store (see
  /// server_lives.h) that each operation went to.
  void finish();

  /// Whether the operation got no answer, and its client called an address at which no server of
  /// its log's folder ever listened. False if the logs don't name the addresses.
  bool is_misaddressed(const Operation& operation) const;

  const std::vector<File>& files() const { return files_; }
  const std::deque<Servers>& servers() const { return servers_; }
  const std::vector<Operation>& operations() const { return operations_; }

 private:
  struct Client {
    std::vector<std::string> addresses;
    std::string door;  // the client's transport: tcp, udp or rpc; empty if unknown
    std::vector<std::uint32_t> operations;
  };

  void client_line(Micros at, std::string_view name, Event event, std::string_view fields);
  void history_line(std::string_view line, std::size_t number);
  Operation* operation_of(std::string_view id, Micros at, std::uint32_t client);
  std::uint32_t servers_of(std::uint32_t folder, std::uint32_t phase);
  void request_line(Micros at, std::uint32_t servers, std::uint32_t node, std::string_view fields);
  void check_foreign_write(Micros at, Servers& servers, std::uint32_t node, std::string_view fields,
                           bool is_in_a_log);
  void assign_all_of(Client& client);
  std::uint32_t store_of(const Operation& logged) const;
  bool shares_servers(const Operation* neighbour, const Operation& operation) const;
  bool awaits_restart(Micros at, const ServerLife& life) const;
  bool assign_by_address(Operation& operation) const;

  std::vector<File> files_;
  std::deque<Servers> servers_;
  std::vector<Client> clients_;
  /// Maps a folder's number and a client's name to the client's index in clients_.
  std::map<std::pair<std::uint32_t, std::string>, std::uint32_t> client_by_name_;
  std::vector<Operation> operations_;
  std::vector<Micros> answered_calls_;  // the request times of all answered operations, sorted
  boost::unordered_flat_map<std::uint64_t, std::uint32_t> last_with_id_;
  // Hashes of the keys that occur in clients' logs, and of the keys and client names that occur in
  // histories. History lines without an operation ID are left out.
  boost::unordered_flat_set<std::uint64_t> log_keys_;
  boost::unordered_flat_set<std::uint64_t> history_keys_;
  boost::unordered_flat_set<std::uint64_t> history_clients_;
};

}  // namespace kv::logs
