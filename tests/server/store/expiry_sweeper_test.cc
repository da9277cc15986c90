#include "server/store/expiry_sweeper.h"

#include <memory>
#include <string>
#include <utility>

#include <boost/test/unit_test.hpp>

#include "server/store/store_service.h"
#include "tests/must.h"

namespace kv {
BOOST_AUTO_TEST_SUITE(phase1_expiry_sweeper)

namespace {

/// As in phase 3: while an erasure is under way, writers add items and erase none.
struct BusyStore final : Service {
  void submit(const Command& command, Done done) override {
    items.submit(command, std::move(done));
    if (changes_something(command.verb)) {
      write();
    }
  }
  bool healthy() const override { return true; }

  void write() {
    for (int i = 0; i < 10'000; ++i) {
      store.put(std::to_string(written++), stored({.value = "v", .ends_ms = 1}));
    }
  }

  Store store;
  StoreService items{store};
  int written = 0;
};

}  // namespace

BOOST_AUTO_TEST_CASE(what_is_over_goes_though_nobody_reads_it) {
  const std::unique_ptr<host::EventLoop> loop = must(host::EventLoop::open());
  Store store;
  StoreService items{store};
  for (int i = 0; i < 1'000; ++i) {
    store.put("over" + std::to_string(i), stored({.value = "v", .ends_ms = 1}));
    store.put("lasts" + std::to_string(i), "v");
  }
  ExpirySweeper sweeper{*loop, items, {.pause = std::chrono::milliseconds{1}}};
  sweeper.start();
  loop->at_turn_end([&] {
    if (store.size() == 1'000) {
      sweeper.stop();
      loop->stop();
    }
  });
  loop->run();
  BOOST_TEST((store.get("lasts0") == "v"));
}

BOOST_AUTO_TEST_CASE(it_keeps_up_with_writers_that_are_ten_times_as_fast_as_its_pages) {
  const std::unique_ptr<host::EventLoop> loop = must(host::EventLoop::open());
  BusyStore busy;
  busy.write();
  ExpirySweeper sweeper{*loop, busy, {.pause = std::chrono::milliseconds{1}}};
  sweeper.start();
  loop->at_turn_end([&] {
    if (busy.written >= 80'000) {
      sweeper.stop();
      loop->stop();
    }
  });
  loop->run();
  BOOST_TEST(busy.store.size() <= 30'000U);
}

BOOST_AUTO_TEST_CASE(one_replica_erases_at_once_whatever_the_numbers_are) {
  MemberList list;
  for (const std::uint32_t node : {4U, 9U, 17U}) {
    list.members.push_back({.node = NodeId{node}, .address = {}});
  }
  const auto seconds = [&list](bool has_leaders) {
    std::string all;
    for (const Member& member : list.members) {
      const auto overdue = ExpirySweeper::overdue_at(member.node, list, has_leaders);
      all += std::to_string(overdue.count() / 1000);
    }
    return all;
  };
  list.leader = NodeId{9};
  BOOST_TEST(seconds(true) == "204");
  BOOST_TEST(seconds(false) == "024");
  list.members.front().state = MemberState::joining;
  BOOST_TEST(seconds(false).substr(1) == "02");
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv
