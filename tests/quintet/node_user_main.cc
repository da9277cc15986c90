// node_user STEP…: a program that keeps a node in a global, and does what programs do around it.
// NODE_FLAGS has the node's flags. With NODE_OPENS_EARLY it opens before main(). A step that fails
// ends the program with 1. See tests/e2e/guest_test.py.
#include <event2/event.h>
#include <openssl/ssl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <iterator>
#include <locale>
#include <map>
#include <memory>
#include <span>
#include <sstream>
#include <stdexcept>
#include <string>
#include <string_view>

#include "quintet/node.h"

namespace {

void require(bool holds, const std::string& otherwise) {
  if (!holds) {
    std::fprintf(stderr, "node_user: %s\n", otherwise.c_str());
    std::_Exit(1);
  }
}

std::unique_ptr<quintet::Node> open_node() {
  const char* const flags = std::getenv("NODE_FLAGS");
  std::istringstream words{flags != nullptr ? flags : ""};
  std::string why;
  auto opened = quintet::Node::open(
      {.data = "data", .flags = {std::istream_iterator<std::string>{words}, {}}}, why);
  require(opened != nullptr, why);
  return opened;
}

/// Until the test types a line, or closes the input.
void wait_for_test(const char* line) {
  std::puts(line);
  std::fflush(stdout);
  std::getchar();
}

std::unique_ptr<quintet::Node> node =
    std::getenv("NODE_OPENS_EARLY") != nullptr ? open_node() : nullptr;

void put(const std::string& value) {
  const quintet::Reply reply = node->put("key", value);
  require(reply.status == quintet::Status::ok, reply.why);
}

/// It ends after the library's statics, and before the node.
struct SlowGlobal {
  bool waits = false;

  ~SlowGlobal() {
    if (waits) {
      wait_for_test("exiting");
      put("last");
    }
  }
} slow_global;

void fill_segments() {
  for (int i = 0; i < 30; ++i) {
    put(std::string(100'000, 'x'));
  }
}

void reload() {
  const kv::Result<> reloaded = node->reload();
  require(reloaded.has_value(), reloaded ? "" : reloaded.error().message);
}

void start_worker() {
  if (::fork() == 0) {
    ::pause();
    std::_Exit(0);
  }
}

void run_child_that_uses_the_node() {
  const pid_t child = ::fork();
  if (child == 0) {
    const quintet::Reply reply = node->put("key", "of the child");
    require(reply.status == quintet::Status::bad_request, "the child's write was not refused");
    require(node->watch({.key = "key"}).next({}).why == reply.why, "nor was its watch");
    require(!node->healthy() && node->members().empty() && !node->reload(), "it seems to work");
    node->get("key", [](const quintet::Reply& refusal) { std::puts(refusal.why.c_str()); });
    std::exit(0);  // destroys the global
  }
  int status = 0;
  require(::waitpid(child, &status, 0) == child && status == 0, "the child has failed");
}

void hear_libevent() {
  event_set_log_callback([](int, const char* text) { std::printf("libevent: %s\n", text); });
}

void annoy_libevent() {
  require(event_new(nullptr, -1, EV_SIGNAL | EV_READ, nullptr, nullptr) == nullptr,
          "libevent has accepted flags that exclude each other");
}

void close_outputs() {
  ::close(STDOUT_FILENO);
  ::close(STDERR_FILENO);
}

void print_in_vain() {
  for (const int output : {STDOUT_FILENO, STDERR_FILENO}) {
    require(::write(output, "8 bytes\n", 8) < 0, "the node has got what the program prints");
  }
}

void break_standard_error() {
  int ends[2];
  require(::pipe(ends) == 0 && ::dup2(ends[1], STDERR_FILENO) >= 0, "no pipe");
  ::close(ends[0]);
  std::signal(SIGPIPE, SIG_DFL);
}

/// A closed node calls back on this thread, which does not block signals.
void throw_in_refusal() {
  node->close();
  node->get("key", [](const quintet::Reply&) { throw std::runtime_error{"refused"}; });
}

}  // namespace

int main(int argc, char** argv) {
  const std::map<std::string_view, void (*)()> steps{
      {"open", [] { node = open_node(); }},
      {"close", [] { node.reset(); }},
      {"put", [] { put("value"); }},
      {"fill_segments", fill_segments},
      {"reload", reload},
      {"wait", [] { wait_for_test("waiting"); }},
      {"wait_in_exit", [] { slow_global.waits = true; }},
      {"chdir", [] { std::filesystem::current_path("elsewhere"); }},
      {"worker", start_worker},
      {"child", run_child_that_uses_the_node},
      {"locale", [] { std::locale::global(std::locale{""}); }},
      {"openssl", [] { SSL_CTX_free(SSL_CTX_new(TLS_method())); }},
      {"hear_libevent", hear_libevent},
      {"annoy_libevent", annoy_libevent},
      {"close_outputs", close_outputs},
      {"print_in_vain", print_in_vain},
      {"break_standard_error", break_standard_error},
      {"throw_in_refusal", throw_in_refusal}};
  for (const char* const name : std::span{argv + 1, argv + argc}) {
    require(steps.contains(name), std::string{"no step "} + name);
    steps.at(name)();
  }
}
