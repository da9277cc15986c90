// The gauges that show a replica's progress, with the same names in all protocols.
#pragma once

#include <cstdint>
#include <vector>

#include "common/kv/replica.h"
#include "common/replica/threads/replica_host.h"

namespace kv::server {

struct ReplicaProgress {
  std::uint64_t applied_entries = 0;
  std::uint64_t lag_entries = 0;  // entries known to be decided, but not yet applied here
  std::uint64_t store_bytes = 0;
  std::uint64_t store_used_bytes = 0;
  std::uint64_t store_items = 0;
};

/// Returns the protocol's own `gauges`, followed by one gauge for each field of ReplicaProgress.
inline std::vector<host::ReplicaGauge> with_progress(ReplicaProgress (*read)(const Replica&),
                                                     std::vector<host::ReplicaGauge> gauges) {
  const auto add = [&](const char* name, const char* help, std::uint64_t ReplicaProgress::* field) {
    gauges.push_back({name, help, [read, field](const Replica& replica) {
                        return static_cast<double>(read(replica).*field);
                      }});
  };
  add("applied_entries", "Entries, slots or transactions applied since the cluster began",
      &ReplicaProgress::applied_entries);
  add("lag_entries",
      "Entries, slots or transactions that are known to be decided, but that this replica has not "
      "applied yet",
      &ReplicaProgress::lag_entries);
  add("store_bytes", "Memory of the store", &ReplicaProgress::store_bytes);
  add("store_used_bytes", "Size of the data, as --memory-max counts it",
      &ReplicaProgress::store_used_bytes);
  add("store_items", "Keys in the store", &ReplicaProgress::store_items);
  return gauges;
}

}  // namespace kv::server
