#include "phase3_2pc/catch_up/snapshot_receiver.h"

#include <string>
#include <vector>

#include <boost/test/unit_test.hpp>

namespace kv::two_phase {
namespace {

const TxnId first_change{NodeId{1}, 1, 1};

struct Transfer {
  SnapshotReceiver receiver;
  std::string taken;

  bool chunk(std::uint64_t index, const std::string& text, const TxnId& of = first_change) {
    return receiver.on_chunk({of, index, text}, [&](const std::string& next) { taken += next; });
  }
};

}  // namespace

BOOST_AUTO_TEST_SUITE(phase3_snapshot_receiver)

BOOST_AUTO_TEST_CASE(chunks_that_overtake_others_need_not_be_sent_again) {
  Transfer transfer;
  for (const std::uint64_t index : {0U, 2U, 3U, 1U, 5U, 3U}) {
    BOOST_TEST(transfer.chunk(index, std::to_string(index)));
  }
  BOOST_TEST(transfer.taken == "0123");
  BOOST_TEST(transfer.receiver.ack().index == 4U);
  BOOST_TEST(transfer.chunk(4, "4"));
  BOOST_TEST(transfer.taken == "012345");
}

BOOST_AUTO_TEST_CASE(no_more_chunks_wait_than_a_sender_has_on_their_way) {
  Transfer transfer;
  BOOST_TEST(transfer.chunk(0, "a"));
  BOOST_TEST(transfer.chunk(1 + SnapshotSender::chunks_in_flight_max, "far"));
  for (std::uint64_t index = 1; index <= SnapshotSender::chunks_in_flight_max; ++index) {
    BOOST_TEST(transfer.chunk(index, "b"));
  }
  BOOST_TEST(transfer.taken == "a" + std::string(SnapshotSender::chunks_in_flight_max, 'b'));
}

BOOST_AUTO_TEST_CASE(another_change_begins_with_its_first_chunk) {
  const TxnId other{NodeId{2}, 1, 1};
  Transfer transfer;
  BOOST_TEST(!transfer.chunk(1, "no beginning"));
  BOOST_TEST(transfer.chunk(0, "a"));
  BOOST_TEST(transfer.chunk(2, "c"));
  BOOST_TEST(!transfer.chunk(1, "late", other));
  BOOST_TEST(transfer.chunk(0, "A", other));
  BOOST_TEST(transfer.chunk(1, "B", other));
  BOOST_TEST(transfer.taken == "aAB");
  BOOST_TEST((transfer.receiver.ack().change == other));
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::two_phase
