// Tests a ReplicaHost in a program that forks, or that passes unusual callbacks, durations and
// paths.
#include <sys/wait.h>
#include <unistd.h>

#include <filesystem>
#include <future>
#include <memory>
#include <stdexcept>
#include <string>

#include <boost/test/unit_test.hpp>

#include "tests/common/replica/running_host.h"
#include "tests/eventually.h"
#include "tests/must.h"

namespace kv {
namespace {

struct HostOfProgram {
  MemoryDisk disk;
  Running running{disk};
  ReplicaHost::Options options = running.options();

  bool start() { return running.start(std::make_unique<sim::JournalingReplica>(), options); }
};

}  // namespace

BOOST_FIXTURE_TEST_SUITE(replica_host_callbacks, HostOfProgram)

BOOST_AUTO_TEST_CASE(a_completion_callback_may_be_empty_or_throw) {
  BOOST_REQUIRE(start());
  running.host->submit(put("a", "1"), {});
  running.host->submit(put("b", "2"), [](const Reply&) { throw std::logic_error{"on purpose"}; });
  running.host->probe({});
  running.host->change_members({}, {});
  running.host->kill_role("acceptor", {});
  BOOST_TEST(running.ask(get("a")).value == "1");
  BOOST_TEST(running.ask(get("b")).value == "2");
  running.host->stop();
  BOOST_CHECK_NO_THROW(running.host->submit(get("a"), {}));
}

BOOST_AUTO_TEST_CASE(a_completion_callback_may_stop_the_host) {
  BOOST_REQUIRE(start());
  std::atomic<bool> has_returned = false;
  running.host->submit(put("a", "1"), [&](const Reply&) {
    running.host->stop();
    has_returned = true;
  });
  BOOST_REQUIRE(eventually([&] { return has_returned.load(); }));
  BOOST_TEST((running.ask(get("a")).status == Status::unavailable));
}

BOOST_AUTO_TEST_CASE(the_host_fails_when_a_function_in_its_options_throws) {
  options.serving = [](const Replica&) -> bool { throw std::logic_error{"on purpose"}; };
  BOOST_REQUIRE(start());
  running.host->stop();
  BOOST_TEST(running.fatal == "a callback has thrown: on purpose");
  running.host.reset();

  Running again{disk};
  options.fatal = {};
  BOOST_REQUIRE(again.start(std::make_unique<sim::JournalingReplica>(), options));
  BOOST_TEST(eventually([&] { return again.ask(get("a")).status == Status::unavailable; }));
}

BOOST_AUTO_TEST_CASE(an_exception_in_a_borrowed_turn_stops_the_host_and_answers_all_requests) {
  auto replica = std::make_unique<ScriptedReplica>();
  std::atomic<int> calls = 0;
  replica->on_request = [&calls](RequestId, const Command&, Effects&) {
    ++calls;
    throw std::bad_alloc{};
  };
  BOOST_REQUIRE(running.start(std::move(replica), options));
  std::atomic<int> failures = 0;
  for (const char* key : {"a", "b"}) {
    running.host->gather(
        put(key, "1"), [&failures](const Reply& reply) { failures += reply.status != Status::ok; });
  }
  BOOST_CHECK_NO_THROW(running.host->begin());
  BOOST_REQUIRE(eventually([&] { return failures == 2; }));
  BOOST_TEST((running.ask(get("a")).status == Status::unavailable));
  running.host->stop();
  BOOST_TEST(calls == 1);
  BOOST_TEST(running.fatal.starts_with("not enough memory"));
}

BOOST_AUTO_TEST_CASE(a_write_succeeds_when_all_timeouts_are_the_maximum_duration) {
  options.request_timeout = options.drain_timeout = options.full_retry = Duration::max();
  BOOST_REQUIRE(start());
  std::future<Reply> reply = running.submit(put("a", "1"));
  running.host->stop();
  BOOST_TEST((reply.get().status == Status::ok));
}

BOOST_AUTO_TEST_CASE(start_fails_with_a_message_that_names_the_invalid_option) {
  BOOST_TEST(!running.start(nullptr, options));
  BOOST_TEST(running.why.starts_with("the replica is null"));
  options.failures = {{.role = "all"}};
  BOOST_TEST(!start());
  BOOST_TEST(running.why.starts_with("failures: "));
  options.gauges = {{.name = "lag", .help = "", .read = {}}};
  BOOST_TEST(!start());
  BOOST_TEST(running.why.starts_with("gauges: "));
  options.self = {};
  BOOST_TEST(!start());
  BOOST_TEST(running.why.starts_with("self: "));
}

BOOST_AUTO_TEST_CASE(a_relative_data_directory_still_works_after_the_working_directory_changes) {
  std::string folder = (std::filesystem::temp_directory_path() / "quintet-host-XXXXXX").string();
  BOOST_REQUIRE(mkdtemp(folder.data()) != nullptr);
  const std::filesystem::path previous = std::filesystem::current_path();
  host::SystemDisk real;
  options.sync = host::Journal::Sync::never;
  std::filesystem::current_path(folder);
  auto started = ReplicaHost::start(std::make_unique<sim::JournalingReplica>(), real,
                                    *running.transport, *running.log, options);
  std::filesystem::current_path(previous);
  running.host = must(std::move(started));
  for (int i = 0; i < 10; ++i) {
    BOOST_TEST((running.ask(put("a", std::string(50'000, 'x'))).status == Status::ok));
  }
  running.host.reset();
  std::filesystem::remove_all(folder);
}

BOOST_AUTO_TEST_CASE(in_a_forked_child_the_host_refuses_all_requests_but_can_be_destroyed_safely) {
  BOOST_REQUIRE(start());
  BOOST_TEST((running.ask(put("a", "1")).status == Status::ok));
  const pid_t child = ::fork();
  if (child == 0) {
    int refusals = 0;
    const auto count = [&refusals](const Reply& reply) {
      refusals += reply.status == Status::bad_request && reply.why.ends_with("fork()") ? 1 : 0;
    };
    running.host->submit(put("a", "2"), count);
    running.host->gather(put("a", "3"), count);
    running.host->begin();
    running.host->change_members({}, count);
    running.host->kill_role("acceptor", count);
    host::LogWriter{*running.log}.write(Level::info, "event=forked");
    if (refusals != 4 || running.host->healthy() || running.log->lines_dropped() != 1) {
      ::_exit(1);
    }
    running.host->stop();
    running.host.reset();
    running.log.reset();
    ::_exit(0);
  }
  int status = -1;
  BOOST_TEST(::waitpid(child, &status, 0) == child);
  BOOST_TEST(status == 0);
  BOOST_TEST(running.ask(get("a")).value == "1");
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv
