#include "common/sim/dialects/lifetime_trials.h"

#include <algorithm>

#include "common/core/number_text.h"

namespace kv::dialects_sim {
namespace {

using std::chrono::milliseconds;
using Answers = std::vector<Answer>;

constexpr Duration slack = Clocks::skew_max + milliseconds{2};
/// While the store's time is ahead, a report of how far can be older than the stamp.
constexpr Duration slack_when_ahead = milliseconds{50};
constexpr int looks = 3;
constexpr const char* set_script = "return redis.call('set', KEYS[1], 1, ARGV[1], ARGV[2])";

std::int64_t number_in(const Answer& answer) {
  return wire::integer_of(answer.text).value_or(0);
}

}  // namespace

LifetimeTrials::LifetimeTrials(sim::World& world, Doors& doors, std::uint32_t nodes, Instant until)
    : world_(world),
      doors_(doors),
      clocks_(doors.clocks()),
      random_(world.random_for("lifetimes", 0)),
      until_(until) {
  for (std::uint32_t node = 1; node <= nodes; ++node) {
    connections_.push_back(&doors.connect({node}));
  }
  doors_.after({}, [this] { begin(); });
}

Doors::Connection& LifetimeTrials::any_connection() {
  return *connections_[random_.below(connections_.size())];
}

void LifetimeTrials::begin() {
  if (world_.now() > until_) {
    return;
  }
  const milliseconds length{random_.chance(0.2) ? 3'600'000 : random_.between(20, 200)};
  Lifetime& lifetime =
      lifetimes_.emplace_back(Lifetime{.key = "lifetime" + std::to_string(lifetimes_.size()),
                                       .is_absolute = random_.chance(0.4),
                                       .length = length,
                                       .call = world_.now()});
  const Duration time = lifetime.is_absolute ? clocks_.utc_at(lifetime.call) + length : length;
  Words words{"SET", lifetime.key, "1"};
  if (random_.chance(0.4)) {
    words = {"EVAL", set_script, "1", lifetime.key};
  }
  words.insert(words.end(),
               {lifetime.is_absolute ? "PXAT" : "PX", std::to_string(time / milliseconds{1})});
  doors_.ask(any_connection(), {words}, [this, &lifetime](const Answers& answers) {
    lifetime.returned = world_.now();
    look(lifetime, answers[0].text == "OK" ? looks : 0);
  });
}

void LifetimeTrials::look(Lifetime& lifetime, int looks_left) {
  const Duration pause = random_.between(Duration{}, Duration{milliseconds{120}});
  doors_.after(pause, [this, &lifetime, looks_left] {
    if (looks_left == 0) {
      return begin();
    }
    const auto judge = [=, this, &lifetime, call = world_.now()](const Answers& answers) {
      if (answers[0].kind == ':') {
        judge_presence(lifetime, call, number_in(answers[0]) > 0);
        judge_end(lifetime, call, answers[0]);
      }
      judge_time(call, answers[1]);
      look(lifetime, looks_left - 1);
    };
    doors_.ask(any_connection(), {{"PEXPIRETIME", lifetime.key}, {"TIME"}}, judge);
  });
}

void LifetimeTrials::judge_presence(Lifetime& lifetime, Instant call, bool is_there) {
  const Instant now = world_.now();
  if (!is_there) {
    lifetime.seen_gone = std::min(lifetime.seen_gone, now);
    const bool is_excused = lifetime.is_absolute ? clocks_.may_be_wrong(lifetime.call, now)
                                                 : clocks_.may_jump(lifetime.call, now);
    if (now < lifetime.call + lifetime.length - slack && !is_excused) {
      world_.fail("no_lifetime_ends_early", lifetime.key + " has expired before its time");
    }
    if (clocks_.may_be_ahead(lifetime.call) && !clocks_.may_be_wrong(lifetime.call, now)) {
      world_.marks.emplace("a key has expired after the clocks were corrected;");
    }
    return;
  }
  if (call > lifetime.seen_gone) {
    world_.fail("no_expired_key_returns", lifetime.key + " is back after it had expired");
  }
  const Duration longest =
      lifetime.length + slack +
      (clocks_.may_be_ahead(now) ? lifetime.length / 15 + slack_when_ahead : Duration{});
  if (call > lifetime.returned + longest && !clocks_.may_be_wrong(lifetime.call, now) &&
      !clocks_.may_stand_still(lifetime.call, now)) {
    world_.fail("a_lifetime_lasts_as_long_as_asked", lifetime.key + " has not expired in time");
  }
}

void LifetimeTrials::judge_end(const Lifetime& lifetime, Instant call, const Answer& end) {
  const Instant now = world_.now();
  if (number_in(end) <= 0 || clocks_.may_be_wrong(lifetime.call, now) ||
      clocks_.may_stand_still(lifetime.call, now)) {
    return;
  }
  const Duration off = clocks_.may_be_ahead(call)
                           ? slack_when_ahead + (now - lifetime.call) / (StoreTime::slowdown - 1)
                           : slack;
  const Instant latest_start = lifetime.is_absolute ? lifetime.call : lifetime.returned;
  const Duration length_ago = milliseconds{number_in(end)} - lifetime.length;
  if (length_ago < clocks_.utc_at(lifetime.call) - off ||
      length_ago > clocks_.utc_at(latest_start) + off) {
    world_.fail("absolute_times_are_right",
                "PEXPIRETIME " + lifetime.key + " gave " + end.text + ", which was not asked for");
  }
}

void LifetimeTrials::judge_time(Instant call, const Answer& time) {
  if (time.kind != '*' || clocks_.may_be_wrong(call, world_.now())) {
    return;
  }
  const Duration utc = std::chrono::seconds{number_in(time.elements.at(0))} +
                       std::chrono::microseconds{number_in(time.elements.at(1))};
  if (utc < clocks_.utc_at(call) - slack_when_ahead ||
      utc > clocks_.utc_at(world_.now()) + slack_when_ahead) {
    world_.fail("absolute_times_are_right",
                "TIME is " + std::to_string((utc - clocks_.utc_at(call)).count()) +
                    " us later than the time of day at its call");
  }
}

}  // namespace kv::dialects_sim
