// Messages that come late or twice, at replicas that have restarted and know nothing of them.
#include <boost/test/unit_test.hpp>

#include "tests/phase3_2pc/cluster.h"

namespace kv::two_phase {

using std::chrono::milliseconds;
using std::chrono::seconds;

BOOST_AUTO_TEST_SUITE(phase3_late_messages)

// A coordinator that presumes commit says "committed" about an unknown transaction.
BOOST_AUTO_TEST_CASE(every_later_boot_remembers_an_acknowledged_abort) {
  Cluster cluster{3, {.presumed = Presumed::commit}};
  const std::string key = cluster.key_of_home(1);
  cluster.told(1, put(key, "old"));
  cluster.pass(seconds{1});
  cluster.sent.clear();
  cluster.cut = {{{1}, {3}}, {{2}, {1}}};  // 3 is not asked yet, and the promise of 2 gets lost
  cluster.ask(1, put(key, "aborted"));
  cluster.settle();
  cluster.crash({1});
  cluster.cut.clear();
  cluster.start({1});
  cluster.pass(seconds{1});  // after its restart it aborts, and all acknowledge
  BOOST_TEST(cluster.at(1).coordinator().unacknowledged() == 0U);
  cluster.crash({3});
  cluster.start({3});
  cluster.cut = {{{1}, {3}}};
  cluster.pass(milliseconds{260});  // it has only heard 2
  cluster.cut.clear();
  cluster.bring_again(MessageKind::prepare, {1}, {3});
  cluster.pass(seconds{1});
  for (std::uint32_t i = 1; i <= 3; ++i) {
    BOOST_TEST(cluster.told(i, get(key)).value == "old");
  }
  check_alike(cluster, 3);
}

BOOST_AUTO_TEST_CASE(a_forwarded_write_is_not_executed_again_after_a_restart) {
  Cluster cluster{3};
  const std::string key = cluster.key_of_home(3);
  cluster.told(1, put(key, "zero"));
  cluster.pass(seconds{1});
  cluster.sent.clear();
  // Its commit record is on disk, and the others do not know it.
  cluster.loses = [](const Cluster::Mail& mail) {
    return mail.is(MessageKind::durable, {3}, {3}) || mail.is(MessageKind::decide, {3}, {1}) ||
           mail.is(MessageKind::decide, {3}, {2});
  };
  const RequestId request = cluster.ask(1, put(key, "once"));  // without an ID
  cluster.settle();
  BOOST_TEST(cluster.at(1).participant().prepared() == 1);
  cluster.crash({3});
  cluster.loses = [](const Cluster::Mail&) { return false; };
  cluster.cut = {{{3}, {1}}, {{3}, {2}}};
  cluster.start({3});
  cluster.pass(milliseconds{260});
  cluster.cut.clear();
  cluster.bring_again(MessageKind::forward, {1}, {3});
  cluster.pass(seconds{1});
  BOOST_TEST((cluster.answers[request].status == Status::ok));
  BOOST_TEST(cluster.at(3).participant().state().applied() == 2U);
  check_alike(cluster, 3);
}

BOOST_AUTO_TEST_CASE(a_write_that_reuses_an_id_is_not_refused_for_its_copy_after_it_was_done) {
  Cluster cluster{3};
  cluster.told(1, put("first", "v"));
  Command first = put(cluster.key_of_home(3, 0), "v");
  Command second = put(cluster.key_of_home(3, 1), "v");
  first.origin = second.origin = {.client = "c", .sequence = 1};
  cluster.loses = [](const Cluster::Mail& mail) {
    return mail.is(MessageKind::decide, {3}, {1}) || mail.is(MessageKind::decide, {2}, {1});
  };
  const std::vector<RequestId> requests = cluster.ask(1, {first, second});
  cluster.pass(milliseconds{500});  // node 1 forwards both again
  cluster.loses = [](const Cluster::Mail&) { return false; };
  cluster.pass(seconds{1});
  for (const Command& command : {first, second}) {
    BOOST_REQUIRE(cluster.told(3, get(command.key)).value == "v");
  }
  for (const RequestId request : requests) {
    BOOST_TEST((cluster.answers.at(request).status == Status::ok));
  }
}

BOOST_AUTO_TEST_CASE(a_long_prepare_is_not_tried_again_while_a_link_still_carries_it) {
  Cluster cluster{3};
  int copies = 0;
  cluster.loses = [&copies](const Cluster::Mail& mail) {
    const bool is_long = mail.message.size() >= wire::long_message_bytes;
    const bool is_slow = mail.from == NodeId{2} && mail.to == NodeId{3};
    copies += is_long && is_slow ? 1 : 0;
    return is_slow || (is_long && mail.from == NodeId{1});
  };
  for (const std::uint32_t node : {1U, 2U}) {  // node 1 is first, and keeps the key
    const Write shared{.key = "~", .value = std::string(wire::long_message_bytes, 'v')};
    const Write own{.key = cluster.key_of_home(node), .value = "v"};
    cluster.ask(node, Command{.verb = Verb::batch, .writes = {own, shared}});
    cluster.settle();
  }
  cluster.pass(std::chrono::milliseconds{100});
  BOOST_TEST(copies == 1);
}

BOOST_AUTO_TEST_CASE(the_copies_of_a_waiting_write_share_its_place_and_its_reply) {
  Cluster cluster{3};
  cluster.told(1, put("first", "v"));
  Command write = put(cluster.key_of_home(3), "v");
  cluster.loses = [](const Cluster::Mail& mail) { return mail.is(MessageKind::vote, {2}, {3}); };
  cluster.ask(3, write);  // it keeps the key
  write.origin = {.client = "c", .sequence = 1};
  std::vector<RequestId> copies;
  for (const std::uint32_t node : {3U, 1U, 2U}) {
    copies.push_back(cluster.ask(node, write));
    cluster.pass(milliseconds{130});  // the forwarders repeat it too
  }
  BOOST_TEST(cluster.at(3).scheduler().pending() == 2U);
  cluster.loses = [](const Cluster::Mail&) { return false; };
  cluster.pass(seconds{1});
  for (const RequestId copy : copies) {
    BOOST_TEST((cluster.answers.at(copy).status == Status::ok));
  }
  BOOST_TEST(cluster.at(3).participant().state().applied() == 3U);
}

BOOST_AUTO_TEST_CASE(a_participant_that_recovers_publishes_no_change_again) {
  Cluster cluster{3};
  BOOST_REQUIRE((cluster.told(1, put(cluster.key_of_home(1), "v")).status == Status::ok));
  std::size_t bytes = 0;
  cluster.on_effects = [&bytes](NodeId, const Effects& out) {
    for (const ChangeBatch& batch : out.changes) {
      bytes += batch.changes.size();
    }
  };
  cluster.kill_role(1, "participant");
  cluster.pass(std::chrono::seconds{1});
  cluster.start_role(1, "participant");
  cluster.pass(std::chrono::seconds{1});
  BOOST_TEST(bytes == 0U);
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::two_phase
