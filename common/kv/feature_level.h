// The feature level of a cluster: which commands and stored formats its replicas may use.
//
// The level is part of the member list, so it is replicated. An operator raises it when all members
// support the next one, and it never falls. Until then, a new program writes nothing that the old
// one can't read. Ask Members::feature_level() or ReplicaHost::feature_level() before you propose
// something new. The raise is then before it in every replica's history.
//
// A new cluster starts at the highest level that all its founders support (disk_identity.h).
// docs/operations/upgrade.md says what each level brings.
#pragma once

#include <cstdint>
#include <string>

namespace kv {

using FeatureLevel = std::uint32_t;

/// The level of data that names none.
inline constexpr FeatureLevel first_feature_level = 1;
/// From this level on, Paxos and Raft keep the order of each replica's writes, a request has a
/// larger budget, and a script's commit can hold commands.
inline constexpr FeatureLevel third_feature_level = 3;
/// From this level on, a program executes more requests before it stops, scripts commit their
/// commands if those are shorter than their writes, SCAN has longer pages, and the digest of an
/// edit covers only the changed bytes.
inline constexpr FeatureLevel fourth_feature_level = 4;
/// From this level on, the store's time goes on while it is ahead of the clocks, a replica's
/// default memory limit binds the cluster, scripts have their own space, and SCAN ends a page of
/// long values early.
inline constexpr FeatureLevel fifth_feature_level = 5;
/// The highest level that this program supports.
inline constexpr FeatureLevel newest_feature_level = fifth_feature_level;

/// Why a replica whose program supports only `supported` does not work at `needed`.
inline std::string why_too_old(FeatureLevel needed, FeatureLevel supported) {
  return "the cluster is at feature level " + std::to_string(needed) +
         ", and this program supports only " + std::to_string(supported) +
         ": start this replica with a newer version of Quintet";
}

}  // namespace kv
