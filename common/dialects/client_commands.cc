// CLIENT: what a client says about itself, and asks about itself and others.
#include <algorithm>
#include <set>

#include "common/dialects/command_table.h"

namespace kv::dialects {
namespace {

void client_setname(DoorCall& call) {
  if (!accepts_client_name(call, call[2])) {
    return;
  }
  call.client.name = call[2];
  call.client.is_listed = false;
  call.out.ok();
}

void client_getname(DoorCall& call) {
  call.answer(call.client.name.empty() ? std::nullopt : std::optional<ByteView>{call.client.name});
}

void client_id(DoorCall& call) {
  call.out.integer(static_cast<std::int64_t>(call.client.id));
}

/// Of Redis 7.2. Current libraries send it when they connect.
void client_setinfo(DoorCall& call) {
  if (!call.is(2, "lib-name") && !call.is(2, "lib-ver")) {
    return call.out.error("ERR CLIENT SETINFO takes LIB-NAME or LIB-VER");
  }
  if (!accepts_client_name(call, call[3])) {
    return;
  }
  (call.is(2, "lib-name") ? call.client.library : call.client.library_version) = call[3];
  call.client.is_listed = false;
  call.out.ok();
}

void client_info(DoorCall& call) {
  call.answer(call.client.line(call.server.now()));
}

void list_clients(DoorCall& call, const std::function<bool(const Client&)>& is_wanted) {
  const std::string text =
      call.server.clients.text(is_wanted, call.server.now(), commands::Budget::answer_bytes_max);
  call.items.budget().spend(text.size());
  call.answer(text);
}

void list_clients_of_type(DoorCall& call) {
  const bool is_normal = call.is(3, "normal");
  const bool is_pubsub = call.is(3, "pubsub");
  if (!is_normal && !is_pubsub && !call.is(3, "master") && !call.is(3, "replica") &&
      !call.is(3, "slave")) {
    return call.out.error("ERR Unknown client type '" +
                          std::string{call[3].substr(0, commands::shown_bytes_max)} + "'");
  }
  // Replicas talk to each other on another port, so no client is one.
  list_clients(call, [is_normal, is_pubsub](const Client& client) {
    return client.activity->is_subscribed() ? is_pubsub : is_normal;
  });
}

void list_clients_by_id(DoorCall& call) {
  std::set<std::uint64_t> ids;
  for (std::size_t i = 3; i < call.size(); ++i) {
    const std::optional<std::int64_t> id = call.integer(i);
    if (!id) {
      return call.out.error("ERR Invalid client ID");
    }
    ids.insert(static_cast<std::uint64_t>(*id));
  }
  list_clients(call, [&ids](const Client& client) { return ids.contains(client.id); });
}

/// CLIENT LIST [TYPE type | ID id…]
void client_list(DoorCall& call) {
  if (call.size() == 2) {
    list_clients(call, [](const Client& /*client*/) { return true; });
  } else if (call.size() == 4 && call.is(2, "type")) {
    list_clients_of_type(call);
  } else if (call.size() > 3 && call.is(2, "id")) {
    list_clients_by_id(call);
  } else {
    call.out.error(commands::syntax_error);
  }
}

/// For a setting that always has this value here.
void accept_only(commands::Call& call, std::string_view value, const char* error) {
  if (call.size() == 3 && call.is(2, value)) {
    call.out.ok();
  } else {
    call.out.error(error);
  }
}

void client_reply(commands::Call& call) {
  accept_only(call, "on", "ERR only CLIENT REPLY ON is offered: every request gets an answer");
}

void client_tracking(commands::Call& call) {
  accept_only(
      call, "off",
      "ERR only CLIENT TRACKING OFF is offered: nothing would tell a client's cache of changes");
}

void client_getredir(commands::Call& call) {
  call.out.integer(-1);  // tracking is off
}

void client_trackinginfo(commands::Call& call) {
  call.out.map(3);
  call.out.bulk("flags");
  call.out.set(1);
  call.out.bulk("off");
  call.out.bulk("redirect");
  client_getredir(call);
  call.out.bulk("prefixes");
  call.out.array(0);
}

}  // namespace

bool accepts_client_name(commands::Call& call, ByteView name) {
  if (std::ranges::all_of(name, [](char byte) { return byte > ' ' && byte <= '~'; })) {
    return true;
  }
  call.out.error("ERR Client names cannot contain spaces, newlines or special characters.");
  return false;
}

std::vector<commands::CommandInfo> client_commands() {
  using enum commands::Access;
  return {
      {"client", -2, nullptr, server},
      {"client|getname", 2, at_door<client_getname>, connection},
      {"client|getredir", 2, client_getredir, connection},
      {"client|help", 2, help, server},
      {"client|id", 2, at_door<client_id>, connection},
      {"client|info", 2, at_door<client_info>, connection},
      {"client|list", -2, at_door<client_list>, connection},
      {"client|reply", 3, client_reply, connection},
      {"client|setinfo", 4, at_door<client_setinfo>, connection},
      {"client|setname", 3, at_door<client_setname>, connection},
      {"client|tracking", -3, client_tracking, connection},
      {"client|trackinginfo", 2, client_trackinginfo, connection},
  };
}

}  // namespace kv::dialects
