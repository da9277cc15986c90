#include "common/dialects/parsers/resp.h"

#include <string>
#include <vector>

#include <boost/test/unit_test.hpp>

namespace kv::dialects {
BOOST_AUTO_TEST_SUITE(wire_resp)

namespace {

using Words = std::vector<std::string>;
using Found = RespReader::Found;

/// The words of every request in `bytes`, which come in chunks of `step` bytes; after a broken one
/// the reason.
std::vector<Words> read_all(ByteView bytes, std::size_t step, const RespLimits& limits = {}) {
  std::vector<Words> requests;
  RespReader reader;
  ByteView rest;
  for (std::size_t end = std::min(step, bytes.size()); end <= bytes.size();) {
    rest = bytes.substr(
        static_cast<std::size_t>(rest.data() != nullptr ? rest.data() - bytes.data() : 0));
    rest = rest.substr(0, end - static_cast<std::size_t>(rest.data() - bytes.data()));
    const Found found = reader.look(rest, limits);
    if (found == Found::broken) {
      requests.push_back({"broken", std::string{reader.why()}});
      return requests;
    }
    if (found == Found::partial) {
      if (end == bytes.size()) {
        break;
      }
      end = std::min(end + step, bytes.size());
      continue;
    }
    const std::vector<ByteView>& words = reader.words(rest);
    requests.emplace_back(words.begin(), words.end());
    rest.remove_prefix(reader.bytes());
    reader.next();
    if (rest.empty() && end == bytes.size()) {
      break;
    }
  }
  return requests;
}

/// However it is cut.
void reads_as(ByteView bytes, const std::vector<Words>& expected) {
  for (std::size_t step = 1; step <= bytes.size(); ++step) {
    BOOST_REQUIRE((read_all(bytes, step) == expected));
  }
}

std::string written(void (*write)(wire::RespWriter&), int version) {
  Bytes out;
  wire::RespWriter writer{out, version};
  write(writer);
  return out;
}

}  // namespace

BOOST_AUTO_TEST_CASE(an_array_of_words_is_a_request_however_it_is_cut) {
  reads_as("*2\r\n$3\r\nGET\r\n$1\r\na\r\n*1\r\n$4\r\nPING\r\n", {{"GET", "a"}, {"PING"}});
  reads_as("*3\r\n$3\r\nSET\r\n$0\r\n\r\n$4\r\n\r\n\r\n\r\n", {{"SET", "", "\r\n\r\n"}});
}

BOOST_AUTO_TEST_CASE(a_line_is_a_request_too) {
  reads_as("GET a\r\nSET  b\t2 \nPING\r\n", {{"GET", "a"}, {"SET", "b", "2"}, {"PING"}});
}

BOOST_AUTO_TEST_CASE(a_line_may_have_words_in_quotes) {
  reads_as("SET \"a b\" 'c \"d'\n", {{"SET", "a b", "c \"d"}});
  reads_as("SET \"\\x41\\n\\\"\" '\\''\n", {{"SET", "A\n\"", "'"}});
  reads_as("SET \"a\n", {{"broken", "unbalanced quotes in request"}});
  reads_as("SET \"a\"b\n", {{"broken", "unbalanced quotes in request"}});
}

BOOST_AUTO_TEST_CASE(an_empty_request_has_no_words) {
  reads_as("\r\n*0\r\n*-1\r\nPING\r\n", {{}, {}, {}, {"PING"}});
}

BOOST_AUTO_TEST_CASE(wrong_counts_and_lengths_are_told) {
  for (const std::string count : {"x", "", "1x", "99999999", "99999999999999999999"}) {
    reads_as("*" + count + "\r\n", {{"broken", "invalid multibulk length"}});
  }
  for (const std::string length : {"x", "", "-1", "99999999"}) {
    reads_as("*1\r\n$" + length + "\r\n", {{"broken", "invalid bulk length"}});
  }
  reads_as("*1\r\nGET\r\n", {{"broken", "expected '$', got something else"}});
}

BOOST_AUTO_TEST_CASE(a_line_has_an_end_in_time) {
  const std::string endless(resp_line_bytes_max + 1, 'a');
  BOOST_TEST((read_all(endless, 1000) == std::vector<Words>{{"broken", "too big inline request"}}));
}

BOOST_AUTO_TEST_CASE(who_is_not_known_yet_has_small_limits) {
  const RespLimits& limits = resp_limits_of_strangers;
  BOOST_TEST((read_all("*11\r\n", 5, limits) ==
              std::vector<Words>{{"broken", "invalid multibulk length"}}));
  BOOST_TEST((read_all("*1\r\n$16385\r\n", 12, limits) ==
              std::vector<Words>{{"broken", "invalid bulk length"}}));
}

BOOST_AUTO_TEST_CASE(all_words_together_have_a_limit) {
  const RespLimits limits{.words = 10, .word_bytes = 100, .bytes = 150};
  const std::string word = "$100\r\n" + std::string(100, 'a') + "\r\n";
  BOOST_TEST((read_all("*2\r\n" + word + word, 300, limits) ==
              std::vector<Words>{{"broken", "too big a request"}}));
}

BOOST_AUTO_TEST_CASE(a_long_request_is_skipped_unbuffered_in_chunks_of_any_size) {
  const RespLimits limits{.bytes = 30, .skips = true};
  const std::string word = "$100\r\n" + std::string(100, '\n') + "\r\n";
  const std::string input =
      "*4\r\n$1\r\na\r\n" + word + "$0\r\n\r\n" + word + "*1\r\n$4\r\nPING\r\n";
  for (std::size_t step = 1; step <= input.size(); ++step) {
    RespReader reader;
    Bytes held;
    std::string seen;
    for (std::size_t at = 0; at < input.size(); at += step) {
      held += input.substr(at, step);
      for (; reader.look(held, limits) == Found::whole; reader.next()) {
        seen += reader.is_too_long() ? "long " : reader.words(held).at(0);
        held.erase(0, reader.bytes());
      }
      held.erase(0, reader.skip(held.size()));
      BOOST_TEST_REQUIRE(held.size() <= limits.bytes);
    }
    BOOST_TEST_REQUIRE(seen == "long PING");
  }
}

BOOST_AUTO_TEST_CASE(answers_are_as_the_version_wants_them) {
  const auto null = [](wire::RespWriter& out) { out.null(); };
  BOOST_TEST(written(null, 2) == "$-1\r\n");
  BOOST_TEST(written(null, 3) == "_\r\n");
  const auto map = [](wire::RespWriter& out) { out.map(2); };
  BOOST_TEST(written(map, 2) == "*4\r\n");
  BOOST_TEST(written(map, 3) == "%2\r\n");
  const auto rest = [](wire::RespWriter& out) {
    out.ok();
    out.integer(-5);
    out.bulk("a\r\n");
    out.error("ERR a\r\nb");
    out.array(1);
    out.boolean(true);
    out.number(1.5);
  };
  BOOST_TEST(written(rest, 2) ==
             "+OK\r\n:-5\r\n$3\r\na\r\n\r\n-ERR a  b\r\n*1\r\n:1\r\n$3\r\n1.5\r\n");
}

BOOST_AUTO_TEST_CASE(an_answer_is_taken_with_all_its_elements) {
  for (const ByteView answer :
       {"+OK\r\n", "_\r\n", "$-1\r\n", "*-1\r\n", "*0\r\n", "$4\r\n*1\r\n\r\n",
        "%1\r\n+a\r\n~2\r\n:1\r\n:2\r\n", ">2\r\n*1\r\n$0\r\n\r\n,1.5\r\n"}) {
    const Bytes two = Bytes{answer} + ":7\r\n";
    ByteView rest = two;
    BOOST_TEST(take_resp_answer(rest) == answer);
    BOOST_TEST(rest == ":7\r\n");
  }
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::dialects
