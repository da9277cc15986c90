// Finds mistakes in one replica's flags, without contacting a peer or resolving a host name. Each
// message is one line that says what is wrong and what to do. An empty string means that nothing is
// wrong.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "common/core/result.h"
#include "common/os/process/server_flags.h"

namespace kv::server {

/// Whether --peers has another node than this replica.
bool names_others(const host::ServerFlags& flags);

/// Whether the flags have neither --join nor another peer. On a directory without data, such flags
/// begin an empty store. So they are safe only for a lone server: a member of a larger cluster
/// would found a second cluster after a failed mount.
bool has_lone_flags(const host::ServerFlags& flags);

/// Returns this replica's entry in --peers as HOST:PORT, or an empty string if there is none.
std::string own_entry(const host::ServerFlags& flags);

/// Like own_entry(), but returns an empty string if --routes is given or the entry matches
/// `listens`.
std::string entry_that_differs(const host::ServerFlags& flags, const host::Endpoint& listens);

/// Fails if --peers lacks this replica, although the replica needs its own entry.
Result<> check_peers_name_self(const host::ServerFlags& flags);

/// Fails if --rpc is another node's entry in --peers. The replica must not start then:
/// it would mark its directory with the wrong node, and announce a second disk for that node.
Result<> check_rpc_is_own(const host::ServerFlags& flags);

/// Returns a warning about a likely mistake. The replica starts anyway, because the flags may be
/// right behind a proxy or NAT, or in a container. `listens` is --rpc with the port that was
/// actually bound.
std::optional<std::string> doubt_about(const host::ServerFlags& flags,
                                       const host::Endpoint& listens);

/// Returns advice about ports that are in use. `taken` has the flags of those ports, for example
/// "--tcp".
std::string advice_for_ports(const host::ServerFlags& flags, const std::vector<std::string>& taken);

}  // namespace kv::server
