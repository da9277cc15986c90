// Adds a number to a hash in a few instructions, the same on every machine. It is not
// cryptographic.
#pragma once

#include <cstdint>

namespace kv {

/// If exactly one of the arguments differs, the result differs.
constexpr std::uint64_t hash_step(std::uint64_t hash, std::uint64_t number) {
  const std::uint64_t product = (hash ^ number) * 0x9e3779b97f4a7c15;
  return product ^ product >> 32;
}

}  // namespace kv
