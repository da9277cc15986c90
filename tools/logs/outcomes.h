// How the single operations of a run have ended. It joins the lines of clients and servers by ID.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include <boost/unordered/unordered_flat_map.hpp>

#include "common/checker/operation.h"
#include "tools/logs/compare_stats.h"

namespace kv::logs {

/// The client's view counts if it is logged.
struct Outcome {
  Verb verb = Verb::get;
  Status status = Status::unknown;
  Interval when;                         // without an end, it ends at its call
  std::uint64_t key = 0;                 // its hash
  std::optional<std::uint64_t> value{};  // the hash of what it wrote or read, if that is logged
  std::uint32_t node = 0;                // the first that logged its request; 0: none
  bool is_answered = false;              // by a server
  bool is_from_client = false;
  bool expires = false;
};

class Outcomes {
 public:
  /// It keeps the first so many operations, and as many more of clients.
  static constexpr std::size_t size_max = 100'000;

  void add_request(Micros at, std::uint32_t node, std::string_view fields);
  void add_answer(std::string_view op, const Finished& answer);
  /// `has_value`: the client's file has the whole value.
  void add_clients(std::string_view op, const Finished& finished, const sim::Operation& operation,
                   bool has_value);

  const std::vector<Outcome>& all() const { return outcomes_; }

 private:
  Outcome* find_or_add(std::string_view op, std::size_t most);

  std::vector<Outcome> outcomes_;
  boost::unordered_flat_map<std::uint64_t, std::size_t> indexes_;  // by the hash of the ID
};

}  // namespace kv::logs
