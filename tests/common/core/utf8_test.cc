#include "common/core/utf8.h"

#include <string>

#include <boost/test/unit_test.hpp>

namespace kv {
BOOST_AUTO_TEST_SUITE(core_utf8)

BOOST_AUTO_TEST_CASE(a_character_has_one_to_four_bytes) {
  for (const std::string_view text :
       {"a", "\x7f", "\xc2\x80", "\xdf\xbf", "\xe0\xa0\x80", "\xed\x9f\xbf", "\xef\xbf\xbf",
        "\xf0\x90\x80\x80", "\xf4\x8f\xbf\xbf"}) {
    BOOST_TEST(utf8_length(text) == text.size());
    BOOST_TEST(utf8_length(std::string{text} + "\x80") == text.size());
    for (std::size_t cut = 0; cut < text.size(); ++cut) {
      BOOST_TEST(utf8_length(text.substr(0, cut)) == 0U);
    }
  }
}

BOOST_AUTO_TEST_CASE(what_is_no_character_has_no_length) {
  for (const char* text :
       {"\x80", "\xc0\x80", "\xc1\xbf", "\xe9t\xe9", "\xe0\x9f\xbf", "\xed\xa0\x80",
        "\xf0\x8f\xbf\xbf", "\xf4\x90\x80\x80", "\xf5\x80\x80\x80", "\xff"}) {
    BOOST_TEST(utf8_length(text) == 0U);
  }
}

BOOST_AUTO_TEST_CASE(other_encodings_are_told_from_utf_8) {
  BOOST_TEST(is_utf8(""));
  BOOST_TEST(is_utf8("gr\xc3\xbc\xc3\x9f \xe2\x82\xac \xf0\x9f\x98\x80\n"));
  for (const char* other : {"Z\xfcrich", "\xc3", "\xc0\xaf", "\xed\xa0\x80", "\xe2\x82 ", "\xff"}) {
    BOOST_TEST(!is_utf8(other));
  }
}

BOOST_AUTO_TEST_CASE(a_character_is_written_as_it_is_read) {
  for (const std::uint32_t character :
       {0x41U, 0x7fU, 0x80U, 0x7ffU, 0x800U, 0xffffU, 0x10000U, 0x10ffffU}) {
    std::string text;
    append_utf8(text, character);
    BOOST_TEST(utf8_length(text) == text.size());
  }
  std::string euro;
  append_utf8(euro, 0x20ac);
  BOOST_TEST(euro == "\xe2\x82\xac");
}

BOOST_AUTO_TEST_CASE(what_commands_a_terminal_or_ends_a_line_is_not_printable) {
  for (const char* text :
       {"\n", "\x1b", "\x7f", "\xc2\x85", "\xc2\x9b", "\xe2\x80\xa8", "\xe2\x80\xa9", "\xe9"}) {
    BOOST_TEST(printable_utf8_length(text) == 0U);
  }
  BOOST_TEST(printable_utf8_length(" ") == 1U);
  BOOST_TEST(printable_utf8_length("\xc2\xa0") == 2U);
}

BOOST_AUTO_TEST_CASE(only_what_is_not_printable_is_escaped) {
  BOOST_TEST(escaped(" caf\xc3\xa9 ~") == " caf\xc3\xa9 ~");
  BOOST_TEST(escaped("a\x1f b\x7f\xe9z") == R"(a\x1f b\x7f\xe9z)");
  const std::string reversal{'a', '\xe2', '\x80', '\xae'};
  BOOST_TEST(escaped(reversal) == R"(a\xe2\x80\xae)");
}

BOOST_AUTO_TEST_CASE(a_text_is_cut_between_characters) {
  BOOST_TEST(cut_utf8("abc", 3) == "abc");
  BOOST_TEST(cut_utf8("abc", 2) == "ab");
  BOOST_TEST(cut_utf8("a\xf0\x9f\x98\x80z", 5) == "a\xf0\x9f\x98\x80");
  for (const std::size_t most : {1U, 2U, 3U, 4U}) {
    BOOST_TEST(cut_utf8("a\xf0\x9f\x98\x80z", most) == "a");
  }
  BOOST_TEST(cut_utf8("\xf0\x9f\x98\x80", 2).empty());
  BOOST_TEST(cut_utf8("\x80\x80\x80\x80\x80\x80\x80", 5).size() == 5U);
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv
