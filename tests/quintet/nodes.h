// The nodes of one cluster in this process, on real sockets and disks.
#pragma once

#include <array>
#include <filesystem>
#include <memory>
#include <string>
#include <vector>

#include <boost/test/unit_test.hpp>

#include "quintet/node.h"
#include "tests/eventually.h"
#include "tests/must.h"
#include "tests/server/replica/replica_world.h"

namespace quintet {

inline constexpr std::array all_protocols{Protocol::two_phase_commit, Protocol::paxos,
                                          Protocol::raft};

struct Nodes {
  Nodes(Protocol its_protocol, std::uint32_t count) : protocol(its_protocol), ports(count) {
    std::string name = (std::filesystem::temp_directory_path() / "quintet-node-XXXXXX").string();
    BOOST_REQUIRE(mkdtemp(name.data()) != nullptr);
    folder = name;
  }
  Nodes(const Nodes&) = delete;
  Nodes& operator=(const Nodes&) = delete;
  ~Nodes() {
    nodes.clear();
    std::filesystem::remove_all(folder);
  }

  Options options(std::uint32_t number) const {
    Options options{
        .protocol = protocol, .number = number, .data = folder / std::to_string(number)};
    for (std::uint32_t i = 1; i <= ports.size() && ports.size() > 1; ++i) {
      options.peers[i] = kv::host::to_text(ports[i - 1].endpoint());
    }
    return options;
  }
  /// Founds a node with peers at its first open(), unless it joins.
  Node& open(const Options& with) {
    if (with.peers.size() > 1 && !with.join && !std::filesystem::exists(with.data)) {
      const Result<> founded = Node::found(with);
      BOOST_REQUIRE_MESSAGE(founded, founded.error().message);
    }
    nodes.push_back(kv::must(Node::open(with)));
    return *nodes.back();
  }
  void open_all() {
    for (std::uint32_t number = 1; number <= ports.size(); ++number) {
      open(options(number));
    }
  }
  /// It writes the key `ready`.
  void wait_until_served(std::uint32_t number) {
    Node& node = (*this)[number];
    BOOST_REQUIRE(kv::eventually([&] { return node.put("ready", "").status == Status::ok; }));
  }
  Node& operator[](std::uint32_t number) { return *nodes.at(number - 1); }

  Protocol protocol;
  std::vector<kv::rpc::HeldPort> ports;
  std::filesystem::path folder;
  std::vector<std::unique_ptr<Node>> nodes;
};

}  // namespace quintet
