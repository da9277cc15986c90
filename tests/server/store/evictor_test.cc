#include "server/store/evictor.h"

#include <string>

#include <boost/test/unit_test.hpp>

#include "server/store/store_service.h"

namespace kv {
BOOST_AUTO_TEST_SUITE(phase1_evictor)

namespace {

constexpr std::uint64_t bytes_max = 1024 * 1024;

struct World {
  Status put(int number) {
    const Command command{
        .verb = Verb::put, .key = "k" + std::to_string(number), .value = std::string(1'000, 'v')};
    Reply told;
    service.submit(command, [&told](const Reply& reply) { told = reply; });
    return told.status;
  }
  Status erase(int number) {
    return service.execute({.verb = Verb::erase, .key = "k" + std::to_string(number)}).status;
  }

  Store store;
  StoreService service{store, bytes_max};
};

}  // namespace

BOOST_AUTO_TEST_CASE(a_full_store_takes_deletes_and_reads_alone) {
  World world;
  int count = 0;
  while (world.put(count) == Status::ok) {
    ++count;
  }
  BOOST_TEST(world.store.memory_bytes() <= bytes_max + bytes_max / 16);
  BOOST_TEST(world.store.memory_bytes() > bytes_max / 2);
  BOOST_TEST(!world.service.healthy());
  BOOST_TEST((world.service.execute({.verb = Verb::put, .key = "new"}).reason ==
              FailureReason::store_is_full));
  BOOST_TEST((world.service.execute({.verb = Verb::get, .key = "k0"}).status == Status::ok));
  for (int i = 0; i < count; ++i) {
    BOOST_TEST((world.erase(i) == Status::ok));
  }
  BOOST_TEST(world.service.healthy());
  BOOST_TEST((world.put(0) == Status::ok));
}

BOOST_AUTO_TEST_CASE(a_cache_evicts_what_nobody_has_used_for_long) {
  for (const std::size_t value_bytes : {std::size_t{30}, std::size_t{10'000}}) {
    World world;
    StoreService service{world.store};
    Evictor cache{service, bytes_max, [&world] { return world.store.used_bytes(); }};
    const auto execute = [&cache](Verb verb, const std::string& key, std::string value = {}) {
      return cache.execute({.verb = verb, .key = key, .value = std::move(value)}).status;
    };
    const int count = static_cast<int>(5 * bytes_max / (value_bytes + 20));
    int hits = 0;
    for (int i = 0; i < count; ++i) {
      BOOST_REQUIRE(execute(Verb::put, "new" + std::to_string(i), std::string(value_bytes, 'v')) ==
                    Status::ok);
      const std::string favourite = "used" + std::to_string(i % 20);
      if (execute(Verb::get, favourite) == Status::ok) {
        ++hits;
      } else {
        execute(Verb::put, favourite, "v");
      }
    }
    BOOST_TEST(hits >= count - 20 - count / 100);
    BOOST_TEST(world.store.memory_bytes() <= bytes_max);
    BOOST_TEST(world.store.memory_bytes() > bytes_max / 2);
    BOOST_TEST(cache.evicted() > 0U);
    BOOST_TEST(cache.healthy());
  }
}

BOOST_AUTO_TEST_CASE(a_small_cache_of_many_shards_keeps_the_key_that_is_always_read) {
  ShardedStore store{60};  // an eviction locks them all, and TSan follows at most 64 locks
  ShardedStoreService service{store, INT64_MAX};
  Evictor cache{service, 100'000, [&store] { return store.used_bytes(); }};
  ReplyView reply = cache.execute({.verb = Verb::put, .key = "hot"});
  for (int i = 0; i < 4'000 && reply.status == Status::ok; ++i) {
    cache.execute({.verb = Verb::put, .key = std::to_string(i), .value = Bytes(964, 'v')});
    reply = cache.execute({.verb = Verb::get, .key = "hot"});
  }
  BOOST_TEST((reply.status == Status::ok));
  BOOST_TEST(cache.evicted() > 3'000U);
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv
