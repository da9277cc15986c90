#include "common/os/log_limit.h"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include <boost/test/unit_test.hpp>

namespace kv::host {
BOOST_AUTO_TEST_SUITE(host_log_limit)

namespace {

constexpr std::uint64_t limit_mib = std::uint64_t{1024} * 1024;
constexpr std::string_view request_line = "T1 info event=request op=c.1 key=k\n";
constexpr LogLimit::Space full_space{.file_bytes = 10 * limit_mib, .volume_bytes = 100 * limit_mib};

bool takes_request(const std::optional<LogLimit::Space>& space) {
  return LogLimit{" warn "}.choose(request_line, space) == request_line;
}

}  // namespace

BOOST_AUTO_TEST_CASE(the_limit_is_a_tenth_of_the_volume_a_gib_or_the_free_space) {
  for (LogLimit::Space space : {full_space,
                                {.file_bytes = 1024 * limit_mib},
                                {.file_bytes = limit_mib, .free_bytes = limit_mib}}) {
    BOOST_TEST(!takes_request(space));
    space.file_bytes -= request_line.size();
    BOOST_TEST(takes_request(space));
  }
  BOOST_TEST(takes_request(std::nullopt));
}

BOOST_AUTO_TEST_CASE(a_full_log_takes_only_lines_about_the_server_and_says_so_once) {
  LogLimit limit{" warn "};
  const std::string first{limit.choose(request_line, full_space)};
  BOOST_TEST(first.starts_with("T1 warn event=skips_lines of=all limit_bytes=10485760 why="));
  BOOST_TEST(limit.choose("T2 debug event=send to=2\n"
                          "T2 warn event=malformed bytes=2\n"
                          "T2 info event=leader term=3\n"
                          "T2 info event=dialect_write span=1\n"
                          "T2 info event=connected connection=1\n"
                          "T2 info event=totals syncs=1\n"
                          "T2 info event=stopped\n",
                          full_space) == "T2 info event=leader term=3\nT2 info event=stopped\n");
  BOOST_TEST(limit.choose(request_line, LogLimit::Space{}) ==
             "T1 warn event=skipped_lines of=all count=6\n" + std::string{request_line});
}

BOOST_AUTO_TEST_CASE(an_event_that_repeats_does_not_make_a_full_log_grow) {
  LogLimit limit{" warn "};
  int kept = 0;
  for (int i = 0; i < 100'000; ++i) {
    kept += limit.choose("T info event=snapshot\n", full_space).contains("snapshot") ? 1 : 0;
  }
  BOOST_TEST(kept == 110);
  BOOST_TEST(!limit.choose("T error event=disk_full\n", full_space).empty());
}

BOOST_AUTO_TEST_CASE(a_small_change_of_the_free_space_does_not_end_the_gap) {
  LogLimit limit{" warn "};
  limit.choose(request_line, LogLimit::Space{.file_bytes = 1000, .free_bytes = 1000});
  BOOST_TEST(
      limit.choose(request_line, LogLimit::Space{.file_bytes = 1000, .free_bytes = 1100}).empty());
  BOOST_TEST(limit.choose(request_line, LogLimit::Space{.file_bytes = 1000, .free_bytes = 2000})
                 .ends_with(request_line));
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::host
