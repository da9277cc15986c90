// The bytes of etcd's calls. The field numbers are those of its rpc.proto and kv.proto.
#pragma once

#include <cstdint>
#include <optional>

#include "tools/gateway/etcd.h"

namespace kv::etcd {

/// What a member says about itself.
struct MemberStatus {
  std::uint64_t cluster = 0;
  std::uint64_t member = 0;
  std::uint64_t leader = 0;  // 0: it knows none
  std::uint64_t term = 0;
  bool is_learner = false;
  bool is_full = false;
  bool is_corrupt = false;
};

Bytes encode_txn(const Txn& txn);
Bytes encode_grant(std::uint64_t lease, std::uint64_t seconds);

// Nothing if the bytes are damaged.
std::optional<Response> decode_txn(ByteView bytes);
std::optional<MemberStatus> decode_status(ByteView bytes);
/// The cluster, member and term, which are in every response.
std::optional<MemberStatus> decode_header(ByteView bytes);

}  // namespace kv::etcd
