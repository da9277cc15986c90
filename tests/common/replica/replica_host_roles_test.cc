// Roles that crash and restart under a real host.
#include <string>
#include <vector>

#include <boost/test/unit_test.hpp>

#include "tests/common/replica/running_host.h"
#include "tests/common/sim/one_role.h"
#include "tests/eventually.h"

namespace kv {
namespace {

using std::chrono::microseconds;
using std::chrono::milliseconds;

ReplicaHost::Options failing(Running& running, const std::string& role, Duration up,
                             Duration down) {
  auto options = running.options();
  options.failures = {{.role = role, .up = up, .down = down}};
  options.roles = {"keeper"};
  return options;
}

Reply ask_until_alive(Running& running, const Command& command) {
  Reply reply;
  BOOST_REQUIRE(eventually([&] {
    reply = running.ask(command);
    return reply.status != Status::unavailable;
  }));
  return reply;
}

}  // namespace

BOOST_AUTO_TEST_SUITE(host_replica_host_roles)

BOOST_AUTO_TEST_CASE(a_role_that_crashes_repeatedly_keeps_all_acknowledged_writes) {
  MemoryDisk disk;
  Running running{disk};
  auto options = failing(running, "all", milliseconds{2}, milliseconds{1});
  options.snapshot_every_bytes = 20'000;
  auto replica = std::make_unique<OneRole>();
  const OneRole& role = *replica;
  BOOST_REQUIRE(running.start(std::move(replica), std::move(options)));
  std::vector<std::string> acknowledged(16);
  int refused = 0;
  for (std::size_t i = 0; role.restarts < 25 || running.host->counts().snapshots.read() < 2; ++i) {
    const std::string value = std::string(100, 'v') + std::to_string(i);
    const std::size_t key = i % acknowledged.size();
    const Reply reply = running.ask(put(std::to_string(key), value));
    if (reply.status == Status::ok) {
      acknowledged[key] = value;
    } else {
      BOOST_TEST(reply.why == "the keeper is dead");
      ++refused;
    }
  }
  for (std::size_t key = 0; key < acknowledged.size(); ++key) {
    BOOST_TEST(ask_until_alive(running, get(std::to_string(key))).value == acknowledged[key]);
  }
  BOOST_TEST(refused > 0);
  running.host->stop();
  BOOST_TEST(role.deaths - role.restarts <= 1);
  BOOST_TEST(running.fatal == "");
}

BOOST_AUTO_TEST_CASE(a_role_restarts_only_after_all_records_are_durable) {
  MemoryDisk disk;
  Running running{disk};
  auto replica = std::make_unique<OneRole>();
  const OneRole& role = *replica;
  BOOST_REQUIRE(running.start(std::move(replica),
                              failing(running, "keeper", milliseconds{1}, microseconds{1})));
  disk.hold_syncs();
  const auto& records = running.host->counts().records;
  BOOST_REQUIRE(eventually([&] {
    const auto written = running.submit(put("k", "v"));
    // If the write is answered although syncs are held, the role was down. Then try again.
    return eventually([&] { return records.read() > 0 || ready(written); }) && records.read() > 0;
  }));
  const int restarts = role.restarts;
  BOOST_REQUIRE(eventually([&] { return role.deaths != restarts; }));
  BOOST_TEST(role.restarts == restarts);
  disk.release_syncs();
  // The value proves that the restarted role has read the record.
  BOOST_TEST(ask_until_alive(running, get("k")).value == "v");
}

BOOST_AUTO_TEST_CASE(the_host_refuses_to_inject_failures_into_a_role_that_does_not_exist) {
  MemoryDisk disk;
  Running running{disk};
  BOOST_TEST(!running.start(std::make_unique<OneRole>(),
                            failing(running, "acceptor", milliseconds{1}, milliseconds{1})));
  BOOST_TEST(running.why ==
             "cannot inject failures into the role acceptor: this replica has no such role. "
             "Choose one of: keeper");
  BOOST_TEST(!running.start(std::make_unique<sim::JournalingReplica>(),
                            failing(running, "all", milliseconds{1}, milliseconds{1})));
  BOOST_TEST(running.why ==
             "cannot inject failures into the role keeper: this replica has no such role. "
             "Run it without injected failures");
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv
