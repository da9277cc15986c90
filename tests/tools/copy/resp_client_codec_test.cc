// Requests and answers, as a client of Redis's protocol sees them.
#include "tools/copy/resp_client_codec.h"

#include <string>

#include <boost/test/unit_test.hpp>

namespace kv::copy {
namespace {

using enum RespAnswer::Kind;

Bytes bulk_of(std::size_t bytes) {
  return "$" + std::to_string(bytes) + "\r\n" + Bytes(bytes, 'x') + "\r\n";
}

BOOST_AUTO_TEST_SUITE(tools_resp_client_codec)

BOOST_AUTO_TEST_CASE(requests_are_arrays_of_bulk_strings) {
  Requests requests;
  requests.add({"PING"}).add({"GET"}, std::vector<ByteView>{"\r\n"});
  BOOST_TEST(requests.bytes() == "*1\r\n$4\r\nPING\r\n*2\r\n$3\r\nGET\r\n$2\r\n\r\n\r\n");
  BOOST_TEST(requests.count() == 2U);
}

BOOST_AUTO_TEST_CASE(answers_may_be_cut_anywhere) {
  const ByteView bytes =
      "+OK\r\n-ERR no\r\n:-2\r\n$-1\r\n*2\r\n$0\r\n\r\n*2\r\n$2\r\n\r\n\r\n*0\r\n";
  for (std::size_t cut = 0; cut < bytes.size(); ++cut) {
    RespAnswerReader reader;
    BOOST_TEST_REQUIRE(reader.feed(bytes.substr(0, cut)).has_value());
    BOOST_TEST(reader.answers().size() < 5U);
    BOOST_TEST_REQUIRE(reader.feed(bytes.substr(cut)).has_value());
    const RespAnswers& answers = reader.answers();
    BOOST_TEST_REQUIRE(answers.size() == 5U);
    BOOST_TEST((answers[0].text == "OK" && answers[1].is_error("ERR no")));
    BOOST_TEST((answers[2].number == -2 && answers[3].kind == null));
    BOOST_TEST(answers[4].elements.at(1).elements.at(0).text == "\r\n");
    BOOST_TEST((answers[4].elements.at(1).elements.at(1).kind == array));
  }
}

BOOST_AUTO_TEST_CASE(a_bulk_string_beyond_the_limit_keeps_its_beginning_and_its_length) {
  constexpr std::size_t most = RespAnswerReader::bulk_bytes_max;
  RespAnswerReader reader;
  BOOST_TEST_REQUIRE(reader.feed(bulk_of(most) + bulk_of(most + 1)).has_value());
  BOOST_TEST(!reader.answers().at(0).is_cut());
  BOOST_TEST(reader.answers().at(1).is_cut());
  BOOST_TEST(reader.answers().at(1).text.size() == RespAnswerReader::cut_bytes);
  BOOST_TEST(reader.answers().at(1).number == std::int64_t{most + 1});
}

BOOST_AUTO_TEST_CASE(an_array_beyond_the_memory_is_dropped_whole_and_numbers_still_come) {
  RespAnswerReader reader;
  BOOST_TEST_REQUIRE(reader.feed("*17\r\n").has_value());
  for (int i = 0; i < 17; ++i) {
    BOOST_TEST_REQUIRE(reader.feed(bulk_of(RespAnswerReader::bulk_bytes_max)).has_value());
  }
  BOOST_TEST_REQUIRE(reader.feed(":7\r\n").has_value());
  BOOST_TEST((reader.answers().at(0).kind == dropped && reader.answers().at(0).elements.empty()));
  BOOST_TEST(reader.answers().at(1).number == 7);
}

BOOST_AUTO_TEST_CASE(other_protocols_are_refused) {
  for (const Bytes& bytes :
       {Bytes{"H"}, Bytes{"\n"}, Bytes{"+OK\n"}, Bytes{":1x\r\n"}, Bytes{"$-2\r\n"},
        Bytes{"$1\r\nab\r\n"}, Bytes{"*1\r\n*1\r\n*1\r\n*1\r\n*1\r\n"},
        Bytes(RespAnswerReader::line_bytes_max + 1, '+')}) {
    BOOST_TEST(!RespAnswerReader{}.feed(bytes), bytes);
  }
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace
}  // namespace kv::copy
