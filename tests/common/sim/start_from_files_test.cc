// Tests how a start handles files that are damaged, misnamed, or cut off by a power loss.
#include "tests/common/sim/small_volume.h"

namespace kv::small_volume {

BOOST_AUTO_TEST_SUITE(sim_start_from_files)

BOOST_AUTO_TEST_CASE(acknowledged_writes_survive_any_power_loss_without_fallocate) {
  for (std::uint64_t changes = 0; changes < 250; ++changes) {
    Host host{2000};
    host.mounted.set_allocates(false);
    host.random = Random{changes};
    host.mounted.lose_power_after(changes);
    for (int key = 0; !host.mounted.lost_power(); ++key) {
      const Command put{
          .verb = Verb::put, .key = std::to_string(key), .value = Bytes(long_value, 'v')};
      const std::uint64_t id = host.submit(put);
      while (!host.replies.contains(id) && !host.mounted.lost_power()) {
        host.step();
      }
      if (host.replies.contains(id) && host.replies.at(id).status == Status::ok) {
        host.acknowledged[put.key] = put.value;
      }
    }
    host.restart();
    BOOST_TEST((host.has_all() && !has_short_segment(host)), changes);
  }
}

BOOST_AUTO_TEST_CASE(a_replica_starts_despite_a_damaged_header_in_an_old_journal_segment) {
  for (const std::size_t segment : {0U, 2U}) {
    Host host{2000};
    BOOST_REQUIRE(host.write(200, 40) == 200);
    const std::string damaged = host.disk.names("d/segment-").at(segment);
    host.damage(damaged, 0);
    host.restart();
    BOOST_TEST(host.logged(("event=spare_copy_damaged why=\"journal: " + damaged).c_str()),
               host.log);
    BOOST_TEST((host.has_all() && !host.disk.holds(damaged) && !host.logged("must not continue")));

    // Write enough for a new snapshot, so that the replica has older files to fall back on again.
    BOOST_REQUIRE(host.write(100, 40) == 100);
    host.damage(host.disk.names("d/snapshot-").back(), 50);
    host.restart();
    BOOST_TEST(host.has_all());
  }
}

// The damaged segment ends exactly where the newest snapshot was taken, so the start needs none of
// its records.
BOOST_AUTO_TEST_CASE(a_replica_starts_despite_damage_to_a_segment_that_its_snapshot_covers) {
  Host host{2000};
  while (host.snapshots < 2) {
    BOOST_REQUIRE(host.write(1, 1) == 1);
  }
  host.process->journal.end_segment();
  const std::string damaged = host.disk.names("d/segment-").back();
  host.process->writer.begin(host.process->journal.next_record());
  BOOST_REQUIRE(host.process->replica.begin_snapshot());
  for (Bytes chunk; !(chunk = host.process->replica.next_snapshot_piece()).empty();) {
    host.process->writer.add(chunk);
  }
  host.process->writer.finish();
  while (host.process->writer.write() == DiskStep::done) {
  }
  BOOST_REQUIRE(host.write(1, 1) == 1);
  BOOST_REQUIRE(host.disk.names("d/segment-").back() != damaged);
  host.damage(damaged, 5000);
  host.restart();
  BOOST_TEST((host.logged("event=spare_copy_damaged") && host.has_all()));
}

BOOST_AUTO_TEST_CASE(a_refused_start_leaves_the_damaged_files_unchanged) {
  for (const std::string lost : {"segment's name", "snapshot's name", "header and snapshot"}) {
    Host host{2000};
    run_short(host);
    const std::vector<std::string> segments = host.disk.names("d/segment-");
    const std::vector<std::string> snapshots = host.disk.names("d/snapshot-");
    if (lost == "segment's name") {
      host.disk.rename(segments.back(), "d/spare-99");
    } else if (lost == "snapshot's name") {
      // A replica deletes its older snapshot when space runs short.
      host.disk.remove(snapshots.front());
      host.disk.rename(snapshots.back(), "d/unfinished-snapshot");
    } else {
      host.damage(segments.at(2), 0);
      host.damage(snapshots.back(), 50);
    }
    host.disk.sync_folder();
    const std::uint64_t changes = host.mounted.changes();
    BOOST_TEST(!host.try_restart().has_value(), lost);
    BOOST_TEST(host.mounted.changes() == changes, lost);
  }
}

BOOST_AUTO_TEST_CASE(a_starting_replica_deletes_an_unfinished_snapshot_file) {
  Host host{2000};
  host.disk.write("d/unfinished-snapshot", 0, "its beginning");
  host.disk.sync_folder();
  host.restart();
  BOOST_TEST(!host.disk.holds("d/unfinished-snapshot"));
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::small_volume
