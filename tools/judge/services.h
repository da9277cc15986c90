// Maelstrom's services, which a node can ask like a client: lin-kv, seq-kv, lww-kv and lin-tso.
//
// The weak stores really give stale answers, so that a program that trusts them fails.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "common/core/ids.h"
#include "common/core/random.h"
#include "tools/maelstrom/message.h"

namespace kv::judge {

class Services {
 public:
  /// Of all keys and values, with their old versions. Further writes are refused.
  static constexpr std::size_t bytes_max = std::size_t{512} * 1024 * 1024;

  explicit Services(Random random) : random_(random) {}

  static bool has(std::string_view name);
  /// The body of the answer. `request.dest` is one that has() knows.
  boost::json::object answer(NodeId from, const maelstrom::Message& request);

 private:
  static constexpr std::uint64_t lag_max = 8;  // writes that a weak read may miss

  struct Version {
    std::uint64_t write = 0;  // its number in its store
    std::string value;
  };
  struct Store {
    std::map<std::string, std::deque<Version>> keys;
    std::uint64_t writes = 0;
    std::map<NodeId, std::uint64_t> seen;  // how many of them
  };

  std::uint64_t writes_to_see(std::string_view service, Store& store, NodeId from, Verb verb);
  Reply execute(Store& store, std::uint64_t seen, const Command& command, bool creates);

  Random random_;
  std::map<std::string, Store> stores_;
  std::size_t bytes_ = 0;
  std::uint64_t timestamps_ = 0;
};

}  // namespace kv::judge
