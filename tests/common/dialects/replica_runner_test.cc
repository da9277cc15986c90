// Scripts at a service that gives views of its store, as a replica does.
#include <deque>
#include <string>

#include <boost/test/unit_test.hpp>

#include "common/dialects/runner.h"
#include "tests/common/dialects/command_world.h"

namespace kv::dialects {
BOOST_AUTO_TEST_SUITE(commands_replica_runner)

namespace {

struct World {
  World() { store.is_replica = true; }

  /// The request for a script that the store knows.
  std::string eval(const std::string& script, std::vector<std::string> rest = {"0"}) {
    other.ask(resp_request({"SCRIPT", "LOAD", script}));
    store.answered = 0;
    rest.insert(rest.begin(), {"EVAL", script});
    return resp_request(rest);
  }

  /// Sends the script. Before each of its commands, `overtake` sends another client's write, unless
  /// one waits still. Returns how many commands the script took.
  int race(const std::string& script, const std::function<std::string()>& overtake) {
    int commands = 0;
    for (talk.send(script); talk.answered.empty() && commands < 40; ++commands) {
      auto own = std::move(store.waiting.back());
      store.waiting.pop_back();
      if (store.waiting.empty()) {
        other.send(overtake());
      }
      store.answer_next();
      store.waiting.push_front(std::move(own));
      store.answer_next();
    }
    store.answer_all();
    return commands;
  }

  Server server;
  WorldStore store{true};
  RespTalk talk{store, server};
  RespTalk other{store, server};
};

}  // namespace

BOOST_AUTO_TEST_CASE(a_script_takes_one_read_and_one_write_whatever_it_touches) {
  World world;
  std::vector<std::string> add{"ZADD", "later"};
  for (int i = 0; i < 5'000; ++i) {
    add.insert(add.end(), {std::to_string(i), "job:" + std::to_string(i)});
  }
  world.other.ask(resp_request(add));
  const std::string move = world.eval(
      "local due = redis.call('zrange', 'later', 0, 299) for _, job in ipairs(due) do "
      "redis.call('zrem', 'later', job) redis.call('set', job, 1) end return #due");
  BOOST_TEST(world.talk.ask(move) == ":300\r\n");
  BOOST_TEST(world.store.answered == 2U);
  BOOST_TEST(world.other.ask("ZCARD later\nDBSIZE\n") == ":4700\r\n:301\r\n");
}

BOOST_AUTO_TEST_CASE(a_script_that_only_reads_takes_one_read_whatever_others_write) {
  World world;
  int version = 0;
  const auto publish = [&version] {
    const std::string number = std::to_string(++version);
    return "MSET data:" + number + " " + number + " current " + number + "\n";
  };
  const std::string read = "return redis.call('get', 'data:' .. redis.call('get', 'current'))";
  BOOST_TEST(world.race(world.eval(read), publish) == 1);
  BOOST_TEST(world.talk.answered == "$1\r\n1\r\n");

  world.talk.answered.clear();
  BOOST_TEST(world.race(resp_request({"EVAL", read + " -- new", "0"}), publish) == 2);
  BOOST_TEST(world.talk.ask("SCRIPT EXISTS " + sha1_of(read + " -- new") + "\n") ==
             "$1\r\n2\r\n*1\r\n:1\r\n");
}

BOOST_AUTO_TEST_CASE(a_script_that_only_reads_needs_no_guards_when_its_text_is_not_kept) {
  World world;
  const std::string read = "return redis.call('get', 'k')";
  world.talk.send(resp_request({"EVAL", read, "0"}));
  world.store.answer_next();
  auto keeps_text = std::move(world.store.waiting.front());
  world.store.waiting.clear();
  world.other.ask(resp_request({"SCRIPT", "LOAD", read}));
  world.store.waiting.push_back(std::move(keeps_text));
  world.store.answer_next();
  BOOST_TEST(asks_for_view(world.store.waiting.at(0).first));
  BOOST_TEST(world.talk.ask({}) == "$-1\r\n");
}

BOOST_AUTO_TEST_CASE(a_script_that_only_reads_does_not_wait_for_those_that_write_its_key) {
  World world;
  const std::string write = world.eval("return redis.call('incr', KEYS[1])", {"1", "n"});
  const std::string read = world.eval("return redis.call('exists', KEYS[1])", {"1", "n"});
  world.other.door = world.talk.door;
  world.other.send(write);
  world.store.answer_next();
  world.talk.send(read);
  std::ranges::reverse(world.store.waiting);
  world.store.answer_next();
  BOOST_TEST(world.talk.answered == ":0\r\n");
  world.store.answer_all();
}

BOOST_AUTO_TEST_CASE(a_writing_script_can_reserve_any_keys) {
  int version = 0;
  const auto next = [&version] { return std::to_string(++version); };
  const std::vector<std::pair<std::string, std::function<std::string()>>> races{
      {"for i = 1, 100 do redis.call('get', 'a' .. i) end redis.call('get', 'z')",
       [] { return "INCR z\n"; }},
      {"for i = 1, 2000 do redis.call('get', 'a' .. i) end",
       [&] { return "INCR a" + next() + "\n"; }},
      {"redis.call('dbsize')", [&] { return "SET k" + next() + " 1\n"; }},
      // Each run reads keys that the last one did not.
      {"local i = 1 while redis.call('get', 'k' .. i) do i = i + 1 end",
       [&] { return "SET k" + next() + " 1\n"; }}};
  for (const auto& [reads, overtake] : races) {
    World world;
    version = 0;
    const std::string script = world.eval(reads + " return redis.call('incr', 'runs')");
    BOOST_TEST(world.race(script, overtake) <= 12, reads);
    BOOST_TEST(world.talk.answered == ":1\r\n", reads);
    BOOST_TEST(world.store.store.totals().reservations == 0U, reads);
  }
}

BOOST_AUTO_TEST_CASE(a_conflict_needs_a_new_view_only_if_the_key_is_long_or_has_pages) {
  const std::string long_value(20'000, 'v');
  for (const auto& [write, commands] :
       std::vector<std::pair<std::vector<std::string>, std::size_t>>{
           {{"SET", "k", "short"}, 3},
           {{"SET", "k", long_value}, 4},
           {{"HSET", "k", "a", long_value, "b", "v"}, 4}}) {
    World world;
    world.talk.send(world.eval("redis.call('incr', 'runs') return redis.call('exists', 'k')"));
    world.store.answer_next();
    world.other.send(resp_request(write));
    std::ranges::reverse(world.store.waiting);
    world.store.answer_all();
    BOOST_TEST(world.talk.answered == ":1\r\n");
    BOOST_TEST(world.store.answered == 1 + commands);
  }
}

BOOST_AUTO_TEST_CASE(scripts_that_share_a_commit_have_revisions_in_the_order_of_their_runs) {
  World world;
  const std::string script =
      "local n = redis.call('incr', KEYS[1]) redis.call('set', KEYS[2], n) "
      "redis.call('del', KEYS[3]) return n";
  std::deque<RespTalk> talks;
  std::vector<std::string> requests;
  for (const std::string name : {"e", "d", "c", "b", "a"}) {
    world.other.ask("SET old:" + name + " 1\n");
    requests.push_back(world.eval(script, {"3", "seq", "event:" + name, "old:" + name}));
  }
  std::vector<ChangeBatch> batches;
  world.store.store.take_changes(batches);
  const Revision before = world.store.store.revision();
  for (const std::string& request : requests) {
    talks.emplace_back(world.store, world.server).door = world.talk.door;
    talks.back().send(request);
  }
  world.store.answer_all();
  world.store.store.take_changes(batches);
  std::string seen;
  ChangeView change;
  for (ByteView rest = batches.back().changes; read_change(rest, change);) {
    if (changes_keys(change.kind)) {
      seen += std::to_string(change.position.revision - before) + Bytes{change.key} + " ";
    }
  }
  BOOST_TEST(seen ==
             "1event:e 1old:e 1seq 2seq 2event:d 2old:d 3seq 3event:c 3old:c 4seq 4event:b 4old:b "
             "5event:a 5old:a 5seq ");
}

BOOST_AUTO_TEST_CASE(an_item_that_a_script_finds_expired_stays_gone) {
  World world;
  const std::string read = world.eval("return redis.call('exists', 'lock')");
  world.other.ask("SET lock 1 PX 100\n");
  world.store.now += 100;
  BOOST_TEST(world.talk.ask(read) == ":0\r\n");
  world.store.now -= 50;  // another replica's clock
  BOOST_TEST(world.other.ask("EXISTS lock\n") == ":0\r\n");
}

BOOST_AUTO_TEST_CASE(a_script_that_only_reads_reserves_nothing_while_items_expire) {
  for (const std::string database : {"0", "1"}) {
    World world;
    const std::string count = world.eval("redis.call('dbsize') return 1");
    world.other.ask("SELECT " + database + "\n");
    int number = 0;
    const auto overtake = [&] {
      BOOST_TEST(world.store.store.totals().reservations == 0U);
      return "MSET k" + std::to_string(++number) + " 1\n";
    };
    for (int i = 1; i <= 100; ++i) {
      world.other.ask("SET e" + std::to_string(i) + " 1 PX " + std::to_string(i) + "\n");
    }
    world.store.tick_ms = 1;
    BOOST_TEST(world.race(count, overtake) <= (database == "0" ? 4 : 1));
    BOOST_TEST(world.talk.answered == ":1\r\n");
  }
}

BOOST_AUTO_TEST_CASE(a_job_that_waits_too_long_ends_and_those_behind_it_go_on) {
  World world;
  const std::string write = world.eval("return redis.call('incr', KEYS[1])", {"1", "n"});
  RespTalk late{world.store, world.server};
  world.other.door = late.door = world.talk.door;
  world.talk.ask(write);
  world.talk.send(write);
  world.other.send(write);
  world.store.answer_next();
  world.store.now += 10'001;
  late.send(write);
  world.store.answer_all();
  BOOST_TEST(world.talk.answered == ":2\r\n");
  BOOST_TEST(world.other.answered.starts_with("-TRYAGAIN not done"));
  BOOST_TEST(late.answered == ":3\r\n");
}

BOOST_AUTO_TEST_CASE(a_script_that_touches_too_much_is_refused) {
  World world;
  for (int i = 0; i < 260; ++i) {
    world.store.store.put("k" + std::to_string(i), Bytes(value_bytes_max, 'v'));
  }
  const std::string read = world.eval("for i = 0, 259 do redis.call('strlen', 'k' .. i) end");
  BOOST_TEST(world.talk.ask(read).starts_with("-ERR one request touches at most 256 MiB"));
  const std::string erase = world.eval("for i = 0, 19 do redis.call('del', 'k' .. i) end return 1");
  BOOST_TEST(world.talk.ask(erase) == ":1\r\n");
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::dialects
