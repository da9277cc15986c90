#include <algorithm>

#include "common/commands/command_table.h"
#include "common/core/number_text.h"

namespace kv::commands {
namespace {

void ping(DoorCall& call) {
  if (call.size() > 2) {
    return call.out.error(wrong_count_error("ping"));
  }
  if (call.server.is_out.load(std::memory_order_relaxed)) [[unlikely]] {
    if (const ServerHealth health = call.server.health(); health.is_out) {
      return call.out.error("CLUSTERDOWN " + health.why);
    }
  }
  if (call.size() == 2) {
    call.out.bulk(call[1]);
  } else {
    call.out.simple("PONG");
  }
}

void echo(Call& call) {
  call.out.bulk(call[1]);
}

void quit(DoorCall& call) {
  call.client.leaves = true;
  call.out.ok();
}

// --- who is there --------------------------------------------------------------------------------

/// Whether the client may continue. If not, it has got the error.
bool lets_in(DoorCall& call, ByteView user, ByteView password) {
  if (user != "default" || !(call.server.password.empty() || call.server.is_password(password))) {
    call.out.error("WRONGPASS invalid username-password pair or user is disabled.");
    return false;
  }
  call.client.trusted = true;
  return true;
}

void auth(DoorCall& call) {
  if (call.size() > 3) {
    return call.out.error(syntax_error);
  }
  if (call.size() == 2 && call.server.password.empty()) {
    return call.out.error(
        "ERR AUTH <password> called without any password configured for the default user. Are you "
        "sure your configuration is correct?");
  }
  if (lets_in(call, call.size() == 3 ? call[1] : "default", call[call.size() - 1])) {
    call.out.ok();
  }
}

void greet(DoorCall& call) {
  wire::RespWriter& out = call.out;
  out.map(7);
  out.bulk("server");
  out.bulk("redis");
  out.bulk("version");
  out.bulk(redis_version);
  out.bulk("proto");
  out.integer(call.client.version);
  out.bulk("id");
  out.integer(static_cast<std::int64_t>(call.client.id));
  out.bulk("mode");
  out.bulk("standalone");
  out.bulk("role");
  out.bulk(call.server.health().offer == ServerHealth::Offer::writes ? "master" : "replica");
  out.bulk("modules");
  out.array(0);
}

constexpr const char* bad_name_error =
    "ERR Client names cannot contain spaces, newlines or special characters.";

bool is_name(ByteView text) {
  return std::ranges::all_of(text, [](char byte) { return byte > ' ' && byte <= '~'; });
}

/// HELLO [version [AUTH user password] [SETNAME name]]
void hello(DoorCall& call) {
  const std::optional<std::int64_t> version =
      call.size() > 1 ? call.integer(1) : std::optional<std::int64_t>{call.client.version};
  if (!version) {
    return call.out.error("ERR Protocol version is not an integer or out of range");
  }
  if (*version != 2 && *version != 3) {
    return call.out.error("NOPROTO unsupported protocol version");
  }
  std::optional<ByteView> name;
  for (std::size_t i = 2; i < call.size(); ++i) {
    if (call.is(i, "auth") && i + 2 < call.size()) {
      if (!lets_in(call, call[i + 1], call[i + 2])) {
        return;
      }
      i += 2;
    } else if (call.is(i, "setname") && i + 1 < call.size()) {
      name = call[++i];
      if (!is_name(*name)) {
        return call.out.error(bad_name_error);
      }
    } else {
      return call.out.error("ERR Syntax error in HELLO option '" + std::string{call[i]} + "'");
    }
  }
  if (!call.client.trusted) {
    return call.out.error(
        "NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO "
        "<proto> AUTH <user> <pass> option can be used to authenticate the client and select the "
        "RESP protocol version at the same time");
  }
  call.client.name = name ? std::string{*name} : call.client.name;
  call.client.version = static_cast<int>(*version);
  call.client.is_listed = false;
  call.out.set_version(call.client.version);
  greet(call);
}

void client_setname(DoorCall& call) {
  if (!is_name(call[2])) {
    return call.out.error(bad_name_error);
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
  if (!is_name(call[3])) {
    return call.out.error(bad_name_error);
  }
  (call.is(2, "lib-name") ? call.client.library : call.client.library_version) = call[3];
  call.client.is_listed = false;
  call.out.ok();
}

void client_info(DoorCall& call) {
  call.answer(call.client.line());
}

void client_list(DoorCall& call) {
  if (call.size() > 2) {
    return call.out.error("ERR CLIENT LIST takes no filter");
  }
  const std::string text = call.server.clients.text(Budget::answer_bytes_max);
  call.items.budget().spend(text.size());
  call.answer(text);
}

/// For a setting that always has this value here.
void accept_only(Call& call, std::string_view value, const char* error) {
  if (call.size() == 3 && call.is(2, value)) {
    call.out.ok();
  } else {
    call.out.error(error);
  }
}

void client_reply(Call& call) {
  accept_only(call, "on", "ERR only CLIENT REPLY ON is offered: every request gets an answer");
}

void client_tracking(Call& call) {
  accept_only(
      call, "off",
      "ERR only CLIENT TRACKING OFF is offered: nothing would tell a client's cache of changes");
}

// --- what the server is --------------------------------------------------------------------------

void select(DoorCall& call) {
  const std::optional<std::int64_t> number = call.integer(1);
  if (!number) {
    call.out.error(integer_error);
  } else if (*number < 0 || *number >= databases) {
    call.out.error(*number == static_cast<std::int32_t>(*number) ? "ERR DB index is out of range"
                                                                 : integer_error);
  } else {
    call.client.database = static_cast<unsigned>(*number);
    call.client.is_listed = false;
    call.items.select(call.client.database);
    call.out.ok();
  }
}

/// `text` has sections that begin with a line `# Name`, and empty lines between them.
std::string sections_asked_for(const Call& call, ByteView text) {
  const auto is_asked = [&call](std::string_view name) {
    return std::any_of(call.words.begin() + 1, call.words.end(), [name](ByteView word) {
      return word.size() == name.size() && in_small_letters(word) == name;
    });
  };
  const bool wants_all =
      call.size() == 1 || is_asked("all") || is_asked("default") || is_asked("everything");
  std::string chosen;
  while (!text.empty()) {
    const std::size_t gap = text.find("\r\n\r\n");
    const ByteView section = text.substr(0, gap == ByteView::npos ? gap : gap + 2);
    if (wants_all || is_asked(in_small_letters(section.substr(2, section.find('\r') - 2)))) {
      chosen.append(chosen.empty() ? "" : "\r\n").append(section);
    }
    text.remove_prefix(std::min(section.size() + 2, text.size()));
  }
  return chosen;
}

std::string memory_section(const Totals& totals) {
  return "\r\n# Memory\r\nused_memory:" + std::to_string(totals.memory_bytes) +
         "\r\nnumber_of_cached_scripts:" + std::to_string(totals.scripts) + "\r\n";
}

std::string replication_section(const ServerHealth& health) {
  std::string text = "\r\n# Replication\r\nrole:";
  text += health.offer == ServerHealth::Offer::writes ? "master" : "slave";
  text += "\r\nconnected_slaves:0\r\nquintet_health:";
  return text + (health.why.empty() ? "ok" : health.why) + "\r\n";
}

std::string keyspace_section(const Totals& totals) {
  std::string text = "\r\n# Keyspace\r\n";
  for (unsigned database = 0; database < databases; ++database) {
    if (totals.keys[database] > 0) {
      text += "db" + std::to_string(database) + ":keys=" + std::to_string(totals.keys[database]) +
              ",expires=" + std::to_string(totals.expiring[database]) + ",avg_ttl=0\r\n";
    }
  }
  return text;
}

void info(DoorCall& call) {
  const ServerHealth health = call.server.health();
  std::string text = "# Server\r\nredis_version:";
  text.append(redis_version).append("\r\nquintet_version:").append(call.server.version);
  text += "\r\nredis_mode:standalone\r\n\r\n# Persistence\r\nloading:0\r\n";
  text += call.server.info();
  if (health.is_out) {  // the store would refuse, and an operator needs the rest
    text += replication_section(health);
  } else {
    const Totals totals = call.items.totals();
    text += memory_section(totals) + replication_section(health) + keyspace_section(totals);
  }
  call.answer(sections_asked_for(call, text));
}

void config_resetstat(DoorCall& call) {
  call.server.reset_info();
  call.out.ok();
}

/// The store's, by which items expire.
void time(Call& call) {
  const std::uint64_t now_ms = call.items.now_ms();
  call.out.array(2);
  call.out.bulk(std::to_string(now_ms / 1000));
  call.out.bulk(std::to_string(now_ms % 1000 * 1000));
}

/// The conversation executes these commands itself. They come here only where they are not allowed.
void out_of_place(Call& call) {
  call.out.error("ERR " + in_small_letters(call[0]) + " has no place here");
}

}  // namespace

std::string Client::line() const {
  return "id=" + std::to_string(id) + " addr=" + address + " name=" + name +
         " db=" + std::to_string(database) + " resp=" + std::to_string(version) +
         " lib-name=" + library + " lib-ver=" + library_version + "\n";
}

std::vector<CommandInfo> server_commands() {
  using enum Access;
  return {
      {"ping", -1, at_door<ping>, server},
      {"echo", 2, echo, server},
      {"quit", -1, at_door<quit>, connection},
      {"auth", -2, at_door<auth>, connection},
      {"hello", -1, at_door<hello>, connection},
      {"client", -2, nullptr, server},
      {"client|getname", 2, at_door<client_getname>, connection},
      {"client|help", 2, help, server},
      {"client|id", 2, at_door<client_id>, connection},
      {"client|info", 2, at_door<client_info>, connection},
      {"client|list", -2, at_door<client_list>, connection},
      {"client|reply", 3, client_reply, connection},
      {"client|setinfo", 4, at_door<client_setinfo>, connection},
      {"client|setname", 3, at_door<client_setname>, connection},
      {"client|tracking", -3, client_tracking, connection},
      {"select", 2, at_door<select>, server},
      {"info", -1, at_door<info>, server},
      {"config", -2, nullptr, server},
      {"config|help", 2, help, server},
      {"config|resetstat", 2, at_door<config_resetstat>, connection},
      {"time", 1, time, server},
      {"multi", 1, out_of_place, connection},
      {"exec", 1, out_of_place, connection},
      {"discard", 1, out_of_place, connection},
      {"watch", -2, out_of_place, connection, Keys::all},
      {"unwatch", 1, out_of_place, connection},
      {"reset", 1, out_of_place, connection},
  };
}

}  // namespace kv::commands
