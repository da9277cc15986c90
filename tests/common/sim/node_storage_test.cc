#include "common/sim/node_storage.h"

#include <cstdint>
#include <string>
#include <vector>

#include <boost/test/unit_test.hpp>

namespace kv::sim {
namespace {

/// A node's disk with the real journal and snapshot files on it.
struct Machine {
  explicit Machine(std::uint64_t seed = 1) : random(seed) {}

  Result<NodeStorage::Recovery> open() {
    records.clear();
    pieces.clear();
    return storage.open({
        .on_piece = [this](ByteView piece) { pieces.emplace_back(piece); },
        .on_record = [this](ByteView record) { records.emplace_back(record); },
        .on_damaged_snapshot = [this](const std::string& why) { damage = why; },
    });
  }
  /// Returns how many torn bytes it dropped.
  std::uint64_t start() {
    const auto recovery = open();
    BOOST_REQUIRE_MESSAGE(recovery.has_value(), (recovery ? "" : recovery.error().message));
    BOOST_TEST(storage.broken_promise() == "");
    return recovery->torn_bytes;
  }
  void crash() {
    storage.close();
    disk.crash(random);
  }

  /// False if the power failed.
  bool append_synced(std::uint64_t batches, std::size_t bytes = 700) {
    for (; batches > 0; --batches) {
      const std::vector<Bytes> batch{std::to_string(storage.written()), Bytes(bytes, 'x')};
      if (!storage.write(batch) || !storage.sync()) {
        return false;
      }
    }
    return true;
  }
  bool take_snapshot() {
    storage::SnapshotFiles& files = storage.snapshots();
    return !files.begin(storage.synced()) && !files.add(std::to_string(storage.synced())) &&
           !files.finish() && storage.truncate();
  }

  Random random;
  Disk disk;
  NodeStorage storage{disk, 5 * wire::journal_unit_bytes};
  std::vector<Bytes> records;
  std::vector<Bytes> pieces;
  std::string damage;
};

}  // namespace

BOOST_AUTO_TEST_SUITE(sim_node_storage)

BOOST_AUTO_TEST_CASE(what_was_synced_is_recovered_over_many_segments) {
  Machine machine;
  machine.start();
  BOOST_TEST(machine.append_synced(20));
  machine.crash();
  machine.start();
  BOOST_REQUIRE(machine.records.size() == 40);
  BOOST_TEST(machine.records[38] == "38");
  BOOST_TEST(machine.disk.names().size() > 3);
}

BOOST_AUTO_TEST_CASE(a_loss_of_power_at_any_change_of_the_disk_costs_no_synced_record) {
  std::size_t torn = 0;
  for (std::uint64_t seed = 0; seed < 300; ++seed) {
    Machine machine{seed};
    Random& random = machine.random;
    for (int boot = 0; boot < 4; ++boot) {
      machine.storage.lose_power_after(random.below(150));
      bool has_power = machine.open().has_value();
      while (has_power) {
        // Some batches are longer than a segment.
        has_power =
            machine.append_synced(random.below(6), random.below(20'000)) && machine.take_snapshot();
      }
      BOOST_REQUIRE(machine.storage.lost_power());
      machine.crash();
    }
    torn += machine.start() > 0 ? 1 : 0;
    BOOST_TEST(machine.damage == "");
    machine.crash();
    BOOST_TEST(machine.start() == 0U);
  }
  BOOST_TEST(torn > 5U);
}

BOOST_AUTO_TEST_CASE(a_flipped_bit_is_refused_wherever_it_is) {
  for (std::uint64_t seed = 0; seed < 500; ++seed) {
    Machine machine{seed};
    machine.start();
    BOOST_TEST(machine.append_synced(5));
    machine.crash();
    machine.disk.rot(machine.random);
    BOOST_TEST(!machine.open(), "seed " << seed);
    BOOST_TEST(machine.storage.broken_promise() == "");
  }
}

BOOST_AUTO_TEST_CASE(a_lost_record_is_noticed_whatever_the_journal_says) {
  Machine machine;
  machine.start();
  BOOST_TEST(machine.append_synced(1));
  machine.crash();
  machine.disk.write(machine.disk.names().front(), unit_bytes, Bytes(unit_bytes, '\0'));
  BOOST_TEST(machine.open().has_value());
  BOOST_TEST(machine.storage.broken_promise() != "");
}

BOOST_AUTO_TEST_CASE(a_damaged_newest_snapshot_falls_back_to_the_one_before) {
  Machine machine;
  machine.start();
  for (int snapshots = 0; snapshots < 3; ++snapshots) {
    BOOST_TEST((machine.append_synced(5) && machine.take_snapshot()));
  }
  machine.crash();
  machine.disk.write(machine.disk.names("data/snapshot-").back(), 3, "?");
  machine.start();
  BOOST_TEST((machine.pieces == std::vector<Bytes>{"20"}));
  BOOST_TEST(machine.records.size() == 10U);
  BOOST_TEST(machine.damage.find("has another head") != std::string::npos);
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::sim
