#include "common/dialects/line/line_conversation.h"

#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include <boost/test/unit_test.hpp>

#include "common/core/random.h"
#include "tests/common/dialects/line/conversation.h"

namespace kv::sockets {
BOOST_AUTO_TEST_SUITE(sockets_line_conversation)

BOOST_AUTO_TEST_CASE(requests_of_one_read_are_answered_in_their_order) {
  Conversation talk;
  BOOST_TEST((talk.feed("GET a\nPUT b 1\r\n@c.7 GET d\n") ==
              dialects::LineConversation::State::need_input));
  BOOST_TEST(talk.out == "VALUE a\nOK\n@c.7 VALUE d\n");
  BOOST_TEST((talk.submitted == std::vector<std::uint64_t>{1, 2, 3}));
}

BOOST_AUTO_TEST_CASE(plain_gets_and_puts_take_the_shortcut_and_the_rest_is_submitted_in_its_turn) {
  Conversation talk;
  talk.open_shortcut();
  talk.feed("PUT a 1\n@c.6 GET a\r\n@c.7 DELETE d\nGET b\n@c.8 PUT b x y\nGET b\nget e\nGET a");
  BOOST_TEST(talk.out == "OK\n@c.6 VALUE 1\n@c.7 OK\nNOT_FOUND\n@c.8 OK\nVALUE x y\nVALUE e\n");
  BOOST_TEST((talk.ran == std::vector<std::string>{"1+1", "2+1"}));
  BOOST_TEST((talk.submitted == std::vector<std::uint64_t>{3, 7}));
  talk.feed(" b\n");  // a key has no blanks
  BOOST_TEST(talk.malformed_bytes.size() == 1U);
  BOOST_TEST(talk.store.size() == 2U);
}

BOOST_AUTO_TEST_CASE(where_the_shortcut_is_closed_every_request_is_submitted) {
  Conversation talk;
  talk.store.put("a", "the store's");
  BOOST_TEST(
      (talk.feed("GET a\nPUT b 1\nGET c\n") == dialects::LineConversation::State::need_input));
  BOOST_TEST(talk.out == "VALUE a\nOK\nVALUE c\n");
  BOOST_TEST(talk.ran.empty());
  BOOST_TEST(talk.store.size() == 1U);
}

BOOST_AUTO_TEST_CASE(the_shortcut_ends_where_a_turn_does) {
  Conversation talk;
  talk.open_shortcut(/*requests_more=*/2);
  talk.may_read = 1;  // and the two more
  BOOST_TEST(
      (talk.feed("GET a\nGET b\nGET c\nGET d\n") == dialects::LineConversation::State::paused));
  BOOST_TEST(talk.take_output() == "NOT_FOUND\nNOT_FOUND\nNOT_FOUND\n");
  talk.may_read = 1;
  BOOST_TEST((talk.feed({}) == dialects::LineConversation::State::need_input));
  BOOST_TEST(talk.out == "NOT_FOUND\n");
  BOOST_TEST((talk.ran == std::vector<std::string>{"3+0", "1+0"}));
}

BOOST_AUTO_TEST_CASE(the_shortcut_ends_with_the_answer_that_there_is_no_room_behind) {
  for (const std::size_t value_bytes : {100U, 10'000U}) {
    Conversation talk;
    talk.store.put("a", Bytes(value_bytes, 'v'));
    const std::size_t answer_bytes = value_bytes + std::string_view{"VALUE \n"}.size();
    talk.open_shortcut(SIZE_MAX, 2 * answer_bytes);
    talk.may_read = 1;
    BOOST_TEST((talk.feed("GET a\nGET a\nGET a\n") == dialects::LineConversation::State::paused));
    BOOST_TEST(talk.out.size() == 2 * answer_bytes);
  }
}

BOOST_AUTO_TEST_CASE(nothing_takes_the_shortcut_past_a_request_that_waits) {
  Conversation talk;
  talk.open_shortcut();
  talk.answers_at_once = false;
  BOOST_TEST((talk.feed("@c.1 put a 1\nGET a\n") == dialects::LineConversation::State::full));
  BOOST_TEST((talk.ran.empty() && talk.out.empty()));
  talk.store.put("a", "1");
  talk.answer(1);
  BOOST_TEST((talk.feed({}) == dialects::LineConversation::State::need_input));
  BOOST_TEST(talk.out == "@c.1 OK\nVALUE 1\n");
}

BOOST_AUTO_TEST_CASE(a_write_waits_for_those_of_its_keys_only_if_the_service_could_swap_them) {
  for (const char* const requests :
       {"PUT a 1\nPUT b 1\nDELETE a\n", "PUT a 1\nPUT b 1\nMULTI\nIF a 1\nPUT c 1\nEXEC\n",
        "MULTI\nIFNOT a\nPUT c 1\nEXEC\nPUT b 1\nPUT a 1\n",
        "MULTI\nPUT a 1\nEXEC\nPUT b 1\nCAS a 1 2\n"}) {
    for (const Service::Order order : {Service::Order::none, Service::Order::of_writes}) {
      Conversation talk;
      talk.answers_at_once = false;
      talk.session.queue().set_order(order);
      talk.feed(requests);
      talk.session.queue().set_order(
          Service::Order::of_writes);  // too late for the writes in flight
      talk.feed({});
      BOOST_TEST(talk.submitted.size() == (order == Service::Order::none ? 2U : 3U), requests);
      talk.answer(talk.submitted.front());
      talk.feed({});
      BOOST_TEST(talk.submitted.size() == 3U, requests);
    }
  }
}

BOOST_AUTO_TEST_CASE(a_replicas_read_that_is_answered_before_an_earlier_one_has_overtaken_it) {
  for (const Service::Order order : {Service::Order::none, Service::Order::of_writes}) {
    Conversation talk;
    talk.answers_at_once = false;
    talk.session.queue().set_order(order);
    talk.feed("GET a\nGET a\nGET b\n");
    BOOST_TEST(!talk.session.queue().overtakes(1));
    BOOST_TEST(talk.session.queue().overtakes(2));
    BOOST_TEST(talk.session.queue().overtakes(3) == (order == Service::Order::of_writes));
    talk.answer(1);
    BOOST_TEST(!talk.session.queue().overtakes(2));
  }
}

BOOST_AUTO_TEST_CASE(what_belongs_to_a_batch_takes_no_shortcut) {
  Conversation talk;
  talk.open_shortcut();
  talk.feed("MULTI\nPUT a 1\nDISCARD\nGET a\n");
  BOOST_TEST(talk.out == "OK\nQUEUED\nOK\nNOT_FOUND\n");
  BOOST_TEST((talk.ran == std::vector<std::string>{"1+0"}));
}

BOOST_AUTO_TEST_CASE(more_requests_than_are_looked_at_at_once_take_the_shortcut_chunk_by_chunk) {
  constexpr std::size_t lines_max = plain_requests_max;
  Conversation talk;
  talk.open_shortcut();
  Bytes all;
  Bytes answers;
  for (std::size_t i = 0; i < lines_max + 2; ++i) {
    all += "PUT k " + std::to_string(i) + "\nGET k\n";
    answers += "OK\nVALUE " + std::to_string(i) + "\n";
  }
  talk.feed(all);
  BOOST_TEST(talk.out == answers);
  BOOST_TEST(talk.ran.size() == 3U);
}

BOOST_AUTO_TEST_CASE(a_request_may_be_split_at_every_byte) {
  check_every_split(
      "@c.1 PUT key a value\r\nGET key\nnonsense\nDELETE key\n",
      "@c.1 OK\nVALUE key\nERROR an unknown verb: PUT, GET, DELETE, CAS, MULTI, PING or "
      "EXIT\nOK\n");
}

BOOST_AUTO_TEST_CASE(a_request_may_come_byte_by_byte) {
  Conversation talk;
  for (const char byte : std::string{"GET a\nGET b\n"}) {
    talk.feed({&byte, 1});
  }
  BOOST_TEST(talk.out == "VALUE a\nVALUE b\n");
}

BOOST_AUTO_TEST_CASE(answers_that_come_late_and_out_of_order_leave_in_order) {
  Conversation talk;
  talk.answers_at_once = false;
  talk.feed("GET a\n@c.2 GET b\nGET c\nGET d\n");
  BOOST_TEST(talk.session.queue().unanswered() == 4U);
  talk.answer(3);
  talk.answer(2);
  BOOST_TEST(talk.out.empty());
  talk.answer(1);
  BOOST_TEST(talk.take_output() == "VALUE a\n@c.2 VALUE b\nVALUE c\n");
  BOOST_TEST(!talk.session.queue().empty());
  talk.answer(4);
  BOOST_TEST(talk.take_output() == "VALUE d\n");
  BOOST_TEST(talk.session.queue().empty());
}

BOOST_AUTO_TEST_CASE(every_order_of_late_answers_gives_the_same_bytes) {
  Random random{7};
  for (int round = 0; round < 200; ++round) {
    Conversation talk;
    std::vector<std::uint64_t> open;
    Bytes expected;
    for (std::uint64_t number = 1; number <= dialects::AnswerQueue::in_flight_first; ++number) {
      const std::string key = "k" + std::to_string(number);
      talk.answers_at_once = random.chance(0.3);
      talk.feed("GET " + key + "\n");
      if (!talk.answers_at_once) {
        open.push_back(number);
      }
      expected += "VALUE " + key + "\n";
      if (!open.empty() && random.chance(0.4)) {
        const auto next = open.begin() + static_cast<std::ptrdiff_t>(random.below(open.size()));
        talk.answer(*next);
        open.erase(next);
      }
    }
    for (const std::uint64_t number : open) {
      talk.answer(number);
    }
    BOOST_REQUIRE_EQUAL(talk.out, expected);
    BOOST_REQUIRE(talk.session.queue().empty());
  }
}

BOOST_AUTO_TEST_CASE(an_error_waits_for_the_answers_before_it) {
  Conversation talk;
  talk.answers_at_once = false;
  talk.feed("GET a\nnonsense\n");
  BOOST_TEST(talk.out.empty());
  talk.answer(1);
  BOOST_TEST(talk.out.starts_with("VALUE a\nERROR "));
}

BOOST_AUTO_TEST_CASE(what_was_asked_is_known_until_it_is_answered) {
  Conversation talk;
  talk.answers_at_once = false;
  talk.session.feed("@c.9 PUT a 1\n", Instant{Duration{5}}, talk.scratch, talk.out, talk);
  talk.feed("GET b\n");
  const dialects::LineConversation::Asked asked = talk.session.asked(1);
  BOOST_TEST(asked.command.origin.client == "c");
  BOOST_TEST(asked.command.origin.sequence == 9U);
  BOOST_TEST((asked.command.verb == Verb::put));
  BOOST_TEST((asked.at == Instant{Duration{5}}));
}

BOOST_AUTO_TEST_CASE(at_the_limit_of_requests_in_flight_no_more_are_read) {
  Conversation talk;
  talk.answers_at_once = false;
  Bytes requests;
  for (std::size_t i = 0; i < dialects::AnswerQueue::in_flight_max + 10; ++i) {
    requests += "PUT a 1\n";
  }
  BOOST_TEST((talk.feed(requests) == dialects::LineConversation::State::full));
  BOOST_TEST(talk.submitted.size() == dialects::AnswerQueue::in_flight_max);
  talk.answer(1);
  BOOST_TEST((talk.feed({}) == dialects::LineConversation::State::full));
  BOOST_TEST(talk.submitted.size() == dialects::AnswerQueue::in_flight_max + 1);
  for (std::uint64_t number = 2; number <= dialects::AnswerQueue::in_flight_max + 1; ++number) {
    talk.answer(number);
  }
  BOOST_TEST((talk.feed({}) == dialects::LineConversation::State::need_input));
  BOOST_TEST(talk.submitted.size() == dialects::AnswerQueue::in_flight_max + 10);
}

BOOST_AUTO_TEST_CASE(an_answer_out_of_turn_still_counts_against_the_limit) {
  Conversation talk;
  talk.answers_at_once = false;
  Bytes requests;
  for (std::size_t i = 0; i < dialects::AnswerQueue::in_flight_max; ++i) {
    requests += "PUT a 1\n";
  }
  talk.feed(requests + "PUT b 1\n");
  talk.answer(2);  // it waits for the first one, so it still needs its place
  BOOST_TEST((talk.feed({}) == dialects::LineConversation::State::full));
  BOOST_TEST(talk.submitted.size() == dialects::AnswerQueue::in_flight_max);
}

BOOST_AUTO_TEST_CASE(reads_in_flight_begin_few_and_every_round_of_short_answers_doubles_them) {
  Conversation talk;
  talk.answers_at_once = false;
  Bytes requests;
  for (std::size_t i = 0; i < 1000; ++i) {
    requests += "GET a\n";
  }
  BOOST_TEST((talk.feed(requests) == dialects::LineConversation::State::full));
  std::uint64_t answered = 0;
  for (std::size_t most = dialects::AnswerQueue::in_flight_first;
       most < dialects::AnswerQueue::in_flight_max; most *= 2) {
    BOOST_TEST(talk.session.queue().unanswered() == most);
    while (answered < talk.submitted.size()) {
      talk.answer(++answered);
    }
    BOOST_TEST((talk.feed({}) == dialects::LineConversation::State::full));
  }
  BOOST_TEST(talk.session.queue().unanswered() == dialects::AnswerQueue::in_flight_max);
}

BOOST_AUTO_TEST_CASE(a_read_that_was_deferred_is_asked_again_when_nothing_is_under_way) {
  Conversation talk;
  talk.answers_at_once = false;
  talk.feed("GET a\n@c.2 GET b\nGET c\n");
  talk.session.queue().defer(2);
  talk.resubmit_deferred(talk.bytes_wanted);
  BOOST_TEST(talk.again.empty());
  talk.answer(1);
  BOOST_TEST(talk.session.queue().overtakes(3));
  talk.session.queue().defer(3);
  BOOST_TEST(talk.session.queue().unanswered() == 0U);
  BOOST_TEST(!talk.session.queue().empty());
  talk.resubmit_deferred(talk.bytes_wanted);
  BOOST_TEST(talk.again == (std::vector<std::string>{"2 b", "3 c"}),
             boost::test_tools::per_element());
  BOOST_TEST(talk.fronts == 1U);
  BOOST_TEST(!talk.session.queue().overtakes(3));
  talk.answer(3);
  talk.answer(2);
  BOOST_TEST(talk.out == "VALUE a\n@c.2 VALUE b\nVALUE c\n");
  BOOST_TEST(talk.session.queue().empty());
}

BOOST_AUTO_TEST_CASE(a_later_answer_that_is_there_already_is_asked_again_with_the_earlier_one) {
  Conversation talk;
  talk.answers_at_once = false;
  talk.feed("GET a\nPING\nnonsense\nGET b\n");
  talk.answer(4);
  talk.answer(2);
  BOOST_TEST(talk.session.queue().parked_bytes() > 16U);
  talk.session.queue().defer(1);
  talk.resubmit_deferred(talk.bytes_wanted);
  BOOST_TEST(talk.again == (std::vector<std::string>{"1 a", "4 b"}),
             boost::test_tools::per_element());
  talk.answer(1);
  talk.answer(4);
  BOOST_TEST(talk.out.starts_with("VALUE a\nOK\nERROR an unknown verb"));
  BOOST_TEST(talk.out.ends_with("\nVALUE b\n"));
  BOOST_TEST(talk.session.queue().parked_bytes() == 0U);
}

BOOST_AUTO_TEST_CASE(what_is_asked_again_may_be_answered_at_once_with_all_that_waited_behind_it) {
  for (const std::string_view requests :
       {"GET a\nPING\n", "GET a\nPING\nPING\nGET b\nPING\n", "GET a\nGET b\nPING\nGET c\n"}) {
    Conversation talk;
    talk.answers_at_once = false;
    talk.answers_again_at_once = true;
    talk.feed(requests);
    for (const std::uint64_t number : talk.submitted) {
      if (talk.keys.at(number).empty()) {
        talk.answer(number);
      } else {
        talk.session.queue().defer(number);
      }
    }
    talk.resubmit_deferred(talk.bytes_wanted);
    BOOST_TEST(talk.session.queue().empty());
    BOOST_TEST(std::ranges::count(talk.out, '\n') == std::ranges::count(requests, '\n'));
  }
}

BOOST_AUTO_TEST_CASE(a_change_waits_for_a_read_that_was_deferred_and_nothing_else_is_read) {
  Conversation talk;
  talk.answers_at_once = false;
  talk.feed("GET a\n");
  talk.session.queue().defer(1);
  BOOST_TEST((talk.feed("GET b\nPUT a 1\n") == dialects::LineConversation::State::full));
  BOOST_TEST(talk.submitted.size() == 1U);
  talk.resubmit_deferred(talk.bytes_wanted);
  BOOST_TEST((talk.feed({}) == dialects::LineConversation::State::full));
  talk.answer(1);
  talk.answer(2);
  BOOST_TEST((talk.feed({}) == dialects::LineConversation::State::need_input));
  talk.answer(3);
  BOOST_TEST(talk.out == "VALUE a\nVALUE b\nOK\n");
}

BOOST_AUTO_TEST_CASE(no_more_is_asked_again_than_there_is_likely_to_be_room_for) {
  Conversation talk;
  talk.answers_at_once = false;
  talk.feed("GET a\nGET b\nGET c\nGET d\n");
  talk.session.answer(1, {.status = Status::ok, .value = std::string(100, 'v'), .why = {}},
                      talk.out);
  talk.session.queue().defer(2);
  talk.session.queue().defer(3);
  talk.session.queue().defer(4);
  talk.resubmit_deferred(250);
  BOOST_TEST(talk.again == (std::vector<std::string>{"2 b", "3 c"}),
             boost::test_tools::per_element());
  talk.answer(2);
  talk.answer(3);
  talk.resubmit_deferred(1);
  BOOST_TEST(talk.again.back() == "4 d");
}

BOOST_AUTO_TEST_CASE(the_longer_the_answers_the_fewer_requests_are_in_flight) {
  Conversation talk;
  talk.answers_at_once = false;
  talk.feed("GET a\n");
  const Reply long_reply{
      .status = Status::ok, .value = std::string(talk.bytes_wanted / 4, 'v'), .why = {}};
  talk.session.answer(1, long_reply, talk.out);
  Bytes requests;
  for (std::size_t i = 0; i < dialects::AnswerQueue::in_flight_max; ++i) {
    requests += "GET b\n";
  }
  BOOST_TEST((talk.feed(requests) == dialects::LineConversation::State::full));
  BOOST_TEST(talk.session.queue().unanswered() == 4U);
  for (std::uint64_t number = 2;
       talk.session.queue().unanswered() < dialects::AnswerQueue::in_flight_max; ++number) {
    BOOST_REQUIRE(number < 2000);  // short answers soon raise it again
    talk.answer(number);
    talk.feed(talk.session.held_bytes() > 0U ? ByteView{} : ByteView{requests});
  }
}

BOOST_AUTO_TEST_CASE(an_owner_that_pauses_loses_nothing) {
  Conversation talk;
  talk.may_read = 1;
  BOOST_TEST((talk.feed("GET a\nGET b\nGET c\nGE") == dialects::LineConversation::State::paused));
  BOOST_TEST(talk.out == "VALUE a\n");
  talk.may_read = 1;
  BOOST_TEST((talk.feed({}) == dialects::LineConversation::State::paused));
  talk.may_read = 10;
  BOOST_TEST((talk.feed("T d\n") == dialects::LineConversation::State::need_input));
  BOOST_TEST(talk.out == "VALUE a\nVALUE b\nVALUE c\nVALUE d\n");
}

BOOST_AUTO_TEST_CASE(the_longest_line_is_read_and_one_byte_more_ends_the_session) {
  const std::string longest(wire::line_bytes_max, 'x');
  Conversation at_limit;
  BOOST_TEST((at_limit.feed(longest + "\r\n") == dialects::LineConversation::State::need_input));
  BOOST_TEST(at_limit.out.starts_with("ERROR an unknown verb"));

  Conversation beyond;
  BOOST_TEST((beyond.feed(longest + "x\nGET a\n") == dialects::LineConversation::State::finished));
  BOOST_TEST(beyond.out.starts_with("ERROR the line is too long"));
  BOOST_TEST((beyond.session.ending() == dialects::LineConversation::Ending::oversized));
  BOOST_TEST(beyond.submitted.empty());
}

BOOST_AUTO_TEST_CASE(a_line_without_an_end_is_not_awaited_beyond_the_limit) {
  Conversation talk;
  talk.answers_at_once = false;
  const std::string chunk(64 * 1024, 'x');
  talk.feed("GET a\n");
  dialects::LineConversation::State state = dialects::LineConversation::State::need_input;
  std::size_t fed = 0;
  for (; state == dialects::LineConversation::State::need_input; fed += chunk.size()) {
    BOOST_REQUIRE(fed <= wire::line_bytes_max + chunk.size());
    state = talk.feed(chunk);
  }
  BOOST_TEST((state == dialects::LineConversation::State::finished));
  BOOST_TEST(talk.session.held_bytes() == 0U);
  talk.answer(1);
  BOOST_TEST(talk.out == "VALUE a\nERROR the line is too long\n");
}

BOOST_AUTO_TEST_CASE(a_value_of_the_largest_size_is_read_in_chunks) {
  const std::string value(value_bytes_max, 'v');
  const std::string line = "PUT key " + value + "\n";
  Conversation talk;
  for (std::size_t at = 0; at < line.size(); at += 1000) {
    talk.feed(ByteView{line}.substr(at, 1000));
  }
  BOOST_TEST(talk.out == "OK\n");
}

BOOST_AUTO_TEST_CASE(exit_finishes_after_the_answers_before_it_and_ignores_what_follows) {
  Conversation talk;
  talk.answers_at_once = false;
  BOOST_TEST((talk.feed("GET a\nexit\nGET b\n") == dialects::LineConversation::State::finished));
  BOOST_TEST(!talk.session.queue().empty());
  talk.answer(1);
  BOOST_TEST(talk.out == "VALUE a\n");
  BOOST_TEST(talk.session.queue().empty());
  BOOST_TEST((talk.feed("GET c\n") == dialects::LineConversation::State::finished));
  BOOST_TEST(talk.submitted.size() == 1U);
}

BOOST_AUTO_TEST_CASE(the_end_of_the_input_is_after_all_that_is_whole) {
  Conversation talk;
  talk.may_read = 1;
  talk.feed("GET a\nGET b\n");
  talk.session.end_input();
  talk.may_read = 10;
  BOOST_TEST((talk.feed({}) == dialects::LineConversation::State::finished));
  BOOST_TEST(talk.out == "VALUE a\nVALUE b\n");
  BOOST_TEST((talk.session.ending() == dialects::LineConversation::Ending::input_ended));
}

BOOST_AUTO_TEST_CASE(a_request_that_is_cut_off_is_never_executed) {
  Conversation line;
  line.feed("PUT a hal");
  line.session.end_input();
  BOOST_TEST((line.feed({}) == dialects::LineConversation::State::finished));
  BOOST_TEST(line.out == "ERROR the line has no end\n");
  BOOST_TEST(line.submitted.empty());
  BOOST_TEST((line.malformed_bytes == std::vector<std::size_t>{9}));

  Conversation legacy;
  legacy.feed(frame_of("PUT a half").substr(0, 8));
  legacy.session.end_input();
  BOOST_TEST((legacy.feed({}) == dialects::LineConversation::State::finished));
  BOOST_TEST(legacy.out == frame_of("Invalid command"));
  BOOST_TEST(legacy.submitted.empty());
}

BOOST_AUTO_TEST_CASE(a_closed_input_drops_what_is_cut_off_without_a_word) {
  Conversation talk;
  talk.feed("GET a\nPUT b hal");
  talk.session.close_input();
  BOOST_TEST((talk.feed({}) == dialects::LineConversation::State::finished));
  BOOST_TEST(talk.out == "VALUE a\n");
}

BOOST_AUTO_TEST_CASE(malformed_lines_are_told_with_their_length_and_answered_in_place) {
  Conversation talk;
  talk.feed("GET a\n\x01\x02\xff\nGET b\n");
  BOOST_TEST((talk.malformed_bytes == std::vector<std::size_t>{3}));
  BOOST_TEST(talk.out.starts_with("VALUE a\nERROR "));
  BOOST_TEST(talk.out.ends_with("\nVALUE b\n"));
}

BOOST_AUTO_TEST_CASE(any_bytes_in_any_chunks_are_answered_or_end_the_session) {
  Random random{3};
  for (int round = 0; round < 300; ++round) {
    Conversation talk;
    for (int chunk = 0; chunk < 20; ++chunk) {
      Bytes bytes(random.below(2000), '\0');
      for (char& byte : bytes) {
        byte = random.chance(0.02) ? '\n' : static_cast<char>(random.next());
      }
      talk.feed(bytes);
    }
    talk.session.end_input();
    BOOST_REQUIRE((talk.feed({}) == dialects::LineConversation::State::finished));
    BOOST_REQUIRE(talk.session.queue().empty());
  }
}

BOOST_AUTO_TEST_CASE(a_read_does_not_overtake_a_change_of_its_own_conversation) {
  Conversation talk;
  talk.answers_at_once = false;
  BOOST_TEST((talk.feed("PUT a 1\nPUT b 1\nPING\nGET a\nGET b\nDELETE a\n") ==
              dialects::LineConversation::State::full));
  BOOST_TEST((talk.submitted == std::vector<std::uint64_t>{1, 2, 3}));
  talk.answer(1);
  talk.answer(2);
  BOOST_TEST(
      (talk.feed({}) == dialects::LineConversation::State::full));  // the ping can be anything
  talk.answer(3);
  BOOST_TEST((talk.feed({}) == dialects::LineConversation::State::full));
  BOOST_TEST((talk.submitted == std::vector<std::uint64_t>{1, 2, 3, 4, 5}));
  talk.answer(5);
  talk.answer(4);
  BOOST_TEST((talk.feed({}) == dialects::LineConversation::State::need_input));
  talk.answer(6);
  BOOST_TEST(talk.out == "OK\nOK\nOK\nVALUE a\nVALUE b\nOK\n");
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::sockets
