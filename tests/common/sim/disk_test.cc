#include "common/sim/machine/disk.h"

#include <algorithm>
#include <set>

#include <boost/test/unit_test.hpp>

namespace kv {
namespace {

constexpr std::size_t sector = sim::sector_bytes;

/// Writes and syncs a file of four sectors of 'a', overwrites it with 'b' without a sync, and
/// crashes. Returns the file's content after that.
Bytes after_crash(std::uint64_t seed) {
  sim::Disk disk;
  Random random{seed};
  disk.write("f", 0, Bytes(4 * sector, 'a'));
  disk.sync("f");
  disk.sync_folder();
  disk.write("f", 0, Bytes(4 * sector, 'b'));
  disk.crash(random);
  return Bytes{disk.read("f")};
}

}  // namespace

BOOST_AUTO_TEST_SUITE(sim_disk)

BOOST_AUTO_TEST_CASE(synced_data_survives_every_crash) {
  sim::Disk disk;
  Random random{1};
  disk.write("f", 0, "synced");
  disk.sync("f");
  disk.sync_folder();
  for (int i = 0; i < 20; ++i) {
    disk.crash(random);
    BOOST_TEST(disk.read("f") == "synced");
  }
}

BOOST_AUTO_TEST_CASE(a_copy_of_a_disk_does_not_see_later_writes) {
  sim::Disk disk;
  disk.write("f", 0, "first");
  disk.sync("f");
  disk.sync_folder();
  sim::Disk copy = disk.copy();
  disk.write("f", 0, "later");
  disk.sync("f");
  BOOST_TEST(copy.read("f") == "first");
}

// Four sectors can be old or new in 16 ways. The crash may also wipe their whole block, with 0x00
// or with 0xff.
BOOST_AUTO_TEST_CASE(a_crash_leaves_each_unsynced_sector_old_or_new_or_wiped) {
  std::set<std::string> mixtures;
  for (std::uint64_t seed = 0; seed < 500; ++seed) {
    const Bytes bytes = after_crash(seed);
    std::string mixture;
    for (std::size_t i = 0; i < 4; ++i) {
      const Bytes part = bytes.substr(i * sector, sector);
      BOOST_TEST((part == Bytes(sector, part.front())));
      mixture += part.front();
    }
    mixtures.insert(mixture);
  }
  BOOST_TEST(mixtures.size() == 16 + 2);
  BOOST_TEST(mixtures.contains(std::string(4, '\0')));
  BOOST_TEST(mixtures.contains(std::string(4, '\xff')));
}

// Even synced data is at risk if it shares a block with an unsynced write.
BOOST_AUTO_TEST_CASE(a_power_loss_can_destroy_only_the_block_that_is_being_written) {
  std::set<Bytes> left;
  for (std::uint64_t seed = 0; seed < 100; ++seed) {
    sim::Disk disk;
    Random random{seed};
    disk.write("f", 0, Bytes(2 * sim::unit_bytes, 'a'));
    disk.sync("f");
    disk.sync_folder();
    disk.write("f", sim::unit_bytes + sector, "b");
    disk.crash(random);
    BOOST_TEST((disk.read("f").substr(0, sim::unit_bytes) == Bytes(sim::unit_bytes, 'a')));
    left.emplace(disk.read("f").substr(sim::unit_bytes, 1));
  }
  BOOST_TEST((left == std::set<Bytes>{"a", Bytes(1, '\0'), "\xff"}));
}

BOOST_AUTO_TEST_CASE(a_crash_may_lose_a_file_if_its_folder_was_not_synced) {
  std::set<bool> outcomes;
  for (std::uint64_t seed = 0; seed < 50; ++seed) {
    sim::Disk disk;
    Random random{seed};
    disk.write("f", 0, "synced");
    disk.sync("f");
    disk.crash(random);
    outcomes.insert(disk.holds("f"));
  }
  BOOST_TEST(outcomes.size() == 2);
}

BOOST_AUTO_TEST_CASE(a_crash_keeps_a_rename_completely_or_not_at_all) {
  std::set<std::string> outcomes;
  for (std::uint64_t seed = 0; seed < 50; ++seed) {
    sim::Disk disk;
    Random random{seed};
    disk.write("old", 0, "1");
    disk.write("new", 0, "2");
    disk.sync("old");
    disk.sync("new");
    disk.sync_folder();
    disk.rename("new", "old");
    BOOST_TEST(disk.read("old") == "2");
    disk.crash(random);
    outcomes.insert(Bytes{disk.read("old")} + (disk.holds("new") ? "+" : ""));
  }
  BOOST_TEST((outcomes == std::set<std::string>{"1+", "2"}));
}

BOOST_AUTO_TEST_CASE(bit_rot_flips_one_bit_and_the_disk_lists_the_file_as_damaged) {
  sim::Disk disk;
  Random random{3};
  BOOST_TEST(disk.rot(random) == "");
  disk.write("f", 0, Bytes(100, '\0'));
  disk.sync("f");
  disk.sync_folder();
  BOOST_TEST(disk.rot(random) == "f");
  const ByteView bytes = disk.read("f");
  BOOST_TEST(std::ranges::count(bytes, '\0') == 99);
  BOOST_TEST(disk.copy().rotten().contains("f"));
  disk.wipe();
  BOOST_TEST(disk.rotten().empty());
}

BOOST_AUTO_TEST_CASE(half_of_all_bit_rot_hits_the_most_recently_synced_data) {
  std::size_t last = 0;
  for (std::uint64_t seed = 0; seed < 200; ++seed) {
    sim::Disk disk;
    Random random{seed};
    disk.write("f", 0, Bytes(64 * 1024, '\0'));
    disk.sync("f");
    disk.sync_folder();
    disk.write("f", 512, Bytes(512, '\0'));
    disk.sync("f");
    disk.write("f", 2 * sim::unit_bytes, Bytes(512, '\0'));  // not synced, so it can't rot
    disk.crash(random);
    disk.rot(random);
    const ByteView bytes = disk.read("f").substr(512, 512);
    last += static_cast<std::size_t>(std::ranges::count(bytes, '\0')) < bytes.size() ? 1 : 0;
  }
  BOOST_TEST(last > 75U);
  BOOST_TEST(last < 125U);
}

BOOST_AUTO_TEST_CASE(bit_rot_hits_another_file_if_the_last_synced_file_was_removed) {
  for (std::uint64_t seed = 0; seed < 20; ++seed) {
    sim::Disk disk;
    Random random{seed};
    for (const char* name : {"kept", "gone"}) {
      disk.write(name, 0, Bytes(100, '\0'));
      disk.sync(name);
    }
    disk.remove("gone");
    disk.sync_folder();
    BOOST_TEST(disk.rot(random) == "kept");
  }
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv
