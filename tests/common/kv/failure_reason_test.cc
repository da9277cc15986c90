#include "common/kv/failure_reason.h"

#include <utility>

#include <boost/test/unit_test.hpp>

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
      {"Connection reset by peer", Is::connection_ended},
      {"cannot serve RPC at preset:7000: Address already in use", Is::address_is_taken},
      {"no session expired", Is::other},
      {"", Is::other},
  };
  for (const auto& [sentence, reason] : sentences) {
    BOOST_TEST((reason_in(sentence) == reason), sentence);
  }
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv
