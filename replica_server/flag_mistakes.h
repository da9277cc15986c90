// Finds mistakes in one replica's flags, before any peer is asked. It looks up no names. Each text
// is one line with what is wrong and what to do; empty: nothing is wrong.
#pragma once

#include <string>
#include <vector>

#include "common/os/process/server_flags.h"

namespace kv::rpc {

/// This replica's entry in --peers, as HOST:PORT; empty if there is none.
std::string own_entry(const host::ServerFlags& flags);

/// The same, but empty if --routes is given or the entry fits `listens`.
std::string entry_that_differs(const host::ServerFlags& flags, const host::Endpoint& listens);

/// --rpc is another node's entry in --peers. The replica must not start: it would mark its
/// directory with the wrong number, and announce a second disk of that node.
std::string why_another_node(const host::ServerFlags& flags);

/// A likely mistake. Proxies, NAT and containers can make it right, so the replica starts anyway.
/// `listens` is --rpc with the port that it got.
std::string doubt_about(const host::ServerFlags& flags, const host::Endpoint& listens);

/// What to do about ports that are in use. `taken` has their flags, for example "--tcp".
std::string advice_for_ports(const host::ServerFlags& flags, const std::vector<std::string>& taken);

}  // namespace kv::rpc
