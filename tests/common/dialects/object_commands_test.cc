#include <string>
#include <vector>

#include <boost/test/unit_test.hpp>

#include "tests/common/dialects/command_world.h"

namespace kv::dialects {
BOOST_AUTO_TEST_SUITE(commands_object)

BOOST_AUTO_TEST_CASE(memory_usage_is_within_a_fifth_of_what_the_store_counts) {
  struct Kind {
    std::string verb;
    int numbers;
    std::string encoding;
  };
  for (const Kind& kind : std::vector<Kind>{{"SET", 1, "raw"},
                                            {"HSET", 2, "listpack"},
                                            {"HSET", 4000, "hashtable"},
                                            {"SADD", 4000, "hashtable"},
                                            {"ZADD", 2, "listpack"},
                                            {"ZADD", 4000, "skiplist"}}) {
    WorldStore store{true};
    const Server server;
    RespTalk talk{store, server};
    std::vector<std::string> words{kind.verb, "key"};
    for (int i = 0; i < kind.numbers; ++i) {
      words.push_back(std::to_string(1'000'000 + i));
    }
    talk.ask(resp_request(words));
    const double usage = std::stod(talk.ask("MEMORY USAGE key SAMPLES 0\n").substr(1));
    const double share = usage / static_cast<double>(store.store.used_bytes());
    BOOST_TEST((share > 0.8 && share < 1.2), kind.verb << " " << kind.numbers << ": " << share);
    BOOST_TEST("*1\r\n" + talk.ask("OBJECT ENCODING key\n") == resp_request({kind.encoding}));
  }
}

BOOST_AUTO_TEST_CASE(an_expired_key_or_one_of_another_database_is_null) {
  WorldStore store{false};
  const Server server;
  RespTalk talk{store, server};
  talk.ask("SET elsewhere 1\nSELECT 1\nSET expired 1 PX 5\n");
  store.now += 5;
  for (const std::string request : {"MEMORY USAGE", "OBJECT ENCODING", "OBJECT FLAGS",
                                    "OBJECT FREQ", "OBJECT IDLETIME", "OBJECT REFCOUNT"}) {
    BOOST_TEST(talk.ask(request + " expired\n") == "$-1\r\n", request);
    BOOST_TEST(talk.ask(request + " elsewhere\n") == "$-1\r\n", request);
  }
}

BOOST_AUTO_TEST_CASE(what_the_store_does_not_track_is_an_error) {
  WorldStore store{false};
  const Server server;
  RespTalk talk{store, server};
  talk.ask("SET a 1\n");
  BOOST_TEST(talk.ask("OBJECT FREQ a\n").starts_with("-ERR An LFU maxmemory policy is not"));
  BOOST_TEST(talk.ask("OBJECT IDLETIME a\n").starts_with("-ERR idle time not tracked"));
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::dialects
