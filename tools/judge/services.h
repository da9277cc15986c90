// Maelstrom's services, which a node can ask like a client: lin-kv, seq-kv, lww-kv and lin-tso.
//
// The weak stores are as weak as Maelstrom's, so that a program that trusts them fails:
// - seq-kv executes a request on one of its last 32 states, but on none before the last that the
//   asker saw. Only if it would change that state, it executes the request on the latest one.
// - lww-kv has two replicas that never exchange their writes. Each request goes to a random one.
#pragma once

#include <array>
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
  static constexpr std::uint64_t states_kept = 32;  // of seq-kv

  struct Version {
    std::uint64_t write = 0;  // its number in its store
    std::string value;
  };
  struct Store {
    std::map<std::string, std::deque<Version>> keys;
    std::uint64_t writes = 0;

    /// The value after the first `state` writes. Null if the key was absent.
    const std::string* find(const std::string& key, std::uint64_t state) const;
  };

  Reply execute_sequentially(const std::string& asker, const Command& command, bool creates);
  /// On the latest state.
  Reply execute(Store& store, const Command& command, bool creates);

  Random random_;
  Store lin_kv_;
  Store seq_kv_;
  std::map<std::string, std::uint64_t> seen_;  // the state of seq-kv that each asker saw last
  std::array<Store, 2> lww_kv_;
  std::size_t bytes_ = 0;
  std::uint64_t timestamps_ = 0;
};

}  // namespace kv::judge
