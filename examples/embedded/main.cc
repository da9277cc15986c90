// Five replicas in this process, in a temporary folder. It writes at one, reads at another, and
// prints `ok`.
//
// embedded [PORT]: the first of five free ports, 7101 by default.
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <string>
#include <vector>

#include "quintet/node.h"

namespace {

int fail(std::uint32_t number, const std::string& why) {
  std::fprintf(stderr, "node %u: %s\n", number, why.c_str());
  return 1;
}

int run_new_cluster(unsigned long port, const std::string& folder) {
  std::map<std::uint32_t, std::string> peers;
  for (std::uint32_t i = 0; i < 5; ++i) {
    peers[i + 1] = "127.0.0.1:" + std::to_string(port + i);
  }

  std::vector<std::unique_ptr<quintet::Node>> nodes;
  for (const auto& [number, address] : peers) {
    const quintet::Options options{.number = number,
                                   .peers = peers,
                                   .data = folder + "/node" + std::to_string(number),
                                   .join = true};
    // This program has just made the folder, so it knows that the cluster is new. A program that
    // keeps its data founds only once, when its operator says so. It must not found whenever its
    // folder is empty: after a forgotten mount, that would begin a second cluster.
    if (const auto founded = quintet::Node::found(options); !founded) {
      return fail(number, founded.error().message);
    }
    auto opened = quintet::Node::open(options);
    if (!opened) {
      return fail(number, opened.error().message);
    }
    nodes.push_back(std::move(*opened));
  }

  quintet::Reply put;
  do {  // `unavailable` means that nothing was done: the replicas are not connected yet
    put = nodes[0]->put("colour", "deep blue");
  } while (put.status == quintet::Status::unavailable);
  const quintet::Reply got = nodes[3]->get("colour");
  std::puts(got.value == "deep blue" ? "ok" : (put.why + got.why).c_str());
  return got.value == "deep blue" ? 0 : 1;
}

}  // namespace

int main(int argc, char** argv) {
  std::string folder = std::filesystem::temp_directory_path() / "quintet-embedded-XXXXXX";
  if (mkdtemp(folder.data()) == nullptr) {
    std::perror(folder.c_str());
    return 1;
  }
  const unsigned long port = argc > 1 ? std::strtoul(argv[1], nullptr, 10) : 7101;
  const int status = run_new_cluster(port, folder);
  std::filesystem::remove_all(folder);
  return status;
}
