#include "common/wire/json_object.h"

#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <vector>

#include <boost/test/unit_test.hpp>

namespace kv::wire {

BOOST_AUTO_TEST_SUITE(wire_json_object)

BOOST_AUTO_TEST_CASE(members_stand_in_the_order_in_which_they_were_added) {
  JsonObject json;
  json.add("target", "line://a:1").add("ops", std::uint64_t{7}).add("p50_us", 1.25);
  json.add("ids", true);
  BOOST_TEST(json.text() == R"({"target": "line://a:1", "ops": 7, "p50_us": 1.250, "ids": true})");
}

BOOST_AUTO_TEST_CASE(an_empty_object_is_one) {
  BOOST_TEST(JsonObject{}.text() == "{}");
}

BOOST_AUTO_TEST_CASE(an_object_can_be_a_member) {
  const JsonObject verbs = JsonObject{}.add("get", 0).add("put", -1);
  BOOST_TEST(JsonObject{}.add("verbs", verbs).add("none", JsonObject{}).text() ==
             R"({"verbs": {"get": 0, "put": -1}, "none": {}})");
}

BOOST_AUTO_TEST_CASE(text_is_escaped_where_json_wants_it) {
  BOOST_TEST(JsonObject{}.add("a\"b", "c\\d\ne\x01").text() == R"({"a\"b": "c\\d\u000ae\u0001"})");
}

BOOST_AUTO_TEST_CASE(bytes_that_are_not_utf8_are_replaced) {
  BOOST_TEST(JsonObject{}.add("\xff", "\xc3\xa9\xc3").text() == "{\"\ufffd\": \"\u00e9\ufffd\"}");
}

BOOST_AUTO_TEST_CASE(a_number_that_javascript_would_round_is_a_text) {
  const std::vector<std::optional<std::uint64_t>> numbers{1ULL << 53, (1ULL << 53) + 1, {}};
  BOOST_TEST(JsonObject{}.add("a", numbers).text() ==
             R"({"a": [9007199254740992, "9007199254740993", null]})");
}

BOOST_AUTO_TEST_CASE(empty_and_long_texts_stay_whole) {
  for (const std::size_t bytes : {0U, 1U, 15U, 300U, 5000U, 100'000U}) {
    const std::string text(bytes, 'x');
    BOOST_TEST((JsonObject{}.add("a", text).text() == R"({"a": ")" + text + "\"}"), bytes);
  }
}

BOOST_AUTO_TEST_CASE(the_shortest_form_of_a_number_has_no_needless_digits) {
  BOOST_TEST(JsonObject{}.add_shortest("a", 7).add_shortest("b", 1.5).text() ==
             R"({"a": 7, "b": 1.5})");
}

BOOST_AUTO_TEST_CASE(what_is_no_number_is_null) {
  constexpr double infinity = std::numeric_limits<double>::infinity();
  BOOST_TEST(JsonObject{}.add("a", infinity).add_shortest("b", infinity).text() ==
             R"({"a": null, "b": null})");
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::wire
