// Nodes inside a program, on real sockets and disks.
#include "quintet/node.h"

#include <sys/socket.h>

#include <filesystem>
#include <future>

#include <boost/test/unit_test.hpp>

#include "tests/eventually.h"
#include "tests/replica_server/replica_world.h"

namespace quintet {
namespace {

struct Nodes {
  Nodes(Protocol its_protocol, std::uint32_t count) : protocol(its_protocol), ports(count) {
    std::string name = (std::filesystem::temp_directory_path() / "quintet-node-XXXXXX").string();
    BOOST_REQUIRE(mkdtemp(name.data()) != nullptr);
    folder = name;
  }
  ~Nodes() {
    nodes.clear();
    std::filesystem::remove_all(folder);
  }

  Options options(std::uint32_t number) const {
    Options options{.protocol = protocol,
                    .number = number,
                    .peers = {},
                    .data = folder / std::to_string(number),
                    .flags = {}};
    for (std::uint32_t i = 1; i <= ports.size() && ports.size() > 1; ++i) {
      options.peers[i] = kv::host::to_text(ports[i - 1].endpoint());
    }
    return options;
  }
  void open_all() {
    for (std::uint32_t number = 1; number <= ports.size(); ++number) {
      nodes.push_back(Node::open(options(number), why));
      BOOST_REQUIRE_MESSAGE(nodes.back() != nullptr, why);
    }
  }

  Protocol protocol;
  std::vector<kv::rpc::HeldPort> ports;
  std::filesystem::path folder;
  std::vector<std::unique_ptr<Node>> nodes;
  std::string why;
};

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
  for (const Protocol protocol : {Protocol::two_phase_commit, Protocol::paxos, Protocol::raft}) {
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

BOOST_AUTO_TEST_CASE(a_node_is_founded_once_and_not_again_when_its_folder_is_lost) {
  Nodes world{Protocol::raft, 1};
  Options options = world.options(1);
  options.flags = {"--join"};
  BOOST_REQUIRE_MESSAGE(Node::found(options, world.why), world.why);
  auto node = Node::open(options, world.why);
  BOOST_REQUIRE_MESSAGE(node != nullptr, world.why);
  BOOST_TEST((node->put("k", "v").status == Status::ok));
  node.reset();
  BOOST_TEST(!Node::found(options, world.why));
  std::filesystem::remove_all(options.data);
  BOOST_TEST(Node::open(options, world.why) == nullptr);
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
  const auto one = Node::open(alone, world.why);
  BOOST_REQUIRE_MESSAGE(one != nullptr, world.why);
  BOOST_REQUIRE(kv::eventually([&] { return one->get("a").status == Status::not_found; }));
  const auto two = Node::open(world.options(2), world.why);
  BOOST_TEST(kv::eventually([&] { return one->get("a").status == Status::unavailable; }));
}

BOOST_AUTO_TEST_CASE(a_callback_may_begin_the_next_operation) {
  Nodes world{Protocol::raft, 1};
  world.open_all();
  Node& node = *world.nodes[0];
  std::promise<std::string> read;
  node.put("k", "v", [&](const Reply&) {
    node.get("k", [&](const Reply& reply) { read.set_value(reply.value); });
  });
  BOOST_TEST(read.get_future().get() == "v");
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
  BOOST_TEST(Node::open(options, world.why) == nullptr);
  BOOST_TEST(world.why ==
             "phase5_server: --peers: does not name --node 3: add 3=HOST:PORT, or give this "
             "replica's number with --node (see --help)");
  options = world.options(1);
  options.peers[1] = "127.0.0.1:port";
  BOOST_TEST(Node::open(options, world.why) == nullptr);
  BOOST_TEST(world.why.find('\n') == std::string::npos);
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace quintet
