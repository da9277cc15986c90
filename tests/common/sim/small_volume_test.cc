// Tests host::SnapshotRule, which decides when a replica takes snapshots. The volumes and quotas
// here are smaller than those of the simulator's random runs. Some volumes start full, as an older
// release with a fixed snapshot interval would leave them.
#include "tests/common/sim/small_volume.h"

#include <set>

#include "common/sim/journaling_protocol.h"
#include "common/sim/simulator.h"

namespace kv::small_volume {
namespace {

/// Fills the volume as release 0.4 could: the store has one key, and even its snapshot no longer
/// fits into the free space. Then restarts the replica with the current SnapshotRule.
void fill_as_release_0_4(Host& host) {
  BOOST_REQUIRE(host.write(100, 1) < 100);
  host.leave_free(3 * wire::journal_unit_bytes);
  host.rule = scaled_rule;
  host.restart();
}

}  // namespace

BOOST_AUTO_TEST_SUITE(sim_small_volume)

// The first run takes snapshots at a fixed interval, fills its volume, and fails. The second run
// adapts the interval to the free space.
BOOST_AUTO_TEST_CASE(adaptive_snapshots_keep_a_small_volume_from_filling_up) {
  sim::Scenario scenario{.load = {.operations = 900, .keys = 1, .value_bytes = long_value},
                         .disk = {.segment_bytes = 32 * scaled_mib,
                                  .snapshot_after = 256 * scaled_mib,
                                  .first_segment_bytes = scaled_mib,
                                  .volume_bytes = 200 * scaled_mib}};
  const auto broken = [&scenario] {
    sim::JournalingProtocol protocol;
    return sim::Simulator{protocol, scenario, 1}
        .run()
        .violation.value_or(sim::Violation{})
        .invariant;
  };
  BOOST_TEST(broken() == "every_client_is_answered_after_the_last_fault");
  scenario.disk.snapshot_min = scaled_rule.journal_bytes_min;
  BOOST_TEST(broken() == "");
}

BOOST_AUTO_TEST_CASE(no_write_is_refused_on_the_smallest_volume_that_the_manual_allows) {
  for (const int keys : {1, 10, 100}) {
    Host host{0};
    host.limit(static_cast<std::uint64_t>(keys) * long_value * 5 / 2 + 32 * scaled_mib, false);
    for (int starts = 0; starts < 2; ++starts) {
      BOOST_TEST(host.write(300, keys) == 300, keys << " keys: " << host.refusal);
      host.restart();
    }
    BOOST_TEST(host.has_all());
  }
}

BOOST_AUTO_TEST_CASE(a_declared_quota_of_the_planned_size_accepts_all_writes_across_restarts) {
  for (const bool allocates : {true, false}) {
    for (const int keys : {1, 20, 80, 400}) {
      Host host{0};
      host.mounted.set_allocates(allocates);
      host.declare_quota(planned_bytes(keys));
      for (int starts = 0; starts < 8; ++starts) {
        const int count = keys + 40 + keys * starts / 4;
        BOOST_REQUIRE_MESSAGE(host.write(count, keys) == count, keys << " keys: " << host.refusal);
        host.restart();
      }
      BOOST_TEST((host.has_all() && !host.logged("event=disk_too_small")));
    }
  }
}

BOOST_AUTO_TEST_CASE(a_replica_never_runs_into_a_declared_quota) {
  Host host{0};
  host.declare_quota(planned_bytes(100));
  BOOST_REQUIRE(host.write(1000, 100) == 1000);
  BOOST_TEST(host.mounted.take_peak_bytes() <= planned_bytes(100));
  host.restart();
  host.rest();
  host.mounted.take_peak_bytes();
  host.rest();
  BOOST_TEST(host.mounted.take_peak_bytes() == 0U);
}

BOOST_AUTO_TEST_CASE(a_declared_quota_that_is_too_small_behaves_like_a_volume_of_that_size) {
  for (const std::uint64_t mib : {20U, 50U, 110U, 220U}) {
    Host on_volume{mib};
    Host declared{0};
    declared.declare_quota(mib * scaled_mib);
    BOOST_TEST(declared.write(300, 300) == on_volume.write(300, 300));
    BOOST_TEST(declared.refusal == on_volume.refusal);
    BOOST_TEST(declared.log == on_volume.log);
  }
}

// The quota is hidden, so the replica deletes its older snapshot only when the disk refuses space
// (`spare_copy_dropped`).
BOOST_AUTO_TEST_CASE(a_replica_drops_its_spare_copy_only_while_a_hidden_quota_refuses_space) {
  Host host{0};
  host.limit(planned_bytes(60), true);
  BOOST_REQUIRE(host.write(400, 60) == 400);
  BOOST_REQUIRE(host.logged("event=spare_copy_dropped"));
  host.limit(10 * planned_bytes(60), true);
  host.log.clear();
  BOOST_REQUIRE(host.write(400, 60) == 400);
  BOOST_TEST(!host.logged("event=spare_copy_dropped"));
}

BOOST_AUTO_TEST_CASE(a_new_replica_takes_disk_space_only_for_its_first_two_segments) {
  Host host{2000};
  host.rest();
  BOOST_TEST(host.mounted.take_peak_bytes() == host.disk.used_bytes());
  BOOST_TEST(host.disk.names().size() == 2U);
}

BOOST_AUTO_TEST_CASE(a_large_store_with_ample_disk_space_takes_few_snapshots) {
  constexpr int keys = 600;
  Host host{20'000};
  BOOST_REQUIRE(host.write(16 * keys, keys) == 16 * keys);
  // With the normal snapshot interval, these writes cause 7 snapshots. If the replica kept the
  // short interval that is meant for the smallest allowed volume, they would cause 20.
  BOOST_TEST(host.snapshots <= 9);
}

BOOST_AUTO_TEST_CASE(writes_succeed_again_once_a_volume_or_declared_quota_has_the_planned_size) {
  for (const bool by_quota : {false, true}) {
    Host host{0};
    const auto enlarge = [&](std::uint64_t bytes) {
      by_quota ? host.declare_quota(bytes) : host.limit(bytes, false);
      host.rest();
    };
    for (std::uint64_t mib = 80; mib * scaled_mib < planned_bytes(60); mib += 20) {
      enlarge(mib * scaled_mib);
      host.write(100, 60);
    }
    BOOST_TEST(host.refusal.starts_with("the disk is full: this replica needs 5 MiB"),
               host.refusal);
    enlarge(planned_bytes(60));
    BOOST_TEST(host.write(300, 60) == 300);
    BOOST_TEST(host.process->core.ailments().volume.missing_bytes == 0U);
  }
}

BOOST_AUTO_TEST_CASE(the_log_reports_a_volume_as_too_small_long_before_it_is_full) {
  Host host{0};
  host.limit(planned_bytes(30), false);
  BOOST_REQUIRE(host.write(200, 30) == 200);
  BOOST_TEST(!host.logged("event=disk_too_small"));
  BOOST_REQUIRE(host.write(40, 40) == 40);
  BOOST_TEST((host.logged("event=disk_too_small") && !host.logged("event=disk_full")));
}

BOOST_AUTO_TEST_CASE(a_full_hidden_quota_names_the_flag_and_the_size_that_ends_the_refusals) {
  for (const bool allocates : {true, false}) {
    for (const std::uint64_t mib : {10U, 30U, 70U, 120U, 210U, 400U}) {
      BOOST_TEST_INFO_SCOPE(mib << " MiB, allocates: " << allocates);
      Host host{0};
      host.mounted.set_allocates(allocates);
      host.limit(mib * scaled_mib, true);
      const int keys = static_cast<int>(mib) * 2 / 3 + 5;
      BOOST_REQUIRE(host.write(10 * keys, keys) < 10 * keys);
      host.rest();
      BOOST_REQUIRE(host.write(10 * keys, keys) < 10 * keys);
      BOOST_TEST(host.logged("event=disk_too_small"));
      BOOST_TEST(host.refusal.starts_with("the disk is full: this replica needs"), host.refusal);
      BOOST_TEST(host.refusal.ends_with("--disk-max"), host.refusal);

      host.limit(host.process->core.ailments().volume.bytes, true);
      host.rest();
      BOOST_TEST(host.write(keys, keys) == keys, host.refusal);
      host.restart();
      BOOST_TEST(host.has_all());
    }
  }
}

// Clients' writes wait, and peers' writes are dropped, while the unapplied entries are too large.
BOOST_AUTO_TEST_CASE(the_limit_of_unapplied_entries_grows_with_the_volume) {
  constexpr std::uint64_t mib = 1 << 20;
  const auto limit_on = [](std::uint64_t volume) {
    return host::decide({}, {.journal = {.capacity_bytes = volume}}).unapplied_bytes_max / mib;
  };
  BOOST_TEST(limit_on(88 * mib) == 10U);
  BOOST_TEST(limit_on(176 * mib) == 10U);
  BOOST_TEST(limit_on(100'000 * mib) > 6000U);
}

// The volume has the planned size, and the journal has half of what two snapshots leave of it.
BOOST_AUTO_TEST_CASE(an_overfull_journal_takes_no_writes_from_peers_until_its_snapshot_begins) {
  using Step = host::DiskDecision::Step;
  constexpr std::uint64_t mib = std::uint64_t{1024} * 1024;
  const auto decide = [](std::uint64_t spare_copy_mib, std::uint64_t pending_mib) {
    return host::decide({}, {.state_bytes = 2 * mib,
                             .unapplied_bytes = 12 * mib,
                             .snapshot_bytes = 14 * mib,
                             .newest_snapshot_bytes = 14 * mib,
                             .journal = {.capacity_bytes = 82 * mib,
                                         .segment_bytes = (32 + spare_copy_mib) * mib,
                                         .bytes_before = spare_copy_mib * mib,
                                         .pending_bytes = pending_mib * mib},
                             .can_drop = true});
  };
  BOOST_TEST((decide(16, 0).step == Step::drop_snapshot && !decide(16, 0).drops_peer_writes));
  BOOST_TEST((decide(16, 12).step == Step::drop_snapshot && decide(16, 12).drops_peer_writes));
  BOOST_TEST((decide(0, 12).step == Step::snapshot && !decide(0, 12).drops_peer_writes));
  BOOST_TEST((decide(0, 40).step == Step::await_space && decide(0, 40).drops_peer_writes));
}

BOOST_AUTO_TEST_CASE(no_write_is_refused_during_a_slow_snapshot) {
  Host host{0};
  host.limit(planned_bytes(200), false);
  host.snapshot_step = std::chrono::seconds{1};  // so a snapshot takes about 15 s
  BOOST_TEST(host.write(900, 200) == 900, host.refusal);
  BOOST_TEST(host.snapshots >= 2);
}

BOOST_AUTO_TEST_CASE(the_disk_counts_as_full_after_writes_wait_5_seconds_for_space) {
  Host host{100};
  host.snapshot_step = std::chrono::hours{1};
  BOOST_REQUIRE(host.write(100, 1) < 100);
  host.rest();
  BOOST_TEST(!storage::Journal::has_space(host.process->journal.space()));
  host.snapshot_step = {};
  host.snapshot_steps_at = {};
  host.rest();
  BOOST_TEST(host.write(100, 1) == 100);
}

BOOST_AUTO_TEST_CASE(snapshots_do_not_reduce_how_many_new_keys_fit_on_a_volume) {
  for (const std::uint64_t volume_mib : {40U, 50U, 80U, 110U, 174U, 220U, 300U}) {
    const int without = Host{volume_mib, std::nullopt}.write(300, 300);
    BOOST_TEST(Host{volume_mib}.write(300, 300) >= without, volume_mib << " MiB");
  }
}

BOOST_AUTO_TEST_CASE(freeing_a_full_volume_survives_a_power_loss_at_any_point) {
  bool was_cut = true;
  for (std::uint64_t changes = 0; was_cut; ++changes) {
    Host host{90, std::nullopt};
    fill_as_release_0_4(host);
    host.random = Random{changes};
    host.mounted.lose_power_after(changes);
    host.rest();
    was_cut = host.mounted.lost_power();
    host.restart();
    host.rest();
    BOOST_TEST(host.has_all(), changes);
    BOOST_TEST(host.write(20, 1) == 20, changes);
    BOOST_TEST(!has_short_segment(host));
  }
}

// On a full volume, the replica shortens segment files to make space for a snapshot.
BOOST_AUTO_TEST_CASE(a_replica_starts_from_shortened_segment_files_after_a_clean_stop) {
  Host host{90, std::nullopt};
  fill_as_release_0_4(host);
  for (int steps = 0; !has_short_segment(host); ++steps) {
    BOOST_REQUIRE(steps < 100);
    host.step();
  }
  host.process->journal.close_files();
  BOOST_TEST(has_short_segment(host));
  host.restart();
  host.rest();
  BOOST_TEST(host.has_all());
}

// The replica must still keep enough older files to survive damage to its newest snapshot.
BOOST_AUTO_TEST_CASE(a_replica_frees_disk_space_when_its_data_shrinks) {
  Host host{2000};
  BOOST_REQUIRE(host.write(150, 150) == 150);
  BOOST_TEST(host.snapshots == 0);
  BOOST_REQUIRE(host.write(150, 150, 1) == 150);
  host.rest();
  BOOST_TEST(host.disk.used_bytes() <= scaled_rule.idle_bytes_max(0));
  BOOST_TEST(host.disk.names("d/spare-").size() == 1U);

  const int snapshots = host.snapshots;
  host.rest();
  BOOST_TEST(host.snapshots == snapshots);
  host.damage(host.disk.names("d/snapshot-").back(), 50);
  host.restart();
  BOOST_TEST((host.logged("event=snapshot_damaged") && host.has_all()));
}

BOOST_AUTO_TEST_CASE(a_power_loss_while_the_older_snapshot_is_being_deleted_loses_no_write) {
  bool was_cut = true;
  for (std::uint64_t changes = 0; was_cut; changes += 1 + changes / 8) {
    Host host{2000};
    run_short(host);
    const std::string older = host.disk.names("d/snapshot-").front();
    host.random = Random{changes};
    host.mounted.lose_power_after(changes);
    for (int steps = 0; steps < 50 && !host.mounted.lost_power(); ++steps) {
      host.step();
    }
    was_cut = host.mounted.lost_power();
    BOOST_TEST((was_cut || (host.logged("spare_copy_dropped") && !host.disk.holds(older))));
    host.restart();
    BOOST_TEST((host.has_all() && !has_short_segment(host)), changes);
  }
}

BOOST_AUTO_TEST_CASE(a_damaged_snapshot_is_deleted_only_if_intact_files_can_replace_it) {
  for (const std::string also : {"", "snapshot", "segment"}) {
    Host host{2000};
    run_short(host);
    const std::vector<std::string> snapshots = host.disk.names("d/snapshot-");
    host.damage(snapshots.back(), 5000);
    if (!also.empty()) {
      host.damage(host.disk.names("d/" + also).at(also == "segment" ? 2 : 0), 5000);
    }
    host.rest();
    BOOST_TEST(host.logged(also.empty() ? "event=snapshot_dropped" : "event=snapshot_kept"), also);
    if (!also.empty()) {
      BOOST_TEST(host.disk.names("d/snapshot-") == snapshots);
      host.leave_free(60 * scaled_mib);  // enough space for a new snapshot
      host.rest();
    }
    BOOST_TEST(!host.disk.holds(snapshots.back()));
    host.restart();
    BOOST_TEST(host.has_all());
  }
}

// The replica is short of space, but has enough for a new snapshot. It must keep its old snapshots
// and segments even so.
BOOST_AUTO_TEST_CASE(a_replica_deletes_no_file_while_its_disk_is_unreadable) {
  Host host{2000};
  run_short(host);
  host.leave_free(60 * scaled_mib);
  const std::vector<std::string> snapshots = host.disk.names("d/snapshot-");
  const std::string oldest = host.disk.names("d/segment-").front();
  host.mounted.set_unreadable(true);
  host.rest();
  BOOST_TEST((host.logged("event=snapshot_kept") && host.logged("event=no_snapshot")));
  BOOST_TEST((host.disk.names("d/snapshot-") == snapshots && host.disk.holds(oldest)));
  host.mounted.set_unreadable(false);
  host.rest();
  BOOST_TEST(host.write(200, 40) == 200);
}

BOOST_AUTO_TEST_CASE(with_ample_space_a_replica_keeps_two_snapshots_in_bounded_disk_space) {
  Host host{2000};
  for (int round = 0; round < 10; ++round) {
    BOOST_REQUIRE(host.write(60, 60) == 60);
    BOOST_TEST(host.disk.used_bytes() <= (8 * 60 + 100) * scaled_mib);
  }
  BOOST_TEST((host.disk.names("d/snapshot-").size() == 2 && !host.logged("dropped")));
}

BOOST_AUTO_TEST_CASE(a_short_journal_that_is_slow_to_replay_triggers_a_snapshot) {
  Host host{2000, host::SnapshotRule{.work_min = 5000}};
  BOOST_REQUIRE(host.write(300, 1, 1) == 300);
  host.restart();
  BOOST_TEST(host.replayed < 50U);
  BOOST_TEST(host.snapshots < 15);
}

BOOST_AUTO_TEST_CASE(overwriting_a_store_reuses_the_files_of_old_journal_segments) {
  Host host{2000};
  BOOST_REQUIRE(host.write(600, 40) == 600);
  std::set<sim::Disk::FileRef> files;
  for (int round = 0; round < 15; ++round) {
    BOOST_REQUIRE(host.write(40, 40) == 40);
    for (const std::string& name : host.disk.names("d/segment-")) {
      files.insert(host.disk.open(name));
    }
  }
  BOOST_TEST(files.size() < 35U);  // the writes have filled 85 segments
}

BOOST_AUTO_TEST_CASE(reads_are_answered_while_writes_wait_for_a_new_journal_segment) {
  Host host{2000};
  host.rest();
  host.makes_segments = false;
  while (host.process->journal.space() == storage::Journal::Space::free) {
    BOOST_REQUIRE(host.write(1, 1, 1) == 1);
  }
  host.submit({.verb = Verb::put, .key = "0", .value = "first"});
  host.submit({.verb = Verb::put, .key = "0", .value = "second"});
  BOOST_TEST((host.has_all() && host.replies.empty()));
  host.makes_segments = true;
  host.rest();
  BOOST_TEST(host.ask({.verb = Verb::get, .key = "0"}).value == "second");
}

BOOST_AUTO_TEST_CASE(a_journal_read_ignores_damage_before_its_first_record) {
  for (const bool restarts : {false, true}) {
    Host host{2000, std::nullopt};
    BOOST_REQUIRE(host.write(35, 1) == 35);
    if (restarts) {
      host.restart();
    }
    host.damage(host.disk.names("d/segment-").back(), 5000);
    int records = 0;
    const auto count = [&records](ByteView) { ++records; };
    BOOST_TEST(host.process->journal.read(32, count).has_value());
    BOOST_TEST(records == 3);
    BOOST_TEST(!host.process->journal.read(0, count).has_value());
  }
}

// The intervals differ so that the replicas of a cluster rarely take their snapshots at the same
// time.
BOOST_AUTO_TEST_CASE(five_replicas_have_different_snapshot_intervals) {
  constexpr std::uint64_t state = 100 << 20;
  std::set<std::uint64_t> intervals;
  for (std::uint32_t node = 1; node <= 5; ++node) {
    host::DiskFacts facts{.node = {node},
                          .state_bytes = state,
                          .journal = {.capacity_bytes = storage::unlimited_bytes}};
    while (host::decide({}, facts).step != host::DiskDecision::Step::snapshot) {
      facts.replay_bytes += state / 20;
    }
    intervals.insert(facts.replay_bytes);
  }
  BOOST_TEST(intervals.size() == 5U);
  BOOST_TEST((*intervals.begin() >= 2 * state && *intervals.rbegin() <= 5 * state / 2));
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::small_volume
