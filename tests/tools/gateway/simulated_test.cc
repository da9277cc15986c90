// Gateways on a simulated etcd, by seeds. GATEWAY_SEEDS=5000 plays more.
#include <algorithm>
#include <cstdlib>
#include <deque>
#include <memory>

#include <boost/test/unit_test.hpp>

#include "common/checker/linearizability.h"
#include "common/store/store.h"
#include "tests/common/checker/history_text.h"
#include "tests/tools/gateway/gateway_world.h"

namespace kv::etcd {
BOOST_AUTO_TEST_SUITE(gateway_simulated)

namespace {

std::uint64_t seeds(std::uint64_t usual) {
  const char* const given = std::getenv("GATEWAY_SEEDS");
  return given == nullptr ? usual : std::stoull(given);
}

// --- one client, beside our own store ------------------------------------------------------------

/// In a pattern, K is a key, F a field, V a value, N a small number, and * some dozen long fields.
Words draw_words(Random& random) {
  static const std::vector<Words> patterns{{"set", "K", "V"},
                                           {"set", "K", "V", "nx"},
                                           {"set", "K", "N", "ex", "N"},
                                           {"get", "K"},
                                           {"incr", "K"},
                                           {"append", "K", "V"},
                                           {"del", "K", "K"},
                                           {"exists", "K", "K"},
                                           {"mset", "K", "V", "K", "V"},
                                           {"rename", "K", "K"},
                                           {"expire", "K", "N"},
                                           {"persist", "K"},
                                           {"pttl", "K"},
                                           {"type", "K"},
                                           {"hset", "K", "F", "V"},
                                           {"hset", "K", "*"},
                                           {"hset", "K", "*"},
                                           {"hdel", "K", "*"},
                                           {"hgetall", "K"},
                                           {"hget", "K", "F"},
                                           {"sadd", "K", "*"},
                                           {"srem", "K", "*"},
                                           {"smembers", "K"},
                                           {"zadd", "K", "*"},
                                           {"zrange", "K", "0", "-1"},
                                           {"zrem", "K", "*"},
                                           {"dbsize"},
                                           {"keys", "a"},
                                           {"getex", "K", "ex", "N"}};
  if (random.chance(0.01)) {
    return {random.chance(0.5) ? "flushdb" : "flushall"};
  }
  Words words;
  for (const std::string& word : patterns[random.below(patterns.size())]) {
    const auto field = [&random] {
      return std::string(100, 'f') + std::to_string(random.below(60));
    };
    for (std::uint64_t i = word == "*" ? random.between(5, 25) : 0; i > 0; --i) {
      const Words parts = words[0] == "hset"   ? Words{field(), std::to_string(i)}
                          : words[0] == "zadd" ? Words{std::to_string(i), field()}
                                               : Words{field()};
      words.append_range(parts);
    }
    if (word != "*") {
      words.push_back(word == "K"   ? std::string(1, static_cast<char>('a' + random.below(4)))
                      : word == "F" ? field()
                      : word == "V" ? std::to_string(random.below(3))
                      : word == "N" ? std::to_string(random.between(1, 4))
                                    : word);
    }
  }
  return words;
}

Command draw_command(Random& random, std::uint64_t number) {
  if (random.chance(0.7)) {
    std::vector<Words> commands(random.chance(0.25) ? 3 : 1);
    std::ranges::generate(commands, [&random] { return draw_words(random); });
    return redis(commands, {}, random.chance(0.1) ? 3 : 0);
  }
  const auto key = [&random] { return std::string(1, static_cast<char>('a' + random.below(4))); };
  const auto value = [&random] {
    return random.chance(0.1) ? Bytes{head_mark} : std::to_string(random.below(3));
  };
  Command command{.verb = static_cast<Verb>(random.below(static_cast<int>(Verb::batch) + 1)),
                  .origin = {random.chance(0.5) ? "c" : "", number},
                  .key = key(),
                  .value = value(),
                  .expected = value()};
  if (command.verb == Verb::batch) {
    command.guards = {{key(), value(), random.chance(0.5)}};
    command.writes = {{key(), value(), random.chance(0.3)}, {key(), value(), false}};
  }
  command.lives_ms = command.verb == Verb::put && random.chance(0.2) ? 2000 : 0;
  return command;
}

// --- many clients, with faults -------------------------------------------------------------------

/// Each client retries with its ID at another gateway. Some only count, by INCR.
class Crowd {
 public:
  explicit Crowd(std::uint64_t seed) : etcd_(seed), random_(~seed) {
    etcd_.faults = 0.3 * random_.unit();
    etcd_.delay_max = std::chrono::milliseconds{random_.between(1, 40)};
    for (std::uint64_t left = random_.between(1, 3); left > 0; --left) {
      gateways_.emplace_back(etcd_, "/q/", GatewayWorld::timeout);
    }
  }

  void play_and_judge() {
    for (std::uint64_t client = 1; client <= 6; ++client) {
      begin(client, 12);
    }
    count(8);
    count(8);
    etcd_.run();
    const checker::CheckResult result = checker::check_history({history_.begin(), history_.end()});
    BOOST_REQUIRE_MESSAGE(result.verdict == checker::Verdict::linearizable,
                          checker::describe(result.counterexample));
    etcd_.faults = 0;
    any_gateway().submit(redis({{"incr", "count"}}), [this](const Reply& reply) {
      const int before = std::stoi(answer_in(reply).substr(1)) - 1;
      BOOST_REQUIRE(before >= counted_ && before <= counted_ + perhaps_counted_);
    });
    etcd_.run();
    BOOST_REQUIRE(std::ranges::all_of(gateways_, &Gateway::is_idle));
  }

 private:
  Gateway& any_gateway() { return gateways_[random_.below(gateways_.size())]; }

  void begin(std::uint64_t client, std::uint64_t left) {
    if (left == 0) {
      return;
    }
    const std::string key = random_.chance(0.5) ? "a" : std::to_string(random_.below(5));
    Command command{.verb = static_cast<Verb>(random_.below(4)),
                    .origin = {random_.chance(0.7) ? std::to_string(client) : "", left},
                    .key = key,
                    .value = std::to_string(history_.size()),
                    .expected = seen_[key],
                    .lives_ms = random_.chance(0.2) ? 1'000'000U : 0,  // then it has a head
                    .wants_revision = random_.chance(0.3)};            // then it is no single call
    history_.push_back({client, command.verb, key, command.value, command.expected, etcd_.now()});
    send(command, history_.back(), left, 3);
  }

  void send(const Command& command, checker::Operation& operation, std::uint64_t left, int tries) {
    any_gateway().submit(command, [this, command, &operation, left, tries](const Reply& reply) {
      const bool is_final = reply.status <= Status::conflict;
      // A client whose answer got lost asks again too.
      if (!command.origin.client.empty() && tries > 1 && (!is_final || random_.chance(0.2))) {
        return etcd_.after({},
                           [=, this, &operation] { send(command, operation, left, tries - 1); });
      }
      const bool was_retried = !command.origin.client.empty();
      operation.result = is_final || !was_retried ? reply.status : Status::unknown;
      operation.returned = etcd_.now();
      operation.value = command.verb == Verb::get ? reply.value : operation.value;
      seen_[command.key] = reply.status == Status::ok ? operation.value : seen_[command.key];
      etcd_.after(Duration{1}, [this, &operation, left] { begin(operation.client, left - 1); });
    });
  }

  void count(int left) {
    any_gateway().submit(redis({{"incr", "count"}}), [this, left](const Reply& reply) {
      counted_ += reply.status == Status::ok ? 1 : 0;
      perhaps_counted_ += reply.status == Status::unknown ? 1 : 0;
      etcd_.after({}, [this, left] { left > 1 ? count(left - 1) : void(); });
    });
  }

  FakeEtcd etcd_;
  Random random_;
  std::deque<Gateway> gateways_;
  std::deque<checker::Operation> history_;
  std::map<std::string, std::string> seen_;
  int counted_ = 0;
  int perhaps_counted_ = 0;
};

}  // namespace

BOOST_AUTO_TEST_CASE(a_gateway_answers_random_commands_as_our_own_store_does) {
  for (std::uint64_t seed = 1; seed <= seeds(20); ++seed) {
    GatewayWorld world{seed};
    world.etcd.is_new = seed % 2 == 0;
    Store store{seed};
    Random random{seed};
    for (std::uint64_t number = 1; number <= 150; ++number) {
      world.etcd.pass(std::chrono::milliseconds{random.below(random.chance(0.1) ? 3000 : 100)});
      Command command = draw_command(random, number);
      const Reply ours = world.ask(command);
      command.stamp.now_ms = world.etcd.wall_ms();
      command.verb = command.verb == Verb::get ? Verb::expire : command.verb;  // as a host does
      Reply expected;
      store.apply(command, expected);
      BOOST_REQUIRE_MESSAGE(ours == expected, "seed " << seed << ", command " << number << ": "
                                                      << ours.why << ours.value << " is not "
                                                      << expected.why << expected.value);
    }
    for (const char* const key : {"a", "b", "c", "d"}) {
      world.ask(redis({{"del", key}}));
      world.ask(redis({{"del", key}}, {}, 3));
    }
    BOOST_REQUIRE(world.etcd.keys("/q/pages/").empty());
  }
}

BOOST_AUTO_TEST_CASE(histories_through_several_gateways_are_linearizable_under_faults) {
  for (std::uint64_t seed = 1; seed <= seeds(150); ++seed) {
    BOOST_TEST_INFO_SCOPE("seed " << seed);
    Crowd{seed}.play_and_judge();
  }
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::etcd
