// The flags of two-phase commit, shared by the server and the simulator.
#pragma once

#include <string>

#include "common/core/result.h"
#include "phase3_2pc/options.h"

namespace kv::two_phase {

/// Below the shortest vote timeout, an ordinary sync would abort a write. Beyond the longest, a
/// dead replica would hold a key's lock for minutes.
inline constexpr Duration vote_timeout_min = std::chrono::milliseconds{10};
inline constexpr Duration vote_timeout_max = std::chrono::minutes{1};

struct Choices {
  std::string conflict = "home";
  std::string presumed = "abort";
  Duration vote_timeout = TwoPhaseOptions{}.vote_timeout;
};

/// `flags` is a host::Flags. This is a template because the protocol must not include the host.
void add_choices(auto& flags, Choices& choices) {
  flags.add_choice(
      "--conflict", choices.conflict, {"home", "wait-die", "no-wait"},
      "who coordinates an update: its key's home, or the replica that gets the request; and then "
      "which of two conflicting updates continues");
  flags.add_choice("--presumed", choices.presumed, {"abort", "commit"},
                   "the result of a transaction that its coordinator does not know; the same "
                   "at all replicas, as long as their disks are used");
  flags.add("--vote-timeout", choices.vote_timeout,
            "how long a coordinator waits for the votes before it aborts, from 10ms to 1m; the "
            "same at all replicas. Give clients a --timeout that is 1s longer");
  flags.finally([&choices]() -> Result<> {
    if (choices.vote_timeout < vote_timeout_min || choices.vote_timeout > vote_timeout_max) {
      return Error{"--vote-timeout: must be from 10ms to 1m"};
    }
    return {};
  });
}

inline TwoPhaseOptions options_of(const Choices& choices) {
  TwoPhaseOptions options{.vote_timeout = choices.vote_timeout};
  options.conflict = choices.conflict == "home"       ? Conflict::home
                     : choices.conflict == "wait-die" ? Conflict::wait_die
                                                      : Conflict::no_wait;
  options.presumed = choices.presumed == "abort" ? Presumed::abort : Presumed::commit;
  return options;
}

}  // namespace kv::two_phase
