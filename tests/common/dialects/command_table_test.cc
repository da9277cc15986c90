#include "common/dialects/command_table.h"

#include <string>

#include <boost/test/unit_test.hpp>

#include "tests/common/dialects/command_world.h"

namespace kv::dialects {
BOOST_AUTO_TEST_SUITE(commands_table)

BOOST_AUTO_TEST_CASE(what_the_table_does_not_declare_is_refused_and_changes_nothing) {
  WorldStore store{false};
  const Server server;
  RespTalk talk{store, server};
  store.store.put("a", "1");
  for (const std::string request :
       {"FLUSHALL HELP", "FLUSHDB SYNC ASYNC", "SCRIPT FLUSH NOW", "CLIENT TRACKING ON",
        "CLIENT REPLY OFF", "CLIENT KILL ID 1", "CLIENT PAUSE 10", "CLIENT ID 1", "CLIENT",
        "CLIENT|ID", "COMMAND GETKEYSANDFLAGS GET a", "CONFIG REWRITE", "SET a 2 PERSIST",
        "SET a 2 EX", "GETEX a KEEPTTL", "EXPIRE a 0 NOW"}) {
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
  for (const commands::CommandInfo& command : all_commands()) {
    const bool has_help = command_named(std::string{command.name} + "|help") != nullptr;
    BOOST_TEST(has_help == !subcommands_of(command.name).empty(), command.name);
  }
}

BOOST_AUTO_TEST_CASE(info_merges_the_lines_of_the_process_into_its_sections) {
  WorldStore store{false};
  Server server;
  server.info = [] { return std::string{"# Own\r\na:1\r\n\r\n# Cluster\r\nb:2\r\n"}; };
  BOOST_TEST(RespTalk(store, server).ask("INFO own cluster\n") ==
             "$49\r\n# Cluster\r\ncluster_enabled:0\r\nb:2\r\n\r\n# Own\r\na:1\r\n\r\n");
  BOOST_TEST(human_bytes(1023) == "1023B");
  BOOST_TEST(human_bytes(3 << 19) == "1.50M");
  BOOST_TEST(human_bytes(UINT64_MAX) == "16.00E");
}

BOOST_AUTO_TEST_CASE(config_get_gives_each_setting_that_fits_once) {
  WorldStore store{false};
  Server server;
  server.settings = {{"maxclients", "7"}, {"maxmemory", "0"}};
  RespTalk talk{store, server};
  BOOST_TEST(talk.ask("CONFIG GET databases\n") == resp_request({"databases", "16"}));
  BOOST_TEST(talk.ask("CONFIG GET MAXMEMORY max* other\n") ==
             resp_request({"maxclients", "7", "MAXMEMORY", "0"}));
  BOOST_TEST(talk.ask("CONFIG SET maxmemory 1\n").starts_with("-ERR "));
}

BOOST_AUTO_TEST_CASE(each_command_has_a_summary_and_a_group) {
  WorldStore store{false};
  const Server server;
  RespTalk talk{store, server};
  for (const commands::CommandInfo& command : all_commands()) {
    const std::string docs = talk.ask("COMMAND DOCS " + std::string{command.name} + "\n");
    BOOST_TEST(docs.contains("summary"), command.name);
    BOOST_TEST(!docs.contains("$0\r\n"), command.name);
  }
  BOOST_TEST(talk.ask("COMMAND DOCS lpush\n") == "*0\r\n");
}

BOOST_AUTO_TEST_CASE(a_script_names_the_command_that_is_missing) {
  WorldStore store{false};
  const Server server;
  RespTalk talk{store, server};
  const auto error_of = [&talk](const std::string& arguments) {
    return talk.ask(resp_request({"EVAL", "return redis.pcall(" + arguments + ")", "0"}));
  };
  const std::string unknown = "-ERR Unknown Redis command called from script: ";
  BOOST_TEST(error_of("'LPUSH', 'a', 1") == unknown + "'LPUSH'\r\n");
  BOOST_TEST(error_of("'memory', 'doctor'") == unknown + "'memory doctor'\r\n");
  BOOST_TEST(error_of("'a\\0\\r\\nb'") == unknown + "'a   b'\r\n");
  BOOST_TEST(error_of("string.rep('x', 999)") ==
             unknown + "'" + std::string(commands::shown_bytes_max, 'x') + "'\r\n");
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::dialects
