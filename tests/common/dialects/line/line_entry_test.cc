// The beginning of a conversation: the password, and HTTP requests.
#include <string>

#include <boost/test/unit_test.hpp>

#include "tests/common/dialects/line/conversation.h"

namespace kv::sockets {
BOOST_AUTO_TEST_SUITE(phase1_line_entry)

namespace {

/// Cut in two at every position, and with the shortcut open. The key k must stay untouched.
void check_every_split_with_password(ByteView bytes, ByteView expected) {
  const dialects::PasswordCheck is_password = [](ByteView guess) { return guess == "open sesame"; };
  for (std::size_t at = 0; at <= bytes.size(); ++at) {
    Conversation talk;
    talk.open_shortcut();
    talk.session.ask_for_password(is_password);
    talk.feed(bytes.substr(0, at));
    talk.feed(bytes.substr(at));
    BOOST_REQUIRE_EQUAL(talk.out, expected);
    BOOST_REQUIRE(!talk.store.get("k").has_value());
    for (const auto& [number, key] : talk.keys) {
      BOOST_REQUIRE_NE(key, "k");
    }
    BOOST_REQUIRE(talk.session.held_bytes() == 0U);
  }
}

}  // namespace

BOOST_AUTO_TEST_CASE(requests_count_only_after_the_password) {
  check_every_split_with_password("PUT k 1\n@a.1 auth open sesame\r\nPUT j 2\n",
                                  "ERROR a password is needed: AUTH password\n@a.1 OK\nOK\n");
  check_every_split_with_password(
      frame_of("PUT k 1") + frame_of("AUTH open sesame"),
      frame_of("Not done: a password is needed: AUTH password") + frame_of("Done"));
}

BOOST_AUTO_TEST_CASE(a_connection_has_one_guess) {
  check_every_split_with_password("AUTH \nAUTH open sesame\nPUT k 1\n",
                                  "ERROR the password is wrong\n");
  check_every_split_with_password("EXIT\nAUTH open sesame\nPUT k 1\n", "");
}

BOOST_AUTO_TEST_CASE(a_long_request_before_the_password_is_not_kept) {
  check_every_split_with_password(
      "@a.1 PUT k " + Bytes(dialects::LineConversation::request_before_auth_bytes_max, 'x'),
      "@a.1 ERROR a password is needed: AUTH password\n");
}

BOOST_AUTO_TEST_CASE(an_http_request_ends_the_conversation_wherever_it_is_cut) {
  for (const std::string first : {"PUT /x", "GET /x", "POST /", "put http://a/"}) {
    check_every_split(first + " HTTP/1.1\r\nHost: a\r\n\r\nPUT k 1\n",
                      "ERROR this is no HTTP port\n");
  }
}

BOOST_AUTO_TEST_CASE(a_value_may_still_name_a_version_of_http) {
  check_every_split("PUT protocol HTTP/1.1\nPUT /x HTTP/1.1\n", "OK\nOK\n");
  check_every_split("@a.1 PUT /x HTTP/1.1\n", "@a.1 OK\n");
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::sockets
