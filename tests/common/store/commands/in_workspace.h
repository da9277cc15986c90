// Runs one request on a store, for the tests of hashes and sorted sets.
#pragma once

#include <functional>

#include <boost/test/unit_test.hpp>

#include "common/store/commands/workspace.h"
#include "common/store/store.h"

namespace kv::commands {

/// Returns how many bytes it has written.
inline std::size_t in_workspace(Store& store, const std::function<void(Workspace&)>& work) {
  Budget budget;
  Workspace items{store, store.basis()};
  items.begin(budget);
  work(items);
  BOOST_REQUIRE(items.end());
  const Changes changes = items.take_changes();
  store.commit(changes);
  std::size_t bytes = 0;
  for (const Changes::Write& write : changes.writes) {
    bytes += write.key.size() + write.stored.value_or("").size();
  }
  return bytes;
}

}  // namespace kv::commands
