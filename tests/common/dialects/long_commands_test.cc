// Commands and scripts at a replica whose commit may be too long.
#include <functional>
#include <string>
#include <vector>

#include <boost/test/unit_test.hpp>

#include "common/store/commands/replay.h"
#include "tests/common/dialects/command_world.h"

namespace kv::dialects {
BOOST_AUTO_TEST_SUITE(commands_long)

namespace {

using Words = std::vector<std::string>;

/// So many names take 5 MB.
constexpr int many = 5000;

std::string long_name(int number) {
  return std::to_string(number) + std::string(1000, 'n');
}

/// Appends `form` for each number. Its `$` becomes a name, and there are so many `different` ones.
Words repeated(Words words, const Words& form, int count, int different = INT32_MAX) {
  for (int i = 0; i < count; ++i) {
    for (const std::string& word : form) {
      words.push_back(word == "$" ? long_name(i % different) : word);
    }
  }
  return words;
}

struct Replica {
  Replica() { store.is_replica = true; }

  std::string ask(const Words& words) { return talk.ask(resp_request(words)); }
  /// Without the limit of a commit.
  void load(const Words& words) {
    store.is_near = true;
    BOOST_REQUIRE(!ask(words).starts_with('-'));
    store.is_near = false;
  }
  /// Runs a job that must be refused. Returns how much all its runs have read and written.
  std::uint64_t bytes_until_refusal(const Words& words) {
    const std::vector<ByteView> views{words.begin(), words.end()};
    Client client{.id = 2, .address = "test"};
    std::uint64_t bytes = 0;
    Job job{.run = [&](commands::Workspace& items, Bytes& answer) {
      wire::RespWriter out{answer};
      DoorCall command{{views, items, out}, client, server};
      call(command);
      bytes += items.touched_bytes();
    }};
    job.is_eval = words[0] == "EVAL";
    job.is_long_command = !job.is_eval;
    job.on_end = [](const Reply&) {};
    talk.runner().run(job);
    store.answer_all();
    BOOST_TEST(job.failure.value_or(Reply{}).why == commands::why_too_much_is_written);
    return bytes;
  }

  Server server;
  WorldStore store{true};
  RespTalk talk{store, server};
};

}  // namespace

BOOST_AUTO_TEST_CASE(a_command_whose_values_cannot_fit_is_refused_before_it_writes) {
  for (const Words& words :
       {repeated({"ZADD", "k"}, {"1", "$"}, many), repeated({"SADD", "k"}, {"$"}, many),
        repeated({"HSET", "k"}, {"$", "v"}, many), repeated({"MSET"}, {"$", "v"}, many),
        repeated({"MSETNX"}, {"$", "v"}, many)}) {
    Replica replica;
    BOOST_TEST(replica.bytes_until_refusal(words) == 0U, words[0]);
    BOOST_TEST(replica.ask(words) ==
               std::string{"-ERR "} + commands::why_too_much_is_written + "\r\n");
    BOOST_TEST(replica.store.store.size() == 0U);
  }
}

BOOST_AUTO_TEST_CASE(a_command_or_script_ends_once_its_keys_cannot_fit) {
  Replica replica;
  replica.load(repeated({"MSET"}, {"$", ""}, many));
  // Each key is a guard too.
  BOOST_TEST(replica.bytes_until_refusal(repeated({"DEL"}, {"$"}, many)) < program_bytes_max / 2);
  const std::string script =
      "local k = ('k'):rep(4000) for i = 1, 5000 do redis.pcall('set', i .. k, '') end";
  BOOST_TEST(replica.bytes_until_refusal({"EVAL", script, "0"}) < program_bytes_max + 10'000);
}

BOOST_AUTO_TEST_CASE(a_long_command_that_repeats_its_names_is_executed) {
  Replica replica;
  BOOST_TEST(replica.ask(repeated({"ZADD", "z"}, {"1", "$"}, many, 3)) == ":3\r\n");
  BOOST_TEST(replica.ask(repeated({"SADD", "s"}, {"$"}, many, 3)) == ":3\r\n");
  const Words long_values = repeated({"HSET", "h"}, {"$", Bytes(100'000, 'v')}, 50);
  BOOST_TEST(replica.ask(repeated(long_values, {"$", "short"}, 50)) == ":50\r\n");
  BOOST_TEST(replica.ask(repeated({"MSET"}, {"$", "v"}, many, 4100)) == "+OK\r\n");
}

BOOST_AUTO_TEST_CASE(a_long_command_that_changes_little_is_executed) {
  Replica replica;
  BOOST_TEST(replica.ask(repeated({"DEL"}, {"$"}, many)) == ":0\r\n");
  BOOST_TEST(replica.ask(repeated({"ZADD", "z", "XX"}, {"1", "$"}, many)) == ":0\r\n");
  replica.load(repeated({"ZADD", "z"}, {"1", "$"}, many));
  BOOST_TEST(replica.ask(repeated({"ZADD", "z"}, {"1", "$"}, many + 1)) == ":1\r\n");
  BOOST_TEST(replica.ask(repeated({"ZADD", "z", "GT"}, {"0", "$"}, many)) == ":0\r\n");
  replica.load(repeated({"SADD", "s"}, {"$"}, many));
  BOOST_TEST(replica.ask(repeated({"SADD", "s"}, {"$"}, many + 1)) == ":1\r\n");
  BOOST_TEST(replica.ask(repeated({"MSETNX", "s", "v"}, {"$", "v"}, many)) == ":0\r\n");
}

BOOST_AUTO_TEST_CASE(a_long_command_that_reads_nothing_takes_one_round_trip) {
  Replica replica;
  BOOST_TEST(replica.ask(repeated({"MSET"}, {"$", "v"}, many, 3)) == "+OK\r\n");
  BOOST_TEST(replica.store.answered == 1U);
}

BOOST_AUTO_TEST_CASE(a_long_command_whose_words_fit_is_executed) {
  Replica replica;
  const Words words = repeated({"ZADD", "z"}, {"1", "$"}, 4140);
  BOOST_REQUIRE(resp_request(words).size() > program_bytes_max);
  BOOST_TEST(replica.ask(words) == ":4140\r\n");
}

BOOST_AUTO_TEST_CASE(a_script_may_read_many_keys_or_erase_much_that_it_has_written) {
  Replica replica;
  const auto eval = [&](const std::string& script) {
    return replica.ask(repeated({"EVAL", script, "0"}, {"$"}, many));
  };
  BOOST_TEST(eval("return redis.call('exists', unpack(ARGV))") == ":0\r\n");
  BOOST_TEST(eval("redis.call('sadd', 's', unpack(ARGV)) return redis.call('del', 's')") ==
             ":1\r\n");
}

BOOST_AUTO_TEST_CASE(a_wrong_long_command_gets_its_own_error) {
  Replica replica;
  BOOST_TEST(replica.ask(repeated({"ZADD", "k", "x", "m"}, {"1", "$"}, many)) ==
             "-ERR value is not a valid float\r\n");
  BOOST_TEST(
      replica.ask({"MSET", "k", Bytes(5'000'000, 'v')}).starts_with("-ERR the value is too long"));
}

BOOST_AUTO_TEST_CASE(each_of_many_sets_counts) {
  Replica replica;
  replica.ask({"SADD", "ab", "a", "b"});
  replica.ask({"SADD", "b", "b"});
  const auto ask = [&](const Words& first, const std::string& filler) {
    return replica.ask(repeated(repeated(first, {filler}, 5000), {"b"}, 1));
  };
  BOOST_TEST(ask({"SINTER"}, "ab") == resp_request({"b"}));
  BOOST_TEST(ask({"SDIFF", "ab"}, "") == resp_request({"a"}));
  BOOST_TEST(ask({"SUNION"}, "absent") == resp_request({"b"}));
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::dialects
