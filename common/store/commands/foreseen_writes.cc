#include "common/store/commands/foreseen_writes.h"

#include <algorithm>
#include <cstdint>

#include <boost/unordered/unordered_flat_set.hpp>

#include "common/core/hash.h"

namespace kv::commands {

void weigh_writes(Workspace& items, const NamedWords& names,
                  const std::function<std::size_t(std::size_t)>& bytes_of) {
  if (std::ranges::any_of(names.words,
                          [](ByteView word) { return word.size() > value_bytes_max; })) {
    return;  // the command names that limit
  }
  const CommitSize& size = *items.commit_size();
  const bool is_too_long = items.without_cost([&] {
    boost::unordered_flat_set<std::uint64_t> seen;  // a collision only lowers the sum
    std::size_t bytes = 0;
    for (std::size_t left = (names.words.size() + names.step - 1) / names.step;
         left > 0 && !size.is_too_long(bytes) && !items.has_failed(); --left) {
      if (seen.insert(hash_of(names.words[(left - 1) * names.step], items.seed())).second) {
        bytes += bytes_of(left - 1);
      }
    }
    return size.is_too_long(bytes) && !items.has_failed();  // after a failure, nothing is found
  });
  if (is_too_long) {
    items.budget().refuse(why_too_much_is_written);
  }
}

}  // namespace kv::commands
