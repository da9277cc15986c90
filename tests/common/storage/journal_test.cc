#include "common/replica/threads/journal.h"

#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <filesystem>

#include <boost/test/unit_test.hpp>

#include "common/storage/journal_format.h"
#include "tests/common/storage/memory_disk.h"
#include "tests/common/storage/opened_journal.h"
#include "tests/eventually.h"
#include "tests/must.h"

namespace kv::opened_journal {
namespace {

constexpr std::ptrdiff_t unit = wire::journal_unit_bytes;

std::vector<std::string> segments_of(MemoryDisk& disk) {
  std::vector<std::string> names;
  BOOST_REQUIRE(!disk.list("d", names));
  std::erase_if(names, [](const auto& name) { return !name.starts_with("segment-"); });
  return names;
}

/// A directory for this test, removed at the end.
struct TemporaryDirectory {
  std::string path = (std::filesystem::temp_directory_path() / "quintet_test_XXXXXX").string();
  TemporaryDirectory() { BOOST_REQUIRE(::mkdtemp(path.data()) != nullptr); }
  ~TemporaryDirectory() { std::filesystem::remove_all(path); }
};

void append_one_and_fail_to_sync_the_next(Opened& opened, MemoryDisk& disk) {
  opened.append_durably({std::string(19'000, 'a')});
  disk.fail_next_sync();
  opened.append({"b"});
  opened.journal->close();
}

}  // namespace

BOOST_AUTO_TEST_SUITE(host_journal)

BOOST_AUTO_TEST_CASE(what_was_appended_is_there_after_an_orderly_end) {
  MemoryDisk disk;
  {
    Opened opened;
    BOOST_REQUIRE(opened.open(disk));
    opened.append({"a", "b"});
    opened.append({"c"});
  }
  Opened again;
  BOOST_REQUIRE(again.open(disk));
  BOOST_TEST((again.read == Records{"a", "b", "c"}));
  BOOST_TEST(again.journal->next_record() == 3U);
  BOOST_TEST(again.journal->durable_records() == 3U);
}

BOOST_AUTO_TEST_CASE(each_boot_reads_all_earlier_records_over_many_segments) {
  MemoryDisk disk;
  Records all;
  for (std::uint64_t boot = 0; boot < 20; ++boot) {
    Opened opened;
    BOOST_REQUIRE(opened.open(disk));
    BOOST_TEST((opened.read == all));
    const Records more = numbered(boot * 10, boot * 10 + 10, 900);
    all.append_range(more);
    opened.append_durably(more);
  }
  BOOST_TEST(segments_of(disk).size() > 5U);
}

BOOST_AUTO_TEST_CASE(what_is_handed_over_while_a_sync_runs_shares_the_next_one) {
  MemoryDisk disk;
  Opened opened;
  BOOST_REQUIRE(opened.open(disk, 0, 64 * 1024));
  opened.append_durably({"first"});
  disk.hold_syncs();
  const std::uint64_t before =
      opened.journal->syncs();  // the disk's count would include the next segment
  for (int i = 0; i < 50; ++i) {
    opened.append({"x"});
  }
  BOOST_TEST(opened.journal->durable_records() == 1U);
  disk.release_syncs();
  opened.wait_durable();
  BOOST_TEST(opened.journal->syncs() - before <= 2U);
}

BOOST_AUTO_TEST_CASE(nothing_is_called_durable_before_its_sync) {
  MemoryDisk disk;
  Opened opened;
  BOOST_REQUIRE(opened.open(disk));
  disk.hold_syncs();
  opened.append({"a"});
  const auto left = disk.after_kill();
  BOOST_TEST(opened.journal->durable_records() == 0U);
  disk.release_syncs();
  opened.wait_durable();
  BOOST_TEST(opened.journal->durable_records() == 1U);
}

BOOST_AUTO_TEST_CASE(a_loss_of_power_at_any_moment_keeps_all_that_was_acknowledged) {
  Random random{11};
  for (int round = 0; round < 60; ++round) {
    auto disk = std::make_unique<MemoryDisk>();
    Records written;
    for (int boot = 0; boot < 4; ++boot) {
      Opened opened;
      BOOST_REQUIRE_MESSAGE(opened.open(*disk), opened.why);
      BOOST_REQUIRE(opened.read.size() <= written.size());
      BOOST_REQUIRE(std::equal(opened.read.begin(), opened.read.end(), written.begin()));
      written = opened.read;
      std::uint64_t acknowledged = 0;
      for (std::uint64_t steps = random.between(1, 30); steps > 0; --steps) {
        const Records more =
            numbered(written.size(), written.size() + random.between(1, 3), random.below(1500));
        written.append_range(more);
        opened.append(more);
        if (random.chance(0.5)) {
          opened.wait_durable();
        }
      }
      acknowledged = opened.journal->durable_records();
      auto left = disk->after_power_loss(random);
      Opened next;
      BOOST_REQUIRE_MESSAGE(next.open(*left), next.why);
      BOOST_REQUIRE(next.read.size() >= acknowledged);
      next.journal.reset();
      opened.journal.reset();
      disk = std::move(left);
    }
  }
}

BOOST_AUTO_TEST_CASE(a_flipped_bit_in_any_segment_is_refused_and_the_line_says_where) {
  MemoryDisk disk;
  {
    Opened opened;
    BOOST_REQUIRE(opened.open(disk));
    opened.append_durably(numbered(0, 40, 900));
  }
  const auto names = segments_of(disk);
  BOOST_REQUIRE(names.size() >= 3U);
  for (const std::string& name : names) {
    const Bytes good = disk.content("d/" + name);
    Bytes bad = good;
    bad[5000] = static_cast<char>(bad[5000] ^ 4);
    disk.set_content("d/" + name, bad);
    Opened again;
    BOOST_TEST(!again.open(disk));
    BOOST_TEST(again.why.contains(name + " at offset 4608 "));
    BOOST_TEST(again.why.contains("join again as a new member"));
    disk.set_content("d/" + name, good);
  }
}

BOOST_AUTO_TEST_CASE(a_segment_that_is_missing_or_short_is_refused) {
  MemoryDisk disk;
  {
    Opened opened;
    BOOST_REQUIRE(opened.open(disk));
    opened.append_durably(numbered(0, 40, 900));
  }
  const auto names = segments_of(disk);
  const Bytes second = disk.content("d/" + names[1]);
  disk.set_content("d/" + names[1], second.substr(0, second.size() - 1));
  BOOST_TEST(!Opened{}.open(disk));
  BOOST_REQUIRE(!disk.remove("d/" + names[1]));
  Opened gap;
  BOOST_TEST(!gap.open(disk));
  BOOST_TEST(gap.why.contains("does not follow the segment before it"));
}

BOOST_AUTO_TEST_CASE(files_that_only_begin_like_those_of_a_journal_are_left_alone) {
  MemoryDisk disk;
  for (const char* const path : {"d/owners.txt", "d/owner.txt", "d/spare-parts.csv"}) {
    disk.set_content(path, "mine");
  }
  BOOST_TEST(error_text(Journal::open(disk, {.directory = "d", .companions = {"owner"}})) == "");
  std::vector<std::string> names;
  BOOST_REQUIRE(!disk.list("d", names));
  BOOST_TEST(std::ranges::count(names, "spare-parts.csv") == 1);
}

BOOST_AUTO_TEST_CASE(a_directory_that_has_lost_its_journal_is_refused_and_left_as_it_is) {
  for (const char* const companion : {"snapshot-0000000000000064", "owner"}) {
    MemoryDisk disk;
    disk.set_content(std::string{"d/"} + companion, "…");
    const std::string why =
        error_text(Journal::open(disk, {.directory = "d", .companions = {"snapshot-", "owner"}}));
    BOOST_TEST(why.contains(companion));
    BOOST_TEST(why.contains("put them back"));
    std::vector<std::string> names;
    BOOST_REQUIRE(!disk.list("d", names));
    BOOST_TEST(names == std::vector<std::string>{companion});
  }
}

BOOST_AUTO_TEST_CASE(a_newest_segment_that_is_missing_is_noticed) {
  MemoryDisk disk;
  {
    Opened opened;
    BOOST_REQUIRE(opened.open(disk));
    opened.append_durably(numbered(0, 40, 900));
  }
  const std::string name = segments_of(disk).back();
  BOOST_REQUIRE(!disk.remove("d/" + name));
  Opened again;
  BOOST_TEST(!again.open(disk));
  BOOST_TEST(again.why.contains("those after it are gone"));
}

BOOST_AUTO_TEST_CASE(a_segment_of_another_journal_is_refused) {
  MemoryDisk disk;
  MemoryDisk other;
  for (MemoryDisk* each : {&disk, &other}) {
    Opened opened;
    BOOST_REQUIRE(opened.open(*each));
    opened.append_durably(numbered(0, each == &disk ? 40 : 60, 900));
  }
  const std::string name = segments_of(other).back();
  Bytes foreign = other.content("d/" + name);
  disk.set_content("d/" + name, foreign);
  Opened again;
  BOOST_TEST(!again.open(disk));
}

BOOST_AUTO_TEST_CASE(a_torn_end_is_dropped_once_and_writing_goes_on_behind_it) {
  MemoryDisk disk;
  {
    Opened opened;
    BOOST_REQUIRE(opened.open(disk, 0, 5 * unit));
    opened.append_durably({"kept"});
    opened.append_durably({Bytes(2000, 'x')});
  }
  const std::string path = "d/" + segments_of(disk).front();
  Bytes bytes = disk.content(path);
  std::fill_n(bytes.begin() + 2 * unit, 512, '\0');   // the first block of the batch
  std::fill_n(bytes.begin() + 3 * unit, unit, '\0');  // the marker of an orderly stop
  disk.set_content(path, bytes);
  {
    Opened torn;
    BOOST_REQUIRE_MESSAGE(torn.open(disk), torn.why);
    BOOST_TEST((torn.read == Records{"kept"}));
    BOOST_TEST(!disk.content(path).contains("xxxx"));
    torn.append_durably({"new"});
  }
  Opened again;
  BOOST_REQUIRE(again.open(disk));
  BOOST_TEST((again.read == Records{"kept", "new"}));
}

BOOST_AUTO_TEST_CASE(after_an_orderly_end_not_even_a_vanished_last_batch_goes_unnoticed) {
  MemoryDisk disk;
  {
    Opened opened;
    BOOST_REQUIRE(opened.open(disk));
    opened.append_durably({"a"});
    opened.append_durably({"b"});
  }
  const std::string path = "d/" + segments_of(disk).front();
  Bytes bytes = disk.content(path);
  std::fill_n(bytes.begin() + 2 * unit, unit, '\0');
  disk.set_content(path, bytes);
  BOOST_TEST(!Opened{}.open(disk));
}

BOOST_AUTO_TEST_CASE(truncation_frees_whole_segments_and_keeps_every_record_from_there_on) {
  MemoryDisk disk;
  {
    Opened opened;
    BOOST_REQUIRE(opened.open(disk));
    opened.append_durably(numbered(0, 60, 900));
    const std::size_t before = segments_of(disk).size();
    opened.journal->truncate_before(31);
    opened.progress.wait_until([&] { return segments_of(disk).size() <= before - 1; });
    BOOST_TEST(opened.journal->first_record() <= 31U);
    BOOST_TEST(opened.journal->first_record() > 10U);
  }
  Opened from_start;
  BOOST_TEST(!from_start.open(disk, 0));
  BOOST_TEST(from_start.why.contains("is needed from record 0 on"));
  from_start.journal.reset();
  Opened again;
  BOOST_REQUIRE(again.open(disk, 31));
  BOOST_TEST((again.read == numbered(31, 60, 900)));
}

BOOST_AUTO_TEST_CASE(space_is_used_again_so_that_a_truncated_journal_stays_small) {
  MemoryDisk disk;
  Opened opened;
  BOOST_REQUIRE(opened.open(disk));
  for (std::uint64_t i = 0; i < 400; ++i) {
    opened.append_durably(numbered(i, i + 1, 900));
    opened.journal->truncate_before(i);
  }
  // Records that wait for a spare go first, so old segments may be freed after the last append.
  BOOST_TEST(eventually([&disk] { return disk.bytes_used() <= 5U * 16 * 1024; }));
  opened.journal->close();
  opened.journal.reset();
  Opened again;
  BOOST_REQUIRE_MESSAGE(again.open(disk, 399), again.why);
  BOOST_TEST((again.read == numbered(399, 400, 900)));
}

BOOST_AUTO_TEST_CASE(a_record_that_is_longer_than_a_segment_gets_a_longer_one) {
  MemoryDisk disk;
  const Records records{"before", Bytes(100'000, 'x'), "after"};
  {
    Opened opened;
    BOOST_REQUIRE(opened.open(disk));
    opened.append_durably(records);
  }
  Opened again;
  BOOST_REQUIRE_MESSAGE(again.open(disk), again.why);
  BOOST_TEST((again.read == records));
}

BOOST_AUTO_TEST_CASE(a_failed_sync_is_fatal_once_and_nothing_becomes_durable_after_it) {
  MemoryDisk disk;
  Opened opened;
  BOOST_REQUIRE(opened.open(disk, 0, 32 * 1024));
  append_one_and_fail_to_sync_the_next(opened, disk);
  BOOST_TEST(opened.fatal.starts_with("journal: cannot "));
  BOOST_TEST(opened.journal->durable_records() == 1U);
}

BOOST_AUTO_TEST_CASE(what_a_failed_sync_left_in_the_page_cache_is_durable_once_recovered) {
  MemoryDisk disk;
  Opened opened;
  BOOST_REQUIRE(opened.open(disk, 0, 32 * 1024));
  append_one_and_fail_to_sync_the_next(opened, disk);
  const auto cached = disk.after_kill();
  Opened again;
  BOOST_REQUIRE(again.open(*cached));
  BOOST_REQUIRE(again.read.size() == 2U);
  Random random{1};
  const auto lost = cached->after_power_loss(random);
  Opened last;
  BOOST_REQUIRE_MESSAGE(last.open(*lost), last.why);
  BOOST_TEST((last.read == again.read));
}

/// A journal on a failing disk, as the process sees it.
[[noreturn]] void append_to_a_failing_disk() {
  MemoryDisk disk;
  const auto journal = Journal::open(disk, {.directory = "d", .segment_bytes = 16 * 1024});
  Records records{"a"};
  if (journal && (*journal)->recover(0, [](ByteView) {})) {
    disk.fail_next_sync();
    (*journal)->append(records);
    (*journal)->close();
  }
  std::_Exit(EXIT_SUCCESS);
}

BOOST_AUTO_TEST_CASE(a_failed_sync_ends_the_process_with_a_line) {
  std::array<int, 2> pipe_ends{};
  BOOST_REQUIRE(::pipe(pipe_ends.data()) == 0);
  const pid_t child = ::fork();
  if (child == 0) {
    ::dup2(pipe_ends[1], STDERR_FILENO);
    append_to_a_failing_disk();
  }
  ::close(pipe_ends[1]);
  std::string said(1000, '\0');
  const ssize_t count = ::read(pipe_ends[0], said.data(), said.size());
  ::close(pipe_ends[0]);
  int status = 0;
  BOOST_REQUIRE(::waitpid(child, &status, 0) == child);
  BOOST_REQUIRE(count > 0);
  said.resize(static_cast<std::size_t>(count));
  BOOST_TEST(said.starts_with("fatal: journal: cannot "));
  BOOST_TEST((WIFEXITED(status) && WEXITSTATUS(status) == EXIT_FAILURE));
}

BOOST_AUTO_TEST_CASE(two_cannot_have_one_directory) {
  const TemporaryDirectory directory;
  host::SystemDisk disk;
  Opened first;
  BOOST_REQUIRE(first.open(disk, 0, 16 * 1024, directory.path + "/a/b"));
  Opened second;
  BOOST_TEST(!second.open(disk, 0, 16 * 1024, directory.path + "/a/b"));
  BOOST_TEST(second.why.contains("in use by another process"));
}

BOOST_AUTO_TEST_CASE(the_systems_disk_keeps_records_too) {
  const TemporaryDirectory directory;
  host::SystemDisk disk;
  {
    Opened opened;
    BOOST_REQUIRE(opened.open(disk, 0, 64 * 1024, directory.path));
    opened.append_durably(numbered(0, 200, 900));
    opened.journal->truncate_before(100);
    opened.append_durably(numbered(200, 300, 900));
  }
  Opened again;
  BOOST_REQUIRE_MESSAGE(again.open(disk, 100, 64 * 1024, directory.path), again.why);
  BOOST_TEST((again.read == numbered(100, 300, 900)));
}

BOOST_AUTO_TEST_CASE(a_journal_that_ends_before_its_snapshot_is_refused) {
  MemoryDisk disk;
  {
    Opened opened;
    BOOST_REQUIRE(opened.open(disk));
    opened.append_durably(numbered(0, 5));
  }
  Opened late;
  BOOST_TEST(!late.open(disk, 6));
  BOOST_TEST(late.why.contains("before the snapshot at record 6"));
  MemoryDisk empty;
  Opened gone;
  BOOST_TEST(!gone.open(empty, 6));
  BOOST_TEST(gone.why.contains("ends at record 0, before the snapshot"));
}

BOOST_AUTO_TEST_CASE(what_was_appended_can_be_read_again_from_any_record_while_it_goes_on) {
  MemoryDisk disk;
  Opened opened;
  BOOST_REQUIRE(opened.open(disk));
  Records all;
  for (std::uint64_t from = 0; from < 300; from += 20) {
    for (const Bytes& record : numbered(from, from + 20, 200)) {
      all.push_back(record);
    }
    opened.append_durably(numbered(from, from + 20, 200));
    for (const std::uint64_t first : {std::uint64_t{0}, from, from + 7, from + 20}) {
      Records read;
      const auto keep = [&](ByteView record) { read.emplace_back(record); };
      BOOST_TEST_REQUIRE(error_text(opened.journal->read(first, keep)) == "");
      BOOST_TEST((read == Records(all.begin() + static_cast<std::ptrdiff_t>(first), all.end())));
    }
  }
  BOOST_TEST(segments_of(disk).size() > 2U);
}

BOOST_AUTO_TEST_CASE(a_segment_that_is_being_read_is_freed_only_afterwards) {
  MemoryDisk disk;
  Opened opened;
  BOOST_REQUIRE(opened.open(disk));
  for (std::uint64_t from = 0; from < 200; from += 20) {
    opened.append_durably(numbered(from, from + 20, 200));
  }
  std::uint64_t next = 0;
  const auto truncate = [&](ByteView record) {
    opened.journal->truncate_before(200);
    BOOST_TEST(record.starts_with(std::to_string(next++) + "."));
  };
  BOOST_TEST(error_text(opened.journal->read(0, truncate)) == "");
  BOOST_TEST(next == 200U);
  BOOST_TEST(opened.journal->first_record() > 0U);
  const std::string why = error_text(opened.journal->read(0, [](ByteView) {}));
  BOOST_TEST(why.contains("no longer has record 0"));
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::opened_journal
