#include "common/commands/command_table.h"

#include <string>

#include <boost/test/unit_test.hpp>

#include "tests/common/commands/command_world.h"

namespace kv::commands {
BOOST_AUTO_TEST_SUITE(commands_table)

BOOST_AUTO_TEST_CASE(what_the_table_does_not_declare_is_refused_and_changes_nothing) {
  WorldStore store{false};
  const Server server;
  RespTalk talk{store, server};
  store.store.put("a", "1");
  for (const std::string request :
       {"FLUSHALL HELP", "FLUSHDB SYNC ASYNC", "SCRIPT FLUSH NOW", "CLIENT TRACKING ON",
        "CLIENT REPLY OFF", "CLIENT KILL ID 1", "CLIENT PAUSE 10", "CLIENT ID 1", "CLIENT",
        "CLIENT|ID", "COMMAND GETKEYS GET a", "CONFIG REWRITE", "SET a 2 PERSIST", "SET a 2 EX",
        "GETEX a KEEPTTL", "EXPIRE a 0 NOW"}) {
    BOOST_TEST(talk.ask(request + "\n").starts_with("-ERR "), request);
    BOOST_TEST((store.store.get("a") == "1"), request);
  }
}

BOOST_AUTO_TEST_CASE(info_has_only_the_sections_that_are_asked_for) {
  WorldStore store{false};
  const Server server;
  RespTalk talk{store, server};
  BOOST_TEST(talk.ask("INFO Keyspace persistence\n") ==
             "$40\r\n# Persistence\r\nloading:0\r\n\r\n# Keyspace\r\n\r\n");
  BOOST_TEST(talk.ask("INFO other\n") == "$0\r\n\r\n");
}

BOOST_AUTO_TEST_CASE(each_command_with_subcommands_lists_them) {
  WorldStore store{false};
  const Server server;
  RespTalk talk{store, server};
  BOOST_TEST(talk.ask("config help\n") ==
             "*4\r\n+CONFIG GET\r\n+CONFIG HELP\r\n+CONFIG RESETSTAT\r\n+CONFIG SET\r\n");
  for (const CommandInfo& command : all_commands()) {
    const bool has_help = command_named(std::string{command.name} + "|help") != nullptr;
    BOOST_TEST(has_help == !subcommands_of(command.name).empty(), command.name);
  }
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::commands
