#include "common/os/clock.h"

#include <linux/sched.h>
#include <sched.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cstdlib>
#include <fstream>

#include <boost/test/unit_test.hpp>

#include "tests/skip.h"

namespace kv::host {
namespace {

using std::chrono::seconds;
using std::chrono::steady_clock;

enum class Seen : int { right, wrong };

/// In a process that thinks the machine has slept for a day: one clock counts the sleep, the other
/// does not.
Seen look_at_clocks_after_a_sleep() {
  const steady_clock::time_point before = steady_clock::now();
  const steady_clock::time_point due = steady_time_of(run_now() + seconds{60});
  const steady_clock::time_point after = steady_clock::now();
  // The clocks were read at different moments, and ours counts whole microseconds.
  const auto blur = after - before + std::chrono::microseconds{2};
  const bool slept =
      run_now().time_since_epoch() - after.time_since_epoch() >= std::chrono::hours{24};
  return slept && std::chrono::abs(due - before - seconds{60}) <= blur ? Seen::right : Seen::wrong;
}

/// Runs `body` in a child process and returns its result.
template <typename Body>
Seen in_child(Body body) {
  const pid_t child = ::fork();
  if (child == 0) {
    std::_Exit(static_cast<int>(body()));
  }
  int status = 0;
  return ::waitpid(child, &status, 0) == child && status == 0 ? Seen::right : Seen::wrong;
}

/// For the next child of this process, the machine has slept for more than a day.
bool pretend_a_sleep() {
  if (::unshare(CLONE_NEWTIME) != 0) {
    return false;
  }
  std::ofstream offsets{"/proc/self/timens_offsets"};
  return static_cast<bool>(offsets << "boottime 100000 0\n" << std::flush);
}

bool may_pretend_a_sleep() {
  return in_child([] { return pretend_a_sleep() ? Seen::right : Seen::wrong; }) == Seen::right;
}

}  // namespace

BOOST_AUTO_TEST_SUITE(host_clock)

BOOST_AUTO_TEST_CASE(time_that_the_machine_sleeps_counts_and_timers_are_right_all_the_same,
                     *skipped_unless(may_pretend_a_sleep, "it needs root and time namespaces")) {
  const Seen seen = in_child(
      [] { return pretend_a_sleep() ? in_child(look_at_clocks_after_a_sleep) : Seen::wrong; });
  BOOST_TEST((seen == Seen::right));
}

BOOST_AUTO_TEST_CASE(a_timer_for_never_is_far_away) {
  BOOST_TEST((steady_time_of(never) > steady_clock::now() + std::chrono::hours{24}));
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::host
