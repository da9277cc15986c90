#include "common/store/commands/glob.h"

#include <string>

#include <boost/test/unit_test.hpp>

namespace kv::commands {
BOOST_AUTO_TEST_SUITE(commands_glob)

BOOST_AUTO_TEST_CASE(patterns_match_as_redis_matches_them) {
  for (const auto& [pattern, text] : {std::pair{"*", ""},
                                      {"*", "abc"},
                                      {"a*", "a"},
                                      {"h?llo", "hello"},
                                      {"h*llo", "heeeello"},
                                      {"h[ae]llo", "hallo"},
                                      {"h[^e]llo", "hallo"},
                                      {"h[a-b]llo", "hbllo"},
                                      {"h[b-a]llo", "hbllo"},
                                      {"a\\*b", "a*b"},
                                      {"[\\]]", "]"},
                                      {"*a*b", "xaxbxb"},
                                      {"[a", "a"},
                                      {"a**", "a"}}) {
    BOOST_TEST(matches_glob(pattern, text), pattern << " matches " << text);
  }
  for (const auto& [pattern, text] : {std::pair{"", "a"},
                                      {"?", ""},
                                      {"a", ""},
                                      {"a", "ab"},
                                      {"h?llo", "hllo"},
                                      {"h[ae]llo", "hillo"},
                                      {"h[^e]llo", "hello"},
                                      {"a\\*b", "axb"},
                                      {"*a", "ab"}}) {
    BOOST_TEST(!matches_glob(pattern, text), pattern << " does not match " << text);
  }
}

BOOST_AUTO_TEST_CASE(many_stars_take_no_longer_than_few) {
  std::string pattern;
  for (int i = 0; i < 500; ++i) {
    pattern += "a*";
  }
  BOOST_TEST(!matches_glob(pattern + "b", std::string(20'000, 'a')));
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::commands
