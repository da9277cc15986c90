// phase4_search: searches every run of two proposers and three acceptors, one of which crashes
// once.
#include <fmt/format.h>
#include <unistd.h>

#include <cstdio>
#include <ctime>
#include <string>

#include "common/os/flags.h"
#include "common/os/process/interrupts.h"
#include "common/os/process/standard_output.h"
#include "phase4_paxos/sim/search.h"

int main(int argc, char** argv) {
  using namespace kv;
  sim::end_program_at_signals();
  host::Flags flags{"phase4_search",
                    "Takes every step from every state of a small Paxos: exit 0 if at most one "
                    "value is ever chosen, 1 if not."};
  paxos::SearchBounds bounds;
  std::string memory = "durable";
  flags.add_choice("--acceptor", memory, {"durable", "diskless", "amnesia", "ask-majority"},
                   "what an acceptor knows after a crash; the last two are UNSAFE");
  flags.add("--attempts", bounds.attempts, {.least = 1}, "ballots that each proposer may begin");
  flags.add("--deaths", bounds.deaths, {}, "of the third acceptor");
  flags.add("--states", bounds.states_max, {.least = 1}, "no more than these");
  if (const auto exit_code = flags.parse(argc, argv)) {
    return *exit_code;
  }
  bounds.acceptor = memory == "durable"    ? paxos::AcceptorMemory::durable
                    : memory == "diskless" ? paxos::AcceptorMemory::diskless
                    : memory == "amnesia"  ? paxos::AcceptorMemory::amnesia
                                           : paxos::AcceptorMemory::ask_majority;
  const std::clock_t begun = std::clock();
  const paxos::SearchResult result = paxos::search(bounds);
  const double seconds = static_cast<double>(std::clock() - begun) / CLOCKS_PER_SEC;
  std::string text = fmt::format(
      "acceptor={} states={} steps={} complete={} states_per_s={:.0f} {}\n", memory, result.states,
      result.steps, result.complete ? "yes" : "no", static_cast<double>(result.states) / seconds,
      result.broken ? "broken=" + *result.broken : "holds");
  for (std::size_t i = 0; i < result.run.size(); ++i) {
    text += fmt::format("  {:2} {}\n", i + 1, result.run[i]);
  }
  std::fputs(host::fitted_for(STDOUT_FILENO, text).c_str(), stdout);
  return result.broken ? 1 : 0;
}
