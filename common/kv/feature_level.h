// The feature level of a cluster: which commands and stored formats its replicas may use.
//
// The level is part of the member list, so it is replicated. An operator raises it when all members
// support the next one, and it never falls. Until then, a new program writes nothing that the old
// one can't read. Before you propose something new, ask has() with the level from
// Members::feature_level() or ReplicaHost::feature_level(). If it is true, every replica applies
// the raise before your proposal. A new feature needs a new level, unless the newest is unreleased.
//
// A new cluster starts at the highest level that all its founders support (disk_identity.h).
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

namespace kv {

using FeatureLevel = std::uint32_t;

/// The level of data that names none.
inline constexpr FeatureLevel first_feature_level = 1;
/// The highest level that this program supports.
inline constexpr FeatureLevel newest_feature_level = 5;

/// What a level after the first has brought. `feature_table` says what each name means.
enum class Feature : std::uint8_t {
  groups,
  reads_beside_syncs,
  shared_rounds,
  checksum_of_changes,
  revision_epochs,
  all_work_counted,
  longer_read_programs,
  wide_reservations,
  revision_per_script,
  commit_at_run_time,
  subscriber_counts,
  lists_by_database,
  long_append_not_stored,
  data_audit,
  slow_disk_reports,
  ordered_writes,
  larger_budget,
  commits_with_commands,
  longer_write_programs,
  shortest_commits,
  longer_scan_pages,
  digest_of_edits,
  kept_time,
  default_memory_limit,
  script_space,
  silent_refusal_erases,
  scan_limits_values,
};

struct FeatureRow {
  Feature feature;
  FeatureLevel level;         // the first that has it; it never changes after a release
  std::string_view sentence;  // as in docs/operations/upgrade.md
};

/// In the order of the enum.
inline constexpr auto feature_table = std::to_array<FeatureRow>({
    {Feature::groups, 2, "Paxos and Raft put many commands into one log entry."},
    {Feature::reads_beside_syncs, 2,
     "Raft's reads don't wait for the syncs of other clients' writes."},
    {Feature::shared_rounds, 2, "The coordinators of phase 3 share their rounds."},
    {Feature::checksum_of_changes, 2,
     "In phases 4 and 5, the replicas' checksum covers what each write has changed."},
    {Feature::revision_epochs, 2,
     "Revisions jump to 16 digits with the first write. Earlier positions of watches stay valid."},
    {Feature::all_work_counted, 2, "The limit on a command's work counts all of that work."},
    {Feature::longer_read_programs, 2, "Pipelined reads share more round trips."},
    {Feature::wide_reservations, 2,
     "A script can reserve the whole store, and can renew its reservation."},
    {Feature::revision_per_script, 2, "Each script gets its own revision."},
    {Feature::commit_at_run_time, 2,
     "An item that expires while a script runs does not fail the script's commit."},
    {Feature::subscriber_counts, 2, "PUBLISH and PUBSUB count the subscribers of all replicas."},
    {Feature::lists_by_database, 2,
     "KEYS, SCAN, DBSIZE and RANDOMKEY look only at their own database, and don't erase all "
     "expired keys at once."},
    {Feature::long_append_not_stored, 2,
     "memcached's append answers NOT_STORED if the value would become too long."},
    {Feature::data_audit, 3, "Replicas compare their data, and the majority decides."},
    {Feature::slow_disk_reports, 3, "Replicas tell each other of slow disks."},
    {Feature::ordered_writes, 3,
     "In phases 4 and 5, the writes of a line connection keep their order across keys. Pipelined "
     "writes of one key share their round trips."},
    {Feature::larger_budget, 3, "A command may do about 5 s of work instead of 0.2 s."},
    {Feature::commits_with_commands, 3,
     "In phases 4 and 5, a script can change more than 4 MiB of values and collections, if its "
     "writing commands fit into 4 MiB."},
    {Feature::longer_write_programs, 4,
     "Pipelined writes to collections and long strings share more round trips and syncs."},
    {Feature::shortest_commits, 4,
     "A script's commit holds its commands if those are shorter than the values and pages that it "
     "has changed."},
    {Feature::longer_scan_pages, 4, "SCAN without COUNT returns up to 256 keys instead of 10."},
    {Feature::digest_of_edits, 4,
     "In phases 4 and 5, a command that edits a long string, such as EXPIRE or APPEND, hashes only "
     "the bytes that it changes."},
    {Feature::kept_time, 5,
     "After a clock was far ahead and is corrected, lifetimes and absolute times are right again."},
    {Feature::default_memory_limit, 5,
     "The whole cluster refuses growth beyond a replica's default --memory-max, and while a "
     "replica is short of memory."},
    {Feature::script_space, 5,
     "Scripts have their own limit, and don't count toward --memory-max."},
    {Feature::silent_refusal_erases, 5,
     "A refused memcached set with noreply erases the key's old value."},
    {Feature::scan_limits_values, 5,
     "SCAN without COUNT ends a page early if its values are long. So one MGET can read the page."},
});

constexpr FeatureLevel level_of(Feature feature) {
  return feature_table[std::to_underlying(feature)].level;
}

constexpr bool has(FeatureLevel level, Feature feature) {
  return level >= level_of(feature);
}

/// Why a replica whose program supports only `supported` does not work at `needed`.
inline std::string why_too_old(FeatureLevel needed, FeatureLevel supported) {
  return "the cluster is at feature level " + std::to_string(needed) +
         ", and this program supports only " + std::to_string(supported) +
         ": start this replica with a newer version of Quintet";
}

}  // namespace kv
