#include "common/client/certainty.h"

#include <string>

#include <boost/test/unit_test.hpp>

namespace kv::client {

BOOST_AUTO_TEST_SUITE(client_certainty)

BOOST_AUTO_TEST_CASE(only_an_answer_from_the_store_ends_a_doubt) {
  for (const Status status : {Status::ok, Status::not_found, Status::conflict}) {
    BOOST_TEST(holds_for_operation(certainty_of(status), /*in_doubt=*/true));
  }
  for (const Status status :
       {Status::bad_request, Status::aborted, Status::unavailable, Status::unknown}) {
    BOOST_TEST(!holds_for_operation(certainty_of(status), /*in_doubt=*/true));
    BOOST_TEST(holds_for_operation(certainty_of(status), /*in_doubt=*/false));
  }
}

BOOST_AUTO_TEST_CASE(a_new_session_gets_a_write_only_if_no_copy_can_have_been_executed) {
  const Reply expired = Reply::failure(Status::unknown, FailureReason::session_expired);
  BOOST_TEST(may_repeat_in_new_session(expired, /*in_doubt=*/false));
  BOOST_TEST(!may_repeat_in_new_session(expired, /*in_doubt=*/true));
  const Reply passed_on = reply_after(/*repeated=*/true, expired);
  BOOST_TEST(!may_repeat_in_new_session(passed_on, /*in_doubt=*/false));
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::client
