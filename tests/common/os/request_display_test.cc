#include "common/os/request_display.h"

#include <fcntl.h>
#include <unistd.h>

#include <array>
#include <optional>
#include <string>

#include <boost/test/unit_test.hpp>

namespace kv::host {
BOOST_AUTO_TEST_SUITE(host_request_display)

namespace {

/// A pipe stands for the terminal.
struct PipedScreen {
  PipedScreen() {
    std::array<int, 2> ends{};
    BOOST_REQUIRE(::pipe2(ends.data(), O_NONBLOCK | O_CLOEXEC) == 0);
    reading = Descriptor{ends[0]};
    writing = ends[1];
    screen.emplace(Descriptor{ends[1]});
  }

  void log(const std::string& fields, std::size_t times = 1) {
    std::string lines;
    for (std::size_t i = 0; i < times; ++i) {
      lines += "2026-12-31T19:49:05.876921Z info phase=2 " + fields + "\n";
    }
    screen->show_log_lines(now, lines);
  }

  std::string take() const {
    std::string text;
    std::array<char, 4096> bytes{};
    for (ssize_t got = 0; (got = ::read(reading.number(), bytes.data(), bytes.size())) > 0;) {
      text.append(bytes.data(), static_cast<std::size_t>(got));
    }
    return text;
  }

  Descriptor reading;
  int writing = -1;
  std::optional<RequestScreen> screen;
  Instant now{std::chrono::hours{1}};
};

const std::string ping = "event=request op=c.1 from=a:1 transport=tcp verb=ping";
const std::string shown_ping = "19:49:05.876 request from a:1 over TCP: PING\n";
const std::string gap = "... some lines are left out here: see the log\n";

std::string times(std::size_t count, const std::string& line) {
  std::string lines;
  while (count-- > 0) {
    lines += line;
  }
  return lines;
}

}  // namespace

BOOST_AUTO_TEST_CASE(it_shows_requests_answers_and_malformed_requests_and_nothing_else) {
  PipedScreen piped;
  piped.log("event=connected connection=1 from=a:1");
  piped.log("event=request op=c.1 from=a:1 transport=udp verb=put key=k bytes=4");
  piped.log("event=answer op=c.1 to=a:1 transport=udp verb=get result=not_found us=3");
  piped.log("event=answer op=c.1 to=a:1 transport=udp verb=get result=ok bytes=4 us=3");
  piped.log("event=request op=c.2 from=a:1 transport=rpc method=server.health bytes=0");
  piped.log("event=malformed bytes=7 from=a:1 transport=tcp");
  piped.log("event=rpc_dropped from=a:1 why=reset");
  piped.log("event=rpc_dropped from=a:1 why=garbage malformed=yes");
  BOOST_TEST(piped.take() ==
             "19:49:05.876 request from a:1 over UDP: PUT k\n"
             "19:49:05.876 answer    to a:1 over UDP: NOT_FOUND\n"
             "19:49:05.876 answer    to a:1 over UDP: VALUE, 4 bytes\n"
             "19:49:05.876 request from a:1 over RPC: server.health\n"
             "19:49:05.876 request from a:1 over TCP: malformed, 7 bytes\n"
             "19:49:05.876 request from a:1 over RPC: malformed\n");
}

BOOST_AUTO_TEST_CASE(a_clients_text_in_quotes_is_no_field) {
  PipedScreen piped;
  piped.log(R"(event=request op="\" from=b:2 " from=a:1 transport=rpc verb=get key="k verb=\\")");
  BOOST_TEST(piped.take() == R"(19:49:05.876 request from a:1 over RPC: GET "k verb=\\")"
                             "\n");
}

BOOST_AUTO_TEST_CASE(under_load_it_shows_a_sample_and_after_a_pause_everything_again) {
  PipedScreen piped;
  piped.log(ping, RequestScreen::burst_lines_max);
  BOOST_TEST(piped.take() == times(RequestScreen::burst_lines_max, shown_ping));
  piped.log(ping, 50);
  piped.log(ping, 50);
  BOOST_TEST(piped.take() == gap);
  piped.now += std::chrono::seconds{1};
  piped.log(ping, 50);
  BOOST_TEST(piped.take() == times(RequestScreen::lines_per_second, shown_ping) + gap);
  piped.now += std::chrono::seconds{5};
  piped.log(ping, 50);
  BOOST_TEST(piped.take() == times(50, shown_ping));
}

BOOST_AUTO_TEST_CASE(a_full_terminal_misses_lines_and_is_told_so_later) {
  PipedScreen piped;
  const std::string filler(4096, '\n');
  while (::write(piped.writing, filler.data(), filler.size()) > 0) {
  }
  piped.log(ping, 20);
  piped.log(ping, 20);
  BOOST_TEST(piped.take().find_first_not_of('\n') == std::string::npos);
  piped.log(ping);
  BOOST_TEST(piped.take() == shown_ping + gap + shown_ping);
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::host
