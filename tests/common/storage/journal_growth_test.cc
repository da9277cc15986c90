// A journal's segments begin small and grow, and its reserve for a full disk grows with them.
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <boost/test/unit_test.hpp>

#include "common/kv/command.h"
#include "common/storage/journal.h"
#include "tests/common/storage/memory_disk.h"

namespace kv::journal_growth {
namespace {

using storage::DiskStep;
using Space = storage::Journal::Space;
using Lengths = std::vector<std::uint64_t>;

constexpr std::uint64_t kib = 1024;
constexpr std::uint64_t mib = 1024 * kib;
constexpr std::uint64_t zeros_a_sync = 256 * kib;

/// A journal that begins like a server's. The test takes its steps.
struct SteppedJournal final : storage::DiskDriver {
  explicit SteppedJournal(std::uint64_t longest = 32 * mib) : segment_bytes(longest) { restart(); }

  void wake(storage::DiskJob /*job*/) override {}
  void report_progress(bool /*at_rest*/) override {}
  void fail(const std::string& why) override { BOOST_ERROR(why); }

  /// Returns how many records it read.
  std::uint64_t restart() {
    journal.reset();
    auto files = storage::JournalFiles::open({disk, "d", storage::Sync::always},
                                             {.segment_bytes = segment_bytes});
    BOOST_REQUIRE(files.has_value());
    journal = std::make_unique<storage::Journal>(
        std::move(*files), storage::Journal::Limits{segment_bytes, 16 * mib}, *this);
    std::uint64_t records = 0;
    BOOST_REQUIRE(journal->recover(0, [&records](ByteView) { ++records; }).has_value());
    space_at_start = journal->space();
    prepare_segments();
    return records;
  }
  void prepare_segments() {
    while (journal->prepare_segments() == DiskStep::done) {
    }
  }
  /// Makes a record durable without a new spare.
  void write(std::size_t bytes) {
    std::vector<Bytes> records{Bytes(bytes, 'r')};
    journal->append(records);
    BOOST_REQUIRE(journal->write() == DiskStep::done);
    BOOST_REQUIRE(journal->sync() == DiskStep::done);
  }
  /// Makes the spare while a record is pending. Returns how many zeros it got.
  std::uint64_t zeros_of_spare_under_load() {
    std::vector<Bytes> records{"pending"};
    journal->append(records);
    const std::uint64_t before = disk.syncs();
    prepare_segments();
    return (disk.syncs() - before) * zeros_a_sync;
  }
  /// Writes until there are `count` segments, and makes each spare at once.
  void grow_to(std::size_t count) {
    while (names("segment-").size() < count) {
      BOOST_REQUIRE(journal->space() == Space::free);
      write(100 * kib);
      prepare_segments();
    }
  }
  std::vector<std::string> names(std::string_view prefix) {
    std::vector<std::string> found;
    BOOST_REQUIRE(!disk.list("d", found));
    std::erase_if(found, [prefix](const std::string& name) { return !name.starts_with(prefix); });
    return found;
  }
  Lengths lengths(std::string_view prefix) {
    Lengths found;
    for (const std::string& name : names(prefix)) {
      found.push_back(disk.content("d/" + name).size());
    }
    return found;
  }

  std::uint64_t segment_bytes;
  Space space_at_start = Space::free;  // before the first spare
  host::MemoryDisk disk;
  std::unique_ptr<storage::Journal> journal;
};

}  // namespace

BOOST_AUTO_TEST_SUITE(host_journal_growth)

BOOST_AUTO_TEST_CASE(a_journal_with_one_record_takes_less_than_2_mib) {
  SteppedJournal small;
  small.write(10);
  small.prepare_segments();
  BOOST_TEST(small.disk.bytes_used() < 2 * mib);
  BOOST_TEST((small.journal->space() == Space::free));
}

BOOST_AUTO_TEST_CASE(the_first_spare_gets_all_its_zeros_although_writes_wait_for_it) {
  const SteppedJournal fresh;
  BOOST_TEST((fresh.space_at_start == Space::wait));
  BOOST_TEST(fresh.disk.syncs() * zeros_a_sync > fresh.disk.bytes_used());
}

BOOST_AUTO_TEST_CASE(a_growing_spare_gets_all_its_zeros_unless_writes_would_soon_wait) {
  for (const bool is_late : {false, true}) {
    SteppedJournal growing;
    growing.write(250 * kib);
    growing.write(is_late ? 500 * kib : 100 * kib);  // begins the second segment
    BOOST_TEST((growing.journal->space() == Space::free));
    BOOST_TEST(growing.zeros_of_spare_under_load() == (is_late ? zeros_a_sync : 2560 * kib));
  }
}

BOOST_AUTO_TEST_CASE(segments_double_up_to_their_limit) {
  SteppedJournal busy{4 * mib};
  busy.grow_to(4);
  BOOST_TEST(busy.lengths("segment-") == (Lengths{320 * kib, 1280 * kib, 2560 * kib, 4 * mib}));
  BOOST_TEST(busy.lengths("spare-") == Lengths{4 * mib});
}

BOOST_AUTO_TEST_CASE(a_restart_on_a_full_disk_gets_the_same_spare_again) {
  SteppedJournal full;
  for (std::size_t segments = 1; segments <= 3; ++segments) {
    full.disk.set_space(UINT64_MAX);
    full.grow_to(segments);
    const std::uint64_t records = full.journal->next_record();
    full.disk.set_space(full.disk.bytes_used());
    BOOST_TEST(full.restart() == records);
    BOOST_TEST(full.lengths("spare-") == Lengths{640 * kib << segments});
    BOOST_TEST((full.journal->space() == Space::free));
  }
}

BOOST_AUTO_TEST_CASE(a_long_record_skips_the_short_lengths) {
  SteppedJournal busy;
  busy.write(3 * mib);
  busy.prepare_segments();
  const std::uint64_t lengthened = busy.lengths("segment-").back();
  BOOST_TEST(busy.lengths("spare-") == Lengths{2 * lengthened});
}

BOOST_AUTO_TEST_CASE(a_backlog_is_written_in_batches_that_fit_the_spare) {
  SteppedJournal full;
  full.disk.set_space(full.disk.bytes_used());
  std::vector<Bytes> records(40, Bytes(100 * kib, 'r'));
  full.journal->append(records);
  BOOST_REQUIRE(full.journal->write() == DiskStep::done);
  BOOST_TEST(full.journal->batch_records() == 6U);
}

BOOST_AUTO_TEST_CASE(short_segments_are_removed_and_one_of_full_length_is_used_again) {
  SteppedJournal busy{2 * mib};
  busy.grow_to(3);
  busy.journal->truncate_before(busy.journal->next_record());
  busy.prepare_segments();
  BOOST_TEST(busy.disk.bytes_used() == 4 * mib);
  busy.grow_to(2);
  busy.journal->truncate_before(busy.journal->next_record());
  busy.prepare_segments();
  BOOST_TEST(busy.lengths("spare-") == (Lengths{2 * mib, 2 * mib}));
  busy.disk.set_space(busy.disk.bytes_used());
  busy.grow_to(2);
  BOOST_TEST(busy.lengths("spare-") == Lengths{2 * mib});
}

BOOST_AUTO_TEST_CASE(requests_wait_for_a_spare_only_after_half_of_a_growing_segment) {
  SteppedJournal busy;
  busy.write(400 * kib);  // begins the segment of 1280 KiB
  BOOST_TEST((busy.journal->space() == Space::free));
  busy.write(400 * kib);
  BOOST_TEST((busy.journal->space() == Space::wait));
  busy.prepare_segments();
  BOOST_TEST((busy.journal->space() == Space::free));
}

BOOST_AUTO_TEST_CASE(a_small_journal_reports_a_full_disk_while_the_longest_value_still_fits) {
  SteppedJournal small;
  small.disk.set_space(small.disk.bytes_used());
  while (small.journal->space() == Space::free) {
    small.write(10);
    small.prepare_segments();
  }
  BOOST_TEST((small.journal->space() == Space::full));
  small.write(key_bytes_max + value_bytes_max);
  BOOST_TEST((small.journal->space() == Space::full));
  small.disk.set_space(5 * mib);
  small.prepare_segments();
  BOOST_TEST((small.journal->space() == Space::free));
}

BOOST_AUTO_TEST_CASE(a_grown_journal_takes_writes_until_a_quarter_of_a_segment_is_left) {
  SteppedJournal grown{4 * mib};
  grown.grow_to(3);
  grown.disk.set_space(grown.disk.bytes_used());
  grown.grow_to(4);
  std::uint64_t taken = 0;
  for (; grown.journal->space() == Space::free; taken += 100 * kib) {
    grown.write(100 * kib);
  }
  BOOST_TEST((grown.journal->space() == Space::full));
  BOOST_TEST(taken > 2500 * kib);
  grown.write(800 * kib);
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::journal_growth
