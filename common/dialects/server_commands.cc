#include "common/dialects/command_table.h"

namespace kv::dialects {
namespace {

void ping(DoorCall& call) {
  if (call.size() > 2) {
    return call.out.error(commands::wrong_count_error("ping"));
  }
  if (call.server.is_out.load(std::memory_order_relaxed)) [[unlikely]] {
    if (const ServerHealth health = call.server.health(); health.is_out) {
      return call.out.error("CLUSTERDOWN " + health.why.value_or(""));
    }
  }
  if (call.size() == 2) {
    call.out.bulk(call[1]);
  } else {
    call.out.simple("PONG");
  }
}

void echo(commands::Call& call) {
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
    return call.out.error(commands::syntax_error);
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
      if (!accepts_client_name(call, *name)) {
        return;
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

// --- what the server is --------------------------------------------------------------------------

void select(DoorCall& call) {
  const std::optional<std::int64_t> number = call.integer(1);
  if (!number) {
    call.out.error(commands::integer_error);
  } else if (*number < 0 || *number >= databases) {
    call.out.error(*number == static_cast<std::int32_t>(*number) ? "ERR DB index is out of range"
                                                                 : commands::integer_error);
  } else {
    call.client.database = static_cast<unsigned>(*number);
    call.client.is_listed = false;
    call.items.select(call.client.database);
    call.out.ok();
  }
}

/// See jobs/job_clock.h.
void time(commands::Call& call) {
  const std::chrono::microseconds utc = call.items.utc();
  call.out.array(2);
  call.out.bulk(std::to_string(utc.count() / 1'000'000));
  call.out.bulk(std::to_string(utc.count() % 1'000'000));
}

/// The conversation executes these commands itself. They come here only where they are not allowed.
void out_of_place(commands::Call& call) {
  call.out.error("ERR " + commands::in_small_letters(call[0]) + " has no place here");
}

}  // namespace

std::vector<commands::CommandInfo> server_commands() {
  using enum commands::Access;
  return {
      {"ping", -1, at_door<ping>, server},
      {"echo", 2, echo, server},
      {"quit", -1, at_door<quit>, connection},
      {"auth", -2, at_door<auth>, connection},
      {"hello", -1, at_door<hello>, connection},
      {"select", 2, at_door<select>, server},
      {"time", 1, time, server},
      {"multi", 1, out_of_place, connection},
      {"exec", 1, out_of_place, connection},
      {"discard", 1, out_of_place, connection},
      {"watch", -2, out_of_place, connection, commands::Keys::all},
      {"unwatch", 1, out_of_place, connection},
      {"reset", 1, out_of_place, connection},
  };
}

}  // namespace kv::dialects
