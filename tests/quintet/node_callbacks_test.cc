// Whatever its callbacks or its disk do, a Node neither ends nor hangs its program.
#include <atomic>
#include <csignal>
#include <filesystem>
#include <fstream>
#include <future>
#include <set>
#include <stdexcept>
#include <string>
#include <thread>

#include <boost/test/unit_test.hpp>

#include "quintet/callback_thread.h"
#include "quintet/node.h"
#include "tests/eventually.h"
#include "tests/quintet/nodes.h"

namespace quintet {
namespace {

struct Alone {
  Alone() { options.flags = {"--sync", "never"}; }
  Node& open() { return world.open(options); }
  void destroy() { world.nodes.back().reset(); }

  Nodes world{Protocol::raft, 1};
  Options options = world.options(1);
};

std::set<std::filesystem::path> threads_of_this_process() {
  return {std::filesystem::directory_iterator{"/proc/self/task"}, {}};
}

bool blocks_signal(const std::filesystem::path& thread, int signal) {
  std::ifstream status{thread / "status"};
  std::string word;
  while (status >> word && word != "SigBlk:") {
  }
  std::uint64_t blocked = 0;
  status >> std::hex >> blocked;
  return (blocked >> (signal - 1) & 1) != 0;
}

}  // namespace

BOOST_FIXTURE_TEST_SUITE(quintet_node_callbacks, Alone)

BOOST_AUTO_TEST_CASE(a_callback_may_start_an_operation_or_wait_for_one) {
  Node& node = open();
  std::promise<std::string> read;
  node.put("k", "v", [&](const Reply&) {
    node.get("k", [&](const Reply& reply) { read.set_value(reply.value + node.get("k").value); });
  });
  BOOST_TEST(read.get_future().get() == "vv");
  destroy();
}

BOOST_AUTO_TEST_CASE(a_blocked_callback_stops_only_other_callbacks_and_their_number_is_limited) {
  Node& node = open();
  std::promise<void> resume;
  node.get("k", [wait = resume.get_future().share()](const Reply&) { wait.wait(); });
  BOOST_TEST((node.put("k", "v").status == Status::ok));
  const auto this_thread = std::this_thread::get_id();
  std::size_t started = 0;
  std::atomic<std::size_t> called{0};
  std::string refusal;
  const Transaction malformed = Transaction{}.id("", 0);  // its reply is queued at once
  for (; refusal.empty() && started <= CallbackThread::jobs_max; ++started) {
    node.commit(malformed, [&](const Reply& reply) {
      ++called;
      if (std::this_thread::get_id() == this_thread) {
        refusal = reply.why;
      }
    });
  }
  BOOST_TEST(refusal == "too many callbacks wait");
  resume.set_value();
  destroy();
  BOOST_TEST(called == started);
}

BOOST_AUTO_TEST_CASE(a_callback_may_be_empty_and_what_one_throws_is_a_warning) {
  std::string warnings;
  options.on_warning = [&](const std::string& line) { warnings += line + "\n"; };
  Node& node = open();
  node.put("k", "v", {});
  BOOST_REQUIRE(kv::eventually([&] { return node.get("k").value == "v"; }));
  node.get("k", [](const Reply& reply) { throw std::runtime_error{reply.value}; });
  BOOST_TEST(node.get("k").value == "v");
  destroy();
  BOOST_TEST(warnings.contains("a callback has thrown: v\n"));
}

BOOST_AUTO_TEST_CASE(a_callback_may_destroy_the_node_and_the_others_are_called_before_that_ends) {
  Node& node = open();
  std::promise<void> all_started;
  std::promise<int> called_by_then;
  int called = 0;
  node.put("k", "v", [&, wait = all_started.get_future().share()](const Reply&) {
    wait.wait();
    destroy();
    called_by_then.set_value(called);
  });
  for (int i = 0; i < 100; ++i) {
    node.get("k", [&](const Reply&) { ++called; });
  }
  all_started.set_value();
  BOOST_TEST(called_by_then.get_future().get() == 100);
  BOOST_TEST(open().get("k").value == "v");
}

BOOST_AUTO_TEST_CASE(callbacks_that_all_close_the_node_do_not_nest) {
  Node& node = open();
  std::promise<void> all_started;
  node.get("k", [wait = all_started.get_future().share()](const Reply&) { wait.wait(); });
  int called = 0;
  int depth = 0;
  int depth_max = 0;
  for (int i = 0; i < 100; ++i) {
    node.get("k", [&](const Reply&) {
      ++called;
      depth_max = std::max(depth_max, ++depth);
      node.close();
      --depth;
    });
  }
  all_started.set_value();
  node.close();
  BOOST_TEST(called == 100);
  BOOST_TEST(depth_max == 2);
}

BOOST_AUTO_TEST_CASE(a_callback_that_always_retries_does_not_keep_the_node_open) {
  Node& node = open();
  std::atomic<int> called{0};
  Reply last;
  Node::Done again = [&](const Reply& reply) {
    last = reply;
    ++called;
    node.put("k", "v", again);
  };
  node.put("k", "v", again);
  BOOST_REQUIRE(kv::eventually([&] { return called > 10; }));
  destroy();
  BOOST_TEST((last == Reply{.status = Status::bad_request, .why = "the node is closed"}));
}

BOOST_AUTO_TEST_CASE(every_operation_is_answered_while_two_threads_close_the_node) {
  Node& node = open();
  std::atomic<int> open_callbacks{0};
  std::jthread writer{[&] {
    while (node.put("k", "v").status != Status::bad_request) {
      ++open_callbacks;
      node.get("k", [&](const Reply&) { --open_callbacks; });
    }
  }};
  BOOST_CHECK(kv::eventually([&] { return node.get("k").status == Status::ok; }));
  node.get("k", [&](const Reply&) { node.close(); });
  node.close();
  writer.join();
  BOOST_TEST(open_callbacks == 0);
  BOOST_TEST(!node.healthy());
}

BOOST_AUTO_TEST_CASE(its_threads_leave_the_signals_to_the_program) {
  std::jthread{[] {}}.join();  // a sanitizer starts its own thread with the first one
  const auto before = threads_of_this_process();
  options.protocol = Protocol::paxos;
  open();
  int threads = 0;
  for (const auto& thread : threads_of_this_process()) {
    if (!before.contains(thread)) {
      ++threads;
      BOOST_TEST((blocks_signal(thread, SIGTERM) && blocks_signal(thread, SIGPIPE)));
    }
  }
  BOOST_TEST(threads > 5);
  BOOST_TEST(!blocks_signal("/proc/thread-self", SIGTERM));
}

BOOST_AUTO_TEST_CASE(a_disk_failure_stops_the_node_and_its_folder_opens_again) {
  for (const Protocol protocol : all_protocols) {
    std::promise<std::string> told;
    options = {.protocol = protocol,
               .data = world.folder / std::to_string(static_cast<int>(protocol)),
               .flags = {"--sync", "never", "--snapshot-every", "1KiB"},
               .on_failure = [&](const std::string& why) { told.set_value(why); }};
    Node& node = open();
    BOOST_REQUIRE(kv::eventually([&] { return node.put("kept", "v").status == Status::ok; }));
    BOOST_TEST(!node.failure());
    std::filesystem::rename(options.data, world.folder / "moved");
    BOOST_REQUIRE(
        kv::eventually([&] { return node.put("k", std::string(1024, 'v')).status != Status::ok; }));
    const std::string why = told.get_future().get();
    BOOST_TEST((node.failure() == why));
    BOOST_TEST((node.get("kept") ==
                Reply{.status = Status::unavailable, .why = "the node has stopped: " + why}));
    BOOST_TEST(!node.healthy());
    std::filesystem::rename(world.folder / "moved", options.data);
    options.on_failure = {};
    Node& again = open();
    BOOST_TEST(kv::eventually([&] { return again.get("kept").value == "v"; }));
  }
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace quintet
