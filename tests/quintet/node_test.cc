// Nodes inside a program, on real sockets and disks.
#include "quintet/node.h"

#include <sys/socket.h>

#include <atomic>
#include <filesystem>

#include <boost/test/unit_test.hpp>

#include "tests/common/os/certificates.h"
#include "tests/eventually.h"
#include "tests/must.h"
#include "tests/quintet/nodes.h"

namespace quintet {
namespace {

std::size_t listening_sockets() {
  std::size_t count = 0;
  for (const auto& each : std::filesystem::directory_iterator{"/proc/self/fd"}) {
    int listens = 0;
    socklen_t length = sizeof listens;
    const int number = std::stoi(each.path().filename());
    count += ::getsockopt(number, SOL_SOCKET, SO_ACCEPTCONN, &listens, &length) == 0 && listens;
  }
  return count;
}

}  // namespace

BOOST_AUTO_TEST_SUITE(quintet_node)

BOOST_AUTO_TEST_CASE(what_is_written_at_one_node_is_read_at_another) {
  for (const Protocol protocol : all_protocols) {
    Nodes world{protocol, 3};
    world.open_all();
    Reply put;
    BOOST_REQUIRE(kv::eventually([&] {  // until the nodes are connected
      put = world.nodes[0]->put("colour", "deep blue");
      return put.status != Status::unavailable;
    }));
    BOOST_TEST((put.status == Status::ok), put.why);
    Reply got;
    BOOST_REQUIRE(kv::eventually([&] {
      got = world.nodes[2]->get("colour");
      return got.status != Status::unavailable;
    }));
    BOOST_TEST(got.value == "deep blue", got.why);
  }
}

BOOST_AUTO_TEST_CASE(a_node_alone_has_all_operations_and_remembers_them) {
  Nodes world{Protocol::raft, 1};
  world.open_all();
  Node& node = *world.nodes[0];
  BOOST_TEST((node.put("k", "1").status == Status::ok));
  BOOST_TEST((node.compare_and_set("k", "0", "2").status == Status::conflict));
  BOOST_TEST((node.compare_and_set("k", "1", "2").status == Status::ok));
  BOOST_TEST((node.put("gone", "x").status == Status::ok));
  BOOST_TEST((node.erase("gone").status == Status::ok));
  world.nodes.clear();
  world.open_all();
  BOOST_TEST(world.nodes[0]->get("k").value == "2");
  BOOST_TEST((world.nodes[0]->get("gone").status == Status::not_found));
}

BOOST_AUTO_TEST_CASE(the_first_write_of_a_node_without_its_peers_is_certainly_not_executed) {
  for (const Protocol protocol : all_protocols) {
    Nodes world{protocol, 2};
    const Reply early = world.open(world.options(1)).put("k", "v");
    BOOST_TEST(name_of(early.status) == "unavailable", early.why);
    world.open(world.options(2));
    world.wait_until_served(1);
    BOOST_TEST(name_of(world[1].get("k").status) == "not_found");
  }
}

BOOST_AUTO_TEST_CASE(a_node_whose_store_is_full_is_not_healthy) {
  Nodes world{Protocol::raft, 1};
  Options options = world.options(1);
  options.flags = {"--memory-max", "4MiB"};
  Node& node = world.open(options);
  BOOST_TEST(kv::eventually([&] { return node.healthy(); }));
  for (char key = 'a'; key <= 'z'; ++key) {
    node.put(std::string(1, key), std::string(500'000, 'v'));
  }
  BOOST_TEST(kv::eventually([&] { return !node.healthy(); }));
}

BOOST_AUTO_TEST_CASE(a_node_is_founded_once_and_not_again_when_its_folder_is_lost) {
  Nodes world{Protocol::raft, 1};
  Options options = world.options(1);
  options.join = true;
  const Result<> founded = Node::found(options);
  BOOST_REQUIRE_MESSAGE(founded, founded.error().message);
  auto node = kv::must(Node::open(options));
  BOOST_TEST((node->put("k", "v").status == Status::ok));
  node.reset();
  BOOST_TEST(!Node::found(options));
  std::filesystem::remove_all(options.data);
  BOOST_TEST(!Node::open(options));
}

BOOST_AUTO_TEST_CASE(a_node_with_peers_refuses_a_folder_without_data_until_it_is_founded) {
  for (const Protocol protocol : all_protocols) {
    const Nodes world{protocol, 2};
    const Options options = world.options(1);
    const auto refused = Node::open(options);
    BOOST_REQUIRE(!refused);
    BOOST_TEST(refused.error().message.contains("--found"));
    BOOST_TEST(refused.error().message.contains("--join"));
    BOOST_TEST(!std::filesystem::exists(options.data));
    BOOST_REQUIRE(Node::found(options));
    BOOST_TEST(Node::open(options).has_value());
  }
}

BOOST_AUTO_TEST_CASE(a_node_that_began_a_second_cluster_stops_when_a_member_of_the_first_calls) {
  Nodes world{Protocol::raft, 2};
  world.open_all();
  for (const char* const key : {"a", "b", "c"}) {  // later records say that the list is committed
    BOOST_REQUIRE(
        kv::eventually([&] { return world.nodes[1]->put(key, "v").status == Status::ok; }));
  }
  world.nodes.clear();
  Options alone = world.options(1);
  alone.peers.erase(2);
  std::filesystem::remove_all(alone.data);
  const auto one = kv::must(Node::open(alone));
  BOOST_REQUIRE(kv::eventually([&] { return one->get("a").status == Status::not_found; }));
  const auto two = Node::open(world.options(2));
  BOOST_TEST(kv::eventually([&] { return one->get("a").status == Status::unavailable; }));
}

BOOST_AUTO_TEST_CASE(a_node_with_a_certificate_works_only_with_a_peer_that_has_one) {
  kv::host::Certificates certificates;
  certificates.authority("ours");
  Nodes world{Protocol::raft, 2};
  const auto with_tls = [&](std::uint32_t number) {
    const kv::host::TlsFiles files = certificates.signed_by("ours", std::to_string(number));
    Options options = world.options(number);
    options.tls = {files.certificate, files.key, files.authority};
    return options;
  };
  std::atomic<bool> names_tls{false};
  Options one = with_tls(1);
  one.on_warning = [&](const std::string& line) {
    names_tls = names_tls || line.contains("(TLS: ");
  };
  world.open(one);
  Node& plain = world.open(world.options(2));
  BOOST_TEST(kv::eventually([&] { return names_tls.load(); }));
  plain.close();
  world.open(with_tls(2));
  world.wait_until_served(1);
  world.nodes.clear();
}

BOOST_AUTO_TEST_CASE(the_election_timeout_is_checked_as_its_protocol_needs_it) {
  for (const Protocol protocol : all_protocols) {
    Nodes world{protocol, 1};
    Options options = world.options(1);
    options.timeouts.election = std::chrono::milliseconds{0};
    BOOST_TEST(Node::open(options).error().message.contains("election"));
    options.timeouts.election = std::chrono::milliseconds{50};
    BOOST_TEST(Node::open(options).has_value() == (protocol != Protocol::two_phase_commit));
  }
}

BOOST_AUTO_TEST_CASE(a_node_is_added_leads_and_is_removed) {
  Nodes world{Protocol::raft, 2};
  Options founder = world.options(1);
  founder.peers.erase(2);
  founder.join = true;
  BOOST_REQUIRE(Node::found(founder));
  Options joiner = world.options(2);
  joiner.join = true;
  Node& one = world.open(founder);
  Node& two = world.open(joiner);
  const auto succeeds = [](const auto& change) {
    return kv::eventually([&] { return change().status == Status::ok; });
  };
  BOOST_TEST((one.add_member(2, "no address").status == Status::bad_request));
  BOOST_REQUIRE(succeeds([&] { return one.add_member(2, joiner.peers[2]); }));
  const std::vector<Member> both{{1, joiner.peers[1], true}, {2, joiner.peers[2], true}};
  BOOST_TEST(kv::eventually([&] { return one.members() == both; }));
  BOOST_REQUIRE(succeeds([&] { return one.transfer_leadership(2); }));
  BOOST_TEST(kv::eventually([&] { return one.leader() == 2U; }));
  BOOST_REQUIRE(succeeds([&] { return two.transfer_leadership(1); }));
  BOOST_REQUIRE(succeeds([&] { return one.remove_member(2); }));
  BOOST_TEST(kv::eventually([&] { return one.members() == std::vector{both.front()}; }));
}

BOOST_AUTO_TEST_CASE(a_node_with_neither_join_nor_another_peer_stays_alone) {
  for (const Protocol protocol : all_protocols) {
    Nodes world{protocol, 2};
    Options lone = world.options(1);
    lone.peers.erase(2);
    Options joiner = world.options(2);
    joiner.join = true;
    world.open(lone);
    world.open(joiner);
    world.wait_until_served(1);
    const Reply refused = world[1].add_member(2, joiner.peers[2]);
    BOOST_TEST((refused.status == Status::bad_request));
    BOOST_TEST(refused.why.contains("Restart node 1 with --join"), refused.why);

    world[1].close();
    Options growing = lone;
    growing.join = true;
    Node& one = world.open(growing);
    BOOST_REQUIRE(
        kv::eventually([&] { return one.add_member(2, joiner.peers[2]).status == Status::ok; }));
    one.close();
    for (const Options& options : {lone, Options{.protocol = protocol, .data = lone.data}}) {
      const auto reopened = Node::open(options);
      BOOST_REQUIRE(!reopened);
      BOOST_TEST(reopened.error().message.contains("Restart node 1 with --join"));
    }
  }
}

BOOST_AUTO_TEST_CASE(a_leader_hands_over_when_it_is_closed) {
  for (const Protocol protocol : {Protocol::paxos, Protocol::raft}) {
    Nodes world{protocol, 3};
    for (const std::uint32_t number : {1U, 2U, 3U}) {
      Options options = world.options(number);
      options.timeouts.election = std::chrono::milliseconds{number == 1 ? 1000 : 600'000};
      world.open(options);
    }
    const auto writes_at = [&](std::size_t index) {
      return kv::eventually([&] { return world.nodes[index]->put("k", "v").status == Status::ok; });
    };
    BOOST_REQUIRE(writes_at(1) && writes_at(2));
    world.nodes[0]->close();
    BOOST_TEST(writes_at(1));
  }
}

BOOST_AUTO_TEST_CASE(it_opens_no_port_but_the_one_for_its_peers) {
  const std::size_t before = listening_sockets();
  Nodes alone{Protocol::raft, 1};
  alone.open_all();
  BOOST_TEST(listening_sockets() == before);
  Nodes two{Protocol::raft, 2};
  two.open_all();
  BOOST_TEST(listening_sockets() == before + 2);
}

BOOST_AUTO_TEST_CASE(what_cannot_be_opened_is_one_line_that_says_why) {
  Nodes world{Protocol::raft, 2};
  Options options = world.options(2);
  options.number = 3;
  BOOST_TEST(Node::open(options).error().message ==
             "phase5_server: --peers: does not name --node 3: add 3=HOST:PORT, or give this "
             "replica's number with --node (see --help)");
  options = world.options(1);
  options.peers[1] = "127.0.0.1:port";
  const auto opened = Node::open(options);
  BOOST_TEST(!opened);
  BOOST_TEST(!opened.error().message.contains('\n'));
  options = world.options(1);
  options.flags = {"--record", world.folder};
  BOOST_TEST(Node::open(options).error().message == "--record: only a server can record");
}

BOOST_AUTO_TEST_CASE(the_form_of_earlier_releases_opens_or_gives_the_reason) {
  const Nodes world{Protocol::raft, 1};
  Options options = world.options(1);
  std::string why;
  BOOST_TEST((Node::open(options, why) != nullptr), why);
  options.flags = {"--record", world.folder};
  BOOST_TEST(!Node::open(options, why));
  BOOST_TEST(why == "--record: only a server can record");
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace quintet
