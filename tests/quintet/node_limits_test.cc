// A node in a program that has too few descriptors, passes extreme arguments, or forks.
#include <fcntl.h>
#include <sys/resource.h>
#include <sys/wait.h>

#include <chrono>
#include <csignal>
#include <filesystem>
#include <memory>
#include <string>

#include <boost/test/unit_test.hpp>

#include "common/os/process/descriptor.h"
#include "quintet/node.h"
#include "tests/quintet/nodes.h"

namespace quintet {
namespace {

/// Lets the process open only so many more descriptors, while it exists.
class DescriptorLimit {
 public:
  explicit DescriptorLimit(int more) {
    const kv::host::Descriptor lowest_free{::open("/dev/null", O_RDONLY | O_CLOEXEC)};
    ::getrlimit(RLIMIT_NOFILE, &before_);
    const rlimit low{static_cast<rlim_t>(lowest_free.number() + more), before_.rlim_max};
    ::setrlimit(RLIMIT_NOFILE, &low);
  }
  DescriptorLimit(const DescriptorLimit&) = delete;
  DescriptorLimit& operator=(const DescriptorLimit&) = delete;
  ~DescriptorLimit() { ::setrlimit(RLIMIT_NOFILE, &before_); }

 private:
  rlimit before_{};
};

}  // namespace

BOOST_AUTO_TEST_SUITE(quintet_node_limits)

BOOST_AUTO_TEST_CASE(with_too_few_descriptors_open_returns_the_reason_and_spoils_no_later_start) {
  std::string folder = (std::filesystem::temp_directory_path() / "quintet-few-XXXXXX").string();
  BOOST_REQUIRE(mkdtemp(folder.data()) != nullptr);
  const Options options{.protocol = Protocol::raft,
                        .number = 1,
                        .peers = {},
                        .data = folder,
                        .flags = {"--sync", "never"}};
  bool served = false;
  for (int more = 0; more < 100 && !served; ++more) {
    const DescriptorLimit limit{more};
    const auto node = Node::open(options);
    served = node.has_value();
    if (served) {
      BOOST_TEST(((*node)->put("k", "v").status == Status::ok));
    } else {
      const std::string why = node.error().message;
      BOOST_TEST((!why.empty() && !why.contains('\n')), why);
    }
  }
  BOOST_TEST(served);
  std::filesystem::remove_all(folder);
}

BOOST_AUTO_TEST_CASE(an_extreme_duration_or_path_works_or_is_refused) {
  using std::chrono::milliseconds;
  Nodes nodes{Protocol::paxos, 1};
  Options options = nodes.options(1);
  for (const milliseconds time : {milliseconds::min(), milliseconds::max()}) {
    for (const Timeouts& wrong : {Timeouts{.answer = time}, {.drain = time}, {.election = time}}) {
      options.timeouts = wrong;
      BOOST_TEST(Node::open(options).error().message.contains(" --"));
    }
  }
  options = nodes.options(1);
  options.data += '\0';
  BOOST_TEST(Node::open(options).error().message.starts_with("an option has a zero byte"));

  Node& node = nodes.open(nodes.options(1));
  nodes.wait_until_served(1);
  Watch watch = node.watch({.key = "k"});
  BOOST_TEST((watch.next(milliseconds::min()).status == Status::ok));
  node.put("k", "v", {});
  BOOST_TEST(kv::eventually([&] { return !watch.next(milliseconds::max()).changes.empty(); }));
}

BOOST_AUTO_TEST_CASE(a_node_returns_to_its_peers_while_a_forked_worker_lives) {
  Nodes nodes{Protocol::two_phase_commit, 2};
  nodes.open_all();
  nodes.wait_until_served(2);
  const pid_t worker = ::fork();
  if (worker == 0) {
    ::pause();
    ::_exit(0);
  }
  BOOST_REQUIRE(worker > 0);
  nodes[2].close();
  const auto again = Node::open(nodes.options(2));
  BOOST_TEST(
      (again && kv::eventually([&] { return (*again)->put("k", "v").status == Status::ok; })));
  ::kill(worker, SIGKILL);
  ::waitpid(worker, nullptr, 0);
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace quintet
