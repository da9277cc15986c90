// The discovery of Redis Sentinel. Every replica takes writes, so each speaks only for itself: it
// names itself as the master, or lets the client ask the next address.
#include <initializer_list>
#include <utility>

#include "common/commands/command_table.h"

namespace kv::commands {
namespace {

using Offer = ServerHealth::Offer;

/// Where clients reach this server.
struct OwnAddress {
  std::string host;
  std::string port;
};

OwnAddress own_address(const DoorCall& call) {
  const std::string_view reached = call.client.reached;
  const std::size_t colon = reached.rfind(':');
  std::string_view host = reached.substr(0, colon);
  if (host.starts_with('[')) {
    host = host.substr(1, host.size() - 2);
  }
  // An IPv4 client of an IPv6 socket. It may be unable to use IPv6.
  if (constexpr std::string_view mapped = "::ffff:";
      host.starts_with(mapped) && host.find('.') != std::string_view::npos) {
    host.remove_prefix(mapped.size());
  }
  const Server& server = call.server;
  return {.host = server.announced_host.empty() ? std::string{host} : server.announced_host,
          .port = server.announced_port == 0 ? std::string{reached.substr(colon + 1)}
                                             : std::to_string(server.announced_port)};
}

void write_fields(wire::RespWriter& out,
                  std::initializer_list<std::pair<std::string_view, std::string_view>> fields) {
  out.map(fields.size());
  for (const auto& [name, value] : fields) {
    out.bulk(name);
    out.bulk(value);
  }
}

/// An error would end the search of python3-redis. It passes over an entry with `s_down`.
void describe_master(DoorCall& call) {
  const ServerHealth health = call.server.health();
  const OwnAddress own = own_address(call);
  write_fields(call.out, {{"name", call.server.service_name},
                          {"ip", own.host},
                          {"port", own.port},
                          {"flags", health.offer == Offer::writes ? "master" : "s_down,master"},
                          {"num-slaves", health.offer == Offer::reads ? "1" : "0"},
                          {"num-other-sentinels", std::to_string(health.other_voters)},
                          {"quintet-health", health.why.empty() ? "ok" : health.why}});
}

/// If not, the client has got the error.
bool names_this_service(DoorCall& call) {
  const bool is_known = call[2] == call.server.service_name;
  if (!is_known) {
    call.out.error("ERR No such master with that name");
  }
  return is_known;
}

void sentinel_masters(DoorCall& call) {
  call.out.array(1);
  describe_master(call);
}

void sentinel_master(DoorCall& call) {
  if (names_this_service(call)) {
    describe_master(call);
  }
}

void sentinel_master_address(DoorCall& call) {
  if (call[2] != call.server.service_name || call.server.health().offer != Offer::writes) {
    return call.out.null_array();
  }
  const OwnAddress own = own_address(call);
  call.out.array(2);
  call.out.bulk(own.host);
  call.out.bulk(own.port);
}

/// A replica does not know where clients reach the others.
void sentinel_sentinels(DoorCall& call) {
  if (names_this_service(call)) {
    call.out.array(0);
  }
}

/// Clients check the role of a listed server, so a master must not list itself.
void sentinel_replicas(DoorCall& call) {
  if (!names_this_service(call)) {
    return;
  }
  if (call.server.health().offer != Offer::reads) {
    return call.out.array(0);
  }
  const OwnAddress own = own_address(call);
  call.out.array(1);
  write_fields(call.out, {{"name", own.host + ":" + own.port},
                          {"ip", own.host},
                          {"port", own.port},
                          {"flags", "slave"}});
}

void tell_role(DoorCall& call) {
  wire::RespWriter& out = call.out;
  if (call.server.health().offer == Offer::writes) {
    out.array(3);
    out.bulk("master");
    out.integer(0);  // the offset of replication
    return out.array(0);
  }
  out.array(5);  // as a Redis replica that can't reach its master
  out.bulk("slave");
  out.bulk("?");
  out.integer(0);
  out.bulk("connect");
  out.integer(-1);
}

}  // namespace

std::vector<CommandInfo> sentinel_commands() {
  using enum Access;
  return {
      {"role", 1, at_door<tell_role>, connection},
      {"sentinel", -2, nullptr, server},
      {"sentinel|get-master-addr-by-name", 3, at_door<sentinel_master_address>, connection},
      {"sentinel|help", 2, help, server},
      {"sentinel|master", 3, at_door<sentinel_master>, connection},
      {"sentinel|masters", 2, at_door<sentinel_masters>, connection},
      {"sentinel|replicas", 3, at_door<sentinel_replicas>, connection},
      {"sentinel|sentinels", 3, at_door<sentinel_sentinels>, connection},
      {"sentinel|slaves", 3, at_door<sentinel_replicas>, connection},
  };
}

}  // namespace kv::commands
