#include "common/os/log_file.h"

#include <fcntl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <climits>
#include <sstream>
#include <string>
#include <vector>

#include <boost/test/unit_test.hpp>

namespace kv::host {
namespace {

constexpr std::size_t long_line_bytes = std::size_t{3} * PIPE_BUF;
constexpr std::size_t short_line_bytes = 100;
constexpr int line_pairs = 100;

/// A process that writes long and short lines of its letter to the pipe.
pid_t start_line_writer(int pipe, char letter) {
  const pid_t child = ::fork();
  if (child != 0) {
    return child;
  }
  const std::string lines =
      std::string(long_line_bytes, letter) + "\n" + std::string(short_line_bytes, letter) + "\n";
  LogFile file;
  const std::string path = "/proc/self/fd/" + std::to_string(pipe);
  Result<Descriptor> opened = LogFile::open(path, false, false);
  bool good = opened.has_value();
  if (good) {
    file.use(std::move(*opened), path);
  }
  const auto goes_on = [](bool, bool) { return false; };
  for (int i = 0; good && i < line_pairs; ++i) {
    const char* reason = "";
    good = file.write(lines, goes_on, reason) == lines.size();
  }
  ::_exit(good ? 0 : 1);
}

}  // namespace

BOOST_AUTO_TEST_SUITE(host_log_file)

BOOST_AUTO_TEST_CASE(lines_longer_than_a_pipe_keeps_together_arrive_whole_from_several_processes) {
  int ends[2];
  BOOST_REQUIRE(::pipe2(ends, O_CLOEXEC) == 0);
  const Descriptor reading{ends[0]};
  Descriptor writing{ends[1]};
  ::fcntl(writing.number(), F_SETPIPE_SZ,
          PIPE_BUF);  // so that every long line waits for buffer space
  std::vector<pid_t> writers;
  for (const char letter : {'a', 'b', 'c'}) {
    writers.push_back(start_line_writer(writing.number(), letter));
  }
  writing.close();
  std::stringstream text;
  char bytes[PIPE_BUF];
  for (ssize_t got = 0; (got = ::read(reading.number(), bytes, sizeof bytes)) > 0;) {
    text.write(bytes, got);
  }
  for (const pid_t writer : writers) {
    int status = -1;
    BOOST_TEST((::waitpid(writer, &status, 0) == writer && status == 0));
  }
  int whole = 0;
  for (std::string line; std::getline(text, line);) {
    const bool has_length = line.size() == long_line_bytes || line.size() == short_line_bytes;
    whole += has_length && line.find_first_not_of(line.front()) == std::string::npos ? 1 : 0;
  }
  BOOST_TEST(whole == 3 * 2 * line_pairs);
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::host
