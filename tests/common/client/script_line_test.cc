#include "common/client/script_line.h"

#include <string>

#include <boost/test/unit_test.hpp>

namespace kv::client {
namespace {

std::string meaning_of(std::string_view line) {
  const auto translated = translate_script_line(line);
  if (!translated) {
    return "another form";
  }
  return *translated ? **translated : translated->error().message;
}

}  // namespace

BOOST_AUTO_TEST_SUITE(script_line)

BOOST_AUTO_TEST_CASE(empty_cells_at_the_end_of_a_row_are_dropped) {
  for (const std::string cells : {",", ",,", " , ,", R"(,"","")", R"(,, "")"}) {
    BOOST_TEST(meaning_of("PUT,k,a,,b" + cells) == "PUT k a,,b");
    BOOST_TEST(meaning_of("PUT,k," + cells) == "PUT k ");
    BOOST_TEST(meaning_of(R"("PUT","k","v,")" + cells) == "PUT k v,");
    BOOST_TEST(meaning_of(R"("GET","k")" + cells) == "GET k");
  }
}

BOOST_AUTO_TEST_CASE(a_quoted_cell_may_have_a_backslash_before_a_quote) {
  BOOST_TEST(meaning_of(R"("PUT","dir\","C:\dir\","","")") == R"(PUT dir\ C:\dir\)");
  BOOST_TEST(meaning_of(R"(PUT,k,"[""a\""b""]")") == R"(PUT k ["a\"b"])");
}

BOOST_AUTO_TEST_CASE(case_blanks_quotes_and_endings_do_not_count) {
  for (const char* line :
       {"PUT,k,v", "put , k ,\tv ", "Put(k,v)", "PUT( k , v );", "PUT(k, v) # f(x), y",
        R"(PUT("k", 'v'))", "PUT(“k”, ‘v’)", R"("PUT","k","v")", "PUT,k,'v' # note"}) {
    BOOST_TEST(meaning_of(line) == "PUT k v", line);
  }
  for (const char* line : {"GET,k", "get, k,", "GET,k # a, b", "GET( k );", "GET('k') # a, b"}) {
    BOOST_TEST(meaning_of(line) == "GET k", line);
  }
  BOOST_TEST(meaning_of("delete(k)") == "DELETE k");
  BOOST_TEST(meaning_of("DEL,'a,b'") == "DELETE a,b");
}

BOOST_AUTO_TEST_CASE(a_value_keeps_its_punctuation) {
  for (const std::string value :
       {"a, b", "f(x, y)", ":)", "#fff", "a # b", "f(x) # y", "'tis", "'a' or 'b'", ""}) {
    BOOST_TEST(meaning_of("PUT,k," + value) == "PUT k " + value);
    BOOST_TEST(meaning_of("PUT(k, " + value + ")") == "PUT k " + value);
  }
  BOOST_TEST(meaning_of("PUT(k, ' :( ')") == "PUT k  :( ");
  BOOST_TEST(meaning_of("PUT,k,'it''s'") == "PUT k it's");
  BOOST_TEST(meaning_of("PUT(k, 'a \\'b\\'')") == "PUT k a 'b'");
  BOOST_TEST(meaning_of("PUT(k, 'C:\\a\\')") == "PUT k C:\\a\\");
}

BOOST_AUTO_TEST_CASE(a_faulty_line_gets_its_cause) {
  const struct {
    const char* line;
    const char* cause;
  } rows[] = {{"PUT,k", "PUT takes a key, a comma"},
              {"PUT(k v)", "PUT takes a key, a comma"},
              {"PUT,,v", "the key is missing"},
              {"GET()", "the key is missing"},
              {"PUT(my key, v)", "a key can't have blanks"},
              {"DELETE,'a b'", "a key can't have blanks"},
              {"DELETE,a,b", "DELETE takes a key and nothing"},
              {"GET(a, b)", "GET takes a key and nothing"},
              {"PUT(k, v", "the line must end with"},
              {"GET(k) x", "the line must end with"},
              {"PUT(a, 1); PUT(b, 2)", "a parenthesis has no partner"},
              {"PUT,k,\"v", "the value's closing quote"},
              {R"("PUT","k","a","b")", "a further value follows"},
              {"GET(\"k)", "the key's closing quote"},
              {"CAS,k,a,b", "only PUT, GET and DELETE"},
              {"FETCH,k", "another form"}};
  for (const auto& [line, cause] : rows) {
    BOOST_TEST(meaning_of(line).starts_with(cause), line);
  }
}

BOOST_AUTO_TEST_CASE(not_each_line_with_punctuation_resembles_a_scripts_line) {
  const auto resembles = [](std::string_view line) {
    const Result<> checked = check_plain_line(line, {.verb = Verb::put, .key = "k"});
    return !checked && checked.error().message.contains("drop the blank");
  };
  for (const char* line :
       {"PUT (k, v)", "PUT\t(k, v)", "PUT (my key, v)", "GET (k)", "PUT , k, v"}) {
    BOOST_TEST(resembles(line), line);
  }
  for (const char* line : {"PUT (a) b", "PUT (1,2) (3,4)", "PUT k (a, b)", "PUT , comma", "GET (k,",
                           "CAS (a, b, c)"}) {
    BOOST_TEST(!resembles(line), line);
  }
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::client
