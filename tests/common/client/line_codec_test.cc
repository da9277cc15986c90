#include "common/client/line_codec.h"

#include <string>
#include <system_error>
#include <vector>

#include <boost/test/unit_test.hpp>

namespace kv::client {
namespace {

using AnswerLines = std::vector<std::string>;

AnswerLines lines_after(LineCodec& codec, ByteView received) {
  codec.feed(received);
  AnswerLines lines;
  while (const auto line = codec.next_line()) {
    lines.emplace_back(*line);
  }
  return lines;
}

}  // namespace

BOOST_AUTO_TEST_SUITE(client_line_codec)

BOOST_AUTO_TEST_CASE(a_stream_is_cut_at_line_ends_wherever_a_read_ends) {
  LineCodec codec{Framing::stream};
  BOOST_TEST((lines_after(codec, "OK\r\nOK\nVAL") == AnswerLines{"OK", "OK"}));
  BOOST_TEST(codec.unread() == "VAL");
  BOOST_TEST(lines_after(codec, "UE x\r").empty());
  BOOST_TEST((lines_after(codec, "\nhalf") == AnswerLines{"VALUE x"}));
  codec.clear();
  BOOST_TEST((lines_after(codec, "OK\n") == AnswerLines{"OK"}));
}

BOOST_AUTO_TEST_CASE(each_datagram_is_one_line) {
  LineCodec codec{Framing::datagram};
  BOOST_TEST(!codec.next_line());
  BOOST_TEST((lines_after(codec, "OK") == AnswerLines{"OK"}));
  BOOST_TEST((lines_after(codec, "a\nb\r\n") == AnswerLines{"a\nb"}));
  BOOST_TEST((lines_after(codec, "") == AnswerLines{""}));
}

BOOST_AUTO_TEST_CASE(a_wire_refuses_what_it_cannot_carry) {
  Command put;
  put.verb = Verb::put;
  put.key = "k";
  put.value = "v";
  Bytes request = "the one before";
  BOOST_TEST(LineCodec{Framing::datagram}.encode(put, request).has_value());
  BOOST_TEST(request == "PUT k v\n");
  put.value.assign(wire::datagram_bytes_max, 'v');
  BOOST_TEST(LineCodec{Framing::stream}.encode(put, request).has_value());
  const Result<> too_long = LineCodec{Framing::datagram}.encode(put, request);
  BOOST_TEST((!too_long && too_long.error().code == std::errc::message_size));
  put.key = "two words";
  BOOST_TEST(!LineCodec{Framing::stream}.encode(put, request).has_value());
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::client
