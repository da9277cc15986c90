// The discovery of Redis Sentinel. Every replica takes writes, so a healthy one names itself as the
// master. Any other names a healthy one, because some libraries ask no second address.
#include <algorithm>
#include <initializer_list>
#include <utility>

#include "common/core/number_text.h"
#include "common/dialects/command_table.h"

namespace kv::dialects {
namespace {

using Offer = ServerHealth::Offer;

void write_fields(wire::RespWriter& out,
                  std::initializer_list<std::pair<std::string_view, std::string_view>> fields) {
  out.map(fields.size());
  for (const auto& [name, value] : fields) {
    out.bulk(name);
    out.bulk(value);
  }
}

/// Predis reads these fields by their positions.
void describe_instance(wire::RespWriter& out, const RespAddress& address, std::string_view id,
                       std::string_view flags) {
  const std::string port = std::to_string(address.port);
  write_fields(out, {{"name", address.host + ":" + port},
                     {"ip", address.host},
                     {"port", port},
                     {"runid", id},
                     {"flags", flags}});
}

std::optional<RespAddress> master_for(const DoorCall& call, const ServerHealth& health) {
  const ClientVantage client = vantage_of(call);
  return health.offer == Offer::writes ? client.own : call.server.sentinels.pick_master(client);
}

/// An error would end the search of python3-redis. It passes over an entry with `s_down`.
void describe_master(DoorCall& call) {
  const ServerHealth health = call.server.health();
  const std::optional<RespAddress> master = master_for(call, health);
  const RespAddress address = master ? *master : vantage_of(call).own;
  const std::size_t others =
      std::max(health.other_voters, call.server.sentinels.view().others.size());
  write_fields(call.out, {{"name", call.server.service_name},
                          {"ip", address.host},
                          {"port", std::to_string(address.port)},
                          {"flags", master ? "master" : "s_down,master"},
                          {"num-slaves", health.offer == Offer::reads ? "1" : "0"},
                          {"num-other-sentinels", std::to_string(others)},
                          {"quintet-health", health.why.value_or("ok")}});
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
  const std::optional<RespAddress> master =
      call[2] == call.server.service_name ? master_for(call, call.server.health()) : std::nullopt;
  if (!master) {
    return call.out.null_array();
  }
  call.out.array(2);
  call.out.bulk(master->host);
  call.out.bulk(std::to_string(master->port));
}

void sentinel_sentinels(DoorCall& call) {
  if (!names_this_service(call)) {
    return;
  }
  const ClientVantage client = vantage_of(call);
  std::vector<OtherReplica> listed;
  for (OtherReplica& other : call.server.sentinels.view().others) {
    if (std::optional<RespAddress> address = client.address_of(other.address)) {
      other.address = std::move(*address);
      listed.push_back(std::move(other));
    }
  }
  call.out.array(listed.size());
  for (const OtherReplica& other : listed) {
    describe_instance(call.out, other.address, other.id,
                      other.answers ? "sentinel" : "s_down,sentinel,disconnected");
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
  call.out.array(1);
  describe_instance(call.out, vantage_of(call).own, call.server.sentinels.view().id, "slave");
}

/// A replica that takes writes proves the quorum, in each protocol.
void sentinel_check_quorum(DoorCall& call) {
  if (!names_this_service(call)) {
    return;
  }
  const ServerHealth health = call.server.health();
  std::size_t answering = 1;
  bool has_quorum = health.offer == Offer::writes;
  for (const OtherReplica& other : call.server.sentinels.view().others) {
    answering += other.answers ? 1 : 0;
    has_quorum = has_quorum || (other.answers && other.takes_writes);
  }
  const std::string usable = std::to_string(answering) + " usable Sentinels. ";
  if (has_quorum) {
    call.out.simple("OK " + usable + "Quorum and failover authorization can be reached");
  } else {
    call.out.error("NOQUORUM " + usable + "None of them takes writes" +
                   (health.why ? ": " + *health.why : ""));
  }
}

void sentinel_own_id(DoorCall& call) {
  call.out.bulk(call.server.sentinels.view().id);
}

void answer_role(DoorCall& call) {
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

ClientVantage vantage_of(const DoorCall& call) {
  const std::string_view reached = call.client.reached;
  const std::size_t colon = reached.rfind(':');
  std::string_view host = reached.substr(0, colon);
  if (host.starts_with('[')) {
    host = host.substr(1, host.size() - 2);
  }
  // An IPv4 client of an IPv6 socket. It may be unable to use IPv6.
  if (constexpr std::string_view mapped = "::ffff:";
      host.starts_with(mapped) && host.contains('.')) {
    host.remove_prefix(mapped.size());
  }
  const std::uint16_t port = wire::integer_of<std::uint16_t>(reached.substr(colon + 1)).value_or(0);
  const Server& server = call.server;
  return {.service_name = server.service_name,
          .own = {.host = server.announced_host.empty() ? std::string{host} : server.announced_host,
                  .port = server.announced_port == 0 ? port : server.announced_port},
          .reached_host = std::string{host}};
}

std::vector<commands::CommandInfo> sentinel_commands() {
  using enum commands::Access;
  return {
      {"role", 1, at_door<answer_role>, connection},
      {"sentinel", -2, nullptr, server},
      {"sentinel|ckquorum", 3, at_door<sentinel_check_quorum>, connection},
      {"sentinel|get-master-addr-by-name", 3, at_door<sentinel_master_address>, connection},
      {"sentinel|help", 2, help, server},
      {"sentinel|master", 3, at_door<sentinel_master>, connection},
      {"sentinel|masters", 2, at_door<sentinel_masters>, connection},
      {"sentinel|myid", 2, at_door<sentinel_own_id>, connection},
      {"sentinel|replicas", 3, at_door<sentinel_replicas>, connection},
      {"sentinel|sentinels", 3, at_door<sentinel_sentinels>, connection},
      {"sentinel|slaves", 3, at_door<sentinel_replicas>, connection},
  };
}

}  // namespace kv::dialects
