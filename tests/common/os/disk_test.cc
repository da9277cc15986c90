#include "common/os/disk/disk.h"

#include <unistd.h>

#include <array>
#include <cstdlib>
#include <filesystem>

#include <boost/test/unit_test.hpp>

namespace kv::host {
namespace {

struct TemporaryDirectory {
  TemporaryDirectory() { BOOST_REQUIRE(::mkdtemp(path.data()) != nullptr); }
  TemporaryDirectory(const TemporaryDirectory&) = delete;
  TemporaryDirectory& operator=(const TemporaryDirectory&) = delete;
  ~TemporaryDirectory() { std::filesystem::remove_all(path); }
  std::string path = (std::filesystem::temp_directory_path() / "quintet_disk_XXXXXX").string();
};

/// Bytes that can be written directly, past the page cache.
struct Page {
  alignas(direct_memory_alignment) std::array<char, 2 * direct_file_alignment> bytes{};

  explicit Page(char filling) { bytes.fill(filling); }
  ByteView view() const { return {bytes.data(), bytes.size()}; }
};

}  // namespace

BOOST_AUTO_TEST_SUITE(host_disk)

BOOST_AUTO_TEST_CASE(what_is_written_directly_and_what_is_not_are_one_file) {
  const TemporaryDirectory directory;
  SystemDisk disk;
  std::unique_ptr<File> file;
  BOOST_REQUIRE(!disk.open(directory.path + "/file", Disk::Open::create, file));
  BOOST_TEST((std::filesystem::status(directory.path + "/file").permissions() ==
              (std::filesystem::perms::owner_read | std::filesystem::perms::owner_write)));
  BOOST_REQUIRE(!file->reserve(8 * direct_file_alignment));
  BOOST_REQUIRE(!file->write_at(0, "cached"));
  BOOST_REQUIRE(!file->write_directly(direct_file_alignment, Page{'d'}.view()));
  BOOST_REQUIRE(!file->write_at(2 * direct_file_alignment, "cached again"));
  BOOST_REQUIRE(!file->write_directly(4 * direct_file_alignment, Page{'e'}.view()));
  BOOST_REQUIRE(!file->sync());

  std::unique_ptr<File> again;
  BOOST_REQUIRE(!disk.open(directory.path + "/file", Disk::Open::read, again));
  for (File* each : {file.get(), again.get()}) {
    Bytes all;
    BOOST_REQUIRE(!each->read_at(0, 8 * direct_file_alignment, all));
    BOOST_TEST(all.size() == 8 * direct_file_alignment);
    BOOST_TEST(all.starts_with("cached"));
    BOOST_TEST(all.substr(direct_file_alignment, direct_file_alignment) ==
               Bytes(direct_file_alignment, 'd'));
    BOOST_TEST(all.substr(2 * direct_file_alignment).starts_with("cached againd"));
    BOOST_TEST(all.substr(4 * direct_file_alignment, 2 * direct_file_alignment) ==
               Bytes(2 * direct_file_alignment, 'e'));
  }
}

BOOST_AUTO_TEST_CASE(a_file_whose_directory_was_deleted_can_not_be_written_or_synced) {
  const TemporaryDirectory directory;
  SystemDisk disk;
  std::unique_ptr<File> file;
  BOOST_REQUIRE(!disk.open(directory.path + "/file", Disk::Open::create, file));
  BOOST_REQUIRE(!disk.rename(directory.path + "/file", directory.path + "/renamed"));
  BOOST_TEST(!file->write_at(0, "kept"));
  BOOST_TEST(!file->sync());
  std::filesystem::remove_all(directory.path);
  BOOST_TEST((file->write_at(0, "lost") == std::errc::no_such_file_or_directory));
  BOOST_TEST((file->sync() == std::errc::no_such_file_or_directory));
}

BOOST_AUTO_TEST_CASE(a_large_file_shrinks_only_when_its_last_name_is_removed) {
  constexpr std::uint64_t large_bytes = 40 << 20;
  const TemporaryDirectory directory;
  SystemDisk disk;
  std::unique_ptr<File> file;
  BOOST_REQUIRE(!disk.open(directory.path + "/file", Disk::Open::create, file));
  BOOST_REQUIRE(!file->resize(large_bytes));
  std::filesystem::create_hard_link(directory.path + "/file", directory.path + "/copy");
  std::uint64_t bytes = 0;
  BOOST_TEST((!disk.remove(directory.path + "/file") && !file->size(bytes)));
  BOOST_TEST(bytes == large_bytes);
  BOOST_TEST((!disk.remove(directory.path + "/copy") && !file->size(bytes)));
  BOOST_TEST(bytes < large_bytes / 2);
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::host
