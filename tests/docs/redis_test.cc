// The table of commands in docs/REDIS.md names every command that is spoken, and no other.
#include <algorithm>
#include <cctype>
#include <fstream>
#include <set>
#include <string>

#include <boost/test/unit_test.hpp>

#include "tests/common/dialects/command_world.h"

namespace kv::commands {
BOOST_AUTO_TEST_SUITE(docs_redis)

namespace {

/// The first word of each text in backticks in the first column.
std::set<std::string> commands_in_the_manual() {
  std::ifstream file{"docs/REDIS.md"};
  std::set<std::string> names;
  bool of_redis = false;
  for (std::string line; std::getline(file, line);) {
    of_redis = line.starts_with("##") ? line == "## Redis" : of_redis;
    std::string column = line.substr(0, line.find(" | "));
    if (!of_redis || !column.starts_with("| `")) {
      continue;
    }
    for (std::size_t at = 0; (at = column.find('`', at)) != std::string::npos;) {
      const std::size_t end = column.find('`', at + 1);
      const std::string text = column.substr(at + 1, end - at - 1);
      names.insert(text.substr(0, text.find(' ')));
      at = end + 1;
    }
  }
  return names;
}

}  // namespace

BOOST_AUTO_TEST_CASE(the_manual_names_every_command_and_no_other) {
  const std::set<std::string> named = commands_in_the_manual();
  BOOST_TEST(named.size() > 60U);
  for (const std::string& name : named) {
    dialects::WorldStore store{false};
    const dialects::Server server;
    const std::string answer = dialects::RespTalk{store, server}.ask(name + "\r\n");
    BOOST_TEST(!answer.contains("unknown command"), name);
  }
  for (const CommandInfo& command : dialects::all_commands()) {
    std::string name{command.name.substr(0, command.name.find('|'))};
    std::ranges::transform(name, name.begin(), [](char letter) {
      return static_cast<char>(std::toupper(static_cast<unsigned char>(letter)));
    });
    BOOST_TEST(named.contains(name), name);
  }
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::commands
