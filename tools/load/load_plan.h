// What a run of the load generator does, and the interface of all its kinds: TCP, UDP, RPC,
// recorded.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <string>

#include "common/client/program/client_access.h"
#include "common/core/time.h"
#include "phase2_rpc/transport/spin.h"
#include "tools/load/load_outcome.h"
#include "tools/load/load_pacer.h"
#include "tools/load/load_target.h"
#include "tools/load/load_workload.h"

namespace kv::load {

/// How often a run reports its progress.
inline constexpr Nanoseconds progress_interval = std::chrono::milliseconds{250};

struct Plan {
  Target target;
  Mix mix;                     // dialect and transport come from the target
  std::uint32_t clients = 50;  // sockets
  std::uint32_t depth = 1;     // requests that a client sends before it waits for answers
  Duration spin = rpc::SpinPolicy::spin_default;  // RPC: see spin.h
  double seconds = 5;
  std::uint64_t requests_max = UINT64_MAX;
  std::uint64_t rate = 0;  // per second, over all clients; 0: closed loop
  /// For answers after the end, and for filling the store.
  Duration timeout = std::chrono::seconds{5};
  Duration retransmit_after = std::chrono::milliseconds{200};  // UDP

  /// Not empty: makes a recorded run (see load_record.h) with this history file.
  std::string history;
  /// Recorded run: then the operation is retried.
  Duration attempt_timeout = std::chrono::seconds{1};
  bool read_back = false;     // recorded run: at the end, read all keys from each target
  std::uint32_t readers = 0;  // recorded run: how many clients only read

  /// Called regularly with the results so far.
  std::function<void(const Outcome&)> progress;

  client::ClientAccess access = {};  // for TCP and RPC
};

/// For the mix of `plan`, from now on.
inline Pacer::Plan pace_of(const Plan& plan) {
  const Moment now = Clock::now();
  const auto length = std::chrono::duration_cast<Nanoseconds>(
      std::chrono::duration<double>(std::min(plan.seconds, 1e9)));
  return {.begin = now, .end = now + length, .requests_max = plan.requests_max, .rate = plan.rate};
}

inline constexpr std::uint32_t clients_max = 20'000;
inline constexpr std::uint32_t depth_max = 1024;

class Load {
 public:
  virtual ~Load() = default;

  /// Writes every key once.
  virtual Outcome fill() = 0;

  /// Runs the mix for the planned time or number of requests.
  virtual Outcome run() = 0;
};

}  // namespace kv::load
