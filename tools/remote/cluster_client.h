// The calls of `quintet ctl` to the replicas of one cluster.
#pragma once

#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "common/core/result.h"
#include "common/core/time.h"
#include "common/kv/command.h"
#include "common/replica/members/members.h"
#include "tools/remote/cluster_view.h"
#include "tools/remote/remote_flags.h"

namespace kv::remote {

/// Every call blocks, and has a time limit. Use it from one thread.
class ClusterClient {
 public:
  static constexpr Duration answer_timeout_default = std::chrono::milliseconds{1500};
  /// A replica answers a change after 5 s at the latest.
  static constexpr Duration change_call_timeout = std::chrono::seconds{8};
  static constexpr Duration meanwhile_interval = std::chrono::seconds{1};
  /// For one survey. A longer member list is no cluster's, and counts as no answer.
  static constexpr std::size_t addresses_max = 256;

  struct Options {
    RemoteFlags access;
    Duration answer_timeout = answer_timeout_default;  // for server.status, with connecting
    /// For a caller that runs the replicas: their addresses now. Then no other address is asked.
    std::function<std::vector<std::string>()> own_addresses;
    /// True ends all waiting. Asked every few milliseconds.
    std::function<bool()> must_stop = [] { return false; };
  };

  /// Fails as client_options(), or if the process lacks descriptors.
  static Result<std::unique_ptr<ClusterClient>> open(Options options);
  virtual ~ClusterClient() = default;

  /// Asks the given addresses at once, and each member as soon as an answer names it. Members that
  /// answered last time count as given, so the given ones may leave the cluster.
  virtual ClusterView survey() = 0;
  virtual Probe probe(const std::string& address) = 0;
  /// Calls members.change once. A failed call becomes a Reply too. While it waits, it calls
  /// `meanwhile` each meanwhile_interval; that may call probe().
  virtual Reply change(const std::string& address, const MemberChange& change,
                       const std::function<void()>& meanwhile) = 0;
  /// Calls roles.change once. A failed call becomes a Reply too.
  virtual Reply change_role(const std::string& address, const rpc::RoleChange& change) = 0;

  virtual Instant now() const = 0;
  /// False if the caller must stop.
  virtual bool pause(Duration duration) = 0;
};

}  // namespace kv::remote
