// All of Redis's commands: those that a store executes (common/store/commands/call.h), and those
// that run at the front door, because they are about the connection, the server or scripts.
//
// A command at the door may run again if other clients changed what it has read. So it keeps state
// only in its Client.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "common/core/bytes.h"
#include "common/dialects/client_list.h"
#include "common/dialects/events/channels.h"
#include "common/dialects/events/sentinels.h"
#include "common/dialects/secret.h"
#include "common/kv/server_health.h"
#include "common/store/commands/call.h"

namespace kv::dialects {

/// The version whose commands and answers these are. Libraries choose their requests by it.
inline constexpr std::string_view redis_version = "7.0.15";
inline constexpr int redis_version_number = 0x07'00'0f;

/// What all conversations of a server share. Outlives them.
struct Server {
  std::string password;  // empty: no client needs one
  std::string version;   // of Quintet
  /// More lines for INFO, each section after a line `# Name`. This function and the next one may
  /// run while the store is locked, so they must not use it.
  std::function<std::string()> info = [] { return std::string{}; };
  std::function<void()> reset_info = [] {};  // its totals begin at 0
  mutable ClientList clients;
  /// If set, the password can change: `password` was the first one. Called from any thread.
  std::function<std::string()> current_password = {};

  bool is_password(ByteView guess) const {
    return same_secret(guess, current_password ? current_password() : password);
  }

  std::function<ServerHealth()> health = [] { return ServerHealth{}; };
  std::atomic<bool> is_out{false};  // as in a recent health(); PING asks for it only then
  // For Sentinel's discovery.
  std::string service_name = "quintet";
  std::string announced_host{};      // empty: the one that the client has reached
  std::uint16_t announced_port = 0;  // 0: the same
  mutable Channels channels{};
  bool has_feed = true;  // Service::feed() would tell, but it begins the history
  /// For CONFIG GET: how the server was started, by Redis's names.
  std::map<std::string, std::string> settings{};
  std::uint64_t started_s = 0;  // UTC since 1970
  /// The clock of ClientActivity. Called from any thread.
  std::function<Instant()> now = [] { return Instant{}; };
  mutable Sentinels sentinels{};
};

struct DoorCall : commands::Call {
  Client& client;
  const Server& server;
};

/// For the table: only call() runs these commands, and it passes a DoorCall.
template <void (*function)(DoorCall&)>
void at_door(commands::Call& call) {
  function(static_cast<DoorCall&>(call));
}

/// The commands and subcommands, sorted by name.
const std::vector<commands::CommandInfo>& all_commands();
/// Null if there is none. `name` can be in any letter case.
const commands::CommandInfo* command_named(ByteView name);
/// The command or subcommand that these words begin with; null if there is none.
const commands::CommandInfo* command_of(const std::vector<ByteView>& words);
std::vector<const commands::CommandInfo*> subcommands_of(std::string_view name);
/// Finds the command and runs it, or answers with the error.
void call(DoorCall& call);

/// For a script that calls what command_of() does not find.
std::string unknown_in_script_error(const std::vector<ByteView>& words);

/// Whether a browser sent this: a web page can make it connect to this port.
bool is_http(const std::vector<ByteView>& words);

// By topic.
std::vector<commands::CommandInfo> client_commands();
std::vector<commands::CommandInfo> config_commands();
std::vector<commands::CommandInfo> decimal_commands();
std::vector<commands::CommandInfo> event_commands();
std::vector<commands::CommandInfo> info_commands();
std::vector<commands::CommandInfo> object_commands();
std::vector<commands::CommandInfo> server_commands();
std::vector<commands::CommandInfo> sentinel_commands();
std::vector<commands::CommandInfo> table_commands();
std::vector<commands::CommandInfo> script_commands();

/// HELP of a command that has subcommands: lists them.
void help(commands::Call& call);
/// COMMAND DOCS. redis-cli makes its help and its hints from the answer.
void command_docs(commands::Call& call);
/// Whether a client may have this name. If not, it has got the error.
bool accepts_client_name(commands::Call& call, ByteView name);
/// For Sentinel's discovery.
ClientVantage vantage_of(const DoorCall& call);
/// A size as INFO shows it to people, such as `1.50M`.
std::string human_bytes(std::uint64_t bytes);

}  // namespace kv::dialects
