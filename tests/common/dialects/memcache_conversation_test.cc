#include "common/dialects/memcache_conversation.h"

#include <string>
#include <vector>

#include <boost/test/unit_test.hpp>

#include "tests/common/dialects/command_world.h"

namespace kv::dialects {
BOOST_AUTO_TEST_SUITE(commands_memcache_conversation)

namespace {

struct World {
  explicit World(bool late = false) : store(late) {}

  Server server;
  WorldStore store;
  Talk<MemcacheConversation> talk{store, server};
};

struct Step {
  std::string request;  // its last line end is added
  std::string answer;   // with commas for line ends
};

std::string readable(std::string answer) {
  for (std::size_t at = 0; (at = answer.find("\r\n", at)) != std::string::npos;) {
    answer.replace(at, 2, ",");
  }
  return answer;
}

/// The same with a store that answers at once and with one that answers late.
void goes(const std::vector<Step>& steps) {
  for (const bool late : {false, true}) {
    World world{late};
    for (const Step& step : steps) {
      const std::string answer = readable(world.talk.ask(step.request + "\r\n"));
      BOOST_TEST(answer == step.answer, step.request << (late ? ", late: " : ": ") << answer);
    }
  }
}

}  // namespace

BOOST_AUTO_TEST_CASE(values_are_stored_with_their_flags) {
  goes({{"get a", "END,"},
        {"set a 7 0 3\r\nabc", "STORED,"},
        {"get a", "VALUE a 7 3,abc,END,"},
        {"add a 0 0 1\r\nx", "NOT_STORED,"},
        {"replace b 0 0 1\r\nx", "NOT_STORED,"},
        {"replace a 1 0 1\r\nx", "STORED,"},
        {"append a 9 0 1\r\ny", "STORED,"},
        {"prepend a 9 0 1\r\nw", "STORED,"},
        {"get b a", "VALUE a 1 3,wxy,END,"},
        {"append b 0 0 1\r\ny", "NOT_STORED,"},
        {"set e 0 0 0\r\n", "STORED,"},
        {"get e", "VALUE e 0 0,,END,"},
        {"delete a", "DELETED,"},
        {"delete a", "NOT_FOUND,"}});
}

BOOST_AUTO_TEST_CASE(the_shortcut_to_a_near_store_changes_no_answer_however_requests_are_cut) {
  const std::string requests =
      "get a\r\nset a 0 0 4\r\n1\r\n2\r\nget a\r\nset b 7 0 1\r\nx\r\nget b\r\nget a b\r\n"
      "set a 0 0 1 noreply\r\ny\r\nset a 0 0 1\r\nyy\r\nget \r\nget a\nset c 0 9 1\r\nz\r\nget "
      "c\r\n"
      "set a 0 0 2000000\r\n" +
      std::string(2'000'000, 'v') + "\r\nget a\r\n";
  const std::string expected = answers_to<World>(requests, requests.size(), false);
  BOOST_TEST(expected.starts_with("END\r\nSTORED\r\nVALUE a 0 4\r\n1\r\n2\r\nEND\r\nSTORED\r\n"));
  BOOST_TEST(answers_to<World>(requests, requests.size(), true) == expected);
  BOOST_TEST(answers_to<World>(requests, 100'001, true) == expected);
  const ByteView short_ones = ByteView{requests}.substr(0, 200);
  for (std::size_t step = 1; step <= short_ones.size(); ++step) {
    BOOST_TEST(answers_to<World>(short_ones, step, true) ==
               answers_to<World>(short_ones, short_ones.size(), false));
  }
}

BOOST_AUTO_TEST_CASE(cas_stores_only_what_was_not_changed) {
  for (const bool late : {false, true}) {
    World world{late};
    BOOST_TEST(world.talk.ask("cas a 0 0 1 5\r\nx\r\n") == "NOT_FOUND\r\n");
    BOOST_TEST(world.talk.ask("set a 0 0 1\r\nx\r\n") == "STORED\r\n");
    const std::string answer = world.talk.ask("gets a\r\n");
    const std::string unique = answer.substr(12, answer.find('\r') - 12);
    BOOST_TEST(world.talk.ask("cas a 0 0 1 " + unique + "\r\ny\r\n") == "STORED\r\n");
    BOOST_TEST(world.talk.ask("cas a 0 0 1 " + unique + "\r\nz\r\n") == "EXISTS\r\n");
  }
}

BOOST_AUTO_TEST_CASE(a_hash_is_not_read_or_changed_but_deleted_and_replaced) {
  for (const bool late : {false, true}) {
    World world{late};
    const Item hash{.value = "\1a\1b", .kind = ItemKind::hash};
    world.store.store.put("h", stored(hash));
    world.store.store.put("s", "1");
    for (const std::string request :
         {"get h", "gets s h", "gat 10 s h", "add h 0 0 1\r\nx", "replace h 0 0 1\r\nx",
          "append h 0 0 1\r\nx", "cas h 0 0 1 5\r\nx", "incr h 1", "mg h v", "mg h N10",
          "ms h 1 MA\r\nx", "ma h"}) {
      BOOST_TEST(world.talk.ask(request + "\r\n").starts_with("CLIENT_ERROR the key holds a hash"),
                 request);
      BOOST_TEST((world.store.store.get("h") == stored(hash)));
      BOOST_TEST((world.store.store.get("s") == "1"));
    }
    BOOST_TEST(world.talk.ask("touch h 10\r\n") == "TOUCHED\r\n");
    BOOST_TEST((item_of(*world.store.store.get("h")).kind == ItemKind::hash));
    BOOST_TEST(world.talk.ask("delete h\r\nset h 0 0 1\r\nx\r\n") == "DELETED\r\nSTORED\r\n");
  }
}

BOOST_AUTO_TEST_CASE(numbers_go_up_and_down) {
  goes({{"incr n 1", "NOT_FOUND,"},
        {"set n 0 0 2\r\n10", "STORED,"},
        {"incr n 5", "15,"},
        {"decr n 100", "0,"},
        {"incr n 18446744073709551615", "18446744073709551615,"},
        {"incr n 1", "0,"},
        {"incr n x", "CLIENT_ERROR invalid numeric delta argument,"},
        {"set n 0 0 1\r\nx", "STORED,"},
        {"incr n 1", "CLIENT_ERROR cannot increment or decrement non-numeric value,"}});
}

BOOST_AUTO_TEST_CASE(values_end) {
  for (const bool late : {false, true}) {
    World world{late};
    BOOST_TEST(world.talk.ask("set a 0 10 1\r\nx\r\n") == "STORED\r\n");
    BOOST_TEST(world.talk.ask("set b 0 -1 1\r\nx\r\n") == "STORED\r\n");
    BOOST_TEST(world.talk.ask("set c 0 1000000000 1\r\nx\r\n") == "STORED\r\n");
    BOOST_TEST(world.talk.ask("get a b c\r\n") ==
               "VALUE a 0 1\r\nx\r\nVALUE c 0 1\r\nx\r\nEND\r\n");
    BOOST_TEST(world.talk.ask("touch a 20\r\ntouch b 20\r\n") == "TOUCHED\r\nNOT_FOUND\r\n");
    world.store.now += 10'000;
    BOOST_TEST(world.talk.ask("gat 1 a\r\n") == "VALUE a 0 1\r\nx\r\nEND\r\n");
    world.store.now += 1'000;
    BOOST_TEST(world.talk.ask("get a\r\n") == "END\r\n");
    BOOST_TEST(world.store.store.size() == 1U);
  }
}

BOOST_AUTO_TEST_CASE(who_wants_no_reply_gets_none) {
  goes({{"set a 0 0 1 noreply\r\nx", ""},
        {"delete b noreply", ""},
        {"incr a 1 noreply", ""},
        {"get a", "VALUE a 0 1,x,END,"},
        {"flush_all noreply", ""},
        {"get a", "END,"}});
}

BOOST_AUTO_TEST_CASE(what_is_no_request_is_told_so) {
  goes({{"", "ERROR,"},
        {"foo", "ERROR,"},
        {"get", "ERROR,"},
        {"get " + std::string(251, 'k'), "CLIENT_ERROR bad command line format,"},
        {"set a b 0 1\r\nx", "CLIENT_ERROR bad command line format,"},
        {"set a 0 0 1\r\nxyz", "CLIENT_ERROR bad data chunk,"},
        {"set a 0 0 2000000\r\n" + std::string(2'000'000, 'x'),
         "SERVER_ERROR object too large for cache,"},
        {"version anything", "VERSION 1.6.18,"},
        {"stats items", "END,"},
        {"stats noreply", "ERROR,"},
        {"verbosity 1", "OK,"},
        {"verbosity 1 2 3", "ERROR,"}});
}

BOOST_AUTO_TEST_CASE(a_set_whose_length_is_no_number_stores_nothing) {
  World world;
  BOOST_TEST(world.talk.ask("set k 0 0 -1\r\n") == "CLIENT_ERROR bad command line format\r\n");
  BOOST_TEST(!world.store.store.get("k"));
}

BOOST_AUTO_TEST_CASE(a_set_that_is_too_large_erases_the_old_value) {
  const std::string data = "\r\n" + std::string(1'100'000, 'x');
  const std::string too_large = "SERVER_ERROR object too large for cache,";
  std::vector<Step> steps;
  const auto add = [&](const std::string& line, const std::string& answer, const char* after) {
    steps.insert(steps.end(),
                 {{"set k 0 0 1\r\nv", "STORED,"}, {line + data, answer}, {"mg k", after}});
  };
  add("set k 0 0 1100000", too_large, "EN,");
  add("set k 0 0 1100000 noreply", "", "EN,");
  add("ms aw== 1100000 b q T10", too_large, "EN,");
  add("replace k 0 0 1100000 noreply", "", "HD,");
  add("set k x 0 1100000", too_large, "HD,");
  add("ms k 1100000 Fx", too_large, "HD,");
  goes(steps);
}

BOOST_AUTO_TEST_CASE(a_client_without_the_password_erases_nothing_by_a_large_set) {
  World world;
  world.server.password = "secret";
  world.store.store.put("k", "v");
  Talk<MemcacheConversation> talk{world.store, world.server};
  BOOST_TEST(talk.ask("set k 0 0 1100000\r\n").starts_with("SERVER_ERROR object too large"));
  BOOST_TEST((world.store.store.get("k") == "v"));
}

BOOST_AUTO_TEST_CASE(noreply_also_holds_if_the_old_value_can_not_be_erased) {
  World world{true};
  world.store.refusal = {.status = Status::unavailable, .why = "no leader"};
  const std::string data = "\r\n" + std::string(1'100'000, 'x') + "\r\n";
  BOOST_TEST(world.talk.ask("set k 0 0 1100000 noreply" + data).empty());
  BOOST_TEST(world.talk.ask("set k 0 0 1100000" + data) == "SERVER_ERROR not done: no leader\r\n");
}

BOOST_AUTO_TEST_CASE(noreply_silences_all_errors_but_a_wrong_number_of_words) {
  goes({{"set a 0 0 1 noreply\r\nxyz", ""},
        {"set a 0 0 4294967295 noreply", ""},
        {"set a 0 0 2147483646", "CLIENT_ERROR bad command line format,"},
        {"ms a 2147483646 q", "CLIENT_ERROR bad command line format,"},
        {"set a 0 noreply", "ERROR,"},
        {"incr a 1 2 noreply", "ERROR,"},
        {"get a", "END,"}});
}

BOOST_AUTO_TEST_CASE(a_get_has_a_long_line_and_a_longer_one_keeps_the_connection) {
  const auto line_of = [](std::string line, std::size_t bytes) {
    const std::string key = std::string(200, 'k') + " ";
    while (line.size() + key.size() + 3 < bytes) {
      line += key;
    }
    line.resize(bytes - 3, ' ');
    return line + "a\r\n";
  };
  constexpr std::size_t most = memcache_get_line_bytes_max;
  const std::string requests = "set a 0 0 1\r\nv\r\n" + line_of("get ", most) +
                               line_of(" gat 0 ", 300'000) + line_of("gets ", most + 1) +
                               line_of("gats 0 ", most + 300'000) + "get a\r\n";
  const std::string found = "VALUE a 0 1\r\nv\r\nEND\r\n";
  const std::string refused = "CLIENT_ERROR line too long: a get takes up to 4000000 bytes\r\n";
  const std::string expected = "STORED\r\n" + found + found + refused + refused + found;
  BOOST_TEST(answers_to<World>(requests, 65'536, true) == expected);
  BOOST_TEST(World{true}.talk.ask(requests) == expected);
}

BOOST_AUTO_TEST_CASE(stats_tell_of_the_store) {
  World world;
  const std::string stats = world.talk.ask("set a 0 0 1\r\nx\r\nstats \r\n");
  const std::string bytes = std::to_string(world.store.store.memory_bytes());
  BOOST_TEST(stats ==
             "STORED\r\nSTAT version 1.6.18\r\nSTAT time 1000\r\nSTAT curr_items 1\r\nSTAT bytes " +
                 bytes + "\r\nEND\r\n");
}

BOOST_AUTO_TEST_CASE(a_request_may_be_cut_anywhere) {
  const std::string requests = "set a 0 0 3\r\nabc\r\nget a\r\nset b 0 0 2000000\r\n" +
                               std::string(2'000'000, 'x') + "\r\nget a\r\n";
  const std::string expected =
      "STORED\r\nVALUE a 0 3\r\nabc\r\nEND\r\nSERVER_ERROR object too large for cache\r\n"
      "VALUE a 0 3\r\nabc\r\nEND\r\n";
  for (const std::size_t step : {1U, 7U, 4096U}) {
    World world;
    std::string answer;
    for (std::size_t at = 0; at < requests.size(); at += step) {
      answer += world.talk.ask(ByteView{requests}.substr(at, step));
    }
    BOOST_TEST(answer == expected);
  }
}

BOOST_AUTO_TEST_CASE(the_binary_protocol_is_not_spoken) {
  World world;
  BOOST_TEST(world.talk.ask("\x80\x01").empty());
  BOOST_TEST((world.talk.state == Conversation::State::finished));
  BOOST_TEST(world.talk.malformed_requests == 1);
}

BOOST_AUTO_TEST_CASE(meta_commands) {
  goes({{"mn", "MN,"},
        {"mg a v", "EN,"},
        {"mg a v q", ""},
        {"ms a 3 F5 T0\r\nabc", "HD,"},
        {"mg a v f s t k O99", "VA 3 f5 s3 t-1 ka O99,abc,"},
        {"mg a f", "HD f5,"},
        {"mg a z", "CLIENT_ERROR invalid flag,"},
        {"ms a 1 ME\r\nx", "NS,"},
        {"ms a 1 MA\r\nx", "HD,"},
        {"ms b 1 MR\r\nx", "NS,"},
        {"ms a 1 q\r\nx", ""},
        {"mg YQ== b k v", "VA 1 kYQ== b,x,"},
        {"ma n", "NF,"},
        {"ma n N0 J13 v", "VA 2,13,"},
        {"ma n D7 v", "VA 2,20,"},
        {"ma n MD D100 v", "VA 1,0,"},
        {"mg new N30 v", "VA 0 W,,"},
        {"mg new N30 v", "VA 0 Z,,"},
        {"ms new 1\r\nx", "HD,"},
        {"mg new v", "VA 1,x,"},
        {"md a q", ""},
        {"md a", "NF,"},
        {"md a q", "NF,"}});
}

BOOST_AUTO_TEST_CASE(the_password_comes_with_the_first_set) {
  World world;
  world.server.password = "secret";
  Talk<MemcacheConversation> talk{world.store, world.server};
  BOOST_TEST(talk.ask("get a\r\n") == "CLIENT_ERROR unauthenticated\r\n");
  BOOST_TEST(talk.ask("set a 0 0 7\r\nme oops\r\n") == "CLIENT_ERROR authentication failure\r\n");
  BOOST_TEST(talk.ask("set a 0 0 9\r\nme secret\r\nget a\r\n") == "STORED\r\nEND\r\n");
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::dialects
