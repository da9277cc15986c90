// CONFIG: the server's settings, by the names that they have in Redis. Only one can be changed.
#include <map>

#include "common/dialects/command_table.h"
#include "common/store/commands/glob.h"

namespace kv::dialects {
namespace {

constexpr std::string_view notices_setting = "notify-keyspace-events";

std::map<std::string, std::string> settings_of(const Server& server) {
  std::map<std::string, std::string> settings = server.settings;
  settings.insert({{std::string{notices_setting}, server.channels.notices().text()},
                   {"databases", std::to_string(databases)},
                   {"cluster-enabled", "no"},
                   {"save", ""},  // no server writes Redis's dump files
                   // A server says that it is a replica only while it takes no writes.
                   {"replica-read-only", "yes"},
                   {"slave-read-only", "yes"}});
  return settings;
}

void config_get(DoorCall& call) {
  const std::map<std::string, std::string> settings = settings_of(call.server);
  std::map<ByteView, std::pair<ByteView, ByteView>> found;  // for each setting: name and value
  for (std::size_t i = 2; i < call.size() && !call.items.has_failed(); ++i) {
    const std::string pattern = commands::in_small_letters(call[i]);
    for (const auto& [name, value] : settings) {
      if (commands::matches_glob(pattern, name, call.items.budget())) {
        // Redis repeats a name that is no pattern in the client's letter case.
        found.try_emplace(name, pattern == name ? call[i] : ByteView{name}, value);
      }
    }
  }
  call.out.map(found.size());
  for (const auto& [setting, pair] : found) {
    call.out.bulk(pair.first);
    call.out.bulk(pair.second);
  }
}

void config_set(DoorCall& call) {
  if (call.size() != 4 || !call.is(2, notices_setting)) {
    return call.out.error("ERR the command line of the server sets it up; see --help there");
  }
  const std::optional<NoticeChoice> choice = NoticeChoice::of(call[3]);
  if (!choice) {
    return call.out.error("ERR " + std::string{notices_setting} + " " + NoticeChoice::rule);
  }
  if (!call.server.has_feed && !call[3].empty()) {
    return call.out.error("ERR a gateway to etcd has no keyspace notifications");
  }
  call.server.channels.set_notices(*choice);
  call.out.ok();
}

void config_resetstat(DoorCall& call) {
  call.server.reset_info();
  call.out.ok();
}

}  // namespace

std::vector<commands::CommandInfo> config_commands() {
  using enum commands::Access;
  return {
      {"config", -2, nullptr, server},
      {"config|get", -3, at_door<config_get>, connection},
      {"config|help", 2, help, server},
      {"config|resetstat", 2, at_door<config_resetstat>, connection},
      {"config|set", -4, at_door<config_set>, connection},
  };
}

}  // namespace kv::dialects
