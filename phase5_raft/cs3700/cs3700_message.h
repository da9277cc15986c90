// A message in the CS3700 simulator: one JSON object in each datagram.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "common/core/bytes.h"
#include "common/core/ids.h"

namespace kv::raft {

/// Far below the size of a datagram, since JSON adds its own bytes.
inline constexpr std::size_t cs3700_data_bytes_max = 24 * 1024;

/// Replicas and clients have names of four hexadecimal digits.
using Cs3700Name = std::string;
inline const Cs3700Name cs3700_everyone = "FFFF";
inline const Cs3700Name cs3700_nobody = "FFFF";

/// Fields that a type does not have are empty.
struct Cs3700Message {
  Cs3700Name src;
  Cs3700Name dst;
  Cs3700Name leader = cs3700_nobody;
  std::string type;  // hello; get, put; ok, redirect, fail; raft
  std::string mid;   // get, put and their answers
  std::string key;
  std::string value;
  Bytes data;  // raft: the encoded message between replicas

  bool operator==(const Cs3700Message&) const = default;
};

/// Returns nothing if the datagram is not such an object.
std::optional<Cs3700Message> parse_cs3700(std::string_view datagram);
/// The result is always ASCII.
std::string format_cs3700(const Cs3700Message& message);

/// Four hexadecimal digits, and not the name that means all replicas.
bool is_cs3700_replica(std::string_view name);
/// The replica's number as a NodeId, never 0.
NodeId node_of(std::string_view name);

}  // namespace kv::raft
