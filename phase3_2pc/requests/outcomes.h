// Executes each operation once, although there is no total order of transactions: keeps the
// outcomes of each client's operations.
//
// Replicas commit transactions on different keys in different orders. So a client's outcomes are a
// set above a floor, and the floor is a maximum: both are the same in any order. To recognize a
// retry, no lock on the session is needed. A retry has the same keys as the first attempt. The
// holder of their locks has everything that was committed on them, and an operation's outcome is
// committed together with its changes.
//
// At the limit for all clients together, the client idle longest is forgotten. Then replicas may
// for a while have forgotten different clients. This never causes a second execution: operations of
// a forgotten client are refused as unknown. If another replica still knows the client and commits
// an operation, the client returns with all older and all forgotten operations refused.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <unordered_map>
#include <vector>

#include <boost/unordered/unordered_flat_map.hpp>

#include "common/core/bytes.h"
#include "common/kv/command.h"

namespace kv::two_phase {

struct OutcomeBounds {
  /// The limit for each of the two tables. At the limit, an eighth of the clients is forgotten.
  std::size_t clients_max = 16'384;
  std::size_t replies_max = 1'024;           // of one client: those with the highest sequences
  std::size_t replies_in_all_max = 131'072;  // in each table; then an eighth of them is forgotten
  std::size_t forgotten_max = 131'072;
};

class Outcomes {
 public:
  explicit Outcomes(OutcomeBounds bounds = {}) : bounds_(bounds) {}

  /// Whether `command` must not be executed. It is a change with a client's ID, and the caller
  /// holds the locks of its keys. `reply` then has its outcome; or unknown if the outcome is no
  /// longer kept; or bad_request if the ID is too long or belonged to another operation.
  bool refuses(const Command& command, Reply& reply) const;
  /// Keeps an outcome. `clock` tells its age: the client with the lowest is idle longest.
  void save(const Origin& origin, std::uint32_t fingerprint, Status outcome, std::uint64_t clock,
            Revision revision = 0);

  std::size_t clients() const { return numbered_.clients.size() + single_.clients.size(); }
  /// The result depends only on the content, so replicas with the same content have the same
  /// checksum.
  std::uint64_t checksum() const;

  void encode_to(Bytes& out) const;
  /// Estimates the length of that.
  std::uint64_t encoded_bytes() const;
  bool decode(ByteView bytes);
  void clear();

 private:
  struct Saved {
    std::uint64_t sequence = 0;
    std::uint32_t fingerprint = 0;
    Status outcome = Status::ok;
    Revision revision = 0;

    static void fields(auto& self, auto& visit) {
      visit("sequence", self.sequence);
      visit("fingerprint", self.fingerprint);
      visit("outcome", self.outcome);
      if (!ends_here(self, self.revision == 0)) {
        visit("revision", self.revision);
      }
    }
  };
  struct Client {
    std::string name;
    std::uint64_t last_used = 0;
    std::uint64_t floor = 0;     // lower sequences are refused
    std::vector<Saved> replies;  // by sequence

    static void fields(auto& self, auto& visit) {
      visit("name", self.name);
      visit("last_used", self.last_used);
      visit("floor", self.floor);
      visit("replies", self.replies);
    }
  };
  struct Table {
    std::unordered_map<std::string, Client> clients;
    std::size_t replies = 0;  // of all clients
    /// Maps the hash of a client's name to a floor above all its forgotten outcomes.
    boost::unordered_flat_map<std::uint64_t, std::uint64_t> forgotten;
    std::deque<std::uint64_t> forgotten_in_order;  // oldest first
  };
  struct Snapshot;

  /// An operation with sequence 0 counts as a client of its own. These have their own table, so
  /// that a flood of them can't push other clients out.
  const Table& table_of(const Origin& origin) const {
    return origin.sequence == 0 ? single_ : numbered_;
  }
  Client& client_of(Table& table, const Origin& origin);
  void forget_idle(Table& table, std::size_t clients_left, std::size_t replies_left);
  void forget(Table& table, std::uint64_t hash, std::uint64_t floor);
  static void raise_floor(Table& table, Client& client, std::uint64_t floor);

  OutcomeBounds bounds_;
  Table numbered_;
  Table single_;
};

}  // namespace kv::two_phase
