#include <chrono>
#include <string>

#include <boost/test/unit_test.hpp>

#include "tests/common/dialects/command_world.h"

namespace kv::dialects {
BOOST_AUTO_TEST_SUITE(commands_client)

namespace {

/// Two clients, of which the first asks about the second.
struct World {
  World() {
    server.now = [this] { return now; };
  }

  bool other_has(const std::string& fields) {
    return asker.ask("CLIENT LIST ID 2\n").contains(" " + fields + " ");
  }

  Instant now{};
  Server server;
  WorldStore store{false};
  const Client other_client{.id = 2};
  Talk<RespConversation> other{store, server, other_client};
  RespTalk asker{store, server};
};

}  // namespace

BOOST_AUTO_TEST_CASE(the_list_shows_what_another_client_does) {
  World world;
  BOOST_TEST(world.other_has("cmd=NULL"));
  world.other.ask(resp_request({"GET", "a"}));
  BOOST_TEST(world.other_has("cmd=get"));
  world.other.ask("CLIENT SETNAME two\nSELECT 3\nINCR a\n");
  BOOST_TEST(world.other_has("name=two age=0 idle=0 flags=N db=3"));
  BOOST_TEST(world.other_has("cmd=incr"));
  world.other.ask("MULTI\nGET a\nGET b\n");
  BOOST_TEST(world.other_has("flags=x db=3 sub=0 psub=0 ssub=0 multi=2"));
  world.other.ask("EXEC\n");
  BOOST_TEST(world.other_has("flags=N db=3 sub=0 psub=0 ssub=0 multi=-1"));
  BOOST_TEST(world.other_has("cmd=exec"));
}

BOOST_AUTO_TEST_CASE(age_counts_from_the_connection_and_idle_from_the_last_input) {
  World world;
  world.other_client.activity->input_at.set(Instant{std::chrono::seconds{4}});
  world.now = Instant{std::chrono::milliseconds{9900}};
  BOOST_TEST(world.other_has("age=9 idle=5"));
}

BOOST_AUTO_TEST_CASE(the_list_has_the_oldest_client_first_and_takes_filters) {
  World world;
  const std::string all = world.asker.ask("CLIENT LIST TYPE normal\n");
  BOOST_REQUIRE(all.contains("\nid=2 "));
  BOOST_TEST(all.find("\nid=1 ") < all.find("\nid=2 "));
  BOOST_TEST(!world.asker.ask("CLIENT LIST ID 2 7\n").contains("\nid=1 "));
  BOOST_TEST(world.asker.ask("CLIENT LIST TYPE pubsub\n") == "$0\r\n\r\n");
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::dialects
