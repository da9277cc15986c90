// Timeouts for connections: one deadline for each connection, checked by one slow timer for each
// loop.
//
// All waits of one kind last equally long. So each kind has a list in the order of the deadlines,
// and a tick only looks at the front of each list. Ticks only count while the loop runs: if the
// process was stopped for a while, its connections don't time out when it continues.
#pragma once

#include <array>
#include <cstdint>

#include <boost/intrusive/list.hpp>

#include "common/core/time.h"
#include "common/os/net/event_loop.h"

namespace kv::host {

enum class Wait : std::uint8_t {
  request,   // from the first byte of a request to the last
  progress,  // until the client takes some of its output
  idle,      // between requests
  farewell,  // after the client has our last byte, until it closes
  dialect,   // for a byte that tells an empty line from a legacy frame; closes nothing
};
inline constexpr std::size_t wait_count = 5;

constexpr std::string_view name_of(Wait wait) {
  constexpr std::string_view names[wait_count] = {"request", "progress", "idle", "farewell",
                                                  "dialect"};
  return names[static_cast<std::size_t>(wait)];
}

class Deadlines;

/// An object that can wait. Its destruction removes it from the list.
class Waiter : public boost::intrusive::list_base_hook<
                   boost::intrusive::tag<Deadlines>,
                   boost::intrusive::link_mode<boost::intrusive::auto_unlink>> {
 public:
  /// May destroy the waiter.
  virtual void on_deadline(Wait wait) = 0;

 protected:
  ~Waiter() = default;

 private:
  friend class Deadlines;
  std::uint64_t since_ = 0;  // in ticks
};

class Deadlines {
 public:
  /// The timeout for each Wait, by its number; zero: none.
  using Timeouts = std::array<Duration, wait_count>;

  Deadlines(EventLoop& loop, const Timeouts& timeout);

  /// Starts to wait. This replaces the previous wait.
  void start(Waiter& who, Wait wait);
  void stop(Waiter& who) {
    if (who.is_linked()) {
      who.unlink();
    }
  }

 private:
  using List =
      boost::intrusive::list<Waiter,
                             boost::intrusive::base_hook<boost::intrusive::list_base_hook<
                                 boost::intrusive::tag<Deadlines>,
                                 boost::intrusive::link_mode<boost::intrusive::auto_unlink>>>,
                             boost::intrusive::constant_time_size<false>>;

  void tick();
  void end_overdue(Wait wait);

  Duration tick_length_;
  std::array<std::uint64_t, wait_count> ticks_{};  // 0: no timeout
  std::array<List, wait_count> lists_;
  std::uint64_t now_ = 0;
  Alarm alarm_;
};

}  // namespace kv::host
