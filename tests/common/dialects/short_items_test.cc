// Gets and sets of items with an expiry or flags, on the shortcut to a near store.
#include <array>
#include <format>
#include <string>
#include <vector>

#include <boost/test/unit_test.hpp>

#include "common/core/random.h"
#include "common/dialects/memcache_conversation.h"
#include "tests/common/dialects/command_world.h"

namespace kv::dialects {
BOOST_AUTO_TEST_SUITE(commands_short_items)

namespace {

/// Its store counts the requests that take the general way.
struct World {
  explicit World(bool is_near) { store.is_near = is_near; }

  Bytes take_changes() {
    std::vector<ChangeBatch> batches;
    store.store.take_changes(batches);
    Bytes all;
    for (const ChangeBatch& batch : batches) {
      all += batch.changes;
    }
    return all;
  }

  Server server;
  WorldStore store{true};
  RespTalk redis{store, server};
  Talk<MemcacheConversation> memcache{store, server};
};

template <std::size_t count>
std::string one_of(Random& random, const char* const (&words)[count]) {
  return words[random.below(count)];
}

std::string any_redis_request(Random& random, const std::string& key) {
  if (random.chance(0.4)) {
    return resp_request(
        {"SET", key, one_of(random, {"v", "", "12"}),
         one_of(random, {"EX", "px", "Px", "eX", "XX", "NX", "PXAT"}),
         one_of(random, {"1", "2", "700", "0", "-1", "01", "+1", "", "GET", "4294967", "4294968",
                         "4294967296", "9223372036854775807"})});
  }
  if (random.chance(0.1)) {
    return random.chance(0.5) ? resp_request({"SET", key, "v"})
                              : resp_request({"HSET", key, "f", "v"});
  }
  return resp_request({one_of(random, {"GET", "GET", "GET", "PTTL", "PERSIST"}), key});
}

std::string any_memcache_request(Random& random, const std::string& key) {
  if (random.chance(0.5)) {
    return "get " + key + "\r\n";
  }
  return std::format("set {} {} {} 1\r\nv\r\n", key,
                     one_of(random, {"0", "7", "07", "4294967295", "4294967296", "-1"}),
                     one_of(random, {"0", "1", "2", "-1", "2592000", "2592001", "00000000001"}));
}

}  // namespace

BOOST_AUTO_TEST_CASE(the_shortcut_gives_the_answers_of_the_general_way_while_items_expire) {
  for (std::uint64_t seed = 0; seed < 2000; ++seed) {
    Random random{seed};
    World near{true};
    World far{false};
    for (int step = 0; step < 20; ++step) {
      const bool is_redis = random.chance(0.6);
      std::string requests;
      for (std::uint64_t left = 1 + random.below(4); left > 0; --left) {
        const std::string key = one_of(random, {"a", "b"});
        requests += is_redis ? any_redis_request(random, key) : any_memcache_request(random, key);
      }
      const auto ask = [&](World& world) {
        return is_redis ? world.redis.ask(requests) : world.memcache.ask(requests);
      };
      BOOST_TEST_REQUIRE(ask(near) == ask(far), "seed " << seed << ": " << requests);
      near.store.now = far.store.now += std::array{0U, 1U, 699U, 1000U}[random.below(4)];
    }
  }
}

BOOST_AUTO_TEST_CASE(the_requests_of_a_cache_need_no_program_until_their_item_has_expired) {
  World world{true};
  BOOST_TEST(world.redis.ask(resp_request({"SET", "a", "1", "EX", "2"})) == "+OK\r\n");
  BOOST_TEST(world.memcache.ask("set b 7 2 1\r\n2\r\n") == "STORED\r\n");
  world.store.now += 1999;
  BOOST_TEST(world.redis.ask(resp_request({"GET", "a"})) == "$1\r\n1\r\n");
  BOOST_TEST(world.memcache.ask("get b\r\n") == "VALUE b 7 1\r\n2\r\nEND\r\n");
  BOOST_TEST(world.store.answered == 0U);
  ++world.store.now;
  BOOST_TEST(world.redis.ask(resp_request({"GET", "a"})) == "$-1\r\n");
  BOOST_TEST(world.memcache.ask("get b\r\n") == "END\r\n");
}

BOOST_AUTO_TEST_CASE(expiry_keeps_up_with_a_writer_of_short_lives) {
  World world{true};
  for (int key = 0; key < 1000; ++key, ++world.store.now) {
    world.redis.ask(resp_request({"SET", std::to_string(key), "v", "PX", "10"}));
  }
  BOOST_TEST(world.store.store.size() == 10U);
}

BOOST_AUTO_TEST_CASE(watchers_get_the_same_notices_from_a_near_store) {
  const auto changes_in = [](World world) {
    world.take_changes();
    world.redis.ask(resp_request({"SET", "a", "1", "EX", "2"}));
    world.memcache.ask("set b 7 2 1\r\n2\r\n");
    return world.take_changes();
  };
  BOOST_TEST(!changes_in(World{true}).empty());
  BOOST_TEST((changes_in(World{true}) == changes_in(World{false})));
}

BOOST_AUTO_TEST_CASE(a_full_store_refuses_an_item_with_a_life) {
  World world{true};
  world.store.store.set_memory_max(1);
  BOOST_TEST(world.redis.ask(resp_request({"SET", "a", "1", "EX", "2"})) == "+OK\r\n");
  BOOST_TEST(world.redis.ask(resp_request({"SET", "b", "1", "EX", "2"})).starts_with("-OOM"));
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::dialects
