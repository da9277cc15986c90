// Tests that the report contains the data of its rows, and that text from the logs can't break it.
#include "tools/logs/compare/report.h"

#include <boost/test/unit_test.hpp>

namespace kv::logs {
namespace {

std::string json_of(const Row& row, std::vector<CloseUp> close_ups = {}) {
  const Group group{"x"};
  const std::string page =
      report_html({{.group = &group, .row = row, .slow = {}, .close_ups = std::move(close_ups)}});
  const std::size_t begin = page.find(R"({"runs":)");
  return page.substr(begin, page.find("</script>\n", begin) - begin);
}

Row row() {
  Row row{.name = "phase5_raft", .operations = 10};
  row.linearizable.verdict = Verdict::yes;
  return row;
}

}  // namespace

BOOST_AUTO_TEST_SUITE(tools_report)

BOOST_AUTO_TEST_CASE(a_statistic_is_written_as_a_json_number_or_as_null_if_it_is_unknown) {
  Row some = row();
  some.messages_per_write = 8;
  some.elections = 3;
  const std::string json = json_of(some);
  BOOST_TEST(json.contains(R"("messages":8E0,)"), json);
  BOOST_TEST(json.contains(R"("elections":3,)"), json);
  BOOST_TEST(json.contains(R"("syncs":null,)"), json);
  BOOST_TEST(json.contains(R"("trust":"nothing yet","because":"Nothing failed)"), json);
}

BOOST_AUTO_TEST_CASE(text_from_the_logs_cannot_close_the_html_script_element) {
  Row evil = row();
  evil.name = "</script><script>alert(1)</script><!-- \"'\\ \x01";
  const std::string json = json_of(evil);
  BOOST_TEST(!json.contains("<"));
  BOOST_TEST(!json.contains("\x01"));
}

BOOST_AUTO_TEST_CASE(the_report_data_includes_the_steps_of_each_operation_that_is_shown_in_detail) {
  const Step step{.at = 5, .node = 2, .who = "node 2", .event = "vote", .rest = "yes=1", .from = 1};
  const std::string json = json_of(row(), {{.operation = {.what = "put k", .op = "c.7"},
                                            .words = "slow",
                                            .command = "",
                                            .nodes = 3,
                                            .steps = {step}}});
  BOOST_TEST(
      json.contains(R"("near":[{"op":"c.7","words":"slow","nodes":3,"steps":[{"at":5,"node":2,)"),
      json);
}

BOOST_AUTO_TEST_CASE(the_report_page_has_no_unfilled_placeholders_and_loads_no_external_resources) {
  const Group group{"x"};
  const std::string page =
      report_html({{.group = &group, .row = row(), .slow = {}, .close_ups = {}}});
  BOOST_TEST(page.starts_with("<!doctype html>"));
  BOOST_TEST(page.contains(R"("name":"phase5_raft")"));
  for (const std::string_view mark : {"@STYLE@", "@SPACE_TIME@", "@DATA@"}) {
    BOOST_TEST(!page.contains(mark), mark);
  }
  for (const std::string_view outside : {"http://", "https://", "src=", "@import", "fetch("}) {
    BOOST_TEST(!page.contains(outside), outside);
  }
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::logs
