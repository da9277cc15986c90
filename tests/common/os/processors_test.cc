#include "common/os/process/processors.h"

#include <cstdlib>
#include <fstream>
#include <map>
#include <string>

#include <boost/test/unit_test.hpp>

namespace kv::host {
BOOST_AUTO_TEST_SUITE(host_processors)

namespace {

constexpr const char* unified_mount = "30 24 0:26 / /cg rw shared:4 - cgroup2 cgroup2 rw\n";

/// On a machine with these files. 0: no quota.
std::uint32_t quota_with(const std::string& mounts, const std::string& cgroups,
                         std::map<std::string, std::string> files) {
  std::string root = (std::filesystem::temp_directory_path() / "quintet_cgroup_XXXXXX").string();
  BOOST_REQUIRE(::mkdtemp(root.data()) != nullptr);
  files["/proc/self/mountinfo"] = mounts;
  files["/proc/self/cgroup"] = cgroups;
  for (const auto& [name, text] : files) {
    const std::filesystem::path path = root + name;
    std::filesystem::create_directories(path.parent_path());
    std::ofstream{path} << text;
  }
  const std::uint32_t quota = cpu_quota(root).value_or(0);
  std::filesystem::remove_all(root);
  return quota;
}

}  // namespace

BOOST_AUTO_TEST_CASE(a_quota_is_rounded_up) {
  BOOST_TEST(quota_with(unified_mount, "0::/\n", {{"/cg/cpu.max", "250000 100000\n"}}) == 3U);
  BOOST_TEST(quota_with(unified_mount, "0::/\n", {{"/cg/cpu.max", "1000 100000\n"}}) == 1U);
}

BOOST_AUTO_TEST_CASE(the_lowest_quota_of_a_cgroup_and_its_parents_counts) {
  BOOST_TEST(quota_with(unified_mount, "0::/a/b/c\n",
                        {{"/cg/a/cpu.max", "400000 100000\n"},
                         {"/cg/a/b/cpu.max", "800000 100000\n"},
                         {"/cg/a/b/c/cpu.max", "max 100000\n"},
                         {"/cg/other/cpu.max", "100000 100000\n"}}) == 4U);
}

BOOST_AUTO_TEST_CASE(a_container_of_version_1_sees_only_its_own_cgroups) {
  const std::string mounts =
      std::string{unified_mount} + "37 36 0:33 /docker/x /cpu ro - cgroup cgroup rw,cpu,cpuacct\n";
  const std::map<std::string, std::string> files{
      {"/cpu/cpu.cfs_quota_us", "300000\n"},   {"/cpu/cpu.cfs_period_us", "50000\n"},
      {"/cpu/a/cpu.cfs_quota_us", "100000\n"}, {"/cpu/a/cpu.cfs_period_us", "50000\n"},
      {"/cpu/b/cpu.cfs_quota_us", "-1\n"},     {"/cpu/b/cpu.cfs_period_us", "50000\n"}};
  BOOST_TEST(quota_with(mounts, "3:cpuset:/\n2:cpu,cpuacct:/docker/x/a\n0::/\n", files) == 2U);
  BOOST_TEST(quota_with(mounts, "2:cpu,cpuacct:/docker/x/b\n", files) == 6U);
  BOOST_TEST(quota_with(mounts, "2:cpu,cpuacct:/docker/y\n", files) == 0U);
}

BOOST_AUTO_TEST_CASE(missing_or_damaged_files_give_no_quota) {
  BOOST_TEST(quota_with("\nshort line\n", "", {}) == 0U);
  for (const char* text : {"", "max 100000", "100000", "100000 0"}) {
    BOOST_TEST(quota_with(unified_mount, "0::/\n", {{"/cg/cpu.max", text}}) == 0U);
  }
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::host
