// The list of levels in docs/operations/upgrade.md is the table of features in the code.
#include <fmt/format.h>

#include <fstream>
#include <regex>
#include <string>
#include <utility>
#include <vector>

#include <boost/test/unit_test.hpp>

#include "common/kv/feature_level.h"

namespace kv {
BOOST_AUTO_TEST_SUITE(docs_upgrade)

namespace {

/// "LEVEL: SENTENCE" for each item of the lists, without links and backticks.
std::vector<std::string> features_in_the_manual() {
  const std::regex markup{R"(\]\([^)]*\)|[\[`])"};
  std::ifstream file{"docs/operations/upgrade.md"};
  std::vector<std::string> rows;
  int level = 0;
  for (std::string line; std::getline(file, line);) {
    line = std::regex_replace(line, markup, "");
    if (line.starts_with("Level ") || line.starts_with("#")) {
      level = line.starts_with("#") ? 0 : std::stoi(line.substr(line.find(' ')));
    } else if (level != 0 && line.starts_with("- ")) {
      rows.push_back(fmt::format("{}:{}", level, line.substr(1)));
    } else if (level != 0 && line.starts_with("  ")) {
      rows.back() += line.substr(1);
    }
  }
  return rows;
}

}  // namespace

BOOST_AUTO_TEST_CASE(the_manual_lists_every_feature_at_its_level_and_no_other) {
  std::vector<std::string> expected;
  for (const FeatureRow& row : feature_table) {
    BOOST_TEST(std::to_underlying(row.feature) == expected.size(), row.sentence);
    expected.push_back(fmt::format("{}: {}", row.level, row.sentence));
  }
  BOOST_TEST(features_in_the_manual() == expected, boost::test_tools::per_element());
  BOOST_TEST(feature_table.back().level == newest_feature_level);
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv
