// Tests reading lines of any length, and parsing their timestamps and fields.
#include "tools/logs/files/log_lines.h"

#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <vector>

#include <boost/test/unit_test.hpp>

#include "common/wire/logfmt.h"

namespace kv::logs {
namespace {

std::vector<std::size_t> lengths_of_lines(const std::string& text, FileTally& tally) {
  const auto path = std::filesystem::temp_directory_path() / ("lines-" + std::to_string(getpid()));
  std::ofstream{path, std::ios::binary} << text;
  std::vector<std::size_t> lengths;
  const Result<> read =
      read_lines(path, [&](std::string_view line) { lengths.push_back(line.size()); }, tally);
  BOOST_TEST(read.has_value(), read.error().message);
  std::filesystem::remove(path);
  return lengths;
}

}  // namespace

BOOST_AUTO_TEST_SUITE(tools_log_lines)

BOOST_AUTO_TEST_CASE(
    every_line_is_read_even_if_it_spans_two_read_buffers_or_lacks_a_final_newline) {
  std::string text;
  std::vector<std::size_t> wanted;
  for (std::size_t i = 0; text.size() < 5'000'000; ++i) {
    wanted.push_back(i % 3001);
    text += std::string(wanted.back(), 'x') + "\n";
  }
  wanted.push_back(2'000'000);
  text += std::string(2'000'000, 'y');
  FileTally tally;
  BOOST_TEST((lengths_of_lines(text, tally) == wanted));
  BOOST_TEST(tally.lines == wanted.size());
}

BOOST_AUTO_TEST_CASE(an_overlong_line_is_skipped_and_counted) {
  FileTally tally;
  const std::string text = "one\n" + std::string(line_bytes_max + 1, 'x') + "\ntwo\n";
  BOOST_TEST((lengths_of_lines(text, tally) == std::vector<std::size_t>{3, 3}));
  BOOST_TEST(tally.overlong == 1U);
}

BOOST_AUTO_TEST_CASE(reading_a_missing_file_fails_with_a_message) {
  FileTally tally;
  const Result<> read = read_lines("/nowhere", [](std::string_view) {}, tally);
  BOOST_TEST(!read.has_value());
  BOOST_TEST(!read.error().message.empty());
}

BOOST_AUTO_TEST_CASE(a_timestamp_is_parsed_with_microsecond_precision) {
  TimeReader reader;
  BOOST_TEST(reader.read("1970-01-01T00:00:01.000002Z info").value() == 1'000'002);
  BOOST_TEST(reader.read("2026-11-20T12:00:00.123456Z info").value() == 1'795'176'000'123'456);
  BOOST_TEST(reader.read("2026-11-20T12:00:00.999999Z info").value() == 1'795'176'000'999'999);
  for (const std::string_view wrong :
       {"", "2026-11-20T12:00:00Z info", "no time at all, this line",
        "2026-11-20T12:00:00.12x456Z info", "2026-99-20T12:00:00.123456Z info"}) {
    BOOST_TEST(!reader.read(wrong).has_value(), wrong);
  }
}

BOOST_AUTO_TEST_CASE(every_value_that_logfmt_writes_is_read_back_unchanged) {
  for (const std::string value :
       {"", "plain", "two words", "a=b", "\"quoted\" \\ and\n\r\t\x01", "\xff\xfe",
        "\xc3\xa9t\xc3\xa9", "caf\xe9 \xc3\xa9", "ends with \\"}) {
    const std::string fields =
        wire::LogFields{}.add("a", "x b=wrong").add("b", value).add("c", 3).text();
    BOOST_TEST(unquoted(find_field(fields, "b").value()) == value);
    BOOST_TEST(number_of(find_field(fields, "c").value()).value() == 3U);
    BOOST_TEST(!find_field(fields, "d").has_value());
  }
}

BOOST_AUTO_TEST_CASE(parsing_malformed_log_fields_never_loops_forever) {
  for (const std::string_view text : {"a=\"never closed", "=", "a", "a=\"\\", "\"=\""}) {
    std::string_view rest = text;
    Field field;
    int fields = 0;
    while (next_field(rest, field)) {
      BOOST_TEST_REQUIRE(++fields < 10);
    }
  }
}

BOOST_AUTO_TEST_CASE(a_json_value_that_equals_the_name_of_a_field_does_not_hide_that_field) {
  BOOST_TEST(json_text_in(R"({"key":"id","value":"id" , "id" : "c1.2"})", R"("id")") == "c1.2");
  BOOST_TEST(json_behind(R"({"key":"wall_ns","wall_ns":7})", R"("wall_ns")") == "7}");
  BOOST_TEST(json_behind(R"({"key":"node"})", R"("node")").empty());
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::logs
