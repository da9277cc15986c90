#include "common/dialects/parsers/short_request.h"

#include <string>

#include <boost/test/unit_test.hpp>

namespace kv::dialects {
BOOST_AUTO_TEST_SUITE(wire_short_request)

namespace {

using Read = bool (*)(ByteView bytes, PlainRequest& request);

/// "key", "key=value" or "key=value,flags,lives_ms", without what follows the request; "-" unless
/// it is a whole short one.
std::string read_by(Read read, ByteView bytes) {
  PlainRequest request{.value = "of the request before", .lives_ms = 1, .flags = 1};
  if (!read(bytes, request)) {
    return "-";
  }
  const std::string key{request.key};
  std::string value{request.value};
  if (request.has_attributes()) {
    value += "," + std::to_string(request.flags) + "," + std::to_string(request.lives_ms);
  }
  return key + (request.gets ? value : "=" + value) + " " + std::to_string(request.bytes);
}

/// Whole it reads as `expected`, whatever follows; cut anywhere it is none.
void reads_as(Read read, const std::string& request, const std::string& expected) {
  const std::string with_length = expected + " " + std::to_string(request.size());
  BOOST_TEST(read_by(read, request) == with_length);
  BOOST_TEST(read_by(read, request + request) == with_length);
  for (std::size_t bytes = 0; bytes < request.size(); ++bytes) {
    BOOST_TEST(read_by(read, ByteView{request}.substr(0, bytes)) == "-");
  }
}

}  // namespace

BOOST_AUTO_TEST_CASE(a_short_head_has_up_to_six_digits_without_zeros_in_front) {
  std::size_t number = 0;
  for (const std::string digits : {"0", "7", "10", "123456"}) {
    const std::string head = "$" + digits + "\r\n";
    BOOST_TEST(short_head_bytes(head + "more", '$', number) == head.size());
    BOOST_TEST(std::to_string(number) == digits);
    BOOST_TEST(short_head_bytes(head, '*', number) == 0U);
    for (std::size_t bytes = 0; bytes < head.size(); ++bytes) {
      BOOST_TEST(short_head_bytes(head.substr(0, bytes), '$', number) == 0U);
    }
  }
  for (const std::string other : {"$\r\n\r\n", "$00\r\n", "$07\r\n", "$1234567\r\n", "$-1\r\n",
                                  "$1x\r\n", "$1\rx", "$\xff\r\n"}) {
    BOOST_TEST(short_head_bytes(other, '$', number) == 0U, other);
  }
}

BOOST_AUTO_TEST_CASE(redis_gets_and_sets_are_read_once_all_of_them_is_there) {
  reads_as(read_short_resp, "*2\r\n$3\r\nGET\r\n$1\r\na\r\n", "a");
  reads_as(read_short_resp, "*2\r\n$3\r\ngEt\r\n$0\r\n\r\n", "");
  reads_as(read_short_resp, "*3\r\n$3\r\nset\r\n$12\r\nabcdefghijkl\r\n$2\r\n\r\n\r\n",
           "abcdefghijkl=\r\n");
  const std::string set = "*5\r\n$3\r\nSET\r\n$1\r\na\r\n$1\r\nb\r\n$2\r\n";
  reads_as(read_short_resp, set + "EX\r\n$2\r\n60\r\n", "a=b,0,60000");
  reads_as(read_short_resp, set + "px\r\n$2\r\n60\r\n", "a=b,0,60");
  for (const std::string other :
       {"*1\r\n$4\r\nPING\r\n", "*2\r\n$3\r\nDEL\r\n$1\r\na\r\n", "GET a\r\nGET a\r\nGET a\r\n",
        "*3\r\n$3\r\nGET\r\n$1\r\na\r\n$1\r\nb\r\n", "*2\r\n$3\r\nSET\r\n$1\r\na\r\n",
        "*2\r\n$3\r\nGET\r\n$-1\r\na\r\n", "*2\r\n$3\r\nGET\r\n:1\r\na\r\n"}) {
    BOOST_TEST(read_by(read_short_resp, other) == "-", other);
  }
}

BOOST_AUTO_TEST_CASE(memcached_gets_and_sets_are_read_once_all_of_them_is_there) {
  reads_as(read_short_memcache, "get a\r\n", "a");
  reads_as(read_short_memcache, "set a 0 0 4\r\n1\r\n2\r\n", "a=1\r\n2");
  reads_as(read_short_memcache, "set a 7 2592000 1\r\nx\r\n", "a=x,7,2592000000");
  reads_as(read_short_memcache, "get " + std::string(250, 'k') + "\r\n", std::string(250, 'k'));
  for (const std::string other :
       {"get \r\n", "get a b\r\n", "get a\n", "gets a\r\n", "set a 0 2592001 1\r\nx\r\n",
        "set a 0 0 1 noreply\r\nx\r\n", "set a 0 0 1\r\nxyz\r\n", "set a 0 0 -1\r\n\r\n",
        "set  0 0 1\r\nx\r\n"}) {
    BOOST_TEST(read_by(read_short_memcache, other) == "-", other);
  }
  BOOST_TEST(read_by(read_short_memcache, "get " + std::string(251, 'k') + "\r\n") == "-");
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::dialects
