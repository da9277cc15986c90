#include <string>

#include <boost/test/unit_test.hpp>

#include "tests/common/dialects/line/conversation.h"

namespace kv::sockets {
BOOST_AUTO_TEST_SUITE(sockets_line_conversation_dialect)

BOOST_AUTO_TEST_CASE(a_legacy_request_may_be_split_at_every_byte) {
  check_every_split(frame_of("PUT key a value") + frame_of("GET key") + frame_of("nonsense"),
                    frame_of("Stored key -> a value") + frame_of("Retrieved key -> key") +
                        frame_of("Invalid command"));
}

BOOST_AUTO_TEST_CASE(a_first_request_of_either_dialect_may_be_split_at_every_byte) {
  check_every_split("\nPING\n", "ERROR no verb: PUT, GET, DELETE, CAS, MULTI, PING or EXIT\nOK\n");
  check_every_split("\r\n\r\nGET a\n", std::string{"ERROR no verb: PUT, GET, DELETE, CAS, MULTI, "
                                                   "PING or EXIT\nERROR no verb: PUT, GET, DELETE, "
                                                   "CAS, MULTI, PING or EXIT\nVALUE a\n"});
  for (const std::size_t bytes : {0x0a05U, 0x0d0aU, 0x2050U, 0x5055U}) {
    const std::string value(bytes - std::string_view{"PUT k "}.size(), 'v');
    Conversation talk;
    const Bytes first = frame_of("PUT k " + value);
    for (std::size_t at = 0; at < first.size(); at += 997) {
      talk.feed(ByteView{first}.substr(at, 997));
    }
    BOOST_TEST((talk.out == frame_of("Stored k -> " + value)));
  }
}

BOOST_AUTO_TEST_CASE(an_empty_line_alone_waits_until_its_owner_takes_it_for_one) {
  Conversation talk;
  talk.feed("\n");
  BOOST_TEST(talk.out.empty());
  BOOST_TEST(talk.session.may_be_empty_line());
  talk.session.assume_line_dialect();
  talk.feed({});
  BOOST_TEST(talk.out.starts_with("ERROR no verb"));
  BOOST_TEST(!talk.session.may_be_empty_line());
}

BOOST_AUTO_TEST_CASE(legacy_texts_are_javas_modified_utf8_and_all_others_utf8) {
  const std::string smile = "\xf0\x9f\x98\x80";
  const std::string java_smile = "\xed\xa0\xbd\xed\xb8\x80";
  Conversation talk;
  talk.feed(frame_of("PUT " + java_smile + " a" + java_smile) + frame_of("GET " + java_smile));
  BOOST_TEST(talk.keys.at(1) == smile);
  BOOST_TEST(talk.out == frame_of("Stored " + java_smile + " -> a" + java_smile) +
                             frame_of("Retrieved " + java_smile + " -> " + java_smile));
}

BOOST_AUTO_TEST_CASE(the_first_bytes_decide_the_dialect_for_good) {
  Conversation line;
  line.feed(std::string{"GET a\n"} + frame_of("GET b"));
  BOOST_TEST(line.out == "VALUE a\n");
  BOOST_TEST(line.session.held_bytes() > 0U);

  Conversation legacy;
  legacy.feed(frame_of("GET a") + frame_of("PING"));
  BOOST_TEST(legacy.out == frame_of("Retrieved a -> a") + frame_of("Invalid command"));
}

BOOST_AUTO_TEST_CASE(a_late_legacy_answer_repeats_key_and_value) {
  Conversation talk;
  talk.answers_at_once = false;
  talk.feed(frame_of("PUT key a value") + frame_of("DELETE other"));
  talk.answer(2);
  talk.answer(1);
  BOOST_TEST(talk.out == frame_of("Stored key -> a value") + frame_of("Deleted other"));
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::sockets
