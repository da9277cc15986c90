// The URLs of `quintet copy`.
#include "tools/copy/redis_url.h"

#include <boost/test/unit_test.hpp>

namespace kv::copy {
namespace {

BOOST_AUTO_TEST_SUITE(tools_redis_url)

BOOST_AUTO_TEST_CASE(a_host_alone_has_the_usual_port_and_all_databases) {
  for (const char* text : {"redis://cache", "redis://cache/"}) {
    const RedisUrl url = read_redis_url(text).value();
    BOOST_TEST(host::to_text(url.endpoint) == "cache:6379");
    BOOST_TEST((!url.has_tls && !url.database && url.user.empty() && url.password.empty()));
  }
  BOOST_TEST(host::to_text(read_redis_url("redis://[::1]").value().endpoint) == "[::1]:6379");
  BOOST_TEST(read_redis_url("redis://[fe80::1%lo]").value().endpoint.host == "fe80::1%lo");
}

BOOST_AUTO_TEST_CASE(every_part_is_read) {
  const RedisUrl url = read_redis_url("rediss://ann:p@ss/%3aword@[::1]:7000/12").value();
  BOOST_TEST(url.has_tls);
  BOOST_TEST(url.user == "ann");
  BOOST_TEST(url.password == "p@ss/:word");
  BOOST_TEST(host::to_text(url.endpoint) == "[::1]:7000");
  BOOST_TEST(url.database.value_or(0) == 12U);
  BOOST_TEST(read_redis_url("redis://:a+b?#%00%25@a_1").value().password ==
             std::string("a+b?#\0%", 7));
}

BOOST_AUTO_TEST_CASE(a_wrong_url_is_refused_without_being_repeated) {
  for (const char* text :
       {"secret:6379", "http://secret", "redis://", "redis://:secret", "redis://:secret@",
        "redis://a:secret", "redis://a:", "redis://a:/1", "redis://a:0", "redis://a:65536",
        "redis://a/secret", "redis://a/-1", "redis://a/1/2", "redis://a?password=secret",
        "redis://:secret%@a", "redis://:secret%4x@a"}) {
    const auto url = read_redis_url(text);
    BOOST_TEST_REQUIRE(!url, text);
    BOOST_TEST(!url.error().message.contains("secret"));
  }
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace
}  // namespace kv::copy
