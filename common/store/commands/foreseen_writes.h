// Adds up what a long command would write. That takes much less time than to write it.
#pragma once

#include <cstddef>
#include <functional>
#include <span>

#include "common/core/bytes.h"
#include "common/store/commands/commit_size.h"
#include "common/store/commands/workspace.h"

namespace kv::commands {

/// The keys, fields or members that a command names: each `step`th word, from the first on.
struct NamedWords {
  std::span<const ByteView> words;
  std::size_t step = 1;
};

/// As foresee_writes(), once the commit depends on the values.
void weigh_writes(Workspace& items, const NamedWords& names,
                  const std::function<std::size_t(std::size_t)>& bytes_of);

/// Refuses a command before it changes anything, if its writes can't fit into its commit.
/// `bytes_of(n)` is the least that the command writes for its nth name, if no later name repeats
/// that one. It may read the command's own collection, which costs no work.
void foresee_writes(Workspace& items, const NamedWords& names, const auto& bytes_of) {
  if (const CommitSize* const size = items.commit_size();
      size != nullptr && size->depends_on_values()) [[unlikely]] {
    weigh_writes(items, names, bytes_of);
  }
}

}  // namespace kv::commands
