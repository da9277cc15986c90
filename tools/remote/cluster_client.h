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

/// Every call blocks, and has a time limit. Use a client from only one thread.
class ClusterClient {
 public:
  static constexpr Duration answer_timeout_default = std::chrono::milliseconds{1500};
  /// The timeout of one request for a change. A working replica answers within 5 s.
  static constexpr Duration change_call_timeout = std::chrono::seconds{8};
  static constexpr Duration meanwhile_interval = std::chrono::seconds{1};
  /// The most addresses that one survey asks. No real cluster has a longer member list, so a status
  /// with a longer list counts as no answer.
  static constexpr std::size_t addresses_max = 256;

  struct Options {
    /// With TLS, a certificate must name the dialed host at `access.servers`, but not at an address
    /// of the member list.
    RemoteFlags access;
    /// The timeout of a call of server.status, including the time to connect.
    Duration answer_timeout = answer_timeout_default;
    /// A caller that runs the replicas itself returns their current addresses here. A survey then
    /// asks no other address.
    std::function<std::vector<std::string>()> own_addresses;
    /// The client calls this every few milliseconds, and stops waiting when it returns true.
    std::function<bool()> must_stop = [] { return false; };
  };

  /// Fails if client_options() fails, or if the process has too few file descriptors.
  static Result<std::unique_ptr<ClusterClient>> open(Options options);
  virtual ~ClusterClient() = default;

  /// Asks all given addresses for their status in parallel, and each further member as soon as an
  /// answer names it. Once ClusterView::is_given holds, the members that answered the last survey
  /// count as given too. So surveys still work after the replicas at the given addresses have left
  /// the cluster.
  virtual ClusterView survey() = 0;
  /// Asks one address for its status.
  virtual Probe probe(const std::string& address) = 0;
  /// Calls members.change once, and returns a failure of the call as a Reply too. While it waits,
  /// it calls `meanwhile` once in each meanwhile_interval. `meanwhile` may call probe().
  virtual Reply change(const std::string& address, const MemberChange& change,
                       const std::function<void()>& meanwhile) = 0;
  /// Calls roles.change once, and returns a failure of the call as a Reply too.
  virtual Reply change_role(const std::string& address, const server::RoleChange& change) = 0;

  virtual Instant now() const = 0;
  /// Waits for `duration`. Returns false if Options::must_stop has ended the wait.
  virtual bool pause(Duration duration) = 0;
};

}  // namespace kv::remote
