#include "phase3_2pc/replica/outbox.h"

#include <boost/test/unit_test.hpp>

namespace kv::two_phase {
BOOST_AUTO_TEST_SUITE(phase3_outbox)

BOOST_AUTO_TEST_CASE(a_new_list_of_members_loses_no_forwarded_update_and_no_reply) {
  const NodeId self{1};
  const NodeId home{2};
  const NodeId asker{3};
  const NodeId removed{4};
  Outbox outbox{{home, asker, removed}};
  outbox.forward(home, {.number = 7, .command = {}});
  outbox.forward(removed, {.number = 8, .command = {}});
  outbox.reply(asker, {.number = 9, .reply = {}});
  outbox.vote(home, {});
  outbox.set_peers({asker, home});
  Effects out;
  outbox.flush(self, {}, Outbox::Later::may_wait, out);
  BOOST_REQUIRE_EQUAL(out.sends.size(), 2U);
  BOOST_TEST((out.sends[0].to == asker));
  BOOST_TEST(out.sends[0].message.front() == static_cast<char>(MessageKind::forward_reply));
  BOOST_TEST((out.sends[1].to == home));
  BOOST_TEST(out.sends[1].message.front() == static_cast<char>(MessageKind::forward));
}

BOOST_AUTO_TEST_CASE(a_list_that_is_cut_short_has_no_view) {
  const Bytes body = wire::encode(ListMessage<Vote>{.header = {.boot = 3}, .items = {{}, {}}});
  BOOST_TEST(list_in(body).value().header.boot == 3U);
  for (std::size_t size = 0; size < body.size(); ++size) {
    BOOST_TEST(!list_in(ByteView{body}.substr(0, size)));
  }
}

BOOST_AUTO_TEST_CASE(a_transaction_is_recorded_alike_with_and_without_its_encoding) {
  Transaction transaction{.id = {{1}, 2, 3},
                          .parts = {{.key = "k", .value = std::string(200, 'v')}}};
  Bytes encoded_anew;
  append_item(encoded_anew, transaction);
  transaction.encoded = wire::encode(transaction);
  Bytes copied;
  append_item(copied, transaction);
  BOOST_TEST(copied == encoded_anew);
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::two_phase
