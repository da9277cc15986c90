#include "phase2_rpc/server/open_watches.h"

#include <atomic>
#include <future>
#include <memory>
#include <utility>

#include <boost/test/unit_test.hpp>

#include "server/store/store_service.h"

namespace kv::rpc {
namespace {

struct WatchingWorld {
  /// It waits for a change of `k` after this call.
  std::future<WatchReply> start(std::uint64_t wait_ms, std::function<bool()> is_full = {}) {
    service.feed();
    Reply now;
    store.apply({.key = "k", .wants_revision = true}, now);
    const auto reply = std::make_shared<std::promise<WatchReply>>();
    watches.start(
        {.key = "k", .after = Position{now.revision}, .wait_ms = wait_ms},
        [reply](const WatchReply& came) { reply->set_value(came); }, std::move(is_full));
    return reply->get_future();
  }
  void put() {
    service.submit({.verb = Verb::put, .key = "k", .value = "v"}, [](const Reply&) {});
  }

  ShardedStore store{4};
  ShardedStoreService service{store};
  OpenWatches watches{service};
};

}  // namespace

BOOST_AUTO_TEST_SUITE(phase2_open_watches)

BOOST_FIXTURE_TEST_CASE(a_watch_ends_at_its_change_its_deadline_or_the_stop, WatchingWorld) {
  put();
  auto patient = start(UINT64_MAX);
  const WatchReply brief = start(1).get();
  BOOST_TEST((brief.status == Status::ok && brief.changes.empty()));
  put();
  BOOST_TEST(patient.get().changes.size() == 1U);
  auto last = start(UINT64_MAX);
  watches.stop();
  BOOST_TEST((last.get().status == Status::unavailable));
  BOOST_TEST((start(0).get().status == Status::unavailable));
}

BOOST_FIXTURE_TEST_CASE(a_caller_that_reads_no_answers_gets_no_changes, WatchingWorld) {
  std::atomic<bool> is_full{false};
  auto reply = start(UINT64_MAX, [&is_full] { return is_full.load(); });
  is_full = true;
  put();
  BOOST_TEST((reply.get().status == Status::unavailable));
  watches.stop();
}

BOOST_FIXTURE_TEST_CASE(a_caller_that_becomes_full_during_a_poll_gets_no_changes, WatchingWorld) {
  bool is_full = false;
  auto reply = start(UINT64_MAX, [this, &is_full] {
    put();
    return std::exchange(is_full, true);
  });
  BOOST_TEST((reply.get().status == Status::unavailable));
  watches.stop();
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::rpc
