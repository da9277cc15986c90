#include "common/replica/loop/ailments/data_audit.h"

#include <boost/test/unit_test.hpp>

#include "common/replica/members/digest_ladder.h"
#include "common/sim/machine/mounted_disk.h"

namespace kv::host {
BOOST_AUTO_TEST_SUITE(host_data_audit)

namespace {

constexpr std::uint64_t audited_cluster = 77;
constexpr DataDigest ours{.index = 9, .checksum = 1};
constexpr DataDigest theirs{.index = 9, .checksum = 2};

/// Node 1 in a cluster of five voters. Each disk's ID is the number of its node.
struct AuditedNode {
  AuditedNode() {
    members.feature_level = members.handshake.feature_level_max = level_of(Feature::data_audit);
    members.handshake.state = DiskMemberState::member;
    members.handshake.list.cluster = audited_cluster;
    for (std::uint32_t node = 1; node <= 5; ++node) {
      members.members.push_back({.node = {node}});
      members.handshake.list.members.push_back({.node = {node}, .disk = node});
    }
    audit.meet(members);
  }
  void hear(std::uint32_t node, const DataDigest& digest) {
    audit.on_report(now, {node}, {.cluster = audited_cluster, .disk = node, .digests = {digest}});
  }
  bool is(DataVerdict verdict) {
    audit.compare(now, {ours, {.index = 8, .checksum = 1}}, out);
    return audit.verdict() == verdict;
  }

  Instant now{std::chrono::minutes{1}};
  MemberList members;
  DataAudit audit{{1}, audit_interval, {}};
  Effects out;
};

}  // namespace

// At first all four peers differ from node 1, but only two have the same checksum at the same
// index. Then a third peer reports that checksum.
BOOST_FIXTURE_TEST_CASE(a_replica_is_damaged_only_if_a_majority_agrees_on_other_data, AuditedNode) {
  hear(2, theirs);
  hear(3, theirs);
  hear(4, {.index = 8, .checksum = 2});
  hear(5, {.index = 9, .checksum = 3});
  BOOST_TEST(is(DataVerdict::disputed));
  hear(4, theirs);
  BOOST_TEST(is(DataVerdict::damaged));
  BOOST_TEST(audit.marks().is_damaged);
}

// Node 2 is a learner, node 3 reports with a wrong disk ID, and node 4 with a wrong cluster ID.
BOOST_FIXTURE_TEST_CASE(only_checksums_from_the_known_voters_of_this_cluster_count, AuditedNode) {
  members.members[1].state = MemberState::learner;
  audit.meet(members);
  hear(2, theirs);
  audit.on_report(now, {3}, {.cluster = audited_cluster, .disk = 33, .digests = {theirs}});
  audit.on_report(now, {4}, {.cluster = 1, .disk = 4, .digests = {theirs}});
  BOOST_TEST(is(DataVerdict::unconfirmed));
  hear(3, ours);
  hear(4, ours);
  BOOST_TEST(is(DataVerdict::sound));
}

// The replica's data differs from node 2's at index 9. Agreement at the earlier index 8 proves
// nothing. The dispute ends when a majority agrees with the replica at index 9.
BOOST_FIXTURE_TEST_CASE(a_disputed_replica_serves_again_only_after_a_majority_confirms_its_data,
                        AuditedNode) {
  hear(2, theirs);
  BOOST_TEST((is(DataVerdict::disputed) && audit.holds_requests()));
  now += DataAudit::report_valid_for;
  for (const std::uint32_t node : {2U, 3U, 4U}) {
    hear(node, {.index = 8, .checksum = 1});
  }
  BOOST_TEST((is(DataVerdict::disputed) && !audit.holds_requests()));
  BOOST_TEST((DataAudit({1}, audit_interval, audit.marks()).refusal() == audit.refusal()));
  hear(3, ours);
  hear(4, ours);
  BOOST_TEST((is(DataVerdict::questioned) && audit.marks() == AuditMarks{}));
}

BOOST_FIXTURE_TEST_CASE(a_dispute_over_data_ends_when_the_disagreeing_peer_gets_a_new_disk_id,
                        AuditedNode) {
  hear(2, theirs);
  BOOST_TEST(is(DataVerdict::disputed));
  members.handshake.list.members[1].disk = 22;
  audit.meet(members);
  now += DataAudit::unconfirmed_max;
  BOOST_TEST(is(DataVerdict::sound));
}

BOOST_FIXTURE_TEST_CASE(a_replica_believes_a_voter_who_reports_that_the_majority_has_other_data,
                        AuditedNode) {
  audit.on_report(now, {2}, {.cluster = audited_cluster, .disk = 2, .majority = theirs});
  BOOST_TEST(is(DataVerdict::damaged));
}

BOOST_FIXTURE_TEST_CASE(replicas_do_not_compare_their_data_below_feature_level_3, AuditedNode) {
  members.feature_level = 2;
  audit.meet(members);
  BOOST_TEST((!audit.is_active() && audit.due() == never));
}

// A mark is an empty file whose name records that the replica's data is damaged or disputed.
BOOST_AUTO_TEST_CASE(read_marks_returns_the_stored_marks_and_ignores_similar_file_names) {
  sim::Disk files;
  sim::MountedDisk disk{files};
  BOOST_TEST(!disk.make_directory("d"));
  for (const char* const name : {"d/disputed", "d/disputed-1-2", "d/disputed-1-2-3.old", "d/x"}) {
    std::unique_ptr<storage::File> file;
    BOOST_TEST(!disk.open(name, storage::Disk::Open::create, file));
  }
  for (const AuditMarks& marks : {AuditMarks{.disputes = {{{2}, UINT64_MAX, 0}, {{3}, 5, 9}}},
                                  AuditMarks{}, AuditMarks{.is_damaged = true}}) {
    BOOST_TEST(store_marks(disk, "d", marks).has_value());
    BOOST_TEST((*read_marks(disk, "d") == marks));
  }
}

// Replicas keep the checksums of only some log indexes, and can compare their data only at an index
// that both have kept. If one replica is N entries behind, there must be such an index among its
// last 4 * N entries.
BOOST_AUTO_TEST_CASE(a_lagging_replica_shares_a_recent_checksum_with_its_peer) {
  for (const std::uint64_t distance : {1U, 15U, 17U, 100U, 5000U}) {
    DigestLadder behind;
    DigestLadder ahead;
    constexpr std::uint64_t last = 54'321;
    for (std::uint64_t index = 1; index <= last + distance; ++index) {
      ahead.add({index, index});
      if (index == last) {
        behind = ahead;
      }
    }
    const std::vector<DataDigest> older = behind.all();
    const auto shared = std::ranges::find_first_of(older, ahead.all());
    BOOST_REQUIRE(shared != older.end());
    BOOST_TEST(last - shared->index < 4 * distance);
  }
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::host
