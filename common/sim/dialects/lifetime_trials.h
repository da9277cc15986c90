// A client that gives keys a lifetime and watches them end, at any node, while the clocks go wrong.
// It demands both rules of the store's time (kv/items/store_time.h):
// 1. Soon after the clocks are right again, a new lifetime lasts about as long as was asked, and
//    absolute times are right.
// 2. No lifetime ends early, and no key returns that a client has seen expired. Only a jump of most
//    clocks into the future can end the lifetimes that it meets.
#pragma once

#include <cstdint>
#include <deque>
#include <string>
#include <vector>

#include "common/sim/dialects/doors.h"

namespace kv::dialects_sim {

class LifetimeTrials {
 public:
  /// A broken rule fails the run. The client begins no lifetime after `until`, because the
  /// scenarios' time limits assume that the load ends.
  LifetimeTrials(sim::World& world, Doors& doors, std::uint32_t nodes, Instant until);

 private:
  struct Lifetime {
    std::string key;
    bool is_absolute = false;  // the client has named its end, not its length
    Duration length{};
    Instant call{};
    Instant returned{};
    Instant seen_gone = never;
  };

  void begin();
  void look(Lifetime& lifetime, int looks_left);
  void judge_end(const Lifetime& lifetime, Instant call, const Answer& end);
  void judge_presence(Lifetime& lifetime, Instant call, bool is_there);
  void judge_time(Instant call, const Answer& time);
  Doors::Connection& any_connection();

  sim::World& world_;
  Doors& doors_;
  const Clocks& clocks_;
  Random random_;
  const Instant until_;
  std::vector<Doors::Connection*> connections_;
  std::deque<Lifetime> lifetimes_;
};

}  // namespace kv::dialects_sim
