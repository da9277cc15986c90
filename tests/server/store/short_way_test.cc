// LocalService::execute_plain() of a server's own store, as a connection of the line protocol uses
// it.
#include <fmt/format.h>

#include <latch>
#include <string>
#include <thread>
#include <vector>

#include <boost/test/unit_test.hpp>

#include "common/core/random.h"
#include "common/dialects/line/line_conversation.h"
#include "common/store/changes/watch.h"
#include "server/store/backend.h"

namespace kv {
BOOST_AUTO_TEST_SUITE(store_short_way)

namespace {

constexpr std::size_t shard_counts[] = {1, 4};

/// A connection without a socket.
class LineClient final : private dialects::LineOwner {
 public:
  explicit LineClient(const Backend& backend) : store_(*backend.once) {}

  Bytes ask(ByteView lines) {
    conversation_.feed(lines, Instant{}, scratch_, out_, *this);
    return std::exchange(out_, {});
  }

  bool is_open = true;
  std::size_t short_requests = 0;
  std::size_t general_requests = 0;

 private:
  bool may_continue() override { return true; }
  void submit(std::uint64_t number, Command& command) override {
    ++general_requests;
    conversation_.answer(number, store_.execute(command), out_);
  }
  void malformed(std::size_t /*bytes*/) override {}
  ShortWay short_way() override {
    return {.store = is_open ? &store_ : nullptr, .requests_more = 1000, .answer_bytes = SIZE_MAX};
  }
  void served(std::span<const PlainRequest> requests) override {
    short_requests += requests.size();
  }

  LocalService& store_;
  dialects::LineConversation conversation_;
  dialects::LineConversation::Scratch scratch_;
  Bytes out_;
};

/// A store that is often full, with a client and perhaps a watch.
struct Served {
  Served(std::size_t shards, const std::uint64_t& now_ms) : backend{shards, 7, 4000} {
    const Store::Clock clock = [&now_ms] { return now_ms; };
    backend.single ? backend.single->set_clock(clock) : backend.sharded->set_clock(clock);
  }

  /// Returns the changes since the last call.
  Bytes news() {
    backend.once->begin();
    Watch watch{*backend.once, {.is_prefix = true, .after = seen}, [] {}};
    std::optional<WatchReply> reply;
    while (!reply) {
      reply = watch.poll(false);
    }
    BOOST_REQUIRE_EQUAL(reply->why, "");
    seen = reply->position;
    Bytes text;
    for (const Change& change : reply->changes) {
      text += fmt::format("{} {}={}\n", name_of(change.kind), change.key, change.value);
    }
    return text;
  }

  const Backend backend;
  LineClient client{backend};
  std::optional<Position> seen;
};

/// Draws a new request, a retry, or another request with a used ID.
Bytes draw_line(Random& random, std::vector<Bytes>& sent) {
  if (!sent.empty() && random.chance(0.15)) {
    return sent[sent.size() - 1 - random.below(std::min<std::size_t>(sent.size(), 60))];
  }
  const std::uint64_t number = random.chance(0.9) ? sent.size() + 1 : random.below(sent.size() + 1);
  const Bytes id = random.chance(0.2) ? "" : fmt::format("@c{}.{} ", random.below(2), number);
  const std::uint64_t key = random.below(30);
  const Bytes value =
      Bytes(random.chance(0.1) ? 600 : random.below(70), 'v') + std::to_string(number);
  const Bytes requests[] = {fmt::format("GET k{}", key), fmt::format("PUT k{} {}", key, value),
                            fmt::format("put k{} {}", key, value), fmt::format("DELETE k{}", key),
                            fmt::format("PUTFOR {} k{} {}", 1 + random.below(20), key, value)};
  return sent.emplace_back(id + requests[random.below(random.chance(0.6) ? 2 : 5)] + "\n");
}

}  // namespace

BOOST_AUTO_TEST_CASE(clients_and_watchers_see_the_same_as_on_the_general_way) {
  for (const std::size_t shards : shard_counts) {
    Random random{shards};
    std::uint64_t now_ms = 1'000'000;
    Served general{shards, now_ms};
    general.client.is_open = false;
    Served mixed{shards, now_ms};
    std::vector<Bytes> sent;
    Bytes seen;
    for (int round = 0; round < 600; ++round, now_ms += random.below(4)) {
      Bytes lines;
      for (std::uint64_t left = random.below(50); left > 0; --left) {
        lines += draw_line(random, sent);
      }
      mixed.client.is_open = random.chance(0.8);  // so a retry may take the other way
      Bytes expected = general.client.ask(lines);
      BOOST_REQUIRE_EQUAL(mixed.client.ask(lines), expected);
      if (round >= 300) {
        const Bytes changes = general.news();
        BOOST_REQUIRE_EQUAL(mixed.news(), changes);
        expected += changes;
      }
      seen += expected;
    }
    BOOST_TEST(mixed.backend.once->entries() == general.backend.once->entries());
    BOOST_TEST(mixed.client.short_requests > sent.size() / 3);
    for (const char* const rare : {"the store is full", "another request", "put k", "expire"}) {
      BOOST_TEST(seen.contains(rare), rare);
    }
  }
}

BOOST_AUTO_TEST_CASE(only_a_retry_leaves_the_short_way) {
  for (const std::size_t shards : shard_counts) {
    const Backend backend{shards, 7, 0};
    LineClient client{backend};
    BOOST_TEST(client.ask("@c.1 PUT a 1\n@c.2 PUT a 2\n@c.1 PUT a 1\n@c.3 GET a\n") ==
               "@c.1 OK\n@c.2 OK\n@c.1 OK\n@c.3 VALUE 2\n");
    BOOST_TEST(client.general_requests == 1U);
  }
}

BOOST_AUTO_TEST_CASE(a_cache_evicts_on_the_short_way_and_keeps_the_key_that_is_always_read) {
  constexpr std::uint64_t bytes_max = 200'000;
  for (const std::size_t shards : shard_counts) {
    for (const std::size_t value_bytes : {30U, 3000U}) {
      const Backend backend{shards, 7, bytes_max, WhenFull::evict};
      LineClient client{backend};
      client.ask("PUT hot 1\n");
      for (std::size_t number = 1; number < 5 * bytes_max / (value_bytes + 40);) {
        Bytes lines;
        for (int i = 0; i < 8; ++i, ++number) {
          lines += fmt::format("@c.{0} PUT k{0} {1}\nGET hot\n", number, Bytes(value_bytes, 'v'));
        }
        BOOST_REQUIRE(!client.ask(lines).contains("NOT_FOUND"));
        BOOST_REQUIRE((shards == 1 ? backend.single->used_bytes() : backend.sharded->used_bytes()) <
                      bytes_max);
      }
      BOOST_TEST(client.general_requests == 0U);
      BOOST_TEST(client.ask("PUT k " + Bytes(bytes_max / 2, 'v') + "\n").contains("full"));
    }
  }
}

BOOST_AUTO_TEST_CASE(threads_that_repeat_each_other_on_both_ways_execute_each_id_once) {
  constexpr std::size_t threads = 4;
  constexpr int writes = 4000;
  const Backend backend{4, 7, 0};
  std::vector<int> wrong(threads);
  std::latch start{threads};
  {
    std::vector<std::jthread> running;
    running.reserve(threads);
    for (std::size_t thread = 0; thread < threads; ++thread) {
      running.emplace_back([&, thread] {
        LineClient client{backend};
        client.is_open = thread != 0;
        start.arrive_and_wait();
        for (int i = 1; i <= writes; ++i) {  // a second execution would bring back the old value
          const Bytes answers =
              client.ask(fmt::format("@a.{0} PUT k{0} old\n@b.{0} PUT k{0} new\nGET k{0}\n", i));
          wrong[thread] += answers == fmt::format("@a.{0} OK\n@b.{0} OK\nVALUE new\n", i) ? 0 : 1;
        }
      });
    }
  }
  BOOST_TEST((wrong == std::vector<int>(threads)));
  BOOST_TEST(backend.once->entries() == 2U * writes);
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv
