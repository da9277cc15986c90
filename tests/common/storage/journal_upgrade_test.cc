// A journal of release 0.1.0, in version 1 of the format, is continued in version 2.
#include <cstdint>
#include <string>
#include <vector>

#include <boost/test/unit_test.hpp>

#include "common/os/disk/whole_file.h"
#include "common/replica/threads/journal.h"
#include "tests/common/storage/memory_disk.h"
#include "tests/must.h"

namespace kv::host {
namespace {

class OldJournal {
 public:
  OldJournal() {
    old_ = must(read_whole_file("tests/data/0.1.0/phase5/" + name_, SIZE_MAX));
    old_.resize(Journal::Options{}.segment_bytes);  // it is stored without the zeros at its end
    put_old_segment_back();
  }

  /// Opens the journal, appends `records` and closes it. Returns why it was refused, or nothing.
  std::string run(std::vector<Bytes> records = {}) {
    const auto journal = Journal::open(disk_, {.directory = "d"});
    if (!journal) {
      return journal.error().message;
    }
    const auto recovered = (*journal)->recover(0, [](ByteView) {});
    if (recovered) {
      (*journal)->append(records);
    }
    return error_text(recovered);
  }
  void put_old_segment_back() { disk_.set_content("d/" + name_, old_); }
  void lose_new_segment() {
    std::vector<std::string> names;
    BOOST_REQUIRE(!disk_.list("d", names));
    BOOST_REQUIRE(names.at(1).starts_with("segment-"));
    BOOST_REQUIRE(!disk_.remove("d/" + names.at(1)));
  }

 private:
  const std::string name_ = "segment-0000000000000001";
  Bytes old_;
  MemoryDisk disk_;
};

}  // namespace

BOOST_AUTO_TEST_SUITE(host_journal_upgrade)

BOOST_AUTO_TEST_CASE(it_is_refused_without_its_first_new_segment) {
  OldJournal journal;
  BOOST_TEST(journal.run({"new"}) == "");
  journal.lose_new_segment();
  BOOST_TEST(journal.run().contains("those after it are gone"));
}

BOOST_AUTO_TEST_CASE(an_old_segment_that_was_continued_without_a_marker_gets_it_at_the_next_start) {
  OldJournal journal;
  BOOST_TEST(journal.run({"new"}) == "");
  journal.put_old_segment_back();
  BOOST_TEST(journal.run() == "");
  journal.lose_new_segment();
  BOOST_TEST(journal.run().contains("those after it are gone"));
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::host
