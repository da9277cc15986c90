#include "common/kv/failure_reason.h"

#include <system_error>
#include <utility>

#include <boost/test/unit_test.hpp>

#include "common/core/result.h"
#include "common/kv/command.h"
#include "common/kv/command_group.h"
#include "common/kv/repeated_refusal.h"
#include "common/wire/fields.h"
#include "common/wire/text/line.h"

namespace kv {
BOOST_AUTO_TEST_SUITE(kv_failure_reason)

BOOST_AUTO_TEST_CASE(no_row_hides_another) {
  for (const FailureWording& wording : failure_wordings) {
    BOOST_TEST((reason_in(wording.words) == wording.reason), wording.words);
  }
}

BOOST_AUTO_TEST_CASE(the_sentences_of_released_versions_keep_their_reasons) {
  using Is = FailureReason;
  const std::pair<const char*, FailureReason> sentences[] = {
      {"the store is full (--memory-max): this write would make it larger", Is::store_is_full},
      {"too few replicas have told their time", Is::time_is_needed},
      {"its answer is too long to be forwarded", Is::answer_is_long},
      {"session expired: with details", Is::session_expired},
      {"session expired after a replica had passed the write on", Is::expired_at_repeat},
      {"node 2 leads: send the request there", Is::another_leads},
      {"node 3 does not answer", Is::node_is_silent},
      {"node 4 does not answer: start it on an empty disk, with --join", Is::newcomer_is_silent},
      {"the port was closed or reset", Is::other},
      {"no session expired", Is::other},
      {"", Is::other},
  };
  for (const auto& [sentence, reason] : sentences) {
    BOOST_TEST((reason_in(sentence) == reason), sentence);
  }
}

BOOST_AUTO_TEST_CASE(the_repeated_refusal_of_a_full_store_has_the_code_of_the_first) {
  BOOST_TEST((reason_in(why_refusal_is_repeated) == FailureReason::store_is_full));
  BOOST_TEST(why_refusal_is_repeated.starts_with(words_of(FailureReason::store_is_full)));
}

BOOST_AUTO_TEST_CASE(every_wire_gives_a_reply_its_code_back_and_carries_only_the_sentence) {
  for (const FailureWording& wording : failure_wordings) {
    const Reply reply = Reply::failure(Status::unavailable, wording.reason);
    const Bytes fields = wire::encode(reply);
    BOOST_TEST(fields == wire::encode(Reply{Status::unavailable, {}, wording.words}));
    BOOST_TEST((wire::decode<Reply>(fields) == reply), wording.words);

    Bytes group;
    append_reply(group, reply);
    ByteView rest = group;
    Reply grouped;
    BOOST_TEST((take_reply(rest, grouped) && grouped == reply), wording.words);

    Bytes line;
    wire::append_line_answer(line, {}, Verb::put, reply);
    wire::LineAnswer answer;
    BOOST_TEST(wire::parse_line_answer(wire::without_line_end(line), answer), line);
    BOOST_TEST((answer.reply == reply), line);
  }
}

BOOST_AUTO_TEST_CASE(a_decoder_leaves_no_old_code_in_a_reused_reply) {
  const Reply full = Reply::failure(Status::unavailable, FailureReason::store_is_full);
  Bytes group;
  append_reply(group, Reply{});
  ByteView rest = group;
  Reply grouped = full;
  BOOST_TEST((take_reply(rest, grouped) && grouped == Reply{}));

  wire::LineAnswer answer{.reply = full};
  BOOST_TEST((wire::parse_line_answer("OK", answer) && answer.reply == Reply{}));
}

BOOST_AUTO_TEST_CASE(an_error_has_a_reason_or_a_code_of_the_system) {
  const Error silent = error_of(FailureReason::node_is_silent, "node 3");
  BOOST_TEST(silent.message == "node 3 does not answer");
  BOOST_TEST((silent.code == FailureReason::node_is_silent));
  BOOST_TEST((reason_of(silent.code) == FailureReason::node_is_silent));

  const std::error_code same_number{silent.code.value(), std::system_category()};
  BOOST_TEST((same_number != FailureReason::node_is_silent));
  BOOST_TEST((reason_of(same_number) == FailureReason::other));
  BOOST_TEST((make_error_code(FailureReason::other) == std::error_code{}));
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv
