#include "tools/cluster/control/ctl_words.h"

#include <iterator>
#include <sstream>

#include <boost/test/unit_test.hpp>

#include "tests/must.h"

namespace kv::tools {
namespace {

std::string wrong(const std::string& line) {
  std::istringstream words{line};
  return error_text(check_ctl_words({std::istream_iterator<std::string>{words}, {}}));
}

}  // namespace

BOOST_AUTO_TEST_SUITE(tools_ctl_words)

BOOST_AUTO_TEST_CASE(what_the_help_shows_is_accepted) {
  for (const char* const line : {"kill 3",
                                 "kill leader",
                                 "kill 2 acceptor",
                                 "for 1s kill leader proposer",
                                 "restart 2 acceptor",
                                 "pause any",
                                 "resume all",
                                 "restart 2",
                                 "partition 1,2 3,4,5",
                                 "partition ring",
                                 "cut 1 to 2",
                                 "cut 1 2",
                                 "slow 1 2 delay=20ms",
                                 "storm loss=5%",
                                 "heal",
                                 "status",
                                 "stop",
                                 "play x.scn",
                                 "add 4",
                                 "remove leader",
                                 "transfer 2",
                                 "replace 2",
                                 "upgrade",
                                 "for 2s slow 1 2 delay=20ms",
                                 "kill 3 disk=wiped"}) {
    BOOST_TEST(wrong(line) == "", line);
  }
}

BOOST_AUTO_TEST_CASE(a_word_too_many_or_too_few_is_refused) {
  BOOST_TEST(wrong("heal 7") == "heal: say heal");
  BOOST_TEST(wrong("kill") == "kill: say kill NODE [ROLE]");
  BOOST_TEST(wrong("kill acceptor 2") == "kill: say kill NODE [ROLE]");
  BOOST_TEST(wrong("restart 2 3") == "restart: say restart NODE [ROLE]");
  BOOST_TEST(wrong("add 4 5") == "add: say add NODE");
  BOOST_TEST(wrong("play") == "play: say play FILE");
  BOOST_TEST(wrong("cut 1") == "cut: say cut 1 to 2");
  BOOST_TEST(wrong("status now=1") == "status: say status");
  BOOST_TEST(wrong("for 2s status") ==
             "status: only a fault can follow `for`, and this verb is not a fault");
  BOOST_TEST(wrong("for ever kill 3").starts_with("for: "));
}

BOOST_AUTO_TEST_CASE(a_fault_strikes_one_node_at_a_time) {
  const std::string why = ": name one node at a time; only restart and resume take all";
  BOOST_TEST(wrong("kill all") == "kill" + why);
  BOOST_TEST(wrong("kill all acceptor") == "kill" + why);
  BOOST_TEST(wrong("for 1s pause all") == "pause" + why);
  BOOST_TEST(wrong("kill 2 all") == "");
}

BOOST_AUTO_TEST_CASE(to_slow_a_link_one_says_by_how_much) {
  BOOST_TEST(wrong("slow 1 2") == "slow: the delay is missing: write slow 1 2 delay=20ms");
}

BOOST_AUTO_TEST_CASE(an_unknown_verb_is_answered_with_all_that_there_are) {
  const std::string why = wrong("foo");
  BOOST_TEST(why.starts_with("'foo' is not a verb; the verbs are "));
  for (const char* const verb : {"add NODE", "transfer NODE", "partition", "status", "stop"}) {
    BOOST_TEST(why.contains(verb), verb);
  }
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::tools
