// Maelstrom's services, to which a node can send requests: lin-kv, seq-kv, lww-kv and lin-tso.
//
// seq-kv and lww-kv give as few guarantees as Maelstrom's own versions, so that a program which
// relies on them fails:
// - seq-kv executes a request on one of its last 32 states, but never on an older state than the
//   sender has already seen. If the request would change that state, it is executed on the latest
//   state instead.
// - lww-kv has two replicas that never exchange their writes. Each request goes to a random one.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <string_view>

#include "common/core/ids.h"
#include "common/core/random.h"
#include "tools/maelstrom/message.h"

namespace kv::judge {

class Services {
 public:
  /// The limit for all keys and values together, including their old versions. Further writes are
  /// refused.
  static constexpr std::size_t bytes_max = std::size_t{512} * 1024 * 1024;

  explicit Services(Random random) : random_(random) {}

  static bool has(std::string_view name);
  /// Executes the request, and returns the body of the answer. has() must be true for
  /// `request.dest`.
  boost::json::object answer(NodeId from, const maelstrom::Message& request);

 private:
  static constexpr std::uint64_t states_kept = 32;  // how many old states seq-kv keeps

  struct Version {
    std::uint64_t write = 0;  // the number of the write that stored this version
    std::string value;
  };
  struct Store {
    std::map<std::string, std::deque<Version>> keys;
    std::uint64_t writes = 0;

    /// Returns the value that the key had after the store's first `state` writes, or null if the
    /// key was absent then.
    const std::string* find(const std::string& key, std::uint64_t state) const;
  };

  Reply execute_sequentially(const std::string& asker, const Command& command, bool creates);
  /// Executes the command on the store's latest state.
  Reply execute(Store& store, const Command& command, bool creates);

  Random random_;
  Store lin_kv_;
  Store seq_kv_;
  std::map<std::string, std::uint64_t> seen_;  // the state of seq-kv that each sender saw last
  std::array<Store, 2> lww_kv_;
  std::size_t bytes_ = 0;
  std::uint64_t timestamps_ = 0;
};

}  // namespace kv::judge
