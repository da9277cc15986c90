// The real journal and snapshot files on a simulated disk.
#include "common/sim/machine/mounted_disk.h"

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include <boost/test/unit_test.hpp>

#include "common/os/disk/whole_file.h"
#include "common/sim/machine/record_ledger.h"
#include "common/sim/machine/spare_copy.h"
#include "common/storage/journal.h"
#include "common/storage/snapshot_files.h"
#include "common/wire/checksum.h"
#include "common/wire/fixed.h"
#include "tests/must.h"

namespace kv::sim {
namespace {

/// A journal and snapshot files on a simulated disk. Each step of the disk happens at once.
struct Machine final : storage::DiskDriver {
  static constexpr std::uint64_t segment_bytes = 5 * wire::journal_unit_bytes;

  explicit Machine(std::uint64_t seed = 1) : random(seed) {}

  void wake(storage::DiskJob /*job*/) override {}
  void report_progress(bool /*at_rest*/) override {}
  void fail(const std::string& why) override { BOOST_TEST(mounted.lost_power(), why); }

  /// Opens and recovers the files. Returns how many torn bytes the recovery dropped.
  Result<std::uint64_t> open() {
    records.clear();
    chunks.clear();
    auto files = storage::JournalFiles::open(
        {mounted, "data", storage::Sync::always},
        {.segment_bytes = grows_to, .first_segment_bytes = segment_bytes});
    if (!files) {
      return files.error();
    }
    journal = std::make_unique<storage::Journal>(
        std::move(*files), storage::Journal::Limits{grows_to, 1'000'000}, *this);
    snapshots = std::make_unique<storage::SnapshotFiles>(mounted, "data", journal->id());
    if (const auto found = snapshots->find(); !found) {
      return found.error();
    }
    const auto from = snapshots->restore([this](ByteView chunk) { chunks.emplace_back(chunk); },
                                         [this](const std::string& why) { damage = why; });
    return from ? recover(*from) : from.error();
  }
  Result<std::uint64_t> recover(std::uint64_t from) {
    ledger.begin_recovery();
    const auto recovery = journal->recover(from, [this](ByteView record) {
      records.emplace_back(record);
      ledger.on_recovered(record);
    });
    if (!recovery) {
      return recovery.error();
    }
    if (const Result<> ended = ledger.end_recovery(from); !ended) {
      ledger_error = ended.error().message;
    }
    return recovery->torn_bytes;
  }
  std::uint64_t start() {
    const auto torn_bytes = open();
    BOOST_REQUIRE_MESSAGE(torn_bytes.has_value(), (torn_bytes ? "" : torn_bytes.error().message));
    BOOST_TEST(ledger_error == "");
    return *torn_bytes;
  }
  void crash() {
    mounted.lose_power_after(0);
    snapshots.reset();
    journal.reset();
    mounted.restore_power();
    disk.crash(random);
  }

  /// Returns false if the power has failed, or the disk refuses a write.
  bool append_synced(std::uint64_t batches, std::size_t bytes = 700) {
    for (; batches > 0; --batches) {
      std::vector<Bytes> batch{std::to_string(journal->next_record()), Bytes(bytes, 'x')};
      for (const Bytes& record : batch) {
        ledger.on_appended(record);
      }
      journal->append(batch);
      if (!sync_all()) {
        return false;
      }
    }
    return true;
  }
  bool sync_all() {
    using storage::DiskStep;
    while (journal->durable_records() < journal->next_record()) {
      DiskStep step = journal->write();
      if (step == DiskStep::done) {
        step = journal->sync();
      } else if (step == DiskStep::idle) {
        step = journal->prepare_segments();
      }
      ledger.set_synced(journal->durable_records());
      if (step != DiskStep::done) {
        return false;
      }
    }
    return true;
  }
  bool take_snapshot() {
    const std::uint64_t record = journal->durable_records();
    if (snapshots->begin(record) || snapshots->add(std::to_string(record)) || snapshots->finish()) {
      return false;
    }
    journal->truncate_before(snapshots->needed_from());
    return true;
  }

  /// Installs the journal of release 0.1.0. It has one segment, which this function shortens.
  void install_old_journal() {
    const std::string name = "/segment-0000000000000001";
    Bytes segment = must(host::read_whole_file("tests/data/0.1.0/phase5" + name, SIZE_MAX));
    segment.resize(segment_bytes);
    wire::put_fixed(segment.data() + 32, segment_bytes);
    wire::put_fixed(segment.data(),
                    wire::checksum(ByteView{segment}.substr(8, wire::journal_block_bytes - 8)));
    disk.write("data" + name, 0, segment);
    disk.sync("data" + name);
    disk.sync_folder();
    ledger.forget();
    start();
    crash();
  }
  /// Runs one process with random writes and snapshots. It stops cleanly unless the power fails
  /// first.
  void live() {
    mounted.lose_power_after(random.below(60));
    bool has_power = open().has_value();
    for (std::uint64_t left = random.below(6); has_power && left > 0; --left) {
      has_power = random.chance(0.3) ? take_snapshot() : append_synced(1, random.below(6000));
    }
    if (has_power) {
      journal->close_files();
    }
    crash();
  }

  std::uint64_t grows_to = segment_bytes;
  Random random;
  Disk disk;
  MountedDisk mounted{disk};
  RecordLedger ledger;
  std::unique_ptr<storage::Journal> journal;
  std::unique_ptr<storage::SnapshotFiles> snapshots;
  std::vector<Bytes> records;
  std::vector<Bytes> chunks;
  std::string damage;
  std::string ledger_error;
};

/// Whether a power loss has destroyed the last records of a segment in journal format 1. In that
/// format, the segment's end marker shares a disk block with those records. So a power loss while
/// the marker is written can wipe them. The loss shows only as a gap before the next segment's
/// first record.
bool has_lost_batches_of_version_1(Disk& disk, const std::vector<std::string>& segments) {
  wire::SegmentReader first{disk.read(segments.at(0))};
  while (first.next()) {
  }
  const wire::SegmentReader second{disk.read(segments.at(1))};
  return first.header()->version == 1 &&
         first.end().position.record < second.header()->start.record;
}

}  // namespace

BOOST_AUTO_TEST_SUITE(sim_mounted_disk)

BOOST_AUTO_TEST_CASE(synced_records_are_recovered_across_many_segments) {
  Machine machine;
  machine.start();
  BOOST_TEST(machine.append_synced(20));
  machine.crash();
  machine.start();
  BOOST_REQUIRE(machine.records.size() == 40);
  BOOST_TEST(machine.records[38] == "38");
  BOOST_TEST(machine.disk.names().size() > 3);
}

BOOST_AUTO_TEST_CASE(a_power_loss_at_any_moment_loses_no_synced_record) {
  std::size_t torn = 0;
  for (std::uint64_t seed = 0; seed < 450; ++seed) {
    Machine machine{seed};
    machine.grows_to *= seed < 300 ? 1 : 10;
    Random& random = machine.random;
    for (int boot = 0; boot < 4; ++boot) {
      machine.mounted.lose_power_after(random.below(150));
      bool has_power = machine.open().has_value();
      while (has_power) {
        // Some batches are longer than a segment.
        has_power =
            machine.append_synced(random.below(6), random.below(20'000)) && machine.take_snapshot();
      }
      BOOST_REQUIRE(machine.mounted.lost_power());
      machine.crash();
    }
    torn += machine.start() > 0 ? 1 : 0;
    BOOST_TEST(machine.damage == "");
    machine.crash();
    BOOST_TEST(machine.start() == 0U);
  }
  BOOST_TEST(torn > 5U);
}

BOOST_AUTO_TEST_CASE(recovery_refuses_a_journal_with_a_flipped_bit_at_any_offset) {
  for (std::uint64_t seed = 0; seed < 500; ++seed) {
    Machine machine{seed};
    machine.start();
    BOOST_TEST(machine.append_synced(5));
    machine.crash();
    machine.disk.rot(machine.random);
    BOOST_TEST(!machine.open(), "seed " << seed);
    BOOST_TEST(machine.ledger_error == "");
  }
}

// The test deletes one segment file. Recovery must fail, unless that segment held no record that is
// still needed.
BOOST_AUTO_TEST_CASE(a_missing_segment_never_loses_records_silently) {
  std::size_t refused = 0;
  for (std::uint64_t seed = 0; seed < 1200; ++seed) {
    Machine machine{seed};
    Random& random = machine.random;
    if (random.chance(0.3)) {
      machine.install_old_journal();
    }
    for (std::uint64_t lives = random.between(1, 4); lives > 0; --lives) {
      machine.live();
    }
    const std::vector<std::string> segments = machine.disk.names("data/segment-");
    if (segments.size() < 2) {
      // Removing the only segment would make the disk look new. DiskIdentity detects that case.
      continue;
    }
    if (has_lost_batches_of_version_1(machine.disk, segments)) {
      BOOST_TEST(!machine.open().has_value());
      continue;
    }
    machine.disk.remove(random.chance(0.7) ? segments.back()
                                           : segments[random.below(segments.size())]);
    refused += machine.open() ? 0 : 1;
    BOOST_REQUIRE_MESSAGE(machine.ledger_error.empty(),
                          "seed " << seed << ": " << machine.ledger_error);
  }
  BOOST_TEST(refused > 300U);
}

BOOST_AUTO_TEST_CASE(the_simulator_notices_a_lost_record_that_recovery_does_not_report) {
  Machine machine;
  machine.start();
  BOOST_TEST(machine.append_synced(1));
  machine.crash();
  machine.disk.write(machine.disk.names().front(), unit_bytes, Bytes(unit_bytes, '\0'));
  BOOST_TEST(machine.open().has_value());
  BOOST_TEST(machine.ledger_error != "");
}

BOOST_AUTO_TEST_CASE(recovery_uses_the_previous_snapshot_if_the_newest_one_is_damaged) {
  Machine machine;
  machine.start();
  for (int snapshots = 0; snapshots < 3; ++snapshots) {
    BOOST_TEST((machine.append_synced(5) && machine.take_snapshot()));
  }
  machine.crash();
  machine.disk.write(machine.disk.names("data/snapshot-").back(), 3, "?");
  machine.start();
  BOOST_TEST((machine.chunks == std::vector<Bytes>{"20"}));
  BOOST_TEST(machine.records.size() == 10U);
  BOOST_TEST(machine.damage.contains("has a header that does not match"));
}

// The snapshots have made an old segment unnecessary, so the journal could expect free space soon.
// But it can't free that segment on a read-only disk.
BOOST_AUTO_TEST_CASE(the_journal_reports_a_read_only_disk_as_full) {
  Machine machine;
  machine.start();
  for (int snapshots = 0; snapshots < 2; ++snapshots) {
    BOOST_TEST((machine.append_synced(6) && machine.take_snapshot()));
  }
  machine.mounted.set_read_only(true);
  BOOST_TEST(!machine.append_synced(1));
  BOOST_TEST((machine.journal->space() == storage::Journal::Space::none));
  machine.mounted.set_read_only(false);
  BOOST_TEST(machine.sync_all());
  BOOST_TEST(storage::Journal::has_space(machine.journal->space()));
}

// The newest snapshot can be rebuilt from the older snapshot and the journal after it. If either of
// these is missing, is_only_copy() must say so.
BOOST_AUTO_TEST_CASE(the_newest_snapshot_is_the_only_copy_once_older_files_are_gone) {
  Machine machine;
  machine.start();
  const auto snapshots = [&machine] { return machine.disk.names("data/snapshot-"); };
  for (int taken = 0; taken < 2; ++taken) {
    BOOST_TEST((machine.append_synced(7) && machine.take_snapshot()));
    BOOST_TEST(!is_only_copy(machine.disk, "data", snapshots().back()));
  }
  while (machine.journal->prepare_segments() == storage::DiskStep::done) {
  }
  machine.crash();
  for (const std::string& gone : {snapshots().front(), machine.disk.names("data/segment-").at(0)}) {
    Disk disk = machine.disk.copy();
    disk.remove(gone);
    BOOST_TEST(is_only_copy(disk, "data", snapshots().back()), gone);
    BOOST_TEST(!is_only_copy(disk, "data", snapshots().front()), gone);
  }
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::sim
