#include "common/os/disk/secret_file.h"

#include <stdlib.h>

#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

#include <boost/test/unit_test.hpp>

#include "common/core/secret_text.h"
#include "tests/must.h"

namespace kv::host {
BOOST_AUTO_TEST_SUITE(host_secret_file)

namespace {

using namespace std::string_literals;

/// The secret from a file with this text, or the reason why there is none.
std::string secret_in(const std::string& text) {
  std::string path = (std::filesystem::temp_directory_path() / "quintet-secret-XXXXXX").string();
  const int file = ::mkstemp(path.data());
  BOOST_REQUIRE(file >= 0);
  ::close(file);
  std::ofstream{path} << text;
  const Result<std::string> secret = read_secret_file("--cluster-secret", path);
  const std::string why = error_text(secret);
  std::filesystem::remove(path);
  return secret ? *secret : why.substr(why.find(path) + path.size() + 1);
}

}  // namespace

BOOST_AUTO_TEST_CASE(what_nobody_sees_in_an_editor_does_not_belong_to_the_secret) {
  for (const std::string text : {"open sesame", "open sesame\n", "open sesame \t\r\n\r\n",
                                 "\xef\xbb\xbfopen sesame\r\n", "\n open sesame"}) {
    BOOST_TEST(secret_in(text) == "open sesame");
  }
}

BOOST_AUTO_TEST_CASE(a_file_without_a_secret_is_refused_with_the_reason) {
  BOOST_TEST(secret_in("\xef\xbb\xbf \n") == "is empty");
  BOOST_TEST(secret_in("\xff\xfeo\0k\0\r\0\n\0"s).starts_with("is UTF-16"));
  BOOST_TEST(error_text(read_secret_file("--cluster-secret", ".")) ==
             "--cluster-secret: . is a folder, not a file");
}

BOOST_AUTO_TEST_CASE(only_the_separator_gives_a_secret_two_values) {
  using Values = std::vector<ByteView>;
  BOOST_TEST((values_of_secret("one\n\ntwo --- or ---") == Values{"one\n\ntwo --- or ---"}));
  BOOST_TEST((values_of_secret("a\nb \r\n --- or ---\r\n\nc") == Values{"a\nb", "c"}));
  for (const char* const text :
       {"a\n--- or ---\n", "--- or ---\nb", "a\n--- or ---\nb\n--- or ---\nc"}) {
    BOOST_TEST(secret_in(text).starts_with("needs one value before"));
  }
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::host
