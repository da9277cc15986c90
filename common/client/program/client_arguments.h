// The arguments by which all three clients name their servers.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "common/core/result.h"
#include "common/os/flags.h"
#include "common/os/sockets/address.h"

namespace kv::client {

/// Reads `HOST:PORT[,HOST:PORT…]` if `port` is empty, else `HOST[,HOST…] PORT[,PORT…]`, which means
/// each port at each host. IPv6 needs brackets only before a colon and a port.
Result<std::vector<host::Endpoint>> read_servers(std::string_view hosts, std::string_view port);

/// Declares these arguments. `servers` must outlive the parsing.
void add_server_arguments(host::Flags& flags, std::vector<host::Endpoint>& servers);

/// "a:1111,[::1]:1111"
std::string names_of(const std::vector<host::Endpoint>& servers);

}  // namespace kv::client
