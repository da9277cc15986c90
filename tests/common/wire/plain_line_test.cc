#include "common/wire/text/plain_line.h"

#include <fmt/format.h>

#include <array>
#include <string>
#include <vector>

#include <boost/test/unit_test.hpp>

#include "common/wire/text/line_answers.h"

namespace kv::wire {
BOOST_AUTO_TEST_SUITE(wire_plain_line)

BOOST_AUTO_TEST_CASE(a_plain_line_is_read_as_any_other) {
  const Bytes longest_key(line_key_bytes_max, 'k');
  const Bytes longest_value(value_bytes_max, 'v');
  const std::vector<Bytes> lines{"GET a",
                                 "GET ",
                                 "GET",
                                 "GET a ",
                                 "GET a b",
                                 "GET a\x01",
                                 "GET \x7f",
                                 "GET \x80\xff",
                                 "GET " + longest_key,
                                 "GET " + longest_key + "k",
                                 "PUT a b",
                                 "PUT a ",
                                 "PUT a",
                                 "PUT  a b",
                                 "PUT a two words",
                                 "PUT a b\rc",
                                 "PUT a b\r",
                                 "PUT a\tb",
                                 "PUT " + longest_key + " b",
                                 "PUT " + longest_key + "k b",
                                 "PUT a " + longest_value,
                                 "PUT a " + longest_value + "v",
                                 "get a",
                                 "DELETE a",
                                 "CAS a b c",
                                 "PING",
                                 "",
                                 "nonsense"};
  const Bytes part(origin_part_bytes_max, 'N');
  std::vector<Bytes> ids{"", "@" + part + "." + part + " ", "@" + part + "N.1 ",
                         "@c." + part + "1 "};
  for (const char* const id : {"c.1",
                               "c.0",
                               "c.01",
                               "c.1x",
                               "A-z_9.1234567890123",
                               "c",
                               "c.",
                               ".1",
                               "",
                               "c.1 ",
                               "c.1.2",
                               "c{.1",
                               "c`.1",
                               "c@.1",
                               "c[.1",
                               "c/.1",
                               "c:.1",
                               "c.1:",
                               "c./",
                               "c.9999999999999999999",
                               "c.18446744073709551615",
                               "c.18446744073709551616",
                               "\xe9.1"}) {
    ids.push_back(fmt::format("@{} ", id));
  }
  std::array<PlainRequest, 1> read;  // one request must not show in the next
  const PlainRequest& plain = read.front();
  for (const Bytes& line : lines) {
    for (const Bytes& id : ids) {
      for (const char* const line_end : {"\n", "\r\n"}) {
        const Bytes bytes = id + line + line_end;
        BOOST_TEST_CONTEXT(bytes.substr(0, 40)) {
          LineRequest expected;
          parse_line(without_line_end(bytes), expected);
          const bool is_plain = expected.kind == LineRequest::Kind::command &&
                                (line.starts_with("GET ") || line.starts_with("PUT "));
          BOOST_REQUIRE(read_plain_lines(bytes, read) == (is_plain ? 1U : 0U));
          if (is_plain) {
            BOOST_REQUIRE(plain.bytes == bytes.size() && plain.id_text == id);
            BOOST_REQUIRE(
                (expected.command == Command{.verb = plain.gets ? Verb::get : Verb::put,
                                             .origin = {Bytes{plain.client}, plain.sequence},
                                             .key = Bytes{plain.key},
                                             .value = Bytes{plain.value}}));
          }
        }
      }
    }
  }
}

BOOST_AUTO_TEST_CASE(an_id_is_read_alike_after_any_other) {
  const char* const ids[] = {"",
                             "@c.0 ",
                             "@c.1 ",
                             "@c.10 ",
                             "@c.19 ",
                             "@c.20 ",
                             "@d.11 ",
                             "@c.1x ",
                             "@c.1: ",
                             "@c.1/ ",
                             "@c.111 ",
                             "@c.11",
                             "@c.01 ",
                             "@c.02 ",
                             "@c.18446744073709551610 ",
                             "@c.18446744073709551616 "};
  for (const char* const first : ids) {
    for (const char* const second : ids) {
      const Bytes lines[] = {fmt::format("{}GET a\n", first), fmt::format("{}GET b\n", second)};
      const Bytes both = lines[0] + lines[1];
      std::array<PlainRequest, 1> alone;
      std::array<PlainRequest, 2> read;
      const std::size_t count = read_plain_lines(both, read);
      BOOST_TEST(
          count ==
              (read_plain_lines(lines[0], alone) == 0 ? 0 : 1 + read_plain_lines(lines[1], alone)),
          both);
      BOOST_TEST((count < 2 || (read[1].id_text == second && read[1].client == alone[0].client &&
                                read[1].sequence == alone[0].sequence)),
                 both);
    }
  }
}

BOOST_AUTO_TEST_CASE(reading_ends_at_a_line_that_is_not_plain_or_not_whole) {
  std::array<PlainRequest, 3> read;
  BOOST_TEST(read_plain_lines("GET a\nDELETE b\nGET c\n", read) == 1U);
  BOOST_TEST(read_plain_lines("GET a\nGET b\nGET c\nGET d\n", read) == 3U);
  const ByteView lines = "@c.1 GET a\r\n@c.22 PUT key of three\n";
  for (std::size_t size = 0; size < lines.size(); ++size) {
    BOOST_TEST(read_plain_lines(lines.substr(0, size), read) ==
               (size > lines.find('\n') ? 1U : 0U));
  }
}

BOOST_AUTO_TEST_CASE(keys_and_values_of_every_length_end_where_they_do) {
  for (std::size_t length = 1; length <= 70; ++length) {
    const Bytes key(length, 'k');
    const Bytes value(length, ' ');
    const Bytes lines = fmt::format("PUT {} {}\nGET {}\n", key, value, key);
    std::array<PlainRequest, 2> read;
    BOOST_REQUIRE(read_plain_lines(lines, read) == 2U);
    BOOST_TEST(read[0].key == key);
    BOOST_TEST(read[0].value == value);
    BOOST_TEST(read[1].key == key);
  }
}

BOOST_AUTO_TEST_CASE(a_long_value_ends_at_its_first_cr_or_lf) {
  for (std::size_t length = 230; length <= 300; ++length) {
    const Bytes put = "PUT k " + Bytes(length, 'v');
    std::array<PlainRequest, 2> read;
    for (const char* const rest : {"\nGET a\r\n", "\r\nGET a\n"}) {
      BOOST_REQUIRE(read_plain_lines(put + rest, read) == 2U);
      BOOST_TEST(read[0].value.size() == length);
    }
    for (const char* const rest : {"", "\r", "\rv\n"}) {
      BOOST_TEST(read_plain_lines(put + rest, read) == 0U);
    }
  }
}

BOOST_AUTO_TEST_CASE(plain_answers_are_those_of_any_request) {
  Bytes expected;
  Bytes out;
  {
    LineAnswers answers{out};
    for (std::size_t length = 0; length < 600; ++length) {
      const Bytes value(length, 'v');
      answers.add_value(value);
      append_line_answer(expected, {}, Verb::get, {.status = Status::ok, .value = value});
      answers.add_ok();
      append_line_answer(expected, {}, Verb::put, {});
      answers.add_not_found();
      append_line_answer(expected, {}, Verb::get, {.status = Status::not_found});
      BOOST_REQUIRE_EQUAL(answers.bytes(), expected.size());
    }
  }
  BOOST_TEST(out == expected);
}

BOOST_AUTO_TEST_CASE(a_value_with_cr_or_lf_anywhere_is_an_error_in_one_line) {
  for (const std::size_t length : {1U, 15U, 16U, 17U, 64U, 513U}) {
    for (std::size_t at = 0; at < length; ++at) {
      Bytes value(length, 'v');
      value[at] = at % 2 == 0 ? '\n' : '\r';
      Bytes out;
      LineAnswers{out}.add_value(value);
      BOOST_TEST(out.starts_with("ERROR the value holds CR or LF"));
      BOOST_TEST(out.find('\n') == out.size() - 1);
    }
  }
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::wire
