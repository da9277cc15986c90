// The outcome of each operation of a run. The lines of clients and servers are joined by the
// operation's ID.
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

/// One operation's outcome. If both the client and a server logged it, the client's view counts.
struct Outcome {
  Verb verb = Verb::get;
  Status status = Status::unknown;
  /// From the request to the answer. If the operation never ended, both times are the request's.
  Interval when;
  std::uint64_t key = 0;                 // the hash of the key
  std::optional<std::uint64_t> value{};  // the hash of the value written or read, if that is logged
  std::uint32_t node = 0;                // the first node that logged the request; 0: none
  bool is_answered = false;              // a server answered the operation
  bool is_from_client = false;
  bool expires = false;
  std::optional<Status> served{};  // the last answer that a server has logged
};

class Outcomes {
 public:
  /// A limit on memory. An operation from a server's log is added only while fewer than `size_max`
  /// operations are kept. For an operation from a client's file, the limit is twice as high.
  static constexpr std::size_t size_max = 100'000;

  /// These two methods add a server's line. They return false if the line only repeats an earlier
  /// one of its operation, because the client has sent the request again.
  bool add_request(Micros at, std::uint32_t node, std::string_view fields);
  bool add_answer(std::string_view op, const Finished& answer);
  /// Adds an operation from a client's file. `has_value` says whether the file has the whole value.
  void add_clients(std::string_view op, const Finished& finished,
                   const checker::Operation& operation, bool has_value);

  const std::vector<Outcome>& all() const { return outcomes_; }

 private:
  Outcome* find_or_add(std::string_view op, std::size_t most);

  std::vector<Outcome> outcomes_;
  /// Maps the hash of an operation's ID to its index in outcomes_.
  boost::unordered_flat_map<std::uint64_t, std::size_t> indexes_;
};

}  // namespace kv::logs
