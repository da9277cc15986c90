// Tests the directory that behaves like a volume of a given size.
#include "common/storage/capped_disk.h"

#include <memory>

#include <boost/test/unit_test.hpp>

#include "tests/common/storage/memory_disk.h"

namespace kv::storage::capped_disk_test {
namespace {

struct Capped {
  std::unique_ptr<File> create(const std::string& path) {
    std::unique_ptr<File> file;
    BOOST_REQUIRE(!capped.open(path, Disk::Open::create, file));
    return file;
  }
  std::uint64_t free_bytes() { return capped.free_bytes("d").value_or(UINT64_MAX); }

  host::MemoryDisk disk;
  CappedDisk capped{disk, "d", 1000};
};

}  // namespace

BOOST_FIXTURE_TEST_SUITE(storage_capped_disk, Capped)

BOOST_AUTO_TEST_CASE(files_grow_up_to_the_size_and_can_still_be_overwritten) {
  const auto one = create("d/one");
  const auto other = create("d/other");
  BOOST_TEST(!one->reserve(600));
  BOOST_TEST(!other->write_at(0, Bytes(300, 'x')));
  BOOST_TEST(free_bytes() == 100U);
  BOOST_TEST(is_full(other->write_at(300, Bytes(101, 'x'))));
  BOOST_TEST(is_full(other->write_directly(300, Bytes(101, 'x'))));
  BOOST_TEST(is_full(one->reserve(701)));
  BOOST_TEST(is_full(one->resize(701)));
  BOOST_TEST(!other->write_at(200, Bytes(200, 'x')));
  BOOST_TEST(free_bytes() == 0U);
  BOOST_TEST(!one->write_at(0, Bytes(600, 'y')));
}

BOOST_AUTO_TEST_CASE(a_file_of_another_program_counts_until_it_is_removed) {
  std::unique_ptr<File> foreign;
  BOOST_REQUIRE(!disk.open("d/foreign", Disk::Open::create, foreign));
  BOOST_REQUIRE(!foreign->reserve(1500));
  const auto file = create("d/own");
  BOOST_TEST(is_full(file->reserve(1)));
  BOOST_TEST(free_bytes() == 0U);
  BOOST_REQUIRE(!disk.remove("d/foreign"));
  BOOST_TEST(!file->reserve(1000));
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::storage::capped_disk_test
