// The memory of values that are too long for a subtable's chunks. It comes from operator new,
// unless the program defines both functions itself, as the servers do
// (server/allocator/allocator.cc).
#pragma once

#include <cstddef>

namespace kv {

/// Throws std::bad_alloc if there is no memory.
void* allocate_value(std::size_t bytes);
void free_value(void* memory);

/// A server under a limit of memory sets this at its start. A subtable then also moves its values
/// together when it compacts.
inline bool (*values_lack_memory)() = nullptr;

/// While this is true, the store and the protocols spend time to save memory. No result depends on
/// it.
inline bool is_memory_tight() {
  return values_lack_memory != nullptr && values_lack_memory();
}

}  // namespace kv
