#include <boost/test/unit_test.hpp>

#include "common/core/random.h"
#include "phase5_raft/messages.h"
#include "phase5_raft/raft_log.h"

namespace kv::raft {
BOOST_AUTO_TEST_SUITE(raft_message_codec)

BOOST_AUTO_TEST_CASE(entries_that_come_straight_from_the_log_give_the_same_bytes) {
  Random random{1};
  RaftLog log;
  for (int i = 0; i < 60; ++i) {
    log.append(Term{1}, EntryKind::command, Bytes(random.below(i % 7 == 0 ? 100'000 : 200), 'v'));
  }
  log.drop_through(Index{5});
  for (Index previous = log.base(); previous < log.last(); ++previous) {
    for (const std::size_t bytes_max : {0U, 300U, 70'000U, 1'000'000U}) {
      AppendEntries append{.term = Term{1}, .previous = previous, .round = 300, .disk = 7};
      BOOST_REQUIRE(encode_message(append, log, previous) == encode_message(append));
      const Index last = log.copy_to(append.entries, previous + 1, bytes_max);
      BOOST_REQUIRE(log.last_within(previous + 1, bytes_max) == last);
      BOOST_REQUIRE(encode_message(append, log, last) == encode_message(append));
      const EntriesRecord record{previous, Index{3}, append.entries};
      BOOST_REQUIRE(encode_record(record, log, last) == encode_record(record));
      BOOST_REQUIRE(encode_record(record, append.entries) == encode_record(record));
    }
  }
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::raft
