// A node in a program that has too few descriptors.
#include <fcntl.h>
#include <sys/resource.h>

#include <filesystem>
#include <memory>
#include <string>

#include <boost/test/unit_test.hpp>

#include "common/os/process/descriptor.h"
#include "quintet/node.h"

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
      BOOST_TEST((!why.empty() && why.find('\n') == std::string::npos), why);
    }
  }
  BOOST_TEST(served);
  std::filesystem::remove_all(folder);
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace quintet
