#include <cstdlib>
#include <fstream>
#include <map>
#include <string>

#include <boost/test/unit_test.hpp>

#include "common/os/process/limits/memory_limit.h"
#include "common/os/process/limits/processors.h"

namespace kv::host {
BOOST_AUTO_TEST_SUITE(host_cgroups)

namespace {

constexpr const char* unified_mount = "30 24 0:26 / /cg rw shared:4 - cgroup2 cgroup2 rw\n";

using FileTexts = std::map<std::string, std::string>;

/// Returns what `read` finds on a machine with these files.
auto limit_with(const auto& read, const std::string& mounts, const std::string& cgroups,
                FileTexts files) {
  std::string root = (std::filesystem::temp_directory_path() / "quintet_cgroup_XXXXXX").string();
  BOOST_REQUIRE(::mkdtemp(root.data()) != nullptr);
  files["/proc/self/mountinfo"] = mounts;
  files["/proc/self/cgroup"] = cgroups;
  for (const auto& [name, text] : files) {
    const std::filesystem::path path = root + name;
    std::filesystem::create_directories(path.parent_path());
    std::ofstream{path} << text;
  }
  const auto limit = read(root);
  std::filesystem::remove_all(root);
  return limit;
}

/// 0: no quota.
std::uint32_t quota_with(const std::string& mounts, const std::string& cgroups,
                         const FileTexts& files) {
  return limit_with(cpu_quota, mounts, cgroups, files).value_or(0);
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

BOOST_AUTO_TEST_CASE(the_lowest_memory_limit_of_a_cgroup_and_its_parents_counts) {
  const FileTexts files{{"/cg/a/memory.max", "4000\n"},    {"/cg/a/b/memory.max", "max\n"},
                        {"/cg/a/b/memory.high", "5000\n"}, {"/cg/a/c/memory.high", "3000\n"},
                        {"/cg/d/memory.max", "max\n"},     {"/cg/d/memory.high", ""}};
  BOOST_TEST(limit_with(cgroup_memory_bytes, unified_mount, "0::/a/b\n", files) == 4000U);
  BOOST_TEST(limit_with(cgroup_memory_bytes, unified_mount, "0::/a/c\n", files) == 3000U);
  BOOST_TEST(limit_with(cgroup_memory_bytes, unified_mount, "0::/d\n", files) == no_memory_limit);
}

BOOST_AUTO_TEST_CASE(in_version_1_memory_has_a_hierarchy_of_its_own) {
  const std::string mounts =
      "37 36 0:33 / /cpu ro - cgroup cgroup rw,cpu\n38 36 0:34 / /m ro - cgroup cgroup rw,memory\n";
  const FileTexts files{{"/m/memory.limit_in_bytes", "9223372036854771712\n"},
                        {"/m/a/memory.limit_in_bytes", "8192\n"},
                        {"/m/a/b/memory.limit_in_bytes", "9223372036854771712\n"},
                        {"/m/c/memory.limit_in_bytes", "4096\n"}};
  BOOST_TEST(limit_with(cgroup_memory_bytes, mounts, "4:cpu:/c\n3:memory:/a/b\n", files) == 8192U);
}

BOOST_AUTO_TEST_CASE(a_container_of_version_1_sees_the_memory_limit_of_a_hidden_parent) {
  const std::string mount = "38 36 0:34 /task/x /m ro - cgroup cgroup rw,memory\n";
  FileTexts files{{"/m/memory.limit_in_bytes", "9223372036854771712\n"}};
  BOOST_TEST(limit_with(cgroup_memory_bytes, mount, "3:memory:/task/x\n", files) ==
             no_memory_limit);
  files["/m/memory.stat"] = "cache 12\nhierarchical_memory_limit 8192\ntotal_rss 16\n";
  BOOST_TEST(limit_with(cgroup_memory_bytes, mount, "3:memory:/task/x\n", files) == 8192U);
}

BOOST_AUTO_TEST_CASE(the_paths_of_a_mount_may_have_escaped_bytes) {
  const std::string mount = "38 36 0:34 /a\\134x2db /m\\040n ro - cgroup cgroup rw,memory\n";
  const FileTexts files{{"/m n/c/memory.limit_in_bytes", "8192\n"}};
  BOOST_TEST(limit_with(cgroup_memory_bytes, mount, "3:memory:/a\\x2db/c\n", files) == 8192U);
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::host
