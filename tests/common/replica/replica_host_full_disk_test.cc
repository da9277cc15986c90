// Tests a replica's host on a full disk.
#include <atomic>
#include <future>
#include <memory>
#include <vector>

#include <boost/test/unit_test.hpp>

#include "tests/common/replica/running_host.h"
#include "tests/eventually.h"

namespace kv {

using std::chrono::milliseconds;

BOOST_AUTO_TEST_SUITE(host_replica_host_full_disk)

BOOST_AUTO_TEST_CASE(on_a_full_disk_the_host_serves_reads_and_refuses_writes_until_space_returns) {
  MemoryDisk disk;
  disk.set_space(2 * 64 * 1024 + 1000);
  Running running{disk};
  BOOST_REQUIRE(running.start());
  running.ask(put("k", "v"));
  Reply reply;
  for (int i = 0; i < 10'000 && reply.status == Status::ok; ++i) {
    reply = running.ask(put("k" + std::to_string(i), std::string(900, 'v')));
  }
  BOOST_TEST((reply.status == Status::unavailable));
  BOOST_TEST(reply.why == "the disk is full");
  BOOST_TEST(!running.host->healthy());
  BOOST_TEST(running.ask(get("k")).value == "v");
  disk.set_space(UINT64_MAX);
  BOOST_REQUIRE(eventually([&] { return running.host->healthy(); }));
  BOOST_REQUIRE(eventually([&] { return running.ask(put("k", "w")).status == Status::ok; }));
  BOOST_TEST(running.ask(get("k")).value == "w");
  BOOST_TEST(running.fatal == "");
}

BOOST_AUTO_TEST_CASE(
    the_host_tells_the_replica_once_that_the_disk_is_full_and_once_that_it_has_space) {
  MemoryDisk disk;
  disk.set_space(2 * 64 * 1024 + 1000);
  Running running{disk};
  std::vector<bool> told;
  std::atomic<std::size_t> told_count = 0;
  auto replica = std::make_unique<ScriptedReplica>();
  replica->on_request = [](RequestId id, const Command& command, Effects& out) {
    out.records.push_back(command.value);
    out.answers.push_back({id, {}});
  };
  replica->on_space = [&](bool has_space) {
    told.push_back(has_space);
    ++told_count;
  };
  BOOST_REQUIRE(running.start(std::move(replica), running.options()));
  Reply reply;
  for (int i = 0; i < 10'000 && reply.status == Status::ok; ++i) {
    reply = running.ask(put("k", std::string(900, 'v')));
  }
  BOOST_TEST(reply.why == "the disk is full");
  disk.set_space(UINT64_MAX);
  BOOST_REQUIRE(eventually([&] { return told_count >= 2; }));
  running.host->stop();
  BOOST_TEST((told == std::vector<bool>{false, true}));
}

// On a full disk, the journal keeps a reserve for the records that peers' messages cause. Here a
// peer uses up that reserve.
BOOST_AUTO_TEST_CASE(even_reads_are_refused_once_the_reserved_disk_space_is_used_up) {
  MemoryDisk disk;
  disk.set_space(2 * 64 * 1024 + 1000);
  Running running{disk};
  const auto peer = running.network.join({2});
  peer->start([](auto&) {});
  auto replica = std::make_unique<ScriptedReplica>();
  replica->on_receive = [](NodeId, ByteView message, Effects& out) {
    out.records.emplace_back(message);
  };
  replica->on_request = [](RequestId id, const Command&, Effects& out) {
    out.answers.push_back({id, {}});
  };
  auto options = running.options();
  options.request_timeout = std::chrono::hours{1};  // so it can't cause a prompt refusal
  BOOST_REQUIRE(running.start(std::move(replica), std::move(options)));
  std::vector<Send> sends;
  for (int i = 0; i < 400; ++i) {
    sends.push_back({.to = {1}, .message = Bytes(900, 'm')});
  }
  peer->send(sends, sends.size());
  std::vector<std::future<Reply>> taken;  // reads that were accepted before the disk was full
  Reply reply;
  while (reply.status == Status::ok) {
    auto asked = running.submit(get("k"));
    BOOST_REQUIRE(eventually([&] { return ready(asked) || !running.host->healthy(); }));
    if (asked.wait_for(milliseconds{5}) == std::future_status::ready) {
      reply = asked.get();
    } else {
      taken.push_back(std::move(asked));
    }
  }
  BOOST_TEST((reply.status == Status::unavailable));
  BOOST_TEST(reply.why == "the disk is full");
  disk.set_space(UINT64_MAX);
  for (auto& each : taken) {
    // On a busy machine, a refusal can take over 5 ms. The loop above has then counted the read as
    // accepted, so allow a refusal here too.
    const Reply late = each.get();
    BOOST_TEST((late.status == Status::ok || late.why == "the disk is full"), late.why);
  }
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv
