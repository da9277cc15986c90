// A journal waits while its disk is full or read-only, or while descriptors are missing.
#include <boost/test/unit_test.hpp>

#include "tests/common/storage/opened_journal.h"

namespace kv::opened_journal {

BOOST_AUTO_TEST_SUITE(host_journal_waiting)

BOOST_AUTO_TEST_CASE(a_full_disk_is_told_before_anything_is_promised_and_recovers) {
  MemoryDisk disk;
  disk.set_space(80 * 1024);
  Opened opened;
  BOOST_REQUIRE(opened.open(disk, 0, 32 * 1024));
  std::uint64_t appended = 0;
  while (opened.journal->space() != Journal::Space::full) {
    if (opened.journal->space() == Journal::Space::free) {
      opened.append(numbered(appended, appended + 1, 900));
      ++appended;
    }
    opened.wait_durable();  // accepted records are kept, however full the disk is
    opened.progress.wait_until([&] { return opened.journal->space() != Journal::Space::wait; });
  }
  BOOST_TEST(appended > 10U);
  disk.set_space(160 * 1024);
  opened.progress.wait_until([&] { return opened.journal->space() == Journal::Space::free; });
  opened.append_durably(numbered(appended, appended + 10, 900));
  BOOST_TEST(opened.fatal == "");
}

BOOST_AUTO_TEST_CASE(records_given_to_a_full_disk_wait_and_are_written_when_space_returns) {
  MemoryDisk disk;
  disk.set_space(20 * 1024);
  Opened opened;
  BOOST_REQUIRE(opened.open(disk));
  opened.append(numbered(0, 30, 900));
  opened.progress.wait_until([&] { return opened.journal->space() == Journal::Space::none; });
  BOOST_TEST(opened.journal->durable_records() < 30U);
  disk.set_space(1024 * 1024);
  opened.wait_durable();
}

BOOST_AUTO_TEST_CASE(where_each_write_takes_new_blocks_a_full_disk_is_waited_for) {
  MemoryDisk disk;
  Opened opened;
  BOOST_REQUIRE(opened.open(disk));
  opened.append_durably({"before"});
  disk.copy_on_write();
  disk.set_space(disk.bytes_used());
  opened.append({"waits"});
  opened.progress.wait_until([&] { return opened.journal->space() == Journal::Space::none; });
  BOOST_TEST(opened.journal->durable_records() == 1U);
  disk.set_space(1024 * 1024);
  opened.wait_durable();
  opened.progress.wait_until([&] { return opened.journal->space() == Journal::Space::free; });
  BOOST_TEST(opened.fatal == "");
  opened.journal.reset();
  Opened again;
  BOOST_REQUIRE(again.open(disk));
  BOOST_TEST((again.read == Records{"before", "waits"}));
}

BOOST_AUTO_TEST_CASE(a_read_only_disk_is_waited_for) {
  MemoryDisk disk;
  Opened opened;
  BOOST_REQUIRE(opened.open(disk));
  disk.set_read_only(true);
  opened.append({"waits"});
  opened.progress.wait_until(
      [&] { return opened.journal->space() == Journal::Space::none || !opened.fatal.empty(); });
  BOOST_REQUIRE(opened.fatal.empty());
  BOOST_TEST(opened.journal->why_no_space() == "the disk cannot be written: Read-only file system");
  BOOST_TEST(opened.journal->durable_records() == 0U);
  disk.set_read_only(false);
  opened.wait_durable();
  BOOST_TEST(opened.fatal == "");
}

BOOST_AUTO_TEST_CASE(without_descriptors_a_new_segment_is_waited_for) {
  MemoryDisk disk;
  Opened opened;
  BOOST_REQUIRE(opened.open(disk));
  opened.append_durably({"before"});
  disk.set_descriptors(false);
  opened.append(numbered(0, 40, 900));  // more than the segment and its spare
  opened.progress.wait_until([&] { return opened.journal->space() == Journal::Space::none; });
  BOOST_TEST(opened.journal->why_no_space().starts_with("the disk cannot be written: "));
  BOOST_TEST(opened.journal->durable_records() < 41U);
  disk.set_descriptors(true);
  opened.wait_durable();
  BOOST_TEST(opened.fatal == "");
}

BOOST_AUTO_TEST_CASE(an_end_while_the_disk_is_full_waits_for_nobody) {
  MemoryDisk disk;
  disk.set_space(20 * 1024);
  {
    Opened opened;
    BOOST_REQUIRE(opened.open(disk));
    opened.append(numbered(0, 30, 900));
    opened.progress.wait_until([&] { return opened.journal->space() == Journal::Space::none; });
  }
  Opened again;
  BOOST_REQUIRE(again.open(disk));
  BOOST_TEST(again.read.size() < 30U);
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::opened_journal
