#include "tools/bench/resp_calls.h"

#include <vector>

#include <boost/test/unit_test.hpp>

namespace kv::load {
BOOST_AUTO_TEST_SUITE(tools_resp_calls)

BOOST_AUTO_TEST_CASE(a_put_is_done_when_enough_replicas_have_it) {
  RespCalls calls{1};
  for (int i = 0; i < 4; ++i) {
    calls.put("k", "v");
  }
  BOOST_TEST(calls.output().ends_with("$1\r\nv\r\n*3\r\n$4\r\nWAIT\r\n$1\r\n1\r\n$1\r\n0\r\n"));
  std::vector<RespCalls::Answer> answers;
  BOOST_TEST((calls.receive("+OK\r\n", answers) && answers.empty()));
  BOOST_TEST(calls.receive(":1\r\n+OK\r\n:2\r\n+OK\r\n:0\r\n-READONLY\r\n:2\r\n", answers));
  BOOST_TEST_REQUIRE(answers.size() == 4U);
  BOOST_TEST((answers[0].answered && answers[1].answered));
  BOOST_TEST((!answers[2].answered && !answers[3].answered));
}

BOOST_AUTO_TEST_CASE(replies_may_come_byte_by_byte_but_not_unasked) {
  RespCalls calls{0};
  calls.put("k", "v");
  const RespCalls::Stream found = calls.get("k");
  calls.get("missing");
  std::vector<RespCalls::Answer> answers;
  for (const char byte : ByteView{"+OK\r\n$3\r\na\nb\r\n$-1\r\n"}) {
    BOOST_TEST(calls.receive({&byte, 1}, answers));
  }
  BOOST_TEST_REQUIRE(answers.size() == 3U);
  BOOST_TEST((answers[1].stream == found && answers[1].value == "a\nb"));
  BOOST_TEST((answers[2].answered && answers[2].value.empty()));
  BOOST_TEST(!calls.receive("+OK\r\n", answers));
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::load
