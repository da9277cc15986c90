// The code in docs/LIBRARY.md is the code of a tested file.
#include <algorithm>
#include <fstream>
#include <iterator>
#include <string>

#include <boost/test/unit_test.hpp>

namespace {

std::string text_of(const std::string& path) {
  std::ifstream file{path};
  BOOST_REQUIRE_MESSAGE(file, "run the tests from the repository's root: there is no " << path);
  return {std::istreambuf_iterator<char>{file}, {}};
}

/// Checks that `source` has each paragraph of the page's code. Returns their number.
std::size_t check_paragraphs(const std::string& page, const std::string& source) {
  const std::string document = text_of(page);
  const std::string tested = text_of(source);
  const std::string fence = "```cpp\n";
  std::size_t at = document.find(fence);
  BOOST_REQUIRE(at != std::string::npos);
  at += fence.size();
  const std::size_t end = document.find("```", at);
  std::size_t paragraphs = 0;
  while (at < end) {
    const std::size_t stop = std::min(document.find("\n\n", at), end);
    const std::string paragraph = document.substr(at, stop - at);
    BOOST_TEST((tested.contains(paragraph)), paragraph << "\nis not there");
    ++paragraphs;
    at = stop + 2;
  }
  return paragraphs;
}

}  // namespace

BOOST_AUTO_TEST_SUITE(docs_library)

BOOST_AUTO_TEST_CASE(the_lock_of_the_library_page_is_the_tested_example) {
  BOOST_TEST(check_paragraphs("docs/LIBRARY.md", "examples/lock/main.cc") == 2);
}

BOOST_AUTO_TEST_SUITE_END()
