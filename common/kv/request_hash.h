// Tells a retry from another request with the same ID.
#pragma once

#include <cstdint>

#include <boost/endian/conversion.hpp>

#include "common/core/hash.h"
#include "common/kv/command.h"

namespace kv {

/// A hash of the request without its ID, the same on every machine. Each part seeds the next one,
/// so bytes can't move between parts unnoticed.
inline std::uint64_t request_hash(const Command& command) {
  std::uint64_t hash = 0;
  const auto add = [&hash](ByteView text, std::uint64_t number) {
    boost::endian::native_to_little_inplace(number);
    hash = hash_of(text, hash_of({reinterpret_cast<const char*>(&number), sizeof number}, hash));
  };
  add(command.key, static_cast<std::uint64_t>(command.verb));
  add(command.value, command.lives_ms != 0 ? 1 : 0);
  add(command.expected, command.guards.size());
  for (const Guard& guard : command.guards) {
    add(guard.key, guard.revision);
    add(guard.value, guard.absent ? 1 : 0);
  }
  for (const Write& write : command.writes) {
    add(write.key, 0);
    add(write.value, write.erase ? 1 : 0);
  }
  return hash;
}

}  // namespace kv
