// Files from Windows, spreadsheets and old Macs.
#include "common/wire/text_encoding.h"

#include <boost/test/unit_test.hpp>

namespace kv::wire {
namespace {

const Bytes text = "gr\xc3\xbc\xc3\x9f \xe2\x82\xac \xf0\x9f\x98\x80\n";  // two, three, four bytes

Bytes utf16(bool little) {
  Bytes bytes;
  for (const unsigned unit :
       {0x67U, 0x72U, 0xfcU, 0xdfU, 0x20U, 0x20acU, 0x20U, 0xd83dU, 0xde00U, 0x0aU}) {
    const char high = static_cast<char>(unit >> 8);
    const char low = static_cast<char>(unit & 0xff);
    bytes += little ? low : high;
    bytes += little ? high : low;
  }
  return bytes;
}

}  // namespace

BOOST_AUTO_TEST_SUITE(wire_text_encoding)

BOOST_AUTO_TEST_CASE(the_byte_order_mark_names_the_encoding) {
  for (const Bytes& file :
       {text, "\xef\xbb\xbf" + text, "\xff\xfe" + utf16(true), "\xfe\xff" + utf16(false)}) {
    BOOST_TEST(plain_text(file) == text);
  }
  BOOST_TEST(plain_text(utf16(true)) == utf16(true));
}

BOOST_AUTO_TEST_CASE(a_character_may_stand_across_chunks) {
  const Bytes file = "\xff\xfe" + utf16(true);
  for (std::size_t first = 3; first < file.size(); ++first) {
    TextDecoder decoder;
    Bytes read{decoder.decode(ByteView{file}.substr(0, first))};
    read += decoder.decode(ByteView{file}.substr(first));
    BOOST_TEST(read == text);
  }
}

BOOST_AUTO_TEST_CASE(half_a_pair_is_no_character) {
  BOOST_TEST(plain_text({"\xff\xfe\x3d\xd8\x61\x00\x00\xde", 8}) ==
             "\xef\xbf\xbd"
             "a\xef\xbf\xbd");
}

BOOST_AUTO_TEST_CASE(lines_that_end_with_a_carriage_return_alone_are_lines) {
  BOOST_TEST(plain_text("a\rb\r") == "a\nb\n");
  BOOST_TEST(plain_text("a\r\nb\r\n") == "a\r\nb\r\n");
  BOOST_TEST(plain_text("") == "");
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::wire
