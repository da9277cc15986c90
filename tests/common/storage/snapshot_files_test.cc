#include "common/storage/snapshot_files.h"

#include <boost/test/unit_test.hpp>

#include "tests/common/storage/memory_disk.h"
#include "tests/must.h"

namespace kv {
namespace {

using host::MemoryDisk;
using storage::SnapshotFiles;
using Chunks = std::vector<Bytes>;

void take(SnapshotFiles& files, std::uint64_t record, const Chunks& chunks) {
  BOOST_REQUIRE(!files.begin(record));
  for (const Bytes& chunk : chunks) {
    BOOST_REQUIRE(!files.add(chunk));
  }
  BOOST_REQUIRE(!files.finish());
}

bool reads(const SnapshotFiles& files, const SnapshotFiles::Kept& kept, Chunks& chunks,
           std::string& why) {
  chunks.clear();
  const auto flaw = files.read(kept, [&](ByteView chunk) { chunks.emplace_back(chunk); });
  why = flaw ? flaw->error.message : why;
  return !flaw;
}

/// As a restarted process finds them.
struct FoundSnapshot : SnapshotFiles {
  explicit FoundSnapshot(MemoryDisk& disk, std::uint64_t journal = 9)
      : SnapshotFiles(disk, "d", journal) {
    BOOST_TEST_REQUIRE(error_text(find()) == "");
  }
};

const Chunks two = {"first", Bytes(3000, 's')};

}  // namespace

BOOST_AUTO_TEST_SUITE(host_snapshot_files)

BOOST_AUTO_TEST_CASE(what_was_finished_is_found_and_read_again) {
  MemoryDisk disk;
  {
    SnapshotFiles files{disk, "d", 9};
    take(files, 100, two);
  }
  const FoundSnapshot files{disk};
  Chunks chunks;
  std::string why;
  BOOST_REQUIRE(files.kept().size() == 1U);
  BOOST_TEST(files.kept()[0].record == 100U);
  BOOST_TEST(reads(files, files.kept()[0], chunks, why));
  BOOST_TEST(chunks == two);
}

BOOST_AUTO_TEST_CASE(the_two_newest_are_kept_and_the_journal_is_needed_from_the_older_on) {
  MemoryDisk disk;
  SnapshotFiles files{disk, "d", 9};
  BOOST_TEST(files.needed_from() == 0U);
  take(files, 100, two);
  BOOST_TEST(files.needed_from() == 0U);
  take(files, 200, {"b"});
  BOOST_TEST(files.needed_from() == 100U);
  take(files, 300, {});
  BOOST_TEST(files.needed_from() == 200U);
  const FoundSnapshot found{disk};
  BOOST_REQUIRE(found.kept().size() == 2U);
  BOOST_TEST(found.kept()[0].record == 300U);
  BOOST_TEST(found.kept()[1].record == 200U);
}

BOOST_AUTO_TEST_CASE(one_that_is_not_finished_is_never_found_and_leaves_nothing) {
  MemoryDisk disk;
  SnapshotFiles files{disk, "d", 9};
  BOOST_REQUIRE(!files.begin(100));
  BOOST_REQUIRE(!files.add("half"));
  const auto left = disk.after_kill();
  FoundSnapshot found{*left};
  BOOST_TEST((found.kept().empty() && found.remove_unfinished()));
  BOOST_TEST(left->bytes_used() == 0U);
}

BOOST_AUTO_TEST_CASE(a_loss_of_power_leaves_the_old_one_or_the_new_one_whole) {
  Random random{5};
  for (int round = 0; round < 100; ++round) {
    MemoryDisk disk;
    SnapshotFiles files{disk, "d", 9};
    take(files, 100, two);
    BOOST_REQUIRE(!files.begin(200));
    BOOST_REQUIRE(!files.add(Bytes(2000, 'n')));
    if (random.chance(0.5)) {
      BOOST_REQUIRE(!files.finish());
    }
    const auto left = disk.after_power_loss(random);
    const FoundSnapshot found{*left};
    BOOST_REQUIRE(!found.kept().empty());
    for (const auto& kept : found.kept()) {
      Chunks chunks;
      std::string why;
      BOOST_TEST(reads(found, kept, chunks, why));
    }
  }
}

BOOST_AUTO_TEST_CASE(any_flipped_bit_and_any_cut_is_told) {
  MemoryDisk disk;
  SnapshotFiles files{disk, "d", 9};
  take(files, 100, {"one", "two"});
  const auto kept = files.kept()[0];
  const Bytes good = disk.content(kept.path);
  Chunks chunks;
  std::string why;
  for (std::size_t bit = 0; bit < good.size() * 8; ++bit) {
    Bytes bad = good;
    bad[bit / 8] = static_cast<char>(bad[bit / 8] ^ (1 << (bit % 8)));
    disk.set_content(kept.path, bad);
    BOOST_REQUIRE(!reads(files, kept, chunks, why));
  }
  for (std::size_t cut = 0; cut < good.size(); ++cut) {
    disk.set_content(kept.path, good.substr(0, cut));
    BOOST_REQUIRE(!reads(files, kept, chunks, why));
  }
  disk.set_content(kept.path, good + '\0');
  BOOST_TEST(!reads(files, kept, chunks, why));
  BOOST_TEST(why.contains("has data after its end"));
}

BOOST_AUTO_TEST_CASE(one_of_another_journal_is_no_snapshot_of_this_one) {
  MemoryDisk disk;
  SnapshotFiles files{disk, "d", 9};
  take(files, 100, two);
  const FoundSnapshot other{disk, 8};
  Chunks chunks;
  std::string why;
  BOOST_TEST(!reads(other, other.kept()[0], chunks, why));
}

BOOST_AUTO_TEST_CASE(a_forgotten_one_no_longer_counts_and_goes_with_the_next) {
  MemoryDisk disk;
  SnapshotFiles files{disk, "d", 9};
  take(files, 100, two);
  take(files, 200, two);
  files.forget(SnapshotFiles::Kept{files.kept()[0]});
  BOOST_TEST(files.needed_from() == 0U);
  take(files, 300, two);
  BOOST_TEST(files.needed_from() == 100U);
  BOOST_TEST(FoundSnapshot{disk}.kept().size() == 2U);
}

BOOST_AUTO_TEST_CASE(one_that_cannot_be_opened_now_is_not_called_damaged) {
  MemoryDisk disk;
  SnapshotFiles files{disk, "d", 9};
  take(files, 100, two);
  disk.set_descriptors(false);
  const auto flaw = files.read(files.kept()[0], [](ByteView) {}).value();
  BOOST_TEST(!flaw.is_damage);
  BOOST_TEST(storage::may_pass(flaw.error.code));
  BOOST_TEST(flaw.error.message.contains("cannot open d/snapshot-"));
}

BOOST_AUTO_TEST_CASE(one_that_finds_no_descriptor_at_its_end_counts_for_nothing_and_goes_later) {
  MemoryDisk disk;
  SnapshotFiles files{disk, "d", 9};
  take(files, 100, two);
  BOOST_REQUIRE(!files.begin(200));
  disk.set_descriptors(false);
  BOOST_TEST(host::may_pass(files.finish()));
  disk.set_descriptors(true);
  BOOST_TEST(files.kept().size() == 1U);
  take(files, 300, two);
  const FoundSnapshot found{disk};
  BOOST_REQUIRE(found.kept().size() == 2U);
  BOOST_TEST(found.kept()[1].record == 100U);
}

BOOST_AUTO_TEST_CASE(a_full_disk_leaves_the_older_ones_and_no_rest) {
  MemoryDisk disk;
  SnapshotFiles files{disk, "d", 9};
  take(files, 100, two);
  const std::uint64_t before = disk.bytes_used();
  disk.set_space(before + 1000);
  BOOST_REQUIRE(!files.begin(200));
  BOOST_TEST(host::is_full(files.add(Bytes(3000, 'x'))));
  BOOST_TEST(disk.bytes_used() == before);
  BOOST_TEST(files.kept().size() == 1U);
  disk.set_space(1'000'000);
  take(files, 200, two);
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv
