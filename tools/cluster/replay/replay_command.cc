#include "tools/cluster/replay/replay_command.h"

#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <fstream>
#include <string>
#include <vector>

#include "common/core/transformed.h"
#include "common/os/flags.h"
#include "common/replica/threads/replica_recording.h"
#include "tools/cluster/own_folder.h"

namespace kv::tools {
namespace {

constexpr std::size_t head_bytes_max = 64 * 1024;

int fail(const std::string& why) {
  std::fprintf(stderr, "quintet replay: %s\n", why.c_str());
  return 1;
}

}  // namespace

int replay_command(int argc, const char* const* argv) {
  std::string file;
  std::string until;
  bool trap = false;
  host::Flags flags{"quintet replay",
                    "Gives a replica that was recorded (--record DIR of its server) every input "
                    "again, prints its log lines, and reports whether the effects are the same."};
  flags.add_positional("FILE", file, "a recording");
  flags.add("--until", until, "stop after the request of that operation", "OP");
  flags.add_switch("--trap", trap, "stop in the debugger just before that request");
  if (const auto exit_code = flags.parse(argc, argv)) {
    return *exit_code;
  }
  std::string front(head_bytes_max, '\0');
  std::ifstream stream{file, std::ios::binary};
  stream.read(front.data(), static_cast<std::streamsize>(front.size()));
  front.resize(static_cast<std::size_t>(stream.gcount()));
  ByteView rest = front;
  const auto head = host::read_head(rest);
  if (!head) {
    return fail(file + (stream.gcount() > 0 ? " is not a recording" : " cannot be read"));
  }
  std::vector<std::string> words{beside_us(head->program)};
  words.append_range(head->arguments);
  words.insert(words.end(), {"--replay", file});
  if (!until.empty()) {
    words.insert(words.end(), {"--until", until});
  }
  if (trap) {
    words.emplace_back("--trap");
  }
  std::vector<char*> arguments = transformed(words, [](std::string& word) { return word.data(); });
  arguments.push_back(nullptr);
  ::execv(arguments.front(), arguments.data());
  return fail(words.front() + ": " + std::strerror(errno));
}

}  // namespace kv::tools
