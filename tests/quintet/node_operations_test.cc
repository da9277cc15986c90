// Transactions, revisions, expiry, IDs and scans of a Node, under each protocol.
#include <chrono>
#include <functional>
#include <set>
#include <string>
#include <thread>

#include <boost/test/unit_test.hpp>

#include "quintet/node.h"
#include "tests/eventually.h"
#include "tests/quintet/nodes.h"

namespace quintet {
namespace {

void with_each_protocol(const std::function<void(Node& one, Node& two)>& test) {
  for (const Protocol protocol : all_protocols) {
    Nodes world{protocol, 2};
    world.open_all();
    world.wait_until_served(1);
    world.wait_until_served(2);
    BOOST_TEST_CONTEXT("phase " << static_cast<int>(protocol)) {
      test(world[1], world[2]);
    }
  }
}

std::set<std::string> keys_by_turns(Node& one, Node& two, Scan scan) {
  std::set<std::string> keys;
  for (int pages = 0; pages == 0 || scan.from != 0; ++pages) {
    const ScanPage page = (pages % 2 == 0 ? one : two).scan(scan);
    BOOST_REQUIRE_MESSAGE(page.status == Status::ok, page.why);
    keys.insert(page.keys.begin(), page.keys.end());
    scan.from = page.next;
  }
  return keys;
}

}  // namespace

BOOST_AUTO_TEST_SUITE(quintet_node_operations)

BOOST_AUTO_TEST_CASE(a_transaction_writes_only_if_all_its_conditions_hold) {
  with_each_protocol([](Node& one, Node& two) {
    const Reply absent = one.read("a");
    const Reply first = one.put_if_absent("a", "1");
    BOOST_TEST((two.put_if_absent("a", "2").status == Status::conflict));
    BOOST_TEST(two.read("a").revision == first.revision);
    const auto status_if = [&](Transaction& conditions) {
      return name_of(two.commit(conditions.put("b", "1")).status);
    };
    BOOST_TEST(status_if(Transaction{}.if_value("a", "1").if_absent("a")) == "conflict");
    BOOST_TEST((one.get("b").status == Status::not_found));
    BOOST_TEST(status_if(Transaction{}.if_revision("a", first.revision)) == "ok");
    one.put("a", "1");
    BOOST_TEST(status_if(Transaction{}.if_revision("a", first.revision)) == "conflict");
    BOOST_TEST(status_if(Transaction{}.if_unchanged("a", one.read("a")).erase("a")) == "ok");
    BOOST_TEST(status_if(Transaction{}.if_unchanged("a", absent)) == "conflict");
    BOOST_TEST(status_if(Transaction{}.if_unchanged("a", one.read("a"))) == "ok");
  });
}

BOOST_AUTO_TEST_CASE(a_lock_expires_and_its_next_holder_has_a_higher_revision) {
  with_each_protocol([](Node& one, Node& two) {
    const auto take = [](Node& node, std::chrono::milliseconds time) {
      return node.commit(Transaction{}.if_absent("lock").put("lock", "").expire_after(time));
    };
    const Reply first = take(one, std::chrono::milliseconds{20});
    BOOST_REQUIRE((first.status == Status::ok));
    BOOST_REQUIRE(kv::eventually([&] { return keys_by_turns(one, two, {"lock"}).empty(); }));
    BOOST_TEST(take(two, std::chrono::hours{1}).revision > first.revision);
    BOOST_TEST((take(one, std::chrono::hours{1}).status == Status::conflict));
  });
}

BOOST_AUTO_TEST_CASE(a_transaction_with_an_id_is_executed_once_at_any_node) {
  with_each_protocol([](Node& one, Node& two) {
    const Transaction once = Transaction{}.put("k", "first").id("client", 1);
    const Reply first = one.commit(once);
    one.put("k", "later");
    BOOST_TEST((two.commit(once) == first));
    BOOST_TEST(two.get("k").value == "later");
    BOOST_TEST(
        (two.commit(Transaction{}.erase("k").id("client", 1)).status == Status::bad_request));
  });
}

BOOST_AUTO_TEST_CASE(a_scan_has_the_keys_with_its_prefix_and_continues_at_another_node) {
  with_each_protocol([](Node& one, Node& two) {
    Transaction fill;
    std::set<std::string> wanted;
    for (int i = 0; i < 300; ++i) {
      fill.put(*wanted.insert("user*" + std::to_string(i)).first, "");
      fill.put("user:" + std::to_string(i), "");
    }
    BOOST_REQUIRE((one.commit(fill).status == Status::ok));
    BOOST_TEST(keys_by_turns(one, two, {.prefix = "user*", .keys_max = 50}) == wanted);
    BOOST_TEST((one.scan({.from = UINT64_MAX}).status == Status::ok));
  });
}

BOOST_AUTO_TEST_CASE(a_wrong_argument_is_refused_and_nothing_is_written) {
  Nodes world{Protocol::raft, 1};
  Node& node = world.open(world.options(1));
  node.put("empty", "");
  for (Transaction wrong : {Transaction{}.if_unchanged("empty", node.get("empty")),
                            Transaction{}.if_revision("empty", 0),
                            Transaction{}.expire_after(std::chrono::milliseconds{0}),
                            Transaction{}.expire_after(std::chrono::milliseconds::max()),
                            Transaction{}.id("", 1), Transaction{}.id("client", 0),
                            Transaction{}.id(std::string(65, 'c'), 1), Transaction{}.erase("")}) {
    const Reply reply = node.commit(wrong.put("k", "v"));
    BOOST_TEST((reply.status == Status::bad_request), reply.why);
  }
  BOOST_TEST((node.get("k").status == Status::not_found));
  BOOST_TEST((node.scan({.keys_max = 0}).status == Status::bad_request));
  BOOST_TEST((node.scan({.keys_max = 1001}).status == Status::bad_request));
}

BOOST_AUTO_TEST_CASE(a_watch_loads_the_key_and_sees_the_writes_of_another_node_until_close) {
  with_each_protocol([](Node& one, Node& two) {
    one.put("k", "old");
    Watch watch = two.watch({.key = "k", .loads = true});
    std::string seen;
    const auto comes_to_see = [&](const std::string& wanted) {
      return kv::eventually([&] {
        for (const Change& change : watch.next(std::chrono::seconds{1}).changes) {
          seen += std::string{name_of(change.kind)} + " " + change.value + ";";
        }
        return seen == wanted;
      });
    };
    BOOST_TEST(comes_to_see("reload ;put old;loaded ;"), seen);
    seen.clear();
    one.put("k", "new");
    one.erase("k");
    BOOST_TEST(comes_to_see("put new;delete ;"), seen);
    std::jthread closer{[&two] { two.close(); }};
    BOOST_TEST((watch.next(std::chrono::minutes{1}).status != Status::ok));
    closer.join();
    BOOST_TEST(watch.next({}).why == "the node is closed");
  });
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace quintet
